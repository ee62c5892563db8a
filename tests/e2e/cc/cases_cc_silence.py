"""`mycel cc`: programs that GPUs forgive are right, or are told. Nothing is wrong or stuck in silence."""
import contextlib
import os
import select
import subprocess

from harness import GUARD, ROOT, World, case, equal, expect
from support.kernels.cc import start
from support.kernels.fake_gpus import emulated
from support.tasks import lenders

COVERS = ("hip/user/passes/undefined.c", "hip/user/analysis/steady_loops.c", "hip/arrays/cores/poll_watch.c",
          "hip/arrays/queue/queue_writers.c", "hip/arrays/cores/trial_reports.c",
          "tools/cc/respelling.c", "hip/toolkit/include/mycel_shifts.h", "hip/toolkit/include/mycel_thrust")
MAIN_CASES = ()
GATE_CASES = ("wide_shifts_and_missing_returns_have_one_result",)


def build(world: World, name: str, *flags: str) -> str:
    return start(world, world.binary, "cc", *flags, os.path.join(ROOT, "tests/e2e/cc/programs", name)).stderr


def on_gpu(vendor: str) -> dict[str, str]:
    return emulated(1, vendor) | {"MYCEL_ON": "gpu"}


def on_mesh(world: World) -> dict[str, str]:
    first, _ = lenders(world, 3)
    return {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "2"}


@case
def wide_shifts_and_missing_returns_have_one_result(world: World) -> None:
    """It is NVIDIA's in all places, for constants too. Assembly that no kernel reaches is no error, and the host's stays."""
    said = build(world, "lenient.cu", "-MD")
    expect("does not return a value" in said and "undefined" not in said, said)
    for env in ({}, {"MYCEL_ISA": "portable"}, on_gpu("CUDA"), on_gpu("HIP"), on_mesh(world)):
        equal(start(world, "./a.out", **env).stdout[:500], "", f"the results that differ with {env}")


@case
def a_switch_may_choose_among_a_kernels_arrays(world: World) -> None:
    """Each of them counts as changed, also if the default is a null pointer or a missing return."""
    build(world, "chosen_array.cu")
    for env in ({}, on_gpu("CUDA")):
        equal(start(world, "./a.out", **env).stdout, f"0 {2 * 10 * 40} 0 {10 * 40}\n", f"the sums with {env}")


@case
def the_build_names_what_it_cannot_mend(world: World) -> None:
    """That is assembly that a kernel reaches, and a wide shift of constants that the preprocessor computes or quotes, too."""
    source = '__device__ void root(float *x)\n{ asm("sqrt.approx.f32 %0, %0;" : "+f"(*x)); }\n__global__ void k(float *x) { root(x); }'
    said = start(world, world.binary, "cc", "-c", world.file("bad.cu", source), status=1).stderr
    expect("bad.cu:2: error: assembly isn't offered" in said, said)
    source = "#define BIT(n) (1 << n)\n#if BIT(1)\n__global__ void k(int *x) { *x = BIT(32); }\n#endif"
    said = start(world, world.binary, "cc", "-w", "-c", world.file("both.cu", source)).stderr
    expect("both.cu:3" in said and "its result is undefined" in said, said)
    source = "#define BIT(n) (1 << n)\n#ifndef __CUDA_ARCH__\n#if BIT(1)\n#endif\n#endif\n__global__ void k(int *x) { *x = BIT(32); }"
    said = start(world, world.binary, "cc", "-w", "-c", world.file("host.cu", source)).stderr
    expect("host.cu:6" in said and "its result is undefined" in said, said)
    source = "#define SHOW(e) if (e) puts(#e)\ntemplate <int n> void show() { SHOW(1u << n); }\ntemplate void show<32>();\nint main() { show<1>(); }"
    start(world, world.binary, "cc", world.file("quoted.cu", source))
    equal(start(world, "./a.out").stdout, "1u << n\n", "the quoted shift")


@case
def a_sort_keeps_all_elements(world: World) -> None:
    """Floats are in the order of their bits. A comparison that is no order loses nothing, nor does a merge of unsorted ranges."""
    build(world, "sorts.cu")
    ran = start(world, "./a.out")
    equal((ran.stdout, ran.stderr), ("", ""), "the checks that fail, and messages")


@case
def a_race_of_long_threads_is_named(world: World) -> None:
    """Also at their ends, and behind a barrier. Without a race there is no warning, and the search leaves no trace."""
    build(world, "long_threads.cu")
    ran = start(world, "./a.out", "0")
    equal((ran.stdout, ran.stderr), ("", ""), "the wrong rows, and messages")
    for number, kernel in enumerate(("throughout", "at_the_end", "behind_barrier", "sweeping"), 1):
        said = start(world, "./a.out", str(number), status=1).stderr
        expect(f"kernel {kernel} has a race" in said, said)


@case
def a_kernel_that_only_a_queued_copy_can_release_fails(world: World) -> None:
    """It may count, relay its poll to its block, or poll behind a fence."""
    build(world, "release.cu")
    for way, env in (("counting", {}), ("relayed", {}), ("fenced", {}), ("counting", on_gpu("CUDA")), ("counting", on_mesh(world))):
        said = start(world, "./a.out", way, status=1, **env).stderr
        expect(f"kernel {way} failed: it waits for memory that only a later copy" in said, said)


@case
def a_kernel_that_may_end_by_itself_goes_on(world: World) -> None:
    """One that may give up or set its own flag gets only a warning, and so does one that the host can release."""
    build(world, "release.cu")
    with contextlib.ExitStack() as stack:
        running = {}
        for way in ("bounded", "converging", "storing", "mapped"):
            running[way] = stack.enter_context(subprocess.Popen(["./a.out", way], stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True, cwd=world.folder, env=world.env))
            stack.callback(running[way].kill)
        for way, program in running.items():
            expect(bool(select.select([program.stderr], [], [], 10 * GUARD)[0]), f"a message of {way}")
            expect(f"warning: kernel {way} keeps waiting" in (said := program.stderr.readline()), said)
        said = running["mapped"].communicate("x", timeout=10 * GUARD)[1]
        equal((running["mapped"].returncode, said), (0, ""), "the end of the kernel that the host has released")
