"""A peer with more than 64 slots. hwloc's description stands for its machine."""
import contextlib
import fcntl
import os
import resource
import subprocess
import tempfile
from collections.abc import Iterator

from harness import GUARD, ROOT, Peer, Skipped, World, case, equal, expect, until
from support.apps import start
from support.reach_world import ready

COVERS = ("runs/task", "node/task", "node/steps")
LONG_CASES = ("all_512_slots_run_parts", "python_uses_more_than_64_slots", "a_kernel_uses_more_than_64_slots")


@contextlib.contextmanager
def large_host(world: World, cpus: int) -> Iterator[tuple[Peer, str]]:
    """The peer, and a folder that it lends. A second peer would get half of the machine's 1,024 cores."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if files < 1024 + 16 * cpus:
        raise Skipped(f"only {files} open files are allowed")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        os.chmod(folder, 0o777)
        large = world.founder(cpus=cpus, env={"HWLOC_SYNTHETIC": "package:8 [numa(memory=128GB)] core:128 pu:1"})
        large.run("lend", "tasks", "--lend-share", "100", "--lend-folder", f"{folder}:rw")
        ready(large)
        yield large, folder


@contextlib.contextmanager
def all_at_once(folder: str, count: int) -> Iterator[None]:
    """Keeps FOLDER/gate locked until so many programs have left a file."""
    with open(f"{folder}/gate", "w") as gate:
        os.fchmod(gate.fileno(), 0o644)
        fcntl.flock(gate, fcntl.LOCK_EX)
        yield
        until(lambda: len(os.listdir(folder)) > count, lambda: f"{count} programs run, not {len(os.listdir(folder)) - 1}")


def succeeds(process: "subprocess.Popen[str]") -> str:
    out, err = process.communicate(timeout=GUARD)
    equal(process.returncode, 0, f"the exit status ({err[-800:]})")
    return out


def run_parts(world: World, peer: Peer, folder: str, count: int) -> None:
    with all_at_once(folder, count):
        task = world.start("--home", peer.home, "task", "run", "--each", f"1-{count}", "--folder", f"{folder}:rw", "--",
                           "sh", "-c", f"touch {folder}/{{}}; exec flock -s {folder}/gate true")
    succeeds(task)


def all_jobs(world: World, peer: Peer) -> int:
    """joblib's n_jobs=-1."""
    return int(succeeds(start(world, peer, "-c", f"import sys; sys.path.insert(0, {os.path.join(ROOT, '.cache', 'joblib')!r})\n"
                              "import mycel.joblib; print(mycel.joblib.MeshBackend(mesh).configure(-1))")))


@case
def a_large_host_runs_a_part_on_each_core(world: World) -> None:
    """More than a lease of 1.2 holds. With few open files it has fewer slots, and says so."""
    with large_host(world, 136) as (large, folder):
        equal(large.json("status", status=None)["lending"]["parts"], 136, "its slots")
        run_parts(world, world.member("small", large), folder, 136)
        resource.prlimit(large.pid(), resource.RLIMIT_NOFILE, (2624, 2624))
        said = " ".join(large.run("status", status=None).out.split())
        expect("100 parts" in said and "too few files" in said, said)


@case
def joblib_counts_a_host_that_hides_its_load(world: World) -> None:
    """It tells its slots when it is asked for a worker."""
    with large_host(world, 136) as (large, _):
        small = world.member("small", large)
        until(lambda: all_jobs(world, small) > 136, "its 136 slots count, beside the caller's own processors")


@case
def all_512_slots_run_parts(world: World) -> None:
    """A host with more cores says that it uses 512."""
    with large_host(world, 576) as (large, folder):
        said = " ".join(large.run("status", status=None).out.split())
        expect("512 parts" in said and "no more slots" in said, said)
        run_parts(world, large, folder, 512)


@case
def python_uses_more_than_64_slots(world: World) -> None:
    """For calls, and for a step."""
    with large_host(world, 72) as (large, top):
        small = world.member("small", large)
        for how in ("calls", "step"):
            folder = tempfile.mkdtemp(dir=top)
            os.chmod(folder, 0o777)
            with all_at_once(folder, 72):
                program = start(world, small, os.path.join(ROOT, "tests/e2e/clusters/large_host_program.py"), how,
                                folder, "72")
            equal(succeeds(program), "72\n", f"the sum of the {how}")
        expect(all_jobs(world, small) >= 72, "joblib's n_jobs=-1 leaves processors idle")


@case
def a_kernel_uses_more_than_64_slots(world: World) -> None:
    """As a task and as a step, each slot gets a launcher, and the totals are right."""
    numpy = os.path.join(ROOT, ".cache", "numpy")
    if not os.path.isdir(numpy):
        raise Skipped("NO numpy PACKAGE HERE: ./run-tests --only e2e fetches it from PyPI")
    with large_host(world, 72) as (large, _):
        source = "__global__ void count(int64_t *n) { atomicAdd(n, 1); }"
        done = large.json("kernel", "run", world.file("count.hip", source), "--over", str(1 << 24), "n=sum:1")
        equal(done["results"], {"n": [1 << 24]}, "the task's total")
        equal(large.log().count("task.launcher"), 72, "launchers of the task")
        step = start(world, large, "-c", f"import sys; sys.path.insert(0, {numpy!r})\n"
                     f"print(mesh.kernel({source!r}, 'count').launch(over=1 << 24, n=mycel.Sum(1)).n)")
        expect(str(1 << 24) in succeeds(step), "the step's total")
        equal(large.log().count("task.launcher"), 2 * 72, "launchers of both")
