"""Jobs that wait through an upgrade in place: the old supervisor goes on with the new package and the new peer."""
import os
import pathlib
import shutil

from harness import World, await_lending, case, equal, until
from support.mounts import allow_mounts
from support.rank_jobs import Job, await_mesh, hand_over, lends, stand_in, write
from support.releases import as_released

COVERS = ("tools/job", "node/job", "python/mycel/_ranks")
MAIN_CASES = ()
RELEASES_NEEDED = {"a_sweep_of_1_8_waits_through_an_upgrade": "1.8"}
PROGRAM, LIBRARY, PACKAGE = "bin/mycel", "lib/libmycel.so.1", "lib/mycel/python"
WORK = "while [ -e hold-$0 ]; do echo holds; sleep 0.2; done; echo $0 >> results"


def swap(world: World, *paths: str) -> None:
    """Exchanges installed files with those of the other release. Running programs keep theirs."""
    for path in paths:
        installed, other = world.path(path), world.path("other", path)
        os.rename(installed, f"{other}-next")
        os.rename(other, installed)
        os.rename(f"{other}-next", other)


@case
def a_sweep_of_1_8_waits_through_an_upgrade(world: World) -> None:
    """Its waiting jobs run, and --resume repeats the one that has failed. A mixed installation is refused."""
    prefix = pathlib.Path(as_released(world, "1.8").binary).parents[1]
    python = stand_in(world)
    allow_mounts(world, for_jobs=True)
    shutil.copytree(prefix.parent / "python/mycel", world.path("other", PACKAGE, "mycel"))
    os.mkdir(world.path("other/bin"))
    for path in PROGRAM, LIBRARY:
        shutil.copy(prefix / path, world.path("other", path))
    hand_over(world, world.path("other"))
    swap(world, PROGRAM, LIBRARY, PACKAGE)
    anna = world.founder("anna")
    ben = world.member("ben", anna, *lends(python))
    await_mesh([anna, ben])

    def start(*words: str) -> Job:
        return Job(world, anna, python, *words, verb="job run")

    def read_states() -> list[str]:
        return [row["state"] for row in anna.json("job", "ls", sweep_id)["jobs"][0]["jobs"]]

    hold = write(world, "hold-b", "")
    words = "--trust", "ben", "--host", "ben", "--list", "a,b,c,d", "--jobs", "1", "--", "sh", "-c", WORK, "{}"
    sweep = start(*words).says("[2] holds")
    sweep_id = anna.json("job", "ls")["jobs"][0]["id"]
    ben.run("down")
    until(lambda: read_states() == ["done", "failed", "waiting", "waiting"], lambda: f"two jobs wait:\n{sweep.text}")
    hold.unlink()

    swap(world, PROGRAM, LIBRARY, PACKAGE)
    start("--", "true").ends(1, "this machine's peer runs mycel 1.8", "'mycel down' and 'mycel up --detach'")
    anna.run("down")
    anna.up()
    ben.up(*lends(python))
    await_lending(ben)
    sweep.ends(1, "3 done, 1 failed")
    equal(read_states(), ["done", "failed", "done", "done"], "the states under the old supervisor")
    start("--resume", *words).ends()
    equal(read_states(), ["done"] * 4, "the states after --resume")
    equal(pathlib.Path(world.path("project/results")).read_text().split(), ["a", "c", "d", "b"], "the jobs' results")

    swap(world, PACKAGE)
    start("--", "true").ends(1, "newer than its Python package: install both from one release")
