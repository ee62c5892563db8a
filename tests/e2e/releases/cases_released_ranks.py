"""Jobs of `mycel torchrun` between today's peers and those of 1.6, with a stand-in for PyTorch."""
import os
import pathlib
import shutil

from harness import World, case, equal
from released import tree_of
from support.rank_jobs import Job, await_mesh, hand_over, lends, script, stand_in, write
from support.releases import as_released

COVERS = ("node/task/ranks", "python/mycel/_ranks", "tools/torchrun.c")
MAIN_CASES = ()
RELEASES_NEEDED = {"a_member_of_1_6_lends_to_todays_ranks": "1.6", "todays_member_lends_to_ranks_of_1_6": "1.6",
                   "a_drain_spares_the_ranks_on_a_peer_of_1_6": "1.6"}
GATHERS = """
    Path("out").mkdir(exist_ok=True)
    Path(f"out/{rank}").write_text(f"from rank {rank}")
    barrier()
    print("rank", rank, "reads", Path(f"out/{1 - rank}").read_text())
    print("rank", rank, "gathers", *map(int, team().all_gather(b"%d" % (rank + 7))))
"""
FAILS = """
    import os, signal
    if os.environ["RANK"] == "1":
        raise ValueError("the real cause")
    signal.pause()
"""


def install_1_6(world: World) -> World:
    """Installs it beside today's mycel, which `stand_in` has installed. The same user runs both."""
    old, tree = as_released(world, "1.6"), tree_of("1.6")
    shutil.copytree(f"{tree}/python/mycel", world.path("1.6/lib/mycel/python/mycel"))
    world.file("1.6/lib/mycel/python/mycel/VERSION", "1.6.0")
    shutil.copy(f"{tree}/zig-out/lib/libmycel.so.1", world.path("1.6/lib"))
    os.mkdir(world.path("1.6/bin"))
    program = shutil.copy(old.binary, world.path("1.6/bin"))
    wrapper = pathlib.Path(world.binary).read_text()
    old.binary = world.file("1.6/bin/as-user", wrapper.replace(world.path("bin/mycel"), program))
    os.chmod(old.binary, 0o755)
    hand_over(world, world.path("1.6"))
    return old


def run_jobs(starter: World, lender: World, python: str) -> None:
    anna = starter.founder("anna")
    ben = lender.member("ben", anna, *lends(python))
    await_mesh([anna, ben])
    equal(sum(member["level"] == 30 for member in anna.json("peers")["peers"]), 1, "members of 1.6")
    job = Job(starter, anna, python, "--trust=ben", "--output=out", script(starter, GATHERS))
    job.ends(0, "2 ranks on 2 hosts")
    for rank in range(2):
        job.says(f"rank {rank} reads from rank {1 - rank}").says(f"rank {rank} gathers 7 8")
    write(starter, "fails.py", FAILS)
    Job(starter, anna, python, "--trust=ben", "fails.py").ends(1, "rank 1 on ben has failed", "the real cause")


@case
def a_drain_spares_the_ranks_on_a_peer_of_1_6(world: World) -> None:
    """Its own drain would end them. Today's command meets such a peer during an upgrade."""
    python = stand_in(world)
    anna = world.founder("anna")
    ben = install_1_6(world).member("ben", anna, *lends(python))
    await_mesh([anna, ben])
    name = script(world, 'print("waits"); wait_for("out/go")')
    job = Job(world, anna, python, "--trust=ben", "--output=out", name).says("waits", 2)
    left = world.run("--home", ben.home, "lend", "drain", "--timeout", "5s", "--json").good(5).json
    equal([row["by"] for row in left["jobs"]], ["anna"], "the owners of the jobs that still run")
    write(world, "out/go", "")
    job.ends()


@case
def a_member_of_1_6_lends_to_todays_ranks(world: World) -> None:
    """The ranks gather, and read each other's files. The starter shows the failure of the member's rank."""
    python = stand_in(world)
    run_jobs(starter=world, lender=install_1_6(world), python=python)


@case
def todays_member_lends_to_ranks_of_1_6(world: World) -> None:
    """The same jobs, started by the command and the peer of 1.6."""
    python = stand_in(world)
    run_jobs(starter=install_1_6(world), lender=world, python=python)
