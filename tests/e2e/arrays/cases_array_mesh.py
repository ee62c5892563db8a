"""Loops over arrays as a mesh: their traffic, arrays beyond any member's memory, and members that go away."""
import json
import os
import resource
import subprocess

from harness import GUARD, Skipped, World, case, equal, expect, until
from support.interpreter import PYTHON
from support.kernels.arrays import CACHE, build_plate, places_in, prepare, run
from support.kernels.checkpoints import folders
from support.kernels.fake_gpus import MAPPING_CARD, FAKE, fake
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/arrays", "sched/spread.c", "node/task/workers", "examples/kernels/large_plate.cu")
MAIN_CASES = ("members_pool_their_memory",)
LONG_CASES = ("the_search_for_races_fits_a_full_holder",)
HERE = os.path.dirname(os.path.abspath(__file__))
SMALL = ("--memory", "96MiB", "--lend-share", "100")
PLACES = """import mycel
a = mycel.connect().zeros(1 << 20, "i4")
a[...] = 0x01010101
print(*sorted(holder["member"] + " gpu" * holder["gpu"] for holder in a.places()["holders"]), sep=",")
"""
POOLED = """import mycel
a = mycel.connect().zeros(25 << 20, "i4")
a[...] = 0x01010101
print(hex(a[0]), hex(a[-1]), len(a.places()["holders"]) > 1)
"""


def run_plate_through_kills(world: World, env: dict[str, str], side: int, wanted: list[str], victims: list, restart) -> int:
    """Kills a peer after each of the first lines, and starts it again. Returns the most memory that the caller has used."""
    run(world, env, "./plate", "64", "1")  # it compiles the kernels, for which the limit is too low
    limit = 8 * side * side // 2
    with subprocess.Popen(["./plate", str(side), str(20 * len(wanted))], cwd=world.folder, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (limit, limit))) as plate:  # noqa: PLW1509
        for number, line in enumerate(wanted):
            equal(plate.stdout.readline(), line, "a line of the program")
            if number < len(victims):
                victims[number].kill()
                restart(victims[number])
        said = plate.stderr.read()
        _, status, usage = os.wait4(plate.pid, 0)
    equal(status, 0, f"its status ({said})")
    expect(places_in(said)["rollbacks"] > 0, f"no kill has hit the loop: {said}")
    return usage.ru_maxrss << 10


@case
def arrays_are_larger_than_any_member(world: World) -> None:
    """A CUDA program with 128 MiB runs on members of 96 MiB, through two kills. Its checkpoints lie with them, and go with it."""
    first, members = lenders(world, 5, *SMALL)
    env = world.env | CACHE | {"MYCEL_PROGRAM": world.binary}
    wanted = build_plate(world, env, 4096, 80)
    used = run_plate_through_kills(world, env | {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "4"}, 4096, wanted, members[:2],
                                   lambda peer: peer.up("--lend", "tasks", *SMALL))
    expect(used < 64 << 20, f"the caller has used {used} bytes")
    until(lambda: not any(map(folders, members[2:])), "the checkpoints have gone")


@case
def members_pool_their_memory(world: World) -> None:
    """An array of 100 MiB lies on members of 96 MiB, and has its value at both ends."""
    first, _ = lenders(world, 4, *SMALL)
    equal(run(world, prepare(world) | {"MYCEL_HOME": first.home}, PYTHON, "-c", POOLED).split(),
          ["0x1010101"] * 2 + ["True"],
          "its ends, and whether it has several holders")


@case
def the_search_for_races_fits_a_full_holder(world: World) -> None:
    """Launch 1,024 is traced for 4 % of the time of the 512 before it, in which the search would take over 30 MB."""
    first, _ = lenders(world, 3, *SMALL)
    env = world.env | CACHE | {"MYCEL_PROGRAM": world.binary}
    build_plate(world, env, 64, 1)
    lines = run(world, env | {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}, "./plate", "4096", "1040").splitlines()
    expect(lines[-1].startswith("step 1040: "), f"its last line is {lines[-1]}")


@case
def loops_move_at_most_twice_what_mpi_does(world: World) -> None:
    """Seven ordinary loops on eight holders equal those of one process."""
    first, _ = lenders(world, 9)
    said = run(world, prepare(world) | CACHE | {"MYCEL_HOME": first.home, "MYCEL_SPREAD": "8"}, PYTHON, os.path.join(HERE, "array_traffic_program.py"))
    rows = [json.loads(line) for line in said.splitlines()]
    equal(len(rows), 7, "the number of loops")
    for row in rows:
        expect(row["bytes"] <= 2 * row["mpi"] + 2000 * 8 * row["launches"], str(row))


