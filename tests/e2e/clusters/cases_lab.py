"""A lab's work on machines that `cluster up` has set up over ssh."""
import csv
import hashlib
import os
import shutil
import subprocess

from harness import GUARD, World, case, equal, expect, until
from support.fresh_system import need_sandbox
from support.network.ssh_hosts import USER, Hosts, must, ssh_hosts
from support.pages import blocks, compare

COVERS = ("tools/cluster", "node/inspect", "node/task", "node/sandbox")
MAIN_CASES = ()
LONG_CASES = ("a_labs_job_survives_a_killed_and_a_broken_host", "a_host_that_loses_packets_is_named")
FILES = 200

# It holds a lock while it works, so that two runs of one part at a time would show.
SCRIPT = """#!/home/lab/env/bin/python
import fcntl, hashlib, os, sys, time
import labtool
result = os.path.join(sys.argv[2], os.path.basename(sys.argv[1]))
with open(result + ".runs", "a") as runs:
    try:
        fcntl.flock(runs, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        open(result + ".overlap", "w")
    time.sleep(labtool.SECONDS)
    with open(sys.argv[1], "rb") as data, open(result + ".sum", "w") as out:
        out.write(hashlib.sha256(data.read()).hexdigest())
    print("ran", file=runs)
print(os.path.basename(result))
"""


def cluster_up(world: World, hosts: Hosts, *settings: str) -> str:
    for name in hosts.names:
        hosts.boot(name)
    flags = [word for setting in ("no-lan=yes", "cpus=1", *settings) for word in ("--set", setting)]
    return hosts.on_head(world.binary, "cluster", "up", "lab", f"n[1-{len(hosts.names)}]", *flags, "--timeout", f"{GUARD}s").good().out


def troubles(hosts: Hosts, name: str = "n1") -> set[tuple[str, str]]:
    """Those of `status --all`, without what a busy machine adds."""
    members = hosts.ask(name, "status --all")["members"]
    return {(m["name"], p["trouble"]) for m in members for p in m["problems"] if p["trouble"] not in ("cpu-starved", "disk-low")}


def on_system(hosts: Hosts, name: str, *words: str) -> None:
    """Runs a command as root among a host's mounts."""
    sshd = next(pid for pid in hosts.processes(name) if os.path.basename(os.path.realpath(f"/proc/{pid}/exe")) == "sshd")
    must("nsenter", f"--mount=/proc/{sshd}/ns/mnt", *words)


def log_in_with_bash(world: World) -> None:
    """With Debian's .bashrc, which ends early for a command of ssh."""
    world.file("etc/passwd", open(world.path("etc/passwd")).read().replace("/home/lab:/bin/sh", "/home/lab:/bin/bash"))
    os.chown(world.file("n1/home/lab/.bashrc", "case $- in *i*) ;; *) return ;; esac\n"), USER, USER)


@case
def the_cluster_page_begins_truly(world: World) -> None:
    """Its first example prints what the page shows."""
    page = "docs/cluster.md"
    block = blocks(page)[0]
    expect(block.ssh and block.output, f"{page} begins with an example over ssh and its output")
    need_sandbox()
    with ssh_hosts(world, 3) as hosts:
        log_in_with_bash(world)
        for name in hosts.names:
            hosts.boot(name)
        compare(page, block, hosts.on_head("sh", "-euc", f'mycel() {{ "$0" "$@"; }}\n{block.text}', world.binary).good().out)


@case
def hosts_run_mycel_and_tell_what_they_lack(world: World) -> None:
    """The program and the package are there without a path; a missing sandbox and a closed bulk port are named."""
    with ssh_hosts(world, 3) as hosts:
        log_in_with_bash(world)
        must(*hosts.inside("n2"), "nft", "table inet wall { chain in { type filter hook input priority 0; tcp dport 6174 drop; }; }")
        boot = hosts.boot

        def boot_n3_without_sandbox(name: str) -> None:
            boot(name)
            if name == "n3":
                on_system(hosts, name, "mount", "--bind", "/bin/false", "/usr/bin/bwrap")

        hosts.boot = boot_n3_without_sandbox
        lines = cluster_up(world, hosts).splitlines()
        expect("it runs no tasks: bubblewrap" in lines[2], f"n3 is named: {lines}")
        code = "import mycel; print(mycel.__version__, len(mycel.connect().members()))"
        version = hosts.on_head("ssh", "n1", "mycel version --json").good().json["version"]
        equal(hosts.on_head("ssh", "n1", f"python3 -c '{code}'").good().out.split(), [version, "3"], "the package on a host")
        until(lambda: ("n2", "path-bulk") in troubles(hosts), lambda: f"n2's port is among {troubles(hosts)}", every=1)
        equal({name for name, trouble in troubles(hosts) if trouble == "path-bulk"}, {"n2"}, "hosts with a closed port")
        if ("n1", "sandbox-none") not in troubles(hosts):
            expect("no tasks" not in lines[0] + lines[1], f"only n3 is named: {lines}")


