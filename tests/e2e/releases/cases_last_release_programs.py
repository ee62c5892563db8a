"""Programs of the last release beside today's peer. Each works unchanged, or gets one refusal with its remedy."""
import glob
import os
import pathlib
import shutil
import sys

from harness import ROOT, World, case, equal, expect, until
from released import LAST, tree_of
from support.kernels.cc import start, toolkit
from support.mounts import allow_mounts
from support.python_calls import CLOUDPICKLE, need_cloudpickle
from support.rank_jobs import Job, await_mesh, hand_over, lends, stand_in
from support.releases import as_released
from support.tasks import lenders

COVERS = ("python", "client", "hip/arrays", "hip/toolkit", "tools/job", "node/job", "node/steps")
MAIN_CASES = ()
RELEASES_NEEDED = dict.fromkeys(("last_release_python_package_works", "last_release_built_programs_run",
                                 "last_release_sweep_outlasts_an_upgrade_in_place"), LAST)
HERE = pathlib.Path(__file__).parent
# The sum of 1 to 1,000, of which the kernel has tripled each, and then the 20th number of Fibonacci.
PRINTED = f"thread 7 of block 1\nsum {3 * 1000 * 1001 // 2}\nfibonacci 6765\n"
CALLS = """
import array, os, mycel
mesh = mycel.connect()
print(mycel.__version__)
print(len(mesh.members()))
print(list(mesh.executor().map(lambda x: (x * x, os.getcwd()), [2, 3])))
print(mesh.map_reduce(lambda x: x * x, mesh.shard(range(1, 11))))
with mesh.group("sums", ranks=1, rank=0) as group:
    numbers = array.array("q", [7])
    group.all_reduce(numbers, "i64")
    print(numbers[0])
"""


@case
def last_release_python_package_works(world: World) -> None:
    """It has its own library, and uses today's peer and lenders for calls, steps and a group."""
    need_cloudpickle()
    as_released(world, LAST)
    first, _ = lenders(world, 2)
    said = start(world, sys.executable, "-c", CALLS, MYCEL_HOME=first.home, PYTHONPATH=f"{tree_of(LAST)}/python:{CLOUDPICKLE}",
                 MYCEL_LIBRARY=f"{tree_of(LAST)}/zig-out/lib/libmycel.so.1")
    version, *results = said.stdout.splitlines()
    expect(version.startswith(LAST), f"the package is that of {version}")
    equal((results, said.stderr), (["2", "[(4, '/task'), (9, '/task')]", "385", "7"], ""), "its results and warnings")


@case
def last_release_built_programs_run(world: World) -> None:
    """Linked with that release's library, with its toolkit's shared runtime, and with today's. Before and after an upgrade."""
    as_released(world, LAST)
    world.env["MYCEL_CLANG"], = glob.glob(f"{ROOT}/.venv/lib/*/site-packages/ziglang/zig")
    installed = shutil.copytree(f"{tree_of(LAST)}/zig-out", world.path("installed"), symlinks=True)
    mycel = f"{installed}/bin/mycel"
    shutil.copy(HERE / "program.cu", world.folder)
    start(world, mycel, "cc", "-O2", "-c", "program.cu")
    start(world, mycel, "cc", "program.o", "-o", "static")
    start(world, world.binary, "cc", "program.o", "-o", "relinked")
    folder, variables = toolkit(world, mycel)
    start(world, "nvcc", "-O2", "-c", "program.cu", "-o", "shared.o", **variables)
    start(world, "g++", "shared.o", f"-L{folder}/lib64", "-lcudart", "-o", "shared")
    first, _ = lenders(world, 3)

    def run_all() -> None:
        on_mesh = {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}
        for program in ("static", "shared", "relinked"):
            for env in ({}, on_mesh, on_mesh | {"MYCEL_SPREAD": "2"}):
                equal(start(world, f"./{program}", **env).stdout, PRINTED, f"the output of {program} with {env}")

    run_all()
    os.remove(mycel)
    shutil.copy(world.binary, mycel)
    toolkit(world, mycel)
    run_all()


def install(world: World, tree: str, version: str) -> None:
    """Replaces the files of `stand_in`'s mycel by those of a tree of sources, as an installer does."""
    shutil.rmtree(world.path("lib/mycel/python/mycel"))
    shutil.copytree(f"{tree}/python/mycel", world.path("lib/mycel/python/mycel"))
    world.file("lib/mycel/python/mycel/VERSION", version)
    for name in ("bin/mycel", "lib/libmycel.so.1"):
        os.remove(world.path(name))
        shutil.copy(f"{tree}/zig-out/{name}", world.path(name))
    hand_over(world, world.path("lib"))


@case
def last_release_sweep_outlasts_an_upgrade_in_place(world: World) -> None:
    """Its supervisor then starts today's Python package, which refuses it once. The record stays, and --resume ends it."""
    as_released(world, LAST)
    today = world.run("version", "--json").json["version"]
    python = stand_in(world)
    allow_mounts(world)
    install(world, tree_of(LAST), f"{LAST}.0")
    anna = world.founder("anna")
    ben = world.member("ben", anna, *lends(python))
    await_mesh([anna, ben])
    flags = "--trust=ben", "--host=ben", "--jobs=1"
    command = "--", "sh", "-c", "echo $0 >>results", "{}"
    Job(world, anna, python, *flags, "--list=a", *command, verb="job run").ends()
    ben.run("lend", "pause")
    words = *flags, "--resume", "--list=a,b,c", *command
    waiting = Job(world, anna, python, *words, verb="job run").says("waiting")
    sweep = anna.json("job", "ls")["jobs"][0]["id"]

    install(world, ROOT, today)
    for peer in (anna, ben):
        peer.run("down")
    anna.up("--cpus", "1")
    ben.up("--cpus", "1", *lends(python))
    ben.run("lend", "resume")
    until(lambda: waiting.process.poll() is not None, lambda: f"the sweep ends: {waiting.text}")
    print(waiting.process.returncode, waiting.text)

    Job(world, anna, python, *words, verb="job run").ends()
    equal(anna.json("job", "wait", sweep)["sweep"]["done"], 3, "the sweep's jobs that are done")
    equal(pathlib.Path(world.path("project/results")).read_text().split(), ["a", "b", "c"], "the jobs that ran")
