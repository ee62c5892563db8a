"""Demands of real drivers, as the emulated ones make them: the exit, forks, waves, memory, and the search for their libraries."""
import os
import pathlib
import subprocess

from harness import GUARD, ROOT, World, case, equal, expect, until
from support.interpreter import PYTHON
from support.kernels.arrays import traced
from support.kernels.cc import build, start
from support.kernels.fake_gpus import emulated, phases

COVERS = ("hip/gpu/driver.c", "hip/gpu/driver_lifetime.c", "hip/arrays/queue/evacuation.c")
VENDORS = ("CUDA", "HIP")

FORKS = '''import multiprocessing, mycel
add = mycel.kernel("__global__ void add(int *x, int n) { x[threadIdx.x] += n; }", "add")

def work(n):
    x = mycel.zeros(256, "i4")
    add.launch(over=256, x=x, n=n)
    return int(x[7]), x.places()["holders"][0].get("device", "cpu") != "cpu"

def in_fork(n):
    with multiprocessing.get_context("fork").Pool(1) as pool:
        return pool.apply(work, (n,))

print(*in_fork(1), *work(2), *in_fork(3))
kept = mycel.zeros(256, "i4")
for _ in range(2000):
    add.launch(over=256, x=kept, n=1)
'''


def on_gpu(world: World, vendor: str, **more: str) -> dict[str, str]:
    return emulated(1, vendor) | {"MYCEL_ON": "gpu", "MYCEL_FAKE_TRACE": world.file("trace", "")} | more


def sizes(world: World, wanted: str) -> list[int]:
    return [size for call, size in phases(world)["start"] if call == wanted]


@case
def a_program_leaves_its_gpus_before_their_driver_ends(world: World) -> None:
    """Handlers and destructors that are older and newer than the driver launch and read. Freed arrays aren't saved."""
    build(world, "lifetime.cu")
    for vendor in VENDORS:
        for status in (0, 3):
            ran = start(world, "./a.out", "exit", str(status), status=status, **on_gpu(world, vendor, MYCEL_FAKE_LATE="1"))
            equal((ran.stdout, ran.stderr), ("101 112 123 ", ""), f"the output with {vendor} and status {status}")
        ran = start(world, "./a.out", "free", **on_gpu(world, vendor))
        equal((ran.stderr, sizes(world, "launch"), sizes(world, "download")), ("", [1], []), "a launch, Free and return")


def log_in_at_screen(world: World) -> None:
    """Linux doesn't name the screen's GPU, so each one counts as driving it."""
    os.makedirs(world.path("system/run/systemd/sessions"))
    world.file("system/run/systemd/sessions/4", "UID=1000\nACTIVE=1\nREMOTE=0\nTYPE=wayland\nCLASS=user\n")


def exit_during_long_launch(world: World, launches: int, *words: str) -> tuple[str, str, int]:
    """The program's output, messages and status, if it exits after so many launches of the driver."""
    build(world, "lifetime.cu")
    env = world.env | on_gpu(world, "HIP", MYCEL_FAKE_LATE="1", MYCEL_FAKE_WAVE_US="15000",
                             XDG_CACHE_HOME=os.path.join(ROOT, "zig-out", "tests", "kernel-cache"))
    trace = pathlib.Path(world.path("trace"))
    pipe = subprocess.PIPE
    with subprocess.Popen([world.path("a.out"), "long", *words], env=env, stdin=pipe, stdout=pipe, stderr=pipe, text=True) as program:
        try:
            until(lambda: trace.read_text(encoding="utf-8").count("launch") >= launches, "the launches", 10 * GUARD)
            return *program.communicate("", 10 * GUARD), program.returncode
        finally:
            program.kill()


@case
def an_exit_gives_up_a_long_launch_on_a_gpu(world: World) -> None:
    """Its slices would take hours. The program keeps its status, and the driver gets no call after its end."""
    log_in_at_screen(world)
    equal(exit_during_long_launch(world, 3), ("", "", 3), "the output, the messages and the status")


