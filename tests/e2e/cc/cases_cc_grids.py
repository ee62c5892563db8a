"""`mycel cc`: warps in step, races between blocks, odd sizes of blocks, and grid-stride loops on a mesh."""
import re

from cc import warp_exchanges
from harness import World, case, equal, expect
from support.kernels.cc import build, start
from support.kernels.fake_gpus import emulated
from support.tasks import lenders

COVERS = ("hip/user/analysis/lockstep.c", "hip/user/passes/marks.c", "hip/user/analysis/stride_loop.c", "hip/arrays/queue/widening.c",
          "hip/arrays/cores/idle_blocks.c",
          "hip/arrays/cores/trial.c", "hip/arrays/cores/trial_cache.c", "hip/arrays/queue/bundles.c",
          "hip/user/cpu/ordered_run.c")
MAIN_CASES = ()
LONG_CASES = ("many_generated_warps_keep_step",)


def check_exchanges(world: World, seed: int, places: list[dict[str, str]]) -> None:
    source, lines = warp_exchanges.draw_program(seed)
    start(world, world.binary, "cc", world.file("warps.cu", source))
    for env in places:
        ran = start(world, "./a.out", **env)
        wrong = [line.split()[0] for line in lines if line not in ran.stdout.splitlines()]
        equal(wrong, [], f"the wrong kernels of seed {seed} with {env}")
        expect("has a race" not in ran.stderr, ran.stderr)


def list_places() -> list[dict[str, str]]:
    return [{}, {"MYCEL_ISA": "portable"}, emulated(1, "CUDA") | {"MYCEL_ON": "gpu"}]


@case
def generated_warps_keep_step(world: World) -> None:
    """In each form that the search for races trusts: as vectors, thread by thread, and on NVIDIA's GPUs."""
    for seed, place in enumerate(list_places()):
        check_exchanges(world, seed, [place])


@case
def many_generated_warps_keep_step(world: World) -> None:
    """Each form with each kind of memory, in each place."""
    for seed in range(3):
        check_exchanges(world, seed, list_places())


@case
def a_first_launch_names_races_between_blocks(world: World) -> None:
    """And within them. A race that changes bits fails every run, also after one with harmless data. Fences and atomics
    hide no race; harmless races and correct kernels get no word."""
    build(world, "races.cu")
    threads, other_bits, lost = "a block's threads", "another order gives other bits", "one can undo the other's write"

    def expect_race(kernel: str, between: str, harm: str) -> None:
        said = start(world, "./a.out", kernel, status=1).stderr
        expect(re.search(f"kernel {kernel} has a race between {between}: .*, and {harm}.*MYCEL_RACES=none", said), said)

    for _ in range(2):
        expect_race("shifted", "blocks", other_bits)
        ran = start(world, "./a.out", "harmless")
        equal(ran.stdout, "3 4 64\n7 41014000 127 3 128 4160\n", "the results of the other kernels")
        expect("race" not in ran.stderr, ran.stderr)
    expect_race("overwriting", "blocks", other_bits)
    expect_race("counting_blocks", "blocks", lost)
    expect_race("counting_threads", threads, lost)
    for kernel in ("fenced_warps", "between_atomics", "printing", "adding", "late_harm"):
        expect_race(kernel, threads, other_bits)
    equal(start(world, "./a.out", "overwriting", MYCEL_RACES="none").stderr, "", "the messages without a search")
    said = start(world, "./a.out", "shifted", status=1, MYCEL_RACES="all").stderr
    expect("kernel shifted has a race: block" in said, said)


@case
def a_sum_over_a_wave_of_64_fails(world: World) -> None:
    """Its accesses are volatile, which is enough within a warp. Atomics across the wave are no race."""
    build(world, "waves.hip")
    equal(start(world, "./a.out", "32").stdout, f"{sum(range(65)) + 64}\n", "the sum with a barrier")
    said = start(world, "./a.out", "64", status=1).stderr
    expect("kernel sum has a race" in said and "A warp has 32 threads, not 64" in said, said)


