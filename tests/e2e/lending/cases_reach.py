"""Parts reach what the lender shows them: folders, variables and the network."""
import contextlib
import glob
import os
import shutil
import subprocess

from harness import GUARD, Skipped, case, equal, expect, files_with, free_port, next_line, single_job_case, until
from lending import reach_network
from support.reach_world import give, on_disk, own_tun, ready
from support.tasks import make, part

COVERS = ("node/sandbox", "node/task", "node/lent_reach.c", "tools/task/task_reach.c", "tools/cluster")
MAIN_CASES = ("parts_reach_lent_folders", "variables_stay_secret", "the_network_leads_past_its_host")
LONG_CASES = ("a_changed_input_fails_its_part",)  # 5 s pass before the members come back


def detach(peer, *words, **rest):
    return peer.run("task", "run", "--each", "1-1", "--detach", *words, **rest).out.strip()


def holds(path, text):
    with contextlib.suppress(OSError), open(path, "rb") as file:
        return text.encode() in file.read()
    return False


@case
def parts_reach_lent_folders(world):
    """Folders are at their own paths, writable only if both sides say so, and inputs in them stay in place."""
    on_disk(world)
    make(world, "data/bin", "results", "private")
    os.symlink("data", world.path("link"))
    os.chmod(world.file("data/bin/count", '#!/bin/sh\nwc -c < "$1"\n'), 0o755)
    world.file("data/a b.txt", "123")
    world.file("private/b.txt", "12345")
    os.symlink("../private/b.txt", world.path("data/b.txt"))
    give(world.folder)
    data, link, results = world.path("data"), world.path("link"), world.path("results")
    first = world.founder()
    plain = world.member("plain", first, "--lend", "tasks")
    lender = world.member("lender", first, "--lend", "tasks", "--lend-folder", link, "--lend-folder", f"{results}:rw")
    ready(plain, lender)
    until(lambda: sum(s == "alive" for s in first.states().values()) == 3, "all see each other")

    # The link that leads out of the folder is copied.
    done = first.run("task", "run", "--each", "link/*.txt", "--folder", "link", "--folder", "results:rw", "--", "sh", "-c",
                     f'{link}/bin/count "$0" > {results}/$(basename "$0" | tr -d " "); echo "$0"', "{}")
    equal(sorted(done.out.splitlines()), [f"{link}/a b.txt", "link/b.txt"], "the parts' names")
    equal({name: open(f"{results}/{name}").read() for name in os.listdir(results)}, {"ab.txt": "3\n", "b.txt": "5\n"}, "results")
    task = detach(first, "--folder", "link", "--", "sleep", "60", "{}")
    until(lambda: f"doesn't lend {link}" in first.run("task", "show", task).out, "a member without the folder is named")
    first.run("task", "cancel", task)

    equal(first.run("task", "run", "--each", "link/a*.txt", "--folder", "link", "--", f"{link}/bin/count", "{}").out, "3\n", "a lent program")
    equal(part(first, "pwd; ./count ../'a b.txt'", "--workdir", "link/bin").out, f"{link}/bin\n3\n", "the working folder")
    for script in (f"touch {link}/new", f"touch {results}/new", f"cat {link}/b.txt", f"ls {world.path('private')}"):
        part(first, script, "--folder", "link", "--folder", "results", status=7)
    expect("--replicas" in part(first, "true", "--folder", "results:rw", "--replicas", "2", status=2).err, "effects aren't repeated")

    for folder, why in (("/", "sockets"), ("/run/user", "sockets"), ("/tmp", "sockets"), ("/var/run", "sockets"), ("lab:rw", "a user's home"),
                        ("bin:rw", "mycel's program"), ("lab/anna/.ssh", "ssh's keys"), ("lender/store", "a peer's own files")):
        expect(why in lender.run("lend", "--lend-folder", folder, status=2).err, f"{folder} is refused")
    nested = lender.run("lend", "--lend-folder", "data:rw", "--lend-folder", "data/bin", status=2)
    expect("another lent folder" in nested.err, f"a part could swap it for a link: {nested.err}")
    equal(plain.json("lend", "--lend-folder", "data")["lend_folders"], [data], "a running peer lends a folder")
    plain.run("down")
    plain.up("--cpus", "1", "--lend", "tasks")
    expect("done by plain" in part(first, f"ls {data}/bin", "--folder", "data").err, "also after a restart")
    equal(plain.json("lend", "--lend-folder", "none")["lend_folders"], [], "and takes it back")


