"""Terminals in a job: `job shell`, `job run --tty`, and the idle limit."""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import time

from harness import GUARD, Skipped, World, case, equal, expect, files_with, free_port, until
from support.gpu_hosts import GpuHost
from support.rank_jobs import await_mesh
from support.shells import PLAIN_SSH, PROMPT, Desk, Terminal

COVERS = ("python/mycel/_ranks", "tools/job")
MAIN_CASES = ("a_shell_runs_on_a_lender",)
GATE_CASES = ("a_second_command_is_a_clean_pipe", "only_tty_gives_a_command_a_terminal")
ON_BEN = "--trust ben --host ben"
SAVER = """
    import signal, sys, time
    def save(*_):
        time.sleep(1)
        print("state", file=open(sys.argv[1], "w"))
        sys.exit()
    signal.signal(signal.SIGTERM, save)
    print("it", "trains", flush=True)
    signal.pause()
"""


def open_shell(desk: Desk, flags: str = ON_BEN) -> tuple[Terminal, str]:
    """Returns the terminal before its second prompt, and the job's ID."""
    terminal = desk.open_terminal(f"mycel job shell {flags}")
    job = terminal.shows(r"([0-9a-f]{8})" + PROMPT)[1]
    return terminal.type("\r"), job


def describe(desk: Desk, job: str) -> dict[str, object]:
    return json.loads(desk.run(f"mycel job ls {job} --json"))["jobs"][0]


@case
def a_shell_runs_on_a_lender(world: World) -> None:
    """With the job's folder and variables, sizes and job control. Only the project's history keeps what is typed."""
    desk = Desk(world).start_on_loopback()
    desk.variables["RATE"] = "3e-4"
    terminal, job = open_shell(desk)
    terminal.shows("@ben:")
    equal(terminal.type("\r").run("echo $RATE $PWD $USER; stty size"), f"3e-4 {desk.project} mycel\n24 100", "it sees")
    terminal.resize(40, 120)
    until(lambda: terminal.run("stty size") == "40 120", "the new size arrives")
    for key, word in (("\x1a", "Stopped"), ("\x03", r"\^C")):
        terminal.shows(PROMPT)
        terminal.type("sh -c 'echo asleep$$; exec sleep 1000'\r").shows(r"asleep\d")
        terminal.type(key).shows(word)
    equal(terminal.run("jobs -s | wc -l; echo é$((6 * 7))-kumquat | tee result"), "1\né42-kumquat", "its output")
    terminal.run("kill -9 %1; wait")
    terminal.shows(PROMPT)
    text = "".join(f"line {number}\r" for number in range(300))
    terminal.type("echo reads$$; cat > pasted\r").shows(r"reads\d")
    terminal.type(text + "\x04")
    terminal.shows(PROMPT)
    expect("\033[1;33m" in terminal.output.decode(), "the prompt has its colour")
    terminal.type("exit 3\r").ends(3)
    equal((desk.project / "result").read_text(), "é42-kumquat\n", "the shell's file")
    equal((desk.project / "pasted").read_text(), text.replace("\r", "\n"), "the pasted text")
    equal(sorted(os.listdir(desk.project)), ["pasted", "result"], "the project's files")
    equal(describe(desk, job)["status"], 3, "the recorded status")
    kept = [path for peer in (desk.anna, desk.ben) for path in files_with(peer.home, b"-kumquat")]
    equal([pathlib.Path(path).parent.name for path in kept], ["shell-history"], "the files with a typed line")
    expect(not (desk.home / ".bash_history").exists(), "the home has no history")

    terminal, _ = open_shell(desk, "--host anna")
    equal(terminal.run("history | grep -c 'tee resul[t]'"), "1", "the last shell's line, on another host")
    terminal.type("exit\r").ends(0)
    expect(not (desk.home / ".bash_history").exists(), "the home still has no history")