@case
def odd_sizes_of_blocks_share_an_image(world: World) -> None:
    """After two sizes, no further one starts the compiler."""
    build(world, "odd_blocks.cu")
    program = world.file("counted", f'#!/bin/sh\n[ ! -e "{world.path("done")}" ] && exec "{world.binary}" "$@"\n')
    start(world, "chmod", "+x", program)
    for sizes in ("64 5", "64 1 2 31 33 66 130 1023"):
        for env in ({}, {"MYCEL_ISA": "portable"}):
            equal(start(world, "./a.out", *sizes.split(), MYCEL_PROGRAM=program, **env).stderr, "", "the messages")
        world.file("done", "")


def run_pooled(world: World, home: str, *kernels: str) -> tuple[int, list[str]]:
    """Compares the bits with one machine's. Returns the bytes between members, and the kernels with a warning."""
    ran = start(world, "./a.out", *kernels, MYCEL_ON="mesh", MYCEL_HOME=home, MYCEL_SPREAD="2", MYCEL_PROFILE="1")
    equal(ran.stdout, start(world, "./a.out", *kernels).stdout, f"the hash of {kernels}")
    moved = sum(map(int, re.findall(r"(\d+) .* between members\n", ran.stderr)))
    return moved, re.findall(r"warning: kernel (\w+) moves far more .* a thread for each element", ran.stderr)


@case
def a_grid_stride_stencil_moves_its_halos(world: World) -> None:
    """If its bits depend on the grid, they stay, and a kernel that then moves far more is named."""
    halos, array = 20 * 2 * 4 * 512, 4 * 512 * 515
    build(world, "grid_strides.cu")
    first, _ = lenders(world, 3)
    for kernel in ("flat", "wide", "fixed", "inner", "rows", "tiles"):
        moved, named = run_pooled(world, first.home, kernel)
        expect(halos // 2 < moved < 4 * halos and not named, f"{kernel} moves {moved} bytes for {halos}; {named}")
    equal(run_pooled(world, first.home, "carrying")[1], ["carrying"], "the named kernels")
    for kernel in ("chained", "leaving", "skipping"):
        equal(run_pooled(world, first.home, kernel)[1], [], "the named kernels")
    moved, named = run_pooled(world, first.home, "fill", "numbered")
    expect(moved < 6 * array and not named, f"a loop with both kinds moves {moved} bytes; {named}")


IDLE = r"""
#include <stdio.h>
#include <initializer_list>
#define LOOP for (int i = from + blockIdx.x * blockDim.x + threadIdx.x; i < n; i += gridDim.x * blockDim.x)
__global__ void count(int *x, int from, int n) { LOOP x[i]++; }
__global__ void count_and_mark(int *x, int from, int n)
{
    LOOP x[i]++;
    if (blockIdx.x == gridDim.x - 1 && !threadIdx.x) x[9999] += 7;
}
int main()
{
    int *x;
    cudaMallocManaged(&x, 10000 * sizeof *x);
    cudaMemset(x, 0, 10000 * sizeof *x);
    for (int round = 0; round < 20000; round++) count<<<1 << 24, 32>>>(x, 0, 1);
    for (int n : {64, 65, 9000, 0, 97}) count<<<1 << 24, 32>>>(x, n / 2, n), count<<<256, 32>>>(x, 0, n);
    count_and_mark<<<1024, 32>>>(x, 1, 33);
    cudaDeviceSynchronize();
    for (int i = 0; i < 10000; i++) printf("%d\n", x[i]);
}
"""


@case
def idle_blocks_cost_the_cores_nothing(world: World) -> None:
    """Running 3 * 10^11 of them would take longer than any guard. A block with work outside of its loop isn't idle."""
    start(world, world.binary, "cc", world.file("idle.cu", IDLE))
    ranges = [range(1, 33), *(range(begin, n) for n in (64, 65, 9000, 97) for begin in (0, n // 2))]
    expected = [sum(i in each for each in ranges) + {0: 20000, 9999: 7}.get(i, 0) for i in range(10000)]
    equal(list(map(int, start(world, "./a.out").stdout.split())), expected, "the counts")
