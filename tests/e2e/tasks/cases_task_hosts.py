"""Jobs on a cluster's hosts: ordinary programs, GPUs, priorities, chosen hosts, and cancelling."""
import os
import shlex
import shutil
import subprocess

from harness import ROOT, Skipped, await_lending, case, equal, expect, single_job_case, until
from support.gpu_hosts import TWO_CARDS
from support.kernels.fake_gpus import fake
from support.reach_world import on_disk
from support.tasks import alone, lenders, runs, shared_folder, submit

COVERS = ("node/task", "node/sandbox", "tools/task", "sched")
LONG_CASES = ("mpirun_runs_in_a_part", "sanitized_programs_run_in_a_part", "jobs_outlive_the_login_node")

POOL = """
import mmap, multiprocessing, os, time
files = [open("/dev/null") for _ in range(1500)]
shadow = mmap.mmap(-1, 1 << 40, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | 0x4000)  # MAP_NORESERVE, as sanitizers do
table = b"x" * (60 << 20)
with multiprocessing.get_context("fork").Pool(12) as pool:
    pool.map(time.sleep, [1, 1])
print(os.environ["OMP_NUM_THREADS"], os.path.exists("/sys/devices/system/cpu/online"))
"""


@single_job_case
def ordinary_programs_run(world):
    """Many open files, terabytes of reserved addresses, and forked workers whose shared memory counts once."""
    peer = alone(world, "--cpus", "1", "--memory", "512M", "--lend-share", "100")
    world.file("pool.py", POOL)
    done = peer.run("task", "run", "-q", "--retries", "0", "--cpus", "1", "--send", "pool.py", "--", "python3", "pool.py")
    equal(done.out, "1 True\n", "its threads, and the processors for hwloc")
    own = peer.run("task", "run", "-q", "--cpus", "1", "--env", "OMP_NUM_THREADS=5", "--", "printenv", "OMP_NUM_THREADS")
    equal(own.out, "5\n", "--env goes first")
    expect("{-1}" in peer.run("task", "run", "--dry-run", "--list", "a", "--", "echo", "{}", "{-1}").err, "a placeholder of parallel's")

    def note(*words):
        return " ".join(peer.run("task", "run", "--dry-run", "--list", "a", *words).err.split())
    expect("{1/.} stays as it is: with one source of parts, write {/.}" in note("--", "cp", "{}", "{1/.}"), "a place with one source")
    expect("{3} stays as it is: the parts have 2 columns" in note("--list", "b", "--", "echo", "{2}", "{3}"), "a place beyond the last column")
    for words in (("--literal", "--", "grep", "-E", "a{1}", "{}"), ("-q", "--", "grep", "-E", "a{1}", "{}"), ("--shell", "--", "echo ${1} {0} {1,2} {}")):
        equal(note(*words), "", f"notes about {words}")
    expect("piped input" in peer.run("task", "run", "--", "wc", stdin="a\n", status=2).err, "input that nobody reads")
    equal(peer.run("task", "run", "--dry-run", "--lines", "-", "--", "awk", "{print}", "{}", stdin="a\n").err, "", "neither warning")


@case
def mpirun_runs_in_a_part(world):
    """Open MPI finds the processors, and starts its ranks."""
    if not shutil.which("mpirun.openmpi"):
        raise Skipped("NO OPEN MPI HERE")
    done = alone(world, "--cpus", "1").run("task", "run", "-q", "--", "mpirun.openmpi", "--oversubscribe", "-n", "2", "echo", "rank")
    equal(done.out, "rank\nrank\n", "both ranks")