@case
def a_second_command_is_a_clean_pipe(world: World) -> None:
    """In both directions, with its status. Only the job's own user at its starter may enter, until the job ends."""
    desk = Desk(world).start_on_loopback()
    job = desk.detach("sleep 1000", "--env MARK=7")
    enter = f"mycel job shell {job}"
    data = b"\n~." + os.urandom(5 << 20)
    done = desk.try_line(f"{enter} -- sh -c 'cat; printf \"\\377$MARK\" >&2; exit 9'", stdin=data)
    equal((done.returncode, done.stdout == data, done.stderr[-2:]), (9, True, b"\3777"), "status, output and errors")
    equal(desk.try_line(f"{enter} -- printf %s $'\\377 a' '' b").stdout, b"\377 ab", "its words")
    equal(desk.run(f"echo 'echo $MARK $PWD' | {enter}"), f"7 {desk.project}", "a script on its input")
    equal(desk.run(f"{enter} -- yes | head -1", 141), "y", "the output behind `head`")
    equal(desk.run(f"yes | {enter} -- head -1; exit ${{PIPESTATUS[1]}}"), "y", "an endless input")
    expect("No space left" in desk.run(f"{enter} -- echo lost > /dev/full", 255), "a full disk is named")
    expect("Is a directory" in desk.run(f"{enter} -- cat < /", 255), "an unreadable input is named")
    expect("nothing: No such file" in desk.run(f"{enter} -- nothing", 127), "a missing program is named")
    desk.run(f"{enter} -- sh -c 'kill -9 $$'", 137)
    expect("but on ben" in desk.run(f"{enter} --host anna -- true", 255), "another host is refused")
    expect("--gpus" in desk.run(f"{enter} --gpus 1", 2), "a new job's flag is refused")
    expect("only its starter, anna" in desk.run(f"mycel --home {desk.ben.home} job shell {job} -- true", 4), "a lender")
    expect(desk.try_line(f"{enter} -- true", user=0).returncode, "root isn't the job's user")
    with socket.socket(socket.AF_UNIX) as roots, contextlib.suppress(ConnectionError):
        roots.connect(f"{desk.anna.home}/job-logs/{job}/streams")
        roots.sendall(b'{"open": "nothing"}\n')
        equal(roots.recv(100), b"", "the attempt's answer to another user")

    unread = desk.spawn(f"{enter} -- sh -c 'echo began; exec sleep 1001' < /dev/zero")
    equal(unread.stdout.readline(), b"began\n", "a command that reads no input")
    unread.kill()
    until(lambda: desk.try_line(f"{enter} -- pgrep -f 'sleep 100[1]'").returncode == 1, "it ends with its client")

    terminal = desk.open_terminal(enter)
    equal(terminal.run("echo $MARK"), "7", "a second shell's variable")
    expect("the job runs on" in terminal.type("\r~.").ends(255), "the escape sequence leaves it")
    terminal = desk.open_terminal(enter)
    terminal.shows(PROMPT)
    expect("idle_s" not in describe(desk, job), "an entered job gets no idle limit")
    desk.run(f"mycel job cancel {job}")
    expect("the job is ending" in terminal.ends(128 + signal.SIGHUP), "the second shell learns the cause")
    desk.run(f"mycel job wait {job}", 130)
    expect("has ended" in desk.run(f"{enter} -- true", 4), "an ended job is refused")


@case
def only_tty_gives_a_command_a_terminal(world: World) -> None:
    """pdb works with it, and reads the user's lines without it."""
    desk = Desk(world).start_on_loopback()
    desk.write("bug.py", "answer = 6 * 7\nbreakpoint()\nprint('after', answer)\n")
    terminal = desk.open_terminal(f"mycel job run {ON_BEN} --tty -- python3 bug.py")
    terminal.shows(r"\(Pdb\) ")
    terminal.type("answer += 1\r").shows(r"\(Pdb\) ")
    expect("after 43" in terminal.type("continue\r").ends(0), "the debugger has changed the variable")
    terminal = desk.open_terminal("mycel job run --host anna -- python3 bug.py")
    terminal.shows(r"\(Pdb\) ")
    expect("after 42" in terminal.type("continue\r").ends(0), "the debugger reads lines without --tty")
    equal(desk.run(f"echo 'tty; exit 0' | mycel job shell {ON_BEN} 2>/dev/null"), "not a tty", "a new shell in a pipe")
    said = desk.run("echo '6 * 7' | mycel job run --tty --host anna -- python3 -q")
    expect(re.search(r"\b42\b", said), f"--tty behind a pipe: {said}")
    writer, reader = "head -c 500000 /dev/zero; touch ended", "until [ -e ended ]; do sleep 0.1; done; wc -c"
    equal(desk.run(f"mycel job shell {ON_BEN} -- sh -c '{writer}' | ({reader})"), "500000", "a late reader's bytes")
    expect("nothing: No such file" in desk.run(f"mycel job shell {ON_BEN} -- nothing", 127), "a missing program")
    expect("job shell ID" in desk.run("mycel job shell --detach", 2), "a detached shell is refused")


