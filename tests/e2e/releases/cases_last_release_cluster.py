"""`cluster upgrade` from the last release, whose peers can't link to today's."""
import glob
import os
import pathlib
import re
import shutil

from harness import GUARD, ROOT, TINY_MODEL, Result, World, case, equal, expect, sentences, until
from released import LAST
from support.gpu_hosts import GIB, GpuHost
from support.network.gpu_lab import OWN_FUSE, prepare_for_mounts
from support.network.ssh_hosts import USER, Hosts, must, ssh_hosts
from support.rank_jobs import stand_in
from support.releases import as_released

COVERS = ("tools/cluster",)
MAIN_CASES = ()
RELEASES_NEEDED = dict.fromkeys(("last_release_cluster_goes_on_with_its_work",
                                 "last_release_cluster_is_not_split_silently",
                                 "last_release_cluster_is_upgraded_in_spite_of_ctrl_c"), LAST)
NAMES = ("n1", "n2", "n3")
PRIMES_BELOW_10_MILLION = 664_579
TRAIN = """import os, pathlib, torch
pathlib.Path("trained").write_text(f"on {os.environ['MYCEL_WORKER']} with {torch.cuda.device_count()} GPU")
"""
SWEEP = "mycel job run --host n2 --list a,b,c --jobs 1 --detach -- sh -c 'echo $0 >>swept' {}"


def cluster(hosts: Hosts, verb: str, *words: str, program: str = "") -> Result:
    return hosts.on_head(program or hosts.world.binary, "cluster", verb, "lab", *words, "--timeout", f"{GUARD}s")


def found(hosts: Hosts, *flags: str) -> None:
    old = as_released(hosts.world, LAST).binary
    cluster(hosts, "up", *NAMES, "--set", "cpus=1", "--set", "no-lan=yes", *flags, program=old).good()


def shell(hosts: Hosts, name: str, script: str) -> Result:
    return hosts.on_head("ssh", name, f"PATH=$HOME/.local/bin:$PATH; mkdir -p project; cd project; {script}")


def upgraded(hosts: Hosts) -> list[str]:
    """The hosts whose peer runs today's program."""
    version = hosts.world.run("version", "--json").json["version"]
    return [name for name in NAMES if hosts.ask(name, "status").get("version") == version]


def remaining(result: Result) -> list[str]:
    return [member["name"] for member in result.json["other_releases"]]


def await_job(hosts: Hosts, job: str) -> None:
    shell(hosts, "n1", f"mycel job wait {job} || ! mycel job logs {job} >&2").good()


def readme_command(beginning: str) -> str:
    return re.findall(rf"(?m)^{re.escape(beginning)}.*", pathlib.Path(ROOT, "README.md").read_text())[0]


def boot_lab(world: World, hosts: Hosts) -> None:
    """All machines can mount projects and compile kernels, and n3 has an emulated GPU."""
    compiler, = glob.glob(f"{ROOT}/.venv/lib/*/site-packages/ziglang")
    os.mkdir(world.path("ziglang"))
    for whiteout in glob.glob(world.path("libraries/libjansson*")):  # The fake driver runs ld, which needs it.
        os.remove(whiteout)
    for name in hosts.names:
        variables = {"MYCEL_CLANG": world.path("ziglang/zig"), "MYCEL_SYSTEM": world.path("none"), "MYCEL_CONF": ""}
        if name == "n3":
            variables |= GpuHost(world, name, "nvidia", 1, 8 * GIB).variables
        hosts.boot(name, f"{OWN_FUSE.format(mode=666)}; mount --bind '{compiler}' ziglang",
                   " ".join(f"{key}={value}" for key, value in variables.items()))


