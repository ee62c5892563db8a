"""Arrays that kernels change: queued launches without a peer, on several members, and through losses."""
import os
import subprocess

from harness import GUARD, ROOT, World, case, equal, expect, until
from support.interpreter import PYTHON
from support.kernels import array_scripts
from support.kernels.arrays import prepare, run
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/arrays", "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus", "hip/arrays/holder", "hip/arrays/keeper", "hip/arrays/leader", "hip/arrays/queue",
          "python/mycel/_hip/_arrays.py", "python/mycel/_hip/_array_launch.py", "python/mycel/_hip/_slices.py", "python/mycel/_hip/_conversions.py",
          "hip/user/compiler/queued.c", "hip/user/cpu/race_detector.c", "node/task/workers/warm_holder.c")
MAIN_CASES = ("arrays_outlive_a_holder",)


@case
def arrays_change_in_place_without_a_peer(world: World) -> None:
    """Loops equal NumPy's; totals, races, faults, mistakes, Ctrl-C and a fork; the same from C."""
    env = prepare(world) | {"MYCEL_CORES": "3"}
    run(world, env, PYTHON, world.file("here.py", array_scripts.HERE))
    said = run(world, env, world.path("main"))
    expect("launch 3 of kernel mix failed: the kernel accessed memory outside its buffers: past the end of 'to'" in said, said)


@case
def arrays_follow_numpy_or_say_so(world: World) -> None:
    """Idioms, slices in launches, tuples and memoryviews as arguments, wrapped indices, and other libraries' handlers of signals."""
    env = prepare(world) | {"XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache")}
    run(world, env, PYTHON, os.path.join(ROOT, "tests/e2e/arrays/array_idioms_program.py"))


@case
def arrays_outlive_a_holder(world: World) -> None:
    """A loop on three members exchanges only borders, and equals NumPy's through a kill and a join. A killed caller leaves nothing."""
    first, (second, third, killed, late) = lenders(world, 5)
    late.run("lend", "models")
    env = prepare(world) | {"MYCEL_HOME": first.home}
    run(world, env | {"MYCEL_SPREAD": "3"}, PYTHON, world.file("mesh.py", array_scripts.MESH), str(killed.pid()), killed.home, world.binary, "--home", late.home, "lend", "tasks",
        status=-9)
    until(lambda: not any(peer.ask("status")["warm_workers"] for peer in (second, third, late)), "the holders have ended")
    said = run(world, env, world.path("main"), "mesh")
    expect("past the end of 'to' (on p" in said, said)
    for peer in (second, third, late):
        peer.run("lend", "models")
    expect("no member holds arrays" in (said := run(world, env, world.path("main"), "mesh", status=1)), said)


@case
def arrays_have_one_hash_on_any_number_of_peers(world: World) -> None:
    """200 steps equal NumPy's without a peer, and on 1, 3 and 7. The caller's memory is flat over 100,000 launches."""
    first, _ = lenders(world, 8)
    run(world, prepare(world) | {"MYCEL_HOME": first.home}, PYTHON, world.file("many.py", array_scripts.MANY))


@case
def holders_compute_while_borders_travel(world: World) -> None:
    """The loop equals NumPy's while its accesses change, and a fault between the borders is reported as any other."""
    first, _ = lenders(world, 3)
    run(world, prepare(world) | {"MYCEL_HOME": first.home, "MYCEL_SPREAD": "2"}, PYTHON, world.file("borders.py", array_scripts.BORDERS))


@case
def arrays_lie_on_members_gpus_and_cores(world: World) -> None:
    """Both vendors' GPUs and a CPU share a loop, and equal NumPy through a kill. With MYCEL_ON=gpu, a member without one isn't taken."""
    first, _ = lenders(world, 2)
    red, _ = (gpu_lender(world, first, name, vendor, "--lend-gpu") for name, vendor in (("red", "HIP"), ("green", "CUDA")))
    env = prepare(world) | {"MYCEL_HOME": first.home, "MYCEL_SPREAD": "3", "XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache")}
    script = world.file("gpus.py", array_scripts.MESH_GPUS)
    run(world, env | {"MYCEL_ON": "gpu"}, PYTHON, script, "0", "green", "red")
    run(world, env | {"MYCEL_ON": "all"}, PYTHON, script, str(red.pid()), "green", "p2", "red")


@case
def only_arrays_that_could_fit_wait_for_busy_members(world: World) -> None:
    """A first array and a later one are refused by the lent memory, or by a GPU's. One that fits gets its holder."""
    first, _ = lenders(world, 2, "--memory", "160MiB")
    gpu_lender(world, first, "green", "CUDA", "--lend-gpu", "--memory", "2GiB", MYCEL_FAKE_MEMORY=str(64 << 20))
    task = first.run("task", "run", "--detach", "--host", "green", "--", "sleep", "3600").out.strip()
    until(lambda: "on green (1)" in first.run("status", status=(0, 1)).out, "the task has green's only slot")
    env = prepare(world) | {"MYCEL_HOME": first.home, "MYCEL_WAIT": str(int(GUARD))}
    script = world.file("sizes.py", array_scripts.SIZES)
    # Each lends half. In MiB, p2 takes 50, and green 900 on its cores or 54 on its GPU.
    run(world, env | {"MYCEL_ON": "cpu"}, PYTHON, script, "refused=960", "fits=30", "refused=930")
    run(world, env | {"MYCEL_ON": "gpu"}, PYTHON, script, "refused=56")
    run(world, env | {"MYCEL_ON": "all"}, PYTHON, script, "refused=110")
    waiting = subprocess.Popen([PYTHON, script, "fits=100"], env=env | {"MYCEL_ON": "all"},
                               cwd=world.folder, stderr=subprocess.PIPE, text=True)
    world.processes.append(waiting)
    assert waiting.stderr
    expect("green is busy with other work" in (said := waiting.stderr.readline()), said)
    first.run("task", "cancel", task)
    said = waiting.communicate(timeout=GUARD)[1]
    equal(waiting.returncode, 0, f"exit status ({said})")
