"""Tasks and their callers: who shares a task, when it fails, and what a caller leaves behind."""
import json
import os
import pathlib
import signal
import struct
import subprocess
import sys

from harness import (GUARD, ROOT, Peer, World, before_libc, c_compiler, case, equal, expect, next_line, single_job_case,
                     until)
from support.apps import environment
from support.kernels.launches import mix
from support.tasks import lenders, objects

COVERS = ("node/task", "node/store", "mesh/store", "tools/task", "tools/kernel", "client/kernel.c", "python/mycel/_base/_scratch.py", "python/mycel/_scheduler/_pool.py")
LONG_CASES = ("a_folder_may_take_minutes_to_pack",)
ECHO = ("--each", "1-2", "--", "echo", "{}")


def tasks(peer: Peer) -> dict[str, dict]:
    return {task["id"]: task for task in peer.json("task", "ls")["tasks"]}


def is_stored(peer: Peer, root: str) -> bool:
    return os.path.exists(f"{peer.home}/store/kept/{root[:2]}/{root}")


def detached(peer: Peer, *words: str) -> str:
    return peer.run("task", "run", "--detach", *words).out.strip()


@case
def only_a_members_own_orphaned_task_is_followed(world: World) -> None:
    """Another member, other limits and a living caller each make another task. Nobody lends, so all tasks stay."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    first = detached(anna, *ECHO)
    equal(detached(anna, *ECHO), first, "the repeated command's task")
    until(lambda: first in tasks(ben), "ben knows anna's task")
    others = [detached(ben, *ECHO), detached(anna, "--timeout", "5m", *ECHO), detached(anna, "--retries", "7", *ECHO)]
    equal(len({first, *others}), 4, "different tasks")

    def call() -> tuple["subprocess.Popen[str]", str]:
        process = world.start("--home", anna.home, "task", "run", "--json", *ECHO)
        return process, json.loads(next_line(process.stdout))["id"]

    (one, ones), (_, twos) = call(), call()
    expect(ones == first and twos not in (first, *others), f"tasks of two living callers: {ones}, {twos}")
    one.kill()
    one.wait()
    equal(call()[1], first, "the task of a caller that was killed")


@case
def a_kernel_is_followed_after_its_peer_was_killed(world: World) -> None:
    """A member that doesn't tell its devices now would give another bundle. Two living launches have a task each."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    world.member("cleo", anna)
    until(lambda: list(anna.states().values()) == ["alive"] * 3, "all are there")

    def launch() -> None:
        process = world.start("--home", anna.home, *mix(world, "--json"))
        until(lambda: "waiting" in json.loads(next_line(process.stdout)), "it waits for a lender")

    launch()
    (first,) = tasks(anna)
    anna.kill()
    anna.up()
    until(lambda: anna.states()["ben"] == "alive", "anna is back")
    ben.kill(signal.SIGSTOP)
    try:
        launch()
    finally:
        ben.kill(signal.SIGCONT)
    equal(list(tasks(anna)), [first], "tasks after the repeated command")
    launch()
    equal(len(tasks(anna)), 2, "tasks of two living launches")


@case
def an_input_outlives_the_copy_of_an_earlier_task(world: World) -> None:
    """The second task's stream stands still after its script, until the first task's objects have expired."""
    _, (peer,) = lenders(world, 2)
    script = b"echo $1\n"
    world.file("work.sh", script)
    peer.run("task", "run", "--each", "1-1", "--send", "work.sh", "--", "sh", "work.sh", "{}")
    (listed,) = (task["inputs"] for task in tasks(peer).values())
    expect(is_stored(peer, listed), "the list of files lingers")
    read, write = os.pipe()
    with peer.request("task_run", file=read, program=["sh", "work.sh", "{}"], first=7, parts=1) as answers:
        os.close(read)
        os.write(write, struct.pack("<BQI", 1, len(script), 7) + b"work.sh" + script)  # node/task/inputs.h
        until(lambda: not is_stored(peer, listed), "the first task's list of files is removed")
        os.write(write, bytes(13))
        os.close(write)
        for answer in map(json.loads, answers):
            expect("waiting" not in answer and "error" not in answer, str(answer))
            if "results" in answer:
                equal([result["state"] for result in answer["results"]], ["done"], "the part")
                break


@single_job_case
def an_input_that_nobody_has_fails_its_task(world: World) -> None:
    """Both disks lose a file that their inventories still name. One task has a caller, the other none."""
    first, (second,) = lenders(world, 2)
    second.run("lend", "models")
    data = b"the only copies\n"
    world.file("data.txt", data)
    alone = detached(first, "--each", "data.txt", "--", "cat", "{}")
    caller = world.start("--home", first.home, "task", "run", "--each", "1-1", "--send", "data.txt", "--", "cat", "data.txt", "{}")
    until(lambda: len(tasks(first)) == 2, "both tasks are made")

    def copies(peer: Peer) -> list[pathlib.Path]:
        return [path for path in pathlib.Path(peer.home).glob("store/chunks/*/*") if path.read_bytes() == data]

    until(lambda: [o["copies"] for o in objects(first)] == [2] * 3, "the file and both lists are copied")
    for path in copies(first) + copies(second):
        path.unlink()
    second.run("lend", "tasks")
    said = " ".join(caller.communicate(timeout=GUARD)[1].split())
    expect(caller.returncode == 1 and "no member has its input 'data.txt'" in said, f"exit status {caller.returncode}: {said}")
    until(lambda: [task["state"] for task in tasks(second).values()] == ["cancelled"] * 2, "both have ended for all")
    expect("no member has its input 'data.txt'" in first.run("task", "show", alone).out, "the reason in task show")


