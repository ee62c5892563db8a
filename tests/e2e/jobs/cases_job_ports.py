"""Ports of a job, and logins by ssh."""
import json
import os
import re
import shlex
import shutil
import socket
import subprocess

from harness import Skipped, World, case, equal, expect, free_port, until
from support.reach_world import USER
from support.shells import PROMPT, Desk

COVERS = ("python/mycel/_ranks", "tools/job")
MAIN_CASES = ()
GATE_CASES = ("ports_admit_only_their_user", "ssh_enters_a_job")
# It answers each connection with the reverse of its bytes, and its restarts. "die" ends it, and "flood" never ends.
SERVER = """
    import os, socketserver, sys
    with open("starts", "a") as file:
        file.write("+")
    starts = open("starts", "rb").read()
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            data = self.rfile.read()
            if data == b"die":
                os._exit(1)
            while data == b"flood":
                self.wfile.write(bytes(1 << 16))
            self.wfile.write(data[::-1] + starts)
    socketserver.ThreadingTCPServer.request_queue_size = 1024
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    server = socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler)
    print("it serves, at start", len(starts))
    server.serve_forever()
"""
# HOST PORT WORD...: it opens a connection for each word, and then prints all answers but those to "flood".
CLIENT = """
    import socket, sys
    host, port, *words = sys.argv[1:]
    connections = [socket.create_connection((host, port)) for _ in words]
    for connection, word in zip(connections, words):
        connection.sendall(word.encode())
        connection.shutdown(socket.SHUT_WR)
    print(*(one.makefile().read() for one, word in zip(connections, words) if word != "flood"))
"""


def prepare(desk: Desk) -> Desk:
    desk.write("server.py", SERVER)
    desk.write("client.py", CLIENT)
    return desk


def ask(desk: Desk, port: object, words: str = "abc", user: int = USER, host: str = "127.0.0.1") -> str:
    """Returns the answers, or nothing after a failure."""
    return desk.try_line(f"python3 - {host} {port} {words}", (desk.project / "client.py").read_bytes(),
                         user).stdout.decode().strip()


@case
def ports_admit_only_their_user(world: World) -> None:
    """Through a restart, and beside a stalled connection. A taken port gives way to a free one."""
    desk = prepare(Desk(world).start_on_loopback())
    with socket.create_server(("127.0.0.1", 0)) as taken:
        wanted = taken.getsockname()[1]
        job = desk.detach("python3 server.py 8000", f"--port {wanted}:8000 --max-restarts 1")
        said = desk.await_log(job, rf"(?s)port 8000 is at http://localhost:(\d+), since {wanted} is taken.*serves")
    port = int(said[1])
    row = json.loads(desk.run(f"mycel job ls {job} --json"))["jobs"][0]
    equal((row["ports"], row["idle_limit_s"]), ([{"port": 8000, "local": port}], 7200), "the job's row")
    expect(f"localhost:{port}" in desk.run(f"mycel job ls {job}"), "its details name the port")
    equal(ask(desk, port, host="localhost"), "cba+", "the answer")
    equal([ask(desk, port, user=user) for user in (USER + 1, 0)], ["", ""], "the answers to other users")
    desk.await_log(job, f"has refused user {USER + 1}")
    equal(ask(desk, port, "flood flood {1..200}").split(), [f"{str(k)[::-1]}+" for k in range(1, 201)], "200 answers")
    ask(desk, port, "die")
    desk.await_log(job, "at start 2")
    equal(ask(desk, port), "cba++", "the answer after the restart")
    expect("job port" not in desk.run(f"mycel job logs {job}"), "a forwarded port gets no advice")
    expect("from 1 to 65535" in desk.run("mycel job run --port 70000 -- true", 2), "an invalid port is refused")


@case
def a_server_without_a_port_is_named(world: World) -> None:
    """`job port` then reaches it until the job ends. A launcher's port and one that the system chose don't count."""
    desk = prepare(Desk(world).start_on_loopback())
    desk.write("job.sh", """
        MASTER_PORT=12345 python3 server.py 12345 &
        python3 server.py 0 &
        python3 server.py 29500 &
        until [ "$(cat starts)" = +++ ]; do sleep 0.1; done
        python3 server.py 6006""")
    job = desk.detach("sh job.sh")
    advice = desk.await_log(job, "To reach it: (.*)")[1]
    equal(advice, f"mycel job port {job[:8]} 6006", "the advice")
    forward = desk.spawn(f"mycel job port {job} {free_port()}:6006 {free_port()}:7")
    port, unused = (re.search(rb"localhost:(\d+)", forward.stdout.readline())[1].decode() for _ in range(2))
    equal((ask(desk, port), ask(desk, unused)), ("cba++++", ""), "the answers")
    desk.await_log(job, "no server on the job's port 7")
    desk.run(f"mycel job cancel {job}")
    until(lambda: forward.poll() is not None, "`job port` ends with the job")
    equal(forward.returncode, 0, "its status")