@case
def sanitized_programs_run_in_a_part(world):
    """AddressSanitizer starts within the part's memory, passes a correct run, and finds a stray write."""
    source = world.file("stray.c", "#include <stdlib.h>\nint main(int n, char **w) { char *p = malloc(2); p[n] = 1; free(p); }")
    if not shutil.which("gcc"):
        raise Skipped("NO GCC HERE")
    subprocess.run(["gcc", "-fsanitize=address", "-o", world.path("stray"), source], check=True)
    peer = alone(world, "--cpus", "1", "--memory", "512M")
    run = ("task", "run", "-q", "--retries", "0", "--send", "stray", "--", "./stray")
    equal(peer.run(*run).err, "", "the output of a correct run")
    expect("heap-buffer-overflow" in peer.run(*run, "beyond", status=7).err, "the sanitizer's report")


@case
def jobs_outlive_the_login_node(world):
    """Three people's peers share one of three hosts. Their leased jobs go on when all three are killed at once."""
    work = shared_folder(world)
    peers = world.lab_on_hosts(7, 3)
    login, nodes = peers[::3], [peer for k, peer in enumerate(peers) if k % 3]
    equal(len({os.readlink(f"/proc/{peer.pid()}/ns/net") for peer in login}), 1, "hosts of the submitters")
    for peer in nodes:
        peer.run("lend", "tasks", "--lend-folder", f"{work}:rw")
    await_lending(*nodes)
    script = "touch began; until test -e open; do sleep 0.1; done; echo {} >> ran"
    for k, peer in enumerate(login):
        for n in range(6 * k, 6 * k + 6):
            submit(peer, "--workdir", f"{work}:rw", "--", "sh", "-c", script.format(n))
    for peer in nodes:
        until(lambda: len(peer.json("task", "ls")["tasks"]) == 18, "the nodes know all jobs")
    until(lambda: os.path.exists(f"{work}/began"), "some run")
    for peer in login:
        peer.kill()
    world.file("work/open", "")
    until(lambda: {task["state"] for task in nodes[0].json("task", "ls")["tasks"]} == {"ready"}, "all have a result")
    equal(sorted(map(int, open(f"{work}/ran"))), list(range(18)), "each ran once")


@single_job_case
def parts_share_a_hosts_gpus(world):
    """Of four cards, two parts get a pair each. A third waits, and keeps no part without a GPU off the processors."""
    server = os.path.join(ROOT, "tests", "fixtures", "topology", "server-2x64-8gpu.xml")
    peer = alone(world, "--lend-gpu", "--cpus", "256", "--lend-share", "4",
                 env={**fake(), "MYCEL_FAKE_DEVICES": "4", "MYCEL_FAKE_BUSES": "01,81,21,a1", "HWLOC_XMLFILE": server})
    until(lambda: peer.log().count("device.found") >= 4, "it has its cards")
    holders = [submit(peer, "--gpus", "2", "--cpus", "2", "--", "sleep", f"30{i}") for i in range(2)]
    until(lambda: all(runs(peer, task) for task in holders), "both run")
    waiting = submit(peer, "--gpus", "2", "--cpus", "2", "--", "test", "-d", "/sys/bus")
    # Only a sandbox with GPUs shows the buses.
    peer.run("task", "run", "-q", "--retries", "0", "--", "test", "!", "-d", "/sys/bus")
    equal(peer.json("task", "show", waiting)["task"]["counted"], 0, "the third waits")
    peer.run("task", "cancel", holders[0])
    peer.run("task", "get", waiting)
    greedy = submit(peer, "--gpus", "5", "--", "true")
    until(lambda: "lends 4 GPUs, and a part needs 5" in str(peer.json("task", "show", greedy)["task"]["workers"]), "it says what it lacks")


