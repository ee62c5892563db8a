"""Kernels as steps, over rows that stay on the members. The programs are kernel_steps_program.py and .c."""
import os
import subprocess

from harness import GUARD, ROOT, Peer, World, c_compiler, case, equal, expect, until
from support.apps import environment
from support.kernels.fake_gpus import FAKE, fake
from support.kernels.launches import gpu_lender, has_launcher
from support.tasks import lenders

COVERS = ("node/steps", "hip/launcher", "tools/kernel", "client/kernel.c", "client/kernel_step.c", "python/mycel/_hip/_kernels.py",
          "python/mycel/_hip/_kernel_steps.py", "examples/steps")
MAIN_CASES = ("kernels_run_over_rows_that_stay",)


def settings(world: World, peer: Peer) -> dict[str, str]:
    """Compiled images are shared by all cases of a run."""
    return {**environment(world, peer), "MYCEL_PROGRAM": world.binary, "XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache")}


def run(world: World, peer: Peer, name: str, *others: Peer, packages: str = "numpy", tasks: int = 0) -> None:
    folder, env = os.path.join(ROOT, ".cache", packages), settings(world, peer)
    expect(os.path.isdir(folder), f"{packages} is missing: ./run-tests --deep fetches it from PyPI")
    env["PYTHONPATH"] += f":{folder}:{os.path.join(ROOT, 'examples', 'steps')}"
    ran = subprocess.run([os.path.join(ROOT, ".venv", "bin", "python"),
                          os.path.join(ROOT, "tests/e2e/python_steps/kernel_steps_program.py"), name,
                          *(other.home for other in others)], env=env, cwd=world.folder, capture_output=True, text=True, timeout=6 * GUARD, check=False)
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-2500:]})")
    equal(len(peer.json("task", "ls")["tasks"]), tasks, "launches that were tasks")


@case
def kernels_run_over_rows_that_stay(world: World) -> None:
    """Each kind of input and result gives NumPy's numbers and the hash of --here, also after a holder is killed. Launchers end with their caller."""
    first, rest = lenders(world, 3)
    run(world, first, "results", *rest)
    until(lambda: not has_launcher(rest[1].pid()), "the launchers have ended")


@case
def a_kernel_that_leaves_its_rows_faults(world: World) -> None:
    """By one byte on either side of a shard that fills no page, or far. Launches that can't run over rows are refused."""
    first, rest = lenders(world, 2)
    run(world, first, "faults", *rest)


@case
def kernel_steps_have_one_hash_on_all_vendors(world: World) -> None:
    """A CPU and both emulated GPUs, alone and mixed. Each GPU uploads a shard once."""
    first, cpus = lenders(world, 2)
    gpus = [gpu_lender(world, first, name, vendor, "--lend-gpu") for name, vendor in (("red", "HIP"), ("green", "CUDA"))]
    run(world, first, "vendors", *cpus, *gpus)


@case
def two_gpus_divide_rows_and_keep_outputs(world: World) -> None:
    """Each shard is uploaded once, and no output. The driver fails if a GPU gets more than 200 launches for 24 steps over many shards."""
    fake()
    peer = world.founder()
    peer.run("down")
    peer.up("--cpus", "2", "--lend", "tasks", "--lend-share", "100", "--lend-gpu", "--rest", "never",
            env={"MYCEL_HIP_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "2", "MYCEL_FAKE_FAIL": "user_launch:200"})
    until(lambda: "task.lends" in peer.log() and peer.log().count("device.found") >= 2, "it lends both GPUs")
    run(world, peer, "two_gpus")


@case
def the_kmeans_kernel_gives_scikit_learns_labels(world: World) -> None:
    """On its digits, from the same start."""
    run(world, lenders(world, 2)[0], "digits", packages="scikit_learn")


@case
def c_launches_over_collections(world: World) -> None:
    """Rows, a shared array, an output that stays, and two kernels in turns. Only the first launch needs the program."""
    first, _ = lenders(world, 2)
    env = settings(world, first)
    subprocess.run([*c_compiler(), os.path.join(ROOT, "tests/e2e/python_steps/kernel_steps_program.c"), "-I", ROOT,
                    "-o", world.path("launch"),
                    os.path.join(os.path.dirname(env["MYCEL_LIBRARY"]), "libmycel.a"), "-pthread"], check=True, timeout=3 * GUARD)
    ran = subprocess.run([world.path("launch")], env=env, capture_output=True, text=True, timeout=3 * GUARD, check=False)
    equal((ran.returncode, ran.stderr), (0, ""), "exit status and errors")