@case
def a_total_beyond_the_limits_fails_its_task(world: World) -> None:
    """Each key of top:10000 counts for 10,000 numbers, so 2 parts of 150 keys are too many. Nobody follows the first task."""
    first, (second,) = lenders(world, 2)
    words = ("--each", "1-2", "--reduce", "top:10000", "--", "sh", "-c", """echo "{$(seq -s, -f '"{}-%g":1' 150)}" """)
    task = detached(first, *words)
    until(lambda: tasks(second).get(task, {}).get("state") == "cancelled", "the task has ended")
    expect("2097152 numbers" in tasks(second)[task]["failure"] and " failed " in first.run("task", "ls").out, "the reason")
    expect("2097152 numbers" in " ".join(first.run("task", "run", *words, status=4).err.split()), "the reason for a caller")


SLOW_FOLDER = """
#include <dirent.h>
#include <dlfcn.h>
#include <unistd.h>
struct dirent *readdir(DIR *d)
{
    static int calls;
    if (!calls++) sleep(62);
    return ((struct dirent *(*)(DIR *))dlsym(RTLD_NEXT, "readdir"))(d);
}
"""


@case
def a_folder_may_take_minutes_to_pack(world: World) -> None:
    """The peer gives up on a pipe that is silent for a minute."""
    peer = world.founder()
    os.mkdir(world.path("data"))
    world.file("data/one", "1")
    peer.run("task", "run", "--detach", "--send", "data", *ECHO, env=before_libc(world, "slow_folder", SLOW_FOLDER), guard=GUARD + 62)


CLOSES = """
import gc, os, time, mycel
gc.disable()
before = len(os.listdir("/proc/self/fd"))
for _ in range(3):
    with mycel.connect() as mesh:
        assert list(mesh.map(abs, [-1], here=60)) == [1]
        executor = mesh.executor()
assert executor.submit(abs, -2).result() == 2, "an executor outlives its connection"
end = time.monotonic() + 30
while (more := len(os.listdir("/proc/self/fd")) - before) > 0:
    assert time.monotonic() < end, f"{more} descriptors stay open"
    time.sleep(0.05)
"""


@case
def a_closed_connection_leaves_no_descriptors(world: World) -> None:
    """Without the garbage collector's help."""
    first, _ = lenders(world, 2)
    ran = subprocess.run([sys.executable, "-c", CLOSES], capture_output=True, text=True, timeout=2 * GUARD, check=False, env=environment(world, first))
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-800:]})")


KERNEL = "__global__ void k(int64_t *s) { atomicAdd(s, 1); }"
LAUNCH_PY = f"import mycel; mycel.connect().kernel('{KERNEL}').launch(over=256, s=mycel.Sum(1))"
LAUNCH_C = """
#include <mycel.h>
int main(void)
{
    int64_t sum;
    struct mycel *m;
    struct mycel_kernel *k;
    struct mycel_kernel_argument a = {"s", "sum:1", &sum, sizeof sum};
    struct mycel_launch launch = {.size = sizeof launch, .over = 256, .arguments = &a, .argument_count = 1};
    return mycel_open(&m, 0) || mycel_kernel_open(m, "KERNEL", 0, &k) || mycel_kernel_launch(k, &launch);
}
""".replace("KERNEL", KERNEL)


@case
def a_killed_caller_leaves_no_folder(world: World) -> None:
    """Launches from Python and C wait for a lender, and are killed."""
    peer = world.founder()
    mix(world)
    os.mkdir(world.path("tmp"))
    prefix = os.path.dirname(os.path.dirname(os.path.realpath(world.binary)))
    subprocess.run([*c_compiler(), world.file("main.c", LAUNCH_C), f"-I{prefix}/include", f"{prefix}/lib/libmycel.a", "-lpthread", "-o", world.path("main")], check=True)

    def states() -> list[str]:
        return [task["state"] for task in tasks(peer).values()]

    env = {**environment(world, peer), "TMPDIR": world.path("tmp")}
    env["PYTHONPATH"] += f":{ROOT}/.cache/numpy"
    for words in ([f"{ROOT}/.venv/bin/python", "-c", LAUNCH_PY], [world.path("main")]):
        caller = subprocess.Popen(words, env=env)
        world.processes.append(caller)
        until(lambda: "running" in states(), "the kernel is a task")
        expect(os.listdir(world.path("tmp")), "the launch has a folder")
        caller.kill()
        until(lambda: "running" not in states() and not os.listdir(world.path("tmp")), lambda: f"left: {states()}, {os.listdir(world.path('tmp'))}")