@case
def an_array_that_the_exit_has_lost_gives_an_error(world: World) -> None:
    """A destructor that is older than the driver reads the array of a launch without slices that was given up."""
    output, messages, status = exit_during_long_launch(world, 2, "read")
    equal((output, status), ("refused\n", 3), f"the output and the status ({messages})")
    expect("shut down" in messages, messages)


@case
def a_fork_leaves_its_parents_driver_alone(world: World) -> None:
    """A worker has the GPU until its parent has used it, and the cores afterwards. The parent exits with launches in flight."""
    env = traced(world)
    for vendor in VENDORS:
        ran = start(world, PYTHON, world.file("forks.py", FORKS), **env | on_gpu(world, vendor))
        equal(ran.stdout, "1 True 2 True 3 False\n", "each result, and whether a GPU has computed it")
        expect(len(ran.stderr.splitlines()) == 1 and "doesn't work in a fork" in ran.stderr, ran.stderr)


@case
def a_program_gets_a_cards_waves_and_memory(world: World) -> None:
    """Slices are whole waves, events never run backwards, MemGetInfo adds up the GPUs, and no kernel reaches the heap."""
    build(world, "lifetime.cu")
    log_in_at_screen(world)
    for vendor in VENDORS:
        # 28 multiprocessors run 6 blocks of 256 threads each.
        for blocks, slices, ms in ((112, [112], 1000), (4 * 168, [168, 168, 336], 4000)):
            ran = start(world, "./a.out", "waves", str(blocks), **on_gpu(world, vendor, MYCEL_FAKE_UNITS="28", MYCEL_FAKE_WAVE_US="1000000"))
            equal((sizes(world, "launch"), int(ran.stdout)), (slices, ms), f"slices and milliseconds with {vendor}")
        ran = start(world, "./a.out", "host", status=1, **on_gpu(world, vendor))
        expect("FAKE_ERROR_ADDRESS" in ran.stderr, ran.stderr)
    ran = start(world, "./a.out", "waves", "1", **on_gpu(world, "HIP", MYCEL_FAKE_BACKWARDS="1", MYCEL_FAKE_WAVE_US="5000"))
    equal(int(ran.stdout), 0, "a negative time")
    ran = start(world, "./a.out", "memory", **on_gpu(world, "CUDA", MYCEL_FAKE_DEVICES="3", MYCEL_FAKE_MEMORY=str(8 << 20)))
    equal(ran.stdout, f"{24 << 20} {1 << 20} {24 << 20} 128 0 ",
          "total, used, the properties, and a Malloc of twice the total")


@case
def drivers_are_told_from_stand_ins(world: World) -> None:
    """ROCm's newest folder has the driver. mycel's own toolkit and NVIDIA's stub library aren't taken for broken drivers."""
    build(world, "lifetime.cu")
    for version in ("7.9", "7.14"):
        os.makedirs(world.path(f"rocm/core-{version}/lib"))
    world.file("rocm/core-7.9/lib/libamdhip64.so", "broken")
    os.symlink(emulated(1, "HIP")["MYCEL_HIP_LIBRARY"], world.path("rocm/core-7.14/lib/libamdhip64.so.7"))
    start(world, "./a.out", "free", **on_gpu(world, "HIP", MYCEL_HIP_LIBRARY="", ROCM_PATH=world.path("rocm")))
    equal(sizes(world, "launch"), [1], "the launches on that driver")
    toolkit = start(world, world.binary, "cc", "--toolkit").stdout.strip()
    ran = start(world, world.binary, "hw", MYCEL_HIP_LIBRARY="", ROCM_PATH=toolkit, LD_LIBRARY_PATH=f"{toolkit}/lib")
    expect("libamdhip64" not in ran.stdout + ran.stderr, ran.stdout + ran.stderr)
    ran = start(world, "./a.out", "free", status=1, **on_gpu(world, "CUDA", MYCEL_FAKE_FAIL="init:0", MYCEL_FAKE_ERROR="34"))
    expect("stub library" in ran.stderr and "kernel module" not in ran.stderr, ran.stderr)
