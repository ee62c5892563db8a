"""A mesh that lasts: jobs come and go without an end, and many are open at a time."""
import os
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import GUARD, Peer, World, case, equal, expect, next_line, tiny_run, until, wait_for_round
from support.apps import start
from support.groups import mesh_of

COVERS = ("runs", "runs/group", "runs/task")
MAIN_CASES = ()
GROUPS, TASKS = (1400, 600) if os.environ.get("MYCEL_FULL") else (300, 180)
ENDED_MOST = 256 + 48  # docs/limits.md

# Opens the groups argv[1] to argv[2] with argv[3] ranks, 32 at a time, and sums in each; `keep` holds them until the input ends.
OPENS = """
import signal
from concurrent.futures import ThreadPoolExecutor
first, end, ranks = map(int, sys.argv[1:4])
def use(number):
    team = mesh.group(f"job-{number}", ranks=ranks)
    assert team.sum([number]) == [ranks * number]
    return team if "keep" in sys.argv else team.close()
with ThreadPoolExecutor(32) as pool:
    teams = list(pool.map(use, range(first, end)))
print(len(teams), flush=True)
if "keep" in sys.argv:
    signal.pause()
"""


def open_groups(world: World, peers: list[Peer], first: int, end: int, *keep: str) -> list[subprocess.Popen[str]]:
    programs = [start(world, peer, "-c", OPENS, str(first), str(end), str(len(peers)), *keep) for peer in peers]
    for program in programs:
        said = next_line(program.stdout, guard=GUARD + end - first)
        expect(said.strip() == str(end - first), f"groups that worked: {said!r} {'' if said else program.stderr.read()[-600:]}")
    return programs


def run_task(peer: Peer, number: int, *flags: str, status: int = 0) -> str:
    return peer.run("task", "run", "--each", f"{number}-{number}", "-q", *flags, "--", "mycel", "nothing", "{}", status=status).err


def folders(peer: Peer) -> int:
    return sum(len(name) == 64 for name in os.listdir(os.path.join(peer.home, "runs")))


def troubles(peer: Peer) -> dict[str, str]:
    return {p["trouble"]: p["cause"] for p in peer.json("status")["problems"]}


@case
def jobs_come_and_go(world: World) -> None:
    """After hundreds of groups and tasks and a crash, peers hold few of them, count all credits, train and vote."""
    peers = anna, ben, cleo = mesh_of(world, 3)
    for half in range(2):
        open_groups(world, [anna, ben], half * GROUPS // 2, (half + 1) * GROUPS // 2)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda number: run_task(ben, number), range(half * TASKS // 2, (half + 1) * TASKS // 2)))
        if half == 0:
            until(lambda: cleo.json("status")["jobs"]["unfinished"] == 0, "all have ended")
            cleo.kill()
            cleo.up()
    for peer in peers:
        until(lambda p=peer: p.json("status")["jobs"]["unfinished"] == 0, lambda p=peer: p.json("status")["jobs"])
        until(lambda p=peer: folders(p) <= ENDED_MOST, lambda p=peer: f"{folders(p)} folders of jobs are left")
    expect(os.path.getsize(os.path.join(ben.home, "runs", "counted")) < 128 * 400, "credits of removed tasks aren't added up")
    ben.run("down")
    ben.up()
    credits = ben.json("credits")
    parts = next(m["parts"] for m in credits["members"] if m["name"] == "p2")
    equal((credits["runs"], parts["own"] + parts["took"]), (TASKS, TASKS), "tasks and parts that count for their maker")
    until(lambda: list(anna.states().values()) == ["alive"] * 3, "all see each other")
    run = tiny_run(world, anna, 9999)
    wait_for_round(peers, run, 1)
    proposal = anna.json("council", "propose", "end", run)["id"]
    until(lambda: ben.run("council", "vote", proposal, "yes", status=None).status == 0, "the proposal is open")
    anna.run("council", "vote", proposal, "yes", status=None)
    until(lambda: cleo.closed(run).get("state") == "cancelled", "the vote ends the run")


@case
def a_peer_has_256_groups_at_a_time(world: World) -> None:
    """Two programs sum in each of 256 groups, as PyTorch's ranks do, and a task runs beside them."""
    anna, ben = mesh_of(world, 2)
    open_groups(world, [anna, ben], 0, 256, "keep")
    expect(ben.json("status")["jobs"]["unfinished"] >= 256, "the groups have ended")
    run_task(anna, 1)
    equal(troubles(anna), {}, "problems")


@case
def a_full_home_recovers(world: World) -> None:
    """A home with more than 128 ended groups and a full list of removed ids takes work, and removes what is on the list."""
    anna = world.founder()
    open_groups(world, [anna], 0, 130)
    until(lambda: anna.json("status")["jobs"]["unfinished"] == 0, "all have ended")
    anna.run("down")
    removed = next(name for name in os.listdir(os.path.join(anna.home, "runs")) if len(name) == 64)
    world.file(os.path.join(anna.home, "runs", "removed"), random.Random(1).randbytes(32 * 65535) + bytes.fromhex(removed))
    anna.up()
    expect(not os.path.exists(os.path.join(anna.home, "runs", removed)), "a removed job is back")
    before = folders(anna)
    for number in range(20):
        run_task(anna, number)
    until(lambda: folders(anna) <= before + 16, "old tasks are removed")