@case
def every_ending_restores_the_terminal(world: World) -> None:
    """A cancellation, which allows the shell's program a last save; the escape sequence; kills; a lost host."""
    desk = Desk(world).start_on_loopback()
    desk.write("saver.py", SAVER)

    def open_full_screen() -> tuple[Terminal, str]:
        terminal, job = open_shell(desk)
        terminal.type("printf '\\033[?1049h\\033[1;9r\\033[?7l'; python3 saver.py saved\r").shows("it trains")
        expect(not terminal.is_restored, "the terminal is raw")
        return terminal, job

    def check_end(terminal: Terminal, status: int) -> None:
        terminal.ends(status)
        until(lambda: terminal.text and b"\033[?1049l" in terminal.output, "the normal screen is back")
        # All rows scroll, with the cursor in its place, and long lines wrap.
        until(lambda: terminal.text and re.search(rb"(?s)it trains.*\x1b7\x1b\[r\x1b8.*\x1b\[\?7h", terminal.output),
              lambda: f"the screen's modes are back: {terminal.output[-500:]!r}")
        expect(not re.search("[^\r]\n", terminal.text), f"all lines begin at the left:\n{terminal.text!r}")

    terminal, job = open_full_screen()
    desk.run(f"mycel job cancel {job}")
    check_end(terminal, 130)
    equal((desk.project / "saved").read_text(), "state\n", "the last save")
    check_end(open_full_screen()[0].type("\r~."), 128 + signal.SIGHUP)
    terminal, _ = open_full_screen()
    terminal.process.kill()
    check_end(terminal, -signal.SIGKILL)
    terminal, _ = open_full_screen()
    subprocess.run(["pkill", "-KILL", "-P", str(terminal.process.pid), "-f", "_start.py"], check=True)
    check_end(terminal, -signal.SIGKILL)
    terminal, _ = open_full_screen()
    desk.ben.kill()
    check_end(terminal, 1)


@case
def a_shells_end_names_the_programs_that_it_leaves(world: World) -> None:
    """They get SIGTERM for a last save, also under `nohup` after the escape sequence."""
    desk = Desk(world).start_on_loopback()
    desk.write("saver.py", SAVER)
    for keys, status in (("exit 0\r", 0), ("\r~.", 128 + signal.SIGHUP)):
        terminal, _ = open_shell(desk)
        terminal.type(f"nohup python3 saver.py saved{status} 2>/dev/null > >(head -1) &\r")
        terminal.shows("it trains")
        expect("python3 must end with the job" in terminal.type(keys).ends(status), f"it is named:\n{terminal.text}")
        equal((desk.project / f"saved{status}").read_text(), "state\n", "its last save")


@case
def bash_and_zsh_share_a_history(world: World) -> None:
    """Their files differ in the bytes beyond ASCII."""
    if not shutil.which("zsh"):
        raise Skipped("NO TERMINAL PROGRAMS HERE: zsh is missing")
    desk = Desk(world).start_on_loopback()
    for shell, line, earlier in (("bash", "Größe—1", ""), ("zsh", "日本語", "Größe—1"), ("bash", "", "日本語")):
        desk.variables["SHELL"] = shutil.which(shell)
        terminal = desk.open_terminal(f"mycel job shell {ON_BEN}")
        terminal.shows("@ben:")
        terminal.type(f"true {line}\rfc -l 1 > listed\rexit\r").ends(0)
        listed = (desk.project / "listed").read_text(errors="replace")
        expect(earlier in listed, f"{shell} lists {earlier}:\n{listed}")