def play(world: World, scene: str, **env: str) -> str:
    """Returns what the program says on its error output."""
    first, members = lenders(world, 3)
    first.keep_port()
    ran = subprocess.run([PYTHON, os.path.join(HERE, "array_waiting_program.py"), scene, world.binary, first.home, *(peer.home for peer in members)],
                         env=prepare(world) | CACHE | {"MYCEL_HOME": first.home, **env}, capture_output=True, text=True, timeout=10 * GUARD, check=False)
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-1500:]})")
    return ran.stderr


@case
def a_loop_outlives_a_restart_of_its_peer(world: World) -> None:
    """Each launch counts once."""
    play(world, "restart_own_peer", MYCEL_SPREAD="2")


@case
def a_checkpoint_outlives_a_members_disk(world: World) -> None:
    """The caller has no room, one of two members loses its copy, and the caller's peer restarts."""
    play(world, "lose_a_disk", MYCEL_SPREAD="2")


@case
def a_loop_without_members_waits_and_keeps_its_arrays(world: World) -> None:
    """It says why it waits. After MYCEL_WAIT the call fails, and works when a member is back."""
    expect("mycel: the arrays wait: no member holds arrays" in (said := play(world, "give_up", MYCEL_WAIT="10")), said)


@case
def ctrl_c_leaves_arrays_as_a_launch_left_them(world: World) -> None:
    """It names that launch."""
    expect("the arrays are as launch 5 of kernel count left them" in (said := play(world, "interrupt")), said)


@case
def a_silent_holder_is_replaced(world: World) -> None:
    """Its peer answers, so only the missing heartbeats show it."""
    play(world, "stop_holder")


@case
def the_caller_names_its_holders(world: World) -> None:
    """By name or id. Unknown names are refused."""
    first, (second, _, _) = lenders(world, 4)
    env, script = prepare(world) | {"MYCEL_HOME": first.home, "MYCEL_SPREAD": "3"}, world.file("places.py", PLACES)
    named = f"p4,{second.json('status')['id'][:8]}"
    equal(run(world, env | {"MYCEL_HOLDERS": named}, PYTHON, script), "p2,p4\n", "the holders")
    for names, words in (("p2,p9", "member 'p9' not found"), (",", "invalid MYCEL_HOLDERS")):
        ran = subprocess.run([PYTHON, script], env=env | {"MYCEL_HOLDERS": names}, capture_output=True, text=True, timeout=GUARD, check=False)
        expect(ran.returncode and words in ran.stderr, ran.stderr)


@case
def a_member_contributes_all_its_gpus(world: World) -> None:
    """It has a holder for each."""
    if len(os.sched_getaffinity(0)) < 2:
        raise Skipped("two holders need two processors")
    fake()
    first = world.founder("red")  # a second peer would take one of two processors
    first.run("down")
    first.up("--lend", "tasks", "--lend-share", "100", "--lend-gpu", "--gpus", "amd:0,amd:1", "--cpus", "2", env={"MYCEL_HIP_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "2"})
    until(lambda: "task.lends" in first.log() and first.log().count("device.found") >= 2, "it has its GPUs")
    env = prepare(world) | {"MYCEL_HOME": first.home, "MYCEL_SPREAD": "2", "MYCEL_ON": "gpu"}
    equal(run(world, env, PYTHON, world.file("places.py", PLACES)), "red gpu,red gpu\n", "the holders")


@case
def arrays_are_larger_than_any_members_gpu(world: World) -> None:
    """The CUDA program runs on four GPUs, none of which could hold it, through a kill."""
    first, _ = lenders(world, 1)
    card = MAPPING_CARD | {"MYCEL_FAKE_MEMORY": str(24 << 20)}
    cards = [gpu_lender(world, first, f"card{number}", "HIP", "--lend-gpu", **card) for number in range(4)]
    env = world.env | CACHE | {"MYCEL_PROGRAM": world.binary}
    wanted = build_plate(world, env, 2048, 21)
    env |= {"MYCEL_ON": "mesh,gpu", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "4"}
    with subprocess.Popen(["./plate", "2048", "21"], cwd=world.folder, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as plate:
        printed = [plate.stdout.readline()]
        cards[0].kill()
        equal(printed + plate.stdout.readlines(), wanted, "its lines")
        said = plate.stderr.read()
    equal(plate.returncode, 0, f"its status ({said})")
    expect(places_in(said)["rollbacks"] > 0 and "on the cores" not in said, said)