@case
def only_held_gpus_are_closed(world):
    """A part without --gpu opens every card that no part holds, as in 1.2. It loses one that is taken while it runs."""
    if os.geteuid():
        raise Skipped("only root can make device files")
    on_disk(world, inside=("unshare", "-m", "sh", "-c", shlex.quote(TWO_CARDS), "sh"))
    driver = {name: shutil.copy(value, world.path("bin")) if os.path.isfile(value) else value for name, value in fake().items()}
    peer = alone(world, "--lend-gpu", "--cpus", "8", "--lend-share", "100",
                 env={**driver, "MYCEL_FAKE_DEVICES": "2", "MYCEL_FAKE_BUSES": "01,02",
                      "HWLOC_SYNTHETIC": "package:2 [numa(memory=8GB)] core:4 pu:1"})
    until(lambda: peer.log().count("device.found") >= 2, "it has its cards")
    probe = "cd /dev/dri; for card in *; do cat $card 2> /dev/null && printf '%s ' $card; done; echo"

    def opened():
        return peer.run("task", "run", "-q", "--shell", "--", probe).out.split()

    def last_opened(task):
        return "".join(peer.run("task", "logs", task).out.splitlines()[-1:]).split()

    both = ["renderD1", "renderD2"]
    equal(opened(), both, "without a holder")
    early = submit(peer, "--shell", "--", f"while sleep 0.1; do {probe}; done")
    until(lambda: last_opened(early) == both, "the early part runs")
    holder = submit(peer, "--gpu", "--cpus", "1", "--shell", "--", f"{probe}; sleep 300")
    until(lambda: last_opened(holder), "the holder runs")
    (free,) = set(both) - set(last_opened(holder))
    equal(opened(), [free], "beside the holder")
    until(lambda: last_opened(early) == [free], "the early part loses the held card")
    peer.run("task", "cancel", holder)
    until(lambda: opened() == both, "the card is free again")


@single_job_case
def priority_and_hosts_place_a_job(world):
    """Jobs that wait for the one slot of a chosen host get it by their priority."""
    work = shared_folder(world)
    first, _ = lenders(world, 3, "--lend-folder", f"{work}:rw")
    here = ("--workdir", f"{work}:rw", "--host", "p3", "--shell")
    gate = submit(first, *here, "--", "touch began; until test -e open; do sleep 0.05; done")
    until(lambda: os.path.exists(f"{work}/began"), "the gate holds p3's slot")
    jobs = [submit(first, *here, "--priority", str(n), "--", f"echo {n} >> order") for n in (0, 7, 3)]
    third = world.peer("p3")
    first.run("task", "run", "--host", "p2", "--", "true")  # the deciders add jobs in their order
    until(lambda: third.json("task", "show", jobs[1], status=None).get("task", {}).get("running_here"), "the most urgent one waits there")
    world.file("work/open", "")
    for task in (gate, *jobs):
        first.run("task", "get", task)
        equal([part["peer"] for part in first.json("task", "show", task)["results"]], ["p3"], "its host")
    equal(open(f"{work}/order").read().split(), ["7", "3", "0"], "the order")
    expect("p9" in first.run("task", "run", "--host", "p[2,9]", "--", "true", status=1).err, "an unknown host is named")


@single_job_case
def cancel_warns_and_keeps_the_output(world):
    """The output of finished and running parts stays, with what they print after SIGTERM."""
    first, _ = lenders(world, 3)
    script = 'trap "printf saved-{}; exit 1" TERM; echo epoch-{}; test {} = 1 || { sleep 300 & wait; }'
    pair = submit(first, "--each", "1-2", "--shell", "--", script)
    # There are two slots: were the endless parts 2 and 3 to get them, part 1 would never begin.
    until(lambda: sorted(first.run("task", "logs", pair).out.split()) == ["epoch-1", "epoch-2"], "both parts have begun")
    other = submit(first, "--each", "3-3", "--shell", "--", script)
    until(lambda: "epoch-3" in first.run("task", "logs", other).out, "one part has ended, and two run")
    expect("not found" in first.run("task", "cancel", pair, "ffffffff", other, status=1).err, "an unknown id stops no other")
    first.run("down")
    equal(sorted(first.run("task", "logs", pair).out.split()), ["epoch-1", "epoch-2", "saved-2"], "the first task's output")
    equal(first.run("task", "logs", other).out.split(), ["epoch-3", "saved-3"], "the second's")