def install_on_laptop(world: World) -> None:
    """Gives n4 the program that n1's peer runs, and the cluster's file."""
    record, = pathlib.Path(world.path("n1/home/lab")).glob(".local/state/*/*/.hosts/n1")
    program = pathlib.Path(world.path("n1" + record.read_text().splitlines()[0]))
    home = pathlib.Path(world.path("n4/home/lab"))
    for folder in ("bin", "lib", "spare"):  # A running peer would crash if its files were overwritten.
        shutil.rmtree(home / ".local" / folder, ignore_errors=True)
    shutil.copytree(program.parents[1], home / ".local", symlinks=True, dirs_exist_ok=True)
    shutil.copy(world.path("lab.cluster"), home)
    must("chown", "-R", f"{USER}:{USER}", str(home))


def run_readme(hosts: Hosts, project: pathlib.Path, python: str) -> None:
    counted = shell(hosts, "n1", readme_command("mycel kernel run")).good().out
    expect(f"count = {PRIMES_BELOW_10_MILLION}\n" in counted, counted)

    shell(hosts, "n1", f"{readme_command('seq ')} && {readme_command('mycel task run')}").good()
    equal(shell(hosts, "n1", "zcat numbers-??.gz").good().out.split(), [str(k) for k in range(1, 100_001)],
          "the task's files")

    submit = readme_command("mycel job run").replace("ben", "n3")
    job = shell(hosts, "n1", f"PATH={python}/bin:$PATH; {submit}").good().out.strip()
    await_job(hosts, job)
    equal((project / "trained").read_text(), "on n3 with 1 GPU", "the job's file")


@case
def last_release_cluster_goes_on_with_its_work(world: World) -> None:
    """One command upgrades three hosts, and names a personal peer. A stored file, a training and a sweep outlast it."""
    prepare_for_mounts(world)
    program = world.binary
    python = stand_in(world, buses="0a", base="/usr/bin/python3")
    world.binary = program  # `cluster upgrade` takes the Python package from beside it.
    with ssh_hosts(world, 4) as hosts:
        boot_lab(world, hosts)
        found(hosts, "--for-jobs", "-o", "lab.cluster")
        install_on_laptop(world)
        shell(hosts, "n4", "mycel up --cluster ../lab.cluster --personal --detach").good()
        project = pathlib.Path(world.path("n1/home/lab/project"))
        shutil.copytree(f"{ROOT}/examples/kernels", project / "examples/kernels")
        (project / "text.txt").write_text(sentences(200_000))
        (project / "tiny.model").write_text(TINY_MODEL)
        (project / "train.py").write_text(TRAIN)
        must("chown", "-R", f"{USER}:{USER}", str(project))

        shell(hosts, "n1", "mycel store put text.txt --name letters --copies 3").good()
        run = hosts.ask("n1", "train --data project/text.txt --model project/tiny.model --rounds 100000 "
                              "--inner-steps 4 --seed 1 --detach")["run"]
        until(lambda: hosts.ask("n1", f"runs show {run}").get("round", 0) > 2, "the run closes rounds")
        before = hosts.ask("n1", f"runs show {run} --round 2")["params_hash"]
        shell(hosts, "n2", "mycel lend pause").good()
        sweep = shell(hosts, "n1", SWEEP).good().out.strip()
        until(lambda: "waiting" in shell(hosts, "n1", f"mycel job logs {sweep}").out, "the sweep waits")
        until(lambda: "lab-n4" in str(hosts.ask("n1", "peers")), "n1 knows the personal peer")

        said = cluster(hosts, "upgrade").good()
        equal(upgraded(hosts), list(NAMES), "the upgraded hosts")
        equal(re.findall(r"(?m)^ +(\S+) \(mycel (\d+\.\d+)", said.err), [("lab-n4", LAST)], "the members that remain")
        expect("mycel down && mycel up --detach" in said.err, f"no remedy in: {said.err}")

        shell(hosts, "n2", "mycel lend resume").good()
        restarted = hosts.ask("n1", f"runs show {run}")["round"]
        until(lambda: (shown := hosts.ask("n3", f"runs show {run}"))["round"] > restarted + 2 and shown["peers"] == 3,
              "all train on")
        equal(hosts.ask("n2", f"runs show {run} --round 2")["params_hash"], before, "a round from before the upgrade")
        hosts.ask("n1", f"runs cancel {run}")
        equal(shell(hosts, "n3", "mycel store get n1/letters -o letters >&2; cat letters").good().out,
              sentences(200_000), "the stored file")

        await_job(hosts, sweep)
        equal((project / "swept").read_text().split(), ["a", "b", "c"], "the sweep's jobs")
        run_readme(hosts, project, python)

        install_on_laptop(world)
        shell(hosts, "n4", "mycel down && mycel up --detach").good()
        until(lambda: not remaining(cluster(hosts, "upgrade", "--json").good()), "the personal peer is back", every=1)


