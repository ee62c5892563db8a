"""`mycel cc`: generated programs beside their model (tests/programs), the limits of the runtime's queues, and plugins."""
import os
import sys

from harness import ROOT, World, case, equal, expect
from support.kernels.cc import start
from support.kernels.fake_gpus import emulated
from support.tasks import lenders

COVERS = ("hip/toolkit", "hip/arrays", "tests/programs")
MAIN_CASES = ()
LONG_CASES = ("ten_thousand_generated_programs_agree",)

PROGRAMS = os.path.join(ROOT, "tests", "programs")
SOURCES = os.path.join(ROOT, "tests/e2e/cc/programs")
COMPARE = (sys.executable, os.path.join(PROGRAMS, "compare.py"), "./interpreter")
SEEDS_AT_ONCE = 100


def prepare_places(world):
    start(world, world.binary, "cc", "-O1", "-std=c++17", os.path.join(PROGRAMS, "interpreter.cu"), "-lcublas", "-o", "interpreter")
    first, _ = lenders(world, 3)
    places = ({}, emulated(1, "CUDA") | {"MYCEL_ON": "gpu", "MYCEL_FAKE_LATE": "1", "MYCEL_FAKE_CACHE": world.folder},
              emulated(2, "HIP") | {"MYCEL_ON": "gpu", "MYCEL_SPREAD": "2"},
              {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "2"})
    return [word for env in places for word in ("--place", *map("=".join, env.items()))]


def compare_seeds(world, places, first, end, batch):
    for seed in range(first, end, SEEDS_AT_ONCE):
        ran = start(world, *COMPARE, "--seeds", str(seed), str(SEEDS_AT_ONCE), "--batch", str(batch), *places)
        equal(ran.stdout, f"{SEEDS_AT_ONCE} programs agree\n", "the output")


@case
def generated_programs_agree(world: World) -> None:
    """On the cores, on both vendors' emulated GPUs and on a mesh; and so do the shrunk programs that once didn't."""
    places = prepare_places(world)
    start(world, *COMPARE, "--file", os.path.join(PROGRAMS, "found.txt"), *places)
    compare_seeds(world, places, 0, 100, batch=25)
    compare_seeds(world, places, 100, 300, batch=100)


@case
def ten_thousand_generated_programs_agree(world: World) -> None:
    """In the same four places."""
    places = prepare_places(world)
    compare_seeds(world, places, 0, 300, batch=1)
    compare_seeds(world, places, 300, 10000, batch=100)


@case
def a_caller_waits_for_room_in_each_queue(world: World) -> None:
    """A host function that waits for its caller gets more room, with a warning."""
    start(world, world.binary, "cc", os.path.join(SOURCES, "limits.cu"))
    ran = start(world, "./a.out", "functions")
    expect(int(ran.stdout) <= 32 or "behind a host function" in ran.stderr, f"MiB in the backlog: {ran.stdout}")
    ran = start(world, "./a.out", "gate")
    equal((ran.stdout, ran.stderr.count("behind a host function")), ("40\n", 1), "the last copy's byte, and the warnings")
    ran = start(world, "./a.out", "allocations")
    expect(int(ran.stdout) <= 4096, f"freed arrays behind one kernel: {ran.stdout}")


@case
def plugins_are_unloaded(world: World) -> None:
    """Also one that has brought the runtime along. Each new one begins afresh, and only the last one's variables stay."""
    nvcc = os.path.join(start(world, world.binary, "cc", "--toolkit").stdout.strip(), "bin", "nvcc")
    plugin, host = (os.path.join(SOURCES, name) for name in ("plugin.cu", "plugin_host.cu"))
    for factor, compiler in ((3, [nvcc]), (5, [nvcc]), (7, [world.binary, "cc", "-DWARMS_UP"])):
        start(world, *compiler, "-shared", "-Xcompiler", "-fPIC", f"-DFACTOR={factor}", plugin, "-o", f"{factor}.so")
    start(world, "g++", "-DALONE", "-x", "c++", host, "-o", "alone")
    for factor in (3, 7):
        equal(start(world, "./alone", f"./{factor}.so").stdout, f"{10 * factor + 1}\n", "the plugin's result")
    start(world, nvcc, "-DLATE", host, "-o", "late")
    equal(start(world, "./late", "./3.so").stdout, "31, 2 launches\n", "the output with a plugin that is loaded at exit")
    start(world, nvcc, host, "-o", "host")
    factors, number = (3, 5, 5, 3, 5), 0
    for factor in factors:
        number = (number * factor + 1) * factor + 2
    for env in ({}, emulated(1, "HIP") | {"MYCEL_ON": "gpu"}):
        equal(start(world, "./host", *(f"./{factor}.so" for factor in factors), **env).stdout, f"{number}, with 4 MiB\n", f"the output with {env}")