@case
def an_idle_job_ends_and_a_used_one_stays(world: World) -> None:
    """Keys, files, a processor and a GPU each keep it; traffic doesn't. The owner's limit wins; nothing restarts."""
    desk = Desk(world)
    gpus = GpuHost(world, "ben", "nvidia", 1)
    desk.start_on_loopback("--gpus", "nvidia:0", "--lend-gpu", "--lend-idle-time", "24s", env=gpus.variables)
    until(lambda: not desk.try_line(f"mycel job shell {ON_BEN} --gpus 1 --dry-run").returncode, "ben lends its GPU")
    desk.write("saver.py", SAVER)
    terminal, job = open_shell(desk, f"{ON_BEN} --gpus 1 --max-restarts 1 --port 8000")
    expect("ends such a job after 24 s" in terminal.text, f"the owner's limit is named:\n{terminal.text}")
    port = re.search(r"localhost:(\d+)", terminal.text)[1]
    second = desk.open_terminal(f"mycel job shell {job}")
    second.run("(python3 -m http.server 8000 2>/dev/null &); mkfifo /tmp/work")
    second.type("while read -r line < /tmp/work; do eval \"$line\"; done\r")

    def work(line: str) -> None:
        desk.run(f"mycel job shell {job} -- sh -c {shlex.quote(f'echo {shlex.quote(line)} > /tmp/work')}")

    for use in (lambda: terminal.type(" "), lambda: work("date > written"), lambda: work("timeout 3 yes > /dev/null"),
                lambda: gpus.gpus[0].set_sensors(percent=50, celsius=50, watts=100)):
        terminal.shows("has been idle for 12 s, and ends in 12 s")
        until(lambda: describe(desk, job)["idle_s"] >= 12, "the list has its idle time")
        use()
        until(lambda: describe(desk, job)["idle_s"] < 12, "the use counts", every=0.5)
    gpus.gpus[0].set_sensors(percent=0, celsius=30, watts=20)
    expect(re.search(rf"{job}.*\[idle 0m\] shell", desk.run("mycel job ls")), "the list marks it")
    second.shows("has been idle")
    terminal.type("python3 saver.py saved\r").shows("it trains")
    poll = f"import time, urllib.request as r\nwhile True: r.urlopen('http://localhost:{port}').read(); time.sleep(0.5)"
    desk.spawn(f"python3 -c {shlex.quote(poll)}")
    expect("restart" not in terminal.ends(124), "it doesn't start again")
    equal((desk.project / "saved").read_text(), "state\n", "the last save")
    desk.await_log(job, "(?s)has been idle.*it was idle for 24 s")


@case
def an_idle_job_learns_of_a_waiting_one(world: World) -> None:
    """Only then does the default limit hold, which is too long for a test."""
    desk = Desk(world).start_on_loopback()
    job = desk.detach("sleep 1000", f"--port {free_port()} -v")
    desk.await_log(job, "awaited: False")
    expect("if another job waits" in desk.run(f"mycel job ls {job}"), "the list names the condition")
    waiting = desk.detach("true")
    desk.await_log(job, "awaited: True")
    desk.run(f"mycel job cancel {job} && mycel job wait {waiting}")


@case
def a_shell_behind_nat_sits_out_a_drop(world: World) -> None:
    """Keys that are typed during a minute's drop arrive afterwards. The escape sequence works meanwhile."""
    with Desk(world).start_behind_nat() as desk:
        terminal, job = open_shell(desk)
        second = desk.open_terminal(f"mycel job shell {job}")
        second.shows(PROMPT)
        desk.net.rules("net", "table bridge cut { chain drops { type filter hook forward priority 0; policy drop; }; }")
        began = time.monotonic()
        terminal.type("echo typed$((6 * 7))\r")
        second.type("\r~.").ends(255)
        time.sleep(60 - (time.monotonic() - began))  # the drop's length
        expect("typed42" not in terminal.text, "the link was down")
        desk.net.rules("net", "delete table bridge cut")
        terminal.shows("typed42")
        terminal.type("exit\r").ends(0)


@case
def a_shell_spans_hosts(world: World) -> None:
    """--host enters each of them, and the job needs no launcher. Each host takes zsh, the user's shell."""
    if not shutil.which("zsh"):
        raise Skipped("NO TERMINAL PROGRAMS HERE: zsh is missing")
    desk = Desk(world).start_on_loopback()
    await_mesh([desk.anna, desk.ben, world.member("cleo", desk.anna, *desk.lending)])
    desk.variables["SHELL"] = "/usr/bin/zsh"
    terminal = desk.open_terminal("mycel job shell --trust ben,cleo --host ben,cleo --nnodes 2")
    job = terminal.shows(r"([0-9a-f]{8})@\w+:\S*% ")[1]
    names = {desk.run(f"mycel job shell {job} --host {peer} -- hostname") for peer in ("ben", "cleo")}
    equal(len(names), 2, f"the hosts among {names}")
    terminal.type("echo zsh-${+ZSH_VERSION}\r").shows("zsh-1")
    terminal.type("exit\r").ends(0)
    expect(files_with(desk.anna.home, b"ZSH_VERSION"), "the history has its line")
    equal(os.listdir(desk.project), [], "the project's files")