@case
def last_release_cluster_is_not_split_silently(world: World) -> None:
    """A host that is off, or takes no copy, holds all back. One that is left out or doesn't start is named."""
    with ssh_hosts(world, 3) as hosts:
        for name in NAMES:
            hosts.boot(name)
        found(hosts)
        programs, = pathlib.Path(world.path("n2/home/lab")).glob(".local/state/*/*/.programs")
        pid = hosts.ask("n1", "status")["pid"]

        programs.chmod(0o500)
        held = cluster(hosts, "upgrade").good(1)
        expect("cannot copy" in held.out and held.out.count("since n2 would be cut off") == 2, held.out)
        programs.chmod(0o700)
        hosts.power_off("n3")
        held = cluster(hosts, "upgrade").good(1)
        expect("is it on?" in held.out and "To upgrade without n3, name the other hosts" in held.err,
               held.out + held.err)
        equal(hosts.ask("n1", "status")["pid"], pid, "the process of a host that was held back")

        conf = programs.parent / "n2/mycel.conf"
        conf.write_text("listen = 10.88.0.99:7000\n")
        partly = cluster(hosts, "upgrade", "n1", "n2", "--json").good(1)
        equal((upgraded(hosts), remaining(partly)), (["n1"], ["n2", "n3"]), "the upgraded hosts, and those that remain")
        expect(re.search("10.88.0.99.*`mycel cluster up` starts it", partly.json["hosts"][1]["cause"]), partly.out)

        conf.unlink()
        hosts.boot("n3")
        until(lambda: hosts.ask("n3", "status").get("version", "").startswith(LAST), "n3 is back with the old release")
        again = cluster(hosts, "upgrade", "--json").good()
        equal((upgraded(hosts), remaining(again)), (["n1", "n3"], ["n2"]), "the same, after a second upgrade")
        equal(remaining(cluster(hosts, "up", "--json").good()), [], "the members that remain after `cluster up`")
        equal(upgraded(hosts), list(NAMES), "the upgraded hosts in the end")


@case
def last_release_cluster_is_upgraded_in_spite_of_ctrl_c(world: World) -> None:
    """It ends the wait for a running part, and leaves all hosts as they were. During the restart it is ignored."""
    def interrupt_at(words: str, *flags: str) -> Result:
        """As a terminal does, it signals the command and its children."""
        log = world.file("said", "")
        watch = f"until grep -q '{words}' {log}; do sleep 0.01; done; kill -INT -$$"
        return hosts.on_head("setsid", "--wait", "sh", "-c", f'({watch}) & exec "$@" 2>{log}', "sh", world.binary,
                             "cluster", "upgrade", "lab", "--timeout", f"{GUARD}s", *flags)

    with ssh_hosts(world, 3) as hosts:
        for name in NAMES:
            hosts.boot(name)
        found(hosts)
        task = shell(hosts, "n1", "mycel task run --detach -- sleep 600").good().out.strip()
        until(lambda: hosts.ask("n1", f"task show {task}").get("running"), "the part runs")

        expect(interrupt_at("Waiting for 1 running part on 3 hosts").status, "the command went on")
        equal([hosts.ask(name, "status")["version"][:len(LAST)] for name in NAMES], [LAST] * 3, "the hosts' releases")
        interrupt_at("Restarting 3 hosts at once", "--now").good()
        equal(upgraded(hosts), list(NAMES), "the upgraded hosts")
        until(lambda: hosts.ask("n1", f"task show {task}").get("running"), "the part runs again")