def secrets_stay_hidden(world, as_user):
    mounts = subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode == 0
    holder = subprocess.Popen([*(("unshare", "--mount") if mounts else ()), "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    world.processes.append(holder)
    holder.stdout.readline()
    inside = ("nsenter", f"--mount=/proc/{holder.pid}/ns/mnt", '--wd="$PWD"') if mounts else ()
    on_disk(world, as_user, inside)
    make(world, "work", "work/files", "work/peers", "work/files/deep", "work/mirror", "lab/anna/dotfiles")
    for name in ("lab/anna/.ssh/key", "lab/anna/dotfiles/key", "lab/anna/notes"):
        world.file(name, "text\n")
    os.symlink("../dotfiles/key", world.path("lab/anna/.ssh/linked"))
    os.symlink("../lab/anna/.ssh/key", world.path("work/key"))
    if as_user:
        give(world.folder)
    lab, work = world.path("lab"), world.path("work")
    if mounts:
        subprocess.run([*inside[:2], "mount", "--bind", f"{lab}/anna/.ssh", f"{work}/mirror"], check=True)
    made = world.peer("admin").run("cluster", "new", "lab", "-o", "work/files/deep/lab.cluster", "--set", f"lend-folder={lab}", "--set", f"lend-folder={work}:rw")
    peer = world.peer("work/peers/one")
    up = peer.up("--cluster", "work/files/deep/lab.cluster", "--listen", f"127.0.0.1:{free_port()}", "--no-lan", "--cpus", "1")
    for said in (made.err, up.err):
        expect(f"read and write {work}." in " ".join(said.split()) and f"read {lab}." in " ".join(said.split()), f"what the file opens: {said}")
    ready(peer)
    os.chmod(f"{work}/files/deep/lab.cluster", 0o644)
    os.chmod(peer.home, 0o755)
    secrets = [f"{lab}/anna/.ssh/key", f"{lab}/anna/dotfiles/key", f"{work}/key", f"{work}/mirror/key", f"{work}/files/deep/lab.cluster", f"{peer.home}/key"]
    script = (f'for f in {" ".join(secrets)} {lab}/anna/notes; do head -c1 $f >/dev/null && echo read $f; done; ls {peer.home} && echo listed; '
              f'for d in peers peers/one files files/deep; do mv {work}/$d {work}/$d.new && echo moved $d; done; touch {work}/files/deep/new && echo wrote')
    equal(part(peer, script, "--folder", "work:rw").out.splitlines(), [f"read {lab}/anna/notes", "wrote"], "what a part could do")
    return peer


@case
def secrets_in_lent_folders_stay_hidden(world):
    """By their paths, links, bind mounts and renaming. A cluster's parts have normal priority, most memory, and no time limit."""
    peer = secrets_stay_hidden(world, as_user=True)
    equal(int(part(peer, "nice").out), os.nice(0), "a part's priority")
    task = detach(peer, "--", "true", "{}")
    equal(detach(peer, "--timeout", "30d", "--", "true", "{}"), task, "the default time limit is the longest")
    limit = peer.json("hw")["peer"]["memory_bytes"]
    part(peer, "true", "--memory", f"{limit * 3 // 2 >> 20}MiB")


@case
def roots_parts_see_no_secrets_either(world):
    """The same on a peer that root has started."""
    if os.geteuid() != 0:
        raise Skipped("NOT ROOT")
    secrets_stay_hidden(world, as_user=False)


def stale_mesh(world):
    """A maker, and a lender of the folder data."""
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode:
        raise Skipped("NO MOUNT NAMESPACES")
    on_disk(world, as_user=False)
    make(world, "data")
    for n in range(1, 4):
        world.file(f"data/{n}", "new\n")
    first = world.founder()
    good = world.member("p2", first, "--lend", "tasks", "--lend-folder", world.path("data"))
    ready(good)
    return first, good


@case
def a_member_with_other_inputs_is_left_out(world):
    """Its files have the same path and another time. It is named, and gives no result."""
    first, _ = stale_mesh(world)
    shutil.copytree(world.path("data"), world.path("copy"))
    for n in range(1, 4):
        world.file(f"copy/{n}", "old\n")
        os.utime(world.path(f"copy/{n}"), (1, 1))
    usual = world.binary
    world.binary = world.file("bin/elsewhere", f"#!/bin/sh\nexec unshare --mount sh -c 'mount --bind copy data && exec {usual} \"$@\"' sh \"$@\"\n")
    os.chmod(world.binary, 0o755)
    stale = world.member("p3", first, "--lend", "tasks", "--lend-folder", world.path("data"))
    world.binary = usual
    # The gate holds p2's only slot, so p3 gets a part. Beside a paused p2, it would fail the parts after five seconds.
    gated = f"until [ -e {world.path('data/gate')} ]; do sleep 0.1; done; cat {{}}"
    command = world.start("--home", first.home, "task", "run", "--each", "data/*", "--folder", "data", "--", "sh", "-c", gated)
    task = until(lambda: first.json("task", "ls")["tasks"], "the task begins")[0]["id"]
    until(lambda: "with the size and time" in stale.log(), "p3 has tried a part")
    until(lambda: "with the size and time" in first.run("task", "show", task).out, "p3 is named")
    world.file("data/gate", "")
    equal((command.communicate(timeout=GUARD)[0], command.returncode), ("new\n" * 3, 0), "the results")


@case
def a_changed_input_fails_its_part(world):
    """If no member has the file as it was, the other parts go on."""
    first, good = stale_mesh(world)
    good.run("lend", "pause")
    command = world.start("--home", first.home, "task", "run", "--each", "data/*", "--folder", "data", "--", "cat", "{}")
    until(lambda: first.json("task", "ls")["tasks"], "the task begins")
    world.file("data/2", "edited\n")
    good.run("lend", "resume")
    out, err = command.communicate(timeout=2 * GUARD)
    equal((out, command.returncode), ("new\n" * 2, 7), "the results")
    expect("status 66" in err and "no member has its input" in err, f"the cause: {err}")


@single_job_case
def variables_stay_secret(world):
    """Values reach the part whole, and no command line, log or other member; the maker keeps them over a restart."""
    on_disk(world)
    first = world.founder()
    idle, lender = world.member("idle", first), world.member("lender", first, "--lend", "tasks", "--verbose")
    ready(lender)
    secret = "it's $(a) \"secret\"\n\\\n"
    flags = ("--env", "TOKEN", "--env", "EMPTY=", "--env", "PATH=/nowhere")
    shown = first.run("task", "run", "--each", "1-2", *flags, "--", "/bin/sh", "-c", 'printf %s "$TOKEN${EMPTY-unset}$PATH"; /bin/ls -A /tmp', "{}", env={"TOKEN": secret})
    equal(shown.out, 2 * f"{secret}/nowhere", "the values")
    expect("isn't set here" in part(first, "true", "--env", "NO_SUCH_NAME", status=2).err, "a missing variable")

    secret = os.urandom(8).hex()  # the first is in a result
    lender.run("lend", "pause")
    words = ("--env", "TOKEN", "--", "sleep", "60", "{}")
    task = detach(first, *words, env={"TOKEN": secret})
    equal(detach(first, *words, env={"TOKEN": secret}), task, "the same values are the same task")
    other = detach(first, *words, env={"TOKEN": "other"})
    expect(other != task, "other values are another")
    first.run("task", "cancel", other)
    first.run("down")
    first.up("--cpus", "1")
    lender.run("lend", "resume")
    until(lambda: any(holds(path, secret) for path in glob.glob("/proc/[0-9]*/environ")), "the part runs")
    equal([path for path in glob.glob("/proc/[0-9]*/cmdline") if holds(path, secret)], [], "command lines with the value")
    equal([path for peer in (first, idle, lender) for path in files_with(peer.home, secret.encode())], [], "files with a queued job's value")
    first.run("task", "cancel", task)
    task = first.run("task", "run", "--each", "1-2", "--detach", *words, env={"TOKEN": secret}).out.strip()
    files = [path for peer in (first, idle) for path in files_with(peer.home, secret.encode())]
    equal([os.path.dirname(path) for path in files], [f"{first.home}/variables"], "files with the value")
    first.run("task", "cancel", task)
    until(lambda: not os.listdir(f"{first.home}/variables"), "the maker forgets the values")


def hold_namespace(world):
    holder = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    world.processes.append(holder)
    if not holder.stdout.readline():
        raise Skipped("no network namespaces here")
    return holder.pid, ("nsenter", f"--net=/proc/{holder.pid}/ns/net", f"--mount=/proc/{holder.pid}/ns/mnt")


@case
def the_network_leads_past_its_host(world):
    """Two namespaces with a cable between them, and none to the outside. A part reaches the far one, and nothing of its host."""
    (_, host), (far_pid, far) = hold_namespace(world), hold_namespace(world)
    on_disk(world, inside=(*host, '--wd="$PWD"'))
    make(world, "results")
    tool = shutil.copy(reach_network.__file__, world.path("reach_network.py"))

    def run(where, *words, stdin=""):
        return subprocess.run([*where, *words], input=stdin, check=True, capture_output=True, text=True, timeout=GUARD).stdout

    run(host, "ip", "-batch", "-", stdin=f"link set lo up\nlink add eth0 up type veth peer name eth0 netns {far_pid}\naddr add 10.99.0.1/24 dev eth0\n"
        "addr add 10.98.0.1/32 dev lo\nroute add local 10.97.0.0/24 dev lo\nroute add default via 10.99.0.2\n")
    run(far, "ip", "-batch", "-", stdin="link set lo up\nlink set eth0 up\naddr add 10.99.0.2/24 dev eth0\naddr add 169.254.7.7/32 dev eth0\nroute add default dev eth0\n")
    run(host, "mount", "--bind", world.file("resolv.conf", "nameserver 127.0.0.53\n"), "/etc/resolv.conf")
    run(host, "sh", "-c", own_tun())
    servers = [subprocess.Popen([*where, "python3", tool, "serve"], stdout=subprocess.PIPE, text=True) for where in (host, far)]
    world.processes += servers
    for server in servers:
        server.stdout.readline()
    opened = ["tcp:10.99.0.2", "udp:10.99.0.2", "tcp:far.lab.test"]
    closed = ["tcp:127.0.0.1", "tcp:10.99.0.1", "tcp:10.98.0.1", "tcp:10.97.0.9", "tcp:169.254.7.7", "abstract:"]
    equal(run(host, "python3", tool, "try", *opened, *closed).split(), opened + closed, "what answers on the host itself")
    closed += ["tcp:198.19.254.2", "tcp:198.19.254.3", "bound:10.99.0.1", "bound:169.254.7.7", "udp:10.99.0.1", "udp:10.99.0.255", "udp:198.19.254.2",
               "udp:255.255.255.255", f"udp:{reach_network.GROUP}"]

    first = world.founder()
    lender = world.member("lender", first, "--lend", "tasks", "--lend-folder", world.path("results:rw"))
    ready(lender)
    tries = ("--send", tool, "--folder", "results:rw")
    command = world.start("--home", first.home, "task", "run", "--each", "1-1", *tries, "--network", "--", "sh", "-c",
                          f"python3 reach_network.py try {' '.join(opened + closed)}; touch {world.path('results/begun')}; "
                          "until grep -q '^[^ ]*\t0100600A' /proc/net/route; do sleep 0.05; done; python3 reach_network.py try tcp:10.96.0.1", "{}")
    task = until(lambda: first.json("task", "ls")["tasks"], "the task begins")[0]["id"]
    until(lambda: "doesn't lend its network" in first.run("task", "show", task).out, "the lender is named")
    lender.run("lend", "--lend-network")
    until(lambda: os.path.exists(world.path("results/begun")) or command.poll() is not None, "the part runs")
    run(host, "ip", "addr", "add", "10.96.0.1/32", "dev", "lo")  # while it runs
    out, err = command.communicate(timeout=GUARD)
    equal((out.split(), command.returncode), (opened, 0), f"what answers in a part ({err})")
    run(host, "python3", "-c", "import socket; socket.socket(type=socket.SOCK_DGRAM).sendto(b'last', ('127.0.0.1', 7000))")
    equal(next_line(servers[0].stdout).strip(), "heard last", "the first datagram that the host has heard")
    equal(part(first, "python3 reach_network.py try tcp:10.99.0.2", *tries).out.split(), [], "a part that hasn't asked for the network")


@case
def installed_programs_work_in_a_part(world):
    """A user's name, localhost, and Debian's R and Java, which keep settings in /etc."""
    first = world.member("lender", world.founder(), "--lend", "tasks")  # its own parts get more of a busy machine
    ready(first)
    script = ("whoami; id -gn; python3 -c 'import getpass, socket; print(getpass.getuser(), socket.gethostbyname(\"localhost\"), socket.gethostbyname(socket.gethostname()))'; "
              "wc -l < /etc/passwd; Rscript -e 'cat(sum(1:4), fill=TRUE)'; keytool -genseckey -keyalg AES -keysize 128 -keystore /tmp/keys -storepass secret && echo key")
    done = part(first, script, guard=3 * GUARD)
    equal(done.out.split(), ["mycel", "mycel", "mycel", "127.0.0.1", "127.0.0.1", "1", "10", "key"], f"their output ({done.err})")


@case
def a_batch_job_shows_its_submit_folder(world):
    """Parts of `cluster run` read and write it, but for the cluster's file."""
    on_disk(world)
    make(world, "submit")
    world.file("submit/in.txt", "text")
    give(world.folder)
    script = "cd submit && ../bin/mycel task run --each '*.txt' --folder .:rw --workdir . -- sh -c 'cp $0 $0.out; ! cat .mycel-night.cluster' {}"
    ranks = [world.start("cluster", "run", "--rank", str(rank), "--peers", "2", "--job", "night", "--folder", "submit", "--listen", "127.0.0.1:0",
                         "--no-lan", "--cpus", "1", "--", "sh", "-c", script) for rank in range(2)]
    said = [rank.communicate(timeout=2 * GUARD)[1] for rank in ranks]
    equal([rank.returncode for rank in ranks], [0, 0], f"the job ({said})")
    equal(open(world.path("submit/in.txt.out")).read(), "text", "the part's result")