@case
def a_port_on_the_starter_is_the_jobs_own(world: World) -> None:
    """mycel doesn't bind it, and warns of other users. ssh works there, too."""
    desk = prepare(Desk(world).start_on_loopback())
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    job = desk.detach(f"python3 server.py {port}", f"--port {port} --port {free_port()}:{port}", host="anna")
    desk.await_log(job, rf"(?s)localhost:{port}\n.*its other users can reach port {port}.*it serves")
    ports = [row["local"] for row in json.loads(desk.run(f"mycel job ls {job} --json"))["jobs"][0]["ports"]]
    equal([ask(desk, one) for one in ports], ["cba+", "cba+"], "the answers")
    expect("other users" in desk.run(f"mycel job port {job} {port} 2>&1"), "`job port` has nothing to do")
    expect("another program" not in desk.run(f"mycel job logs {job}"), "the port was free")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        second = f"mycel job run --host anna --port {taken.getsockname()[1]} -- true 2>&1"
        desk.run(f"mycel job cancel {job}")
        expect("another program has port" in desk.run(second), "a taken port is named")
    job = desk.detach("sleep 1000", host="anna")
    desk.install_entry()
    equal(desk.run(f"ssh -tt {job}.mycel 'test -t 0 && pwd'"), str(desk.project), "a login's folder, on a terminal")
    desk.run(f"mycel job cancel {job}")


@case
def ssh_enters_a_job(world: World) -> None:
    """With its folder and variables, scp, and VS Code's way: a script for bash, and a server behind a forwarding."""
    desk = prepare(Desk(world).start_on_loopback())
    desk.run("ssh-keygen -qt ed25519 -N '' -f ~/.ssh/id_ed25519")
    desk.install_entry("""
        Host *
            User somebody
            IdentityFile ~/.ssh/id_ed25519
            ForwardAgent yes
            ForwardX11 yes""")
    job = desk.detach("python3 server.py 8000", "--env MARK=7")
    name = f"{job[:8]}.mycel"
    equal(desk.run(f"ssh {name} 'echo $MARK $PWD $HOME'"), f"7 {desk.project} {desk.home}", "a login's surroundings")
    desk.run(f"ssh ben.{job}.mycel exit 5", 5)
    trace = desk.run(f"ssh-agent ssh -v {name} 'echo agent=$SSH_AUTH_SOCK.' 2>&1")
    expect("agent=." in trace and not re.search("(attempt|Offering).*id_ed25519", trace), f"only its key:\n{trace}")
    terminal = desk.open_terminal(f"ssh {name}")
    terminal.shows(f"{job[:8]}{PROMPT}")
    equal(terminal.type("\r").run("stty size"), "24 100", "a login's terminal")

    data = os.urandom(3 << 20)
    (desk.home / "upload").write_bytes(data)
    desk.run(f"scp ~/upload {name}:copy && scp {name}:copy ~/download")
    expect((desk.home / "download").read_bytes() == data, "scp carries a file in both directions")
    script = "mkdir ~/.vscode-server && tar -cf ~/.vscode-server/server.tar copy && uname -s"
    equal(desk.run(f"echo {shlex.quote(script)} | ssh -T -D {free_port()} {name} bash"), "Linux", "VS Code's start")
    port = free_port()
    desk.spawn(f"ssh -N -L {port}:localhost:8000 {name}")
    until(lambda: ask(desk, port) == "cba+", "ssh -L reaches the job's loopback")

    desk.run(f"mycel job cancel {job}; mycel job wait {job}", 130)
    until(lambda: terminal.process.poll() is not None, "the login ends with the job")
    expect(not list(desk.project.glob("mycel-kept-*")), "the editor's server and sshd's files don't come back")
    expect(not list(desk.home.parents[1].glob("anna/job-logs/*/ssh-key")), "the job's key is gone")


@case
def ssh_names_what_is_missing_or_unsafe(world: World) -> None:
    """A lender without sshd, an inherited RemoteForward, and an entry behind `Host *`."""
    desk = Desk(world)
    world.file("no-sshd", "")
    desk.start_on_loopback()
    entry = desk.run("mycel job ssh-config")
    (desk.home / ".ssh/config").write_text(f"Host *\n ForwardAgent yes\n RemoteForward 9 localhost:9\n{entry}\n")
    expect("RemoteForward 9" in desk.run("mycel job ssh-config 2>&1"), "ssh-config warns")
    text = desk.run(f"ssh {desk.detach('sleep 1000')}.mycel true", 255)
    for wanted in ("RemoteForward 9", "forwardagent yes", "ben has no sshd", "systemctl mask", "openssh-server"):
        expect(wanted in text, f"ssh says '{wanted}':\n{text}")


@case
def a_mounted_home_hides_the_jobs_keys(world: World) -> None:
    """The peer's home lies in a mount here. A lender sees neither the socket nor the keys. rsync works."""
    if not shutil.which("rsync"):
        raise Skipped("NO TERMINAL PROGRAMS HERE: rsync is missing")
    desk = Desk(world).start_on_loopback()
    desk.install_entry()
    job = desk.detach("sleep 1000", f"--mount {world.folder}")
    desk.write("file", "text")
    desk.run(f"rsync -a file {job}.mycel:{desk.project}/copy")
    until((desk.project / "copy").exists, "rsync's file arrives")
    record = f"{desk.anna.home}/job-logs/{job}"
    for path in (f"{record}/ssh-key", f"{record}/streams", f"{desk.anna.home}/job-ssh/{job}.mycel/ssh-key"):
        subprocess.run(["test", "-e", path], check=True)
        text = desk.run(f"mycel job shell {job} -- cat {path}", 1)
        expect("Permission denied" in text, f"a lender's look at {path}: {text}")