@case
def a_host_that_loses_packets_is_named(world: World) -> None:
    """In an idle cluster, and not after its line is mended."""
    with ssh_hosts(world, 3) as hosts:
        cluster_up(world, hosts)
        must(*hosts.inside("n3"), "nft", "table inet loss { chain in { type filter hook input priority 0; iif eth0 numgen random mod 5 0 drop; }; }")
        until(lambda: troubles(hosts) == {("n3", "path-loss")}, lambda: f"n3 alone is named: {troubles(hosts)}", guard=3 * GUARD, every=2)
        print("    ", hosts.on_head("ssh", "n1", ".local/bin/mycel status --all").out, flush=True)
        must(*hosts.inside("n3"), "nft", "delete table inet loss")
        until(lambda: not troubles(hosts), lambda: f"nothing is left of {troubles(hosts)}", guard=3 * GUARD, every=2)


def make_environment(world: World) -> str:
    """A conda environment at /home/lab/env, or a venv without micromamba. Returns its folder of packages."""
    micromamba = shutil.which("micromamba")
    make = ([micromamba, "create", "-qy", "-r", world.path("mamba"), "-p", "/home/lab/env", "-c", "conda-forge", "--always-copy", "python=3.12"]
            if micromamba else ["/usr/bin/python3", "-m", "venv", "--without-pip", "/home/lab/env"])
    script = 'mount --bind "$0" /home && "$@" >&2 && /home/lab/env/bin/python -c "import site; print(site.getsitepackages()[0])"'
    done = subprocess.run(["unshare", "--mount", "sh", "-c", script, world.path("shared"), *make], capture_output=True, text=True, timeout=10 * GUARD, check=False)
    expect(done.returncode == 0, f"the environment: {done.stderr[-1000:]}")
    return done.stdout.strip()


@case
def a_labs_job_survives_a_killed_and_a_broken_host(world: World) -> None:
    """A script of a conda environment over files in a shared folder. Its user logs out, n3 is killed, and n5 lacks a package."""
    with ssh_hosts(world, 6, shared=True) as hosts:
        packages = make_environment(world)
        world.file(packages.replace("/home", "shared", 1) + "/labtool.py", "SECONDS = 0.5\n")
        os.chmod(world.file("shared/lab/env/bin/checksum", SCRIPT), 0o755)
        for folder in ("data", "results"):
            os.mkdir(world.path("shared/lab", folder))
            os.chown(world.path("shared/lab", folder), USER, USER)
        wanted = {f"{n}.bam": hashlib.sha256(open(world.file(f"shared/lab/data/{n}.bam", os.urandom(1000 + n)), "rb").read()).hexdigest() for n in range(FILES)}
        said = cluster_up(world, hosts, "lend-folder=~/env", "lend-folder=~/data", "lend-folder=~/results:rw")
        expect("no tasks" not in said, f"all hosts have a sandbox: {said}")
        on_system(hosts, "n5", "mount", "-t", "tmpfs", "none", packages)

        job = ".local/bin/mycel task run --detach --each 'data/*.bam' --folder data --folder env --folder results:rw -- ~/env/bin/checksum {} ~/results"
        task = hosts.on_head("ssh", "n1", job).good().out.strip()
        results = world.path("shared/lab/results")
        until(lambda: sum(name.endswith(".sum") for name in os.listdir(results)) >= FILES // 4, "a quarter is done", guard=3 * GUARD, every=0.5)
        until(lambda: ("n5", "task-left-out") in troubles(hosts, "n2"), lambda: f"n5 is among {troubles(hosts, 'n2')}", every=1)
        hosts.power_off("n3")

        got = hosts.on_head("ssh", "n1", f".local/bin/mycel task get {task}", guard=10 * GUARD).good()
        equal(sorted(got.out.split()), sorted(wanted), "the parts' output")
        equal({name: open(f"{results}/{name}.sum").read() for name in wanted}, wanted, "the results")
        equal([name for name in os.listdir(results) if name.endswith(".overlap")], [], "parts that ran twice at a time")
        rows = list(csv.DictReader(hosts.on_head("ssh", "n1", f".local/bin/mycel task show {task} --csv").good().out.splitlines()))
        equal((len(rows), {row["host"] for row in rows}), (FILES, {"n1", "n2", "n3", "n4", "n6"}), "parts, and their hosts")
        # The killed host may have finished a few whose results it hadn't told yet.
        again = [name for name in wanted if open(f"{results}/{name}.runs").read() != "ran\n"]
        expect(len(again) <= 4, f"parts that ran to their end twice: {again}")
        print(f"     {FILES} results; {len(again)} parts ran to their end twice", flush=True)