# A line to type, or keys and sizes for tmux, and then a text that the screen must have.
SCREENS = (("vim -u NONE -i NONE -n -c 'syntax on' code.py\r", "value_20"), ((30, 90), "value_28"),
           ("10Goé\x1b", "é"), ("\x1a", "Stopped"), ("clear; fg\r", "value_27"), (":q!\r", "ready>"),
           ("clear; less code.py\r", "value_28"), ("/value_70\r", "value_98"), ((24, 80), "value_70"), ("q", "ready>"),
           ("clear; python3 -q\r", ">>>"), ("while 1: pass\r\r", "..."), ("\x03", "KeyboardInterrupt"),
           ("import pdb; pdb.run('x = 1')\r", "(Pdb)"), ("p 6 * 7\r", "42"), ("c\r\x04", "ready>"))


@case
def programs_draw_the_screens_of_ssh(world: World) -> None:
    """vim, less, Python and pdb in tmux, with their colours, beside a plain sshd. The lender is behind NAT."""
    if not all(map(shutil.which, ("tmux", "vim", "less", "top"))):
        raise Skipped("NO TERMINAL PROGRAMS HERE: tmux, vim, less or top is missing")
    with Desk(world).start_behind_nat() as desk:
        desk.write("code.py", "".join(f"value_{number} = 'text'  # a comment\n" for number in range(1, 200)))
        tmux = ["tmux", "-u", "-f", "/dev/null", "-S", world.path("tmux")]

        def ask(*words: str) -> str:
            return subprocess.run([*tmux, *words], env=desk.variables, cwd=desk.project, capture_output=True, text=True,
                                  timeout=GUARD, check=True).stdout

        def capture(side: str) -> str:
            return ask("capture-pane", "-ep", "-t", side) + ask("display", "-pt", side, "#{cursor_x} #{cursor_y}")

        plain = f"{PLAIN_SSH} -o ProxyCommand={shlex.quote(desk.prepare_plain_sshd() + ' -i')} plain"
        sides = {"mycel": f"mycel job shell {ON_BEN}", "ssh": plain}
        try:
            for side, line in sides.items():
                ask("new-session", "-d", "-s", side, "-x", "80", "-y", "24", *desk.as_user(f"exec {line}"))
                until(lambda side=side: re.search(r"@\S+\$", capture(side)), lambda side=side: capture(side))
            first = f"cd {desk.project}; export LANG=C.UTF-8; PS1='ready''> '; clear\r", "ready>"
            for step, text in (first, *SCREENS):
                for side in sides:
                    if isinstance(step, str):
                        ask("send-keys", "-t", side, "-l", step)
                    else:
                        ask("resize-window", "-t", side, "-y", str(step[0]), "-x", str(step[1]))
                until(lambda text=text: text in capture("ssh") and capture("ssh") == capture("mycel"),
                      lambda step=step: f"equal screens after {step!r}:\n{capture('ssh')}\n{capture('mycel')}", 30)
            ask("send-keys", "-t", "mycel", "-l", "top\r")  # Its processes differ from those of ssh.
            table = r"(?s)^top - .*\x1b\[7m +PID USER.* top"
            until(lambda: re.search(table, capture("mycel")), lambda: capture("mycel"))
        finally:
            ask("kill-server")


@case
def a_cluster_sees_a_jobs_idle_time(world: World) -> None:
    """In `job ls` and `top` of a member that takes no part in the job, and that can't enter it."""
    desk = Desk(world)
    seed = f"127.0.0.1:{free_port()}"
    desk.run(f"mycel --home {world.path('admin')} cluster new lab --name admin --seeds {seed}")
    for name, address in (("anna", seed), ("admin", f"127.0.0.1:{free_port()}")):
        world.peer(name).up("--cluster", str(desk.project / "lab.cluster"), "--name", name, "--listen", address)
    job = desk.detach("sleep 1000", f"--port {free_port()} --name notebook", host="anna", trusted="anna")
    other = f"mycel --home {world.path('admin')}"
    until(lambda: "[idle 0m] notebook" in desk.run(f"{other} job ls"), "the administrator's list marks it", every=0.5)
    top = desk.open_terminal(f"{other} top")
    top.shows("work")
    top.type("4").shows(r"\[idle \dm\] notebook")
    expect("only its starter, anna" in desk.run(f"{other} job shell {job} -- true", 4), "the administrator is refused")
    desk.run(f"mycel job cancel {job}")
