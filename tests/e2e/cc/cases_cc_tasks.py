"""Programs of `mycel cc` as the parts of tasks. The sandbox shows neither this checkout's mycel nor its compiler."""
import os
from pathlib import Path

from harness import Peer, World, case, equal, expect, until
from support.closed_lab import lending_lab, on_system
from support.kernels.cc import start
from support.tasks import lenders

COVERS = ("node/task/compiler.c", "tools/task/task_compiler.c", "client/kernel_driver.c", "hip/user/formats/cache.c")
MAIN_CASES = ()
GATE_CASES = ("a_program_runs_as_work_units",)

# Its blocks' size is known only when it runs.
UNIT = r"""#include <curand.h>
#include <stdio.h>
#include <stdlib.h>
__global__ void add(int seed, const float *uniform, int *sum)
{
    if (uniform[threadIdx.x] > 0) atomicAdd(sum, seed);
}
int main(int, char **words)
{
    int *sum, result;
    float *uniform;
    curandGenerator_t generator;
    cudaMalloc(&sum, sizeof *sum), cudaMalloc(&uniform, 1024 * sizeof *uniform);
    cudaMemset(sum, 0, sizeof *sum);
    curandCreateGenerator(&generator, CURAND_RNG_PSEUDO_PHILOX4_32_10);
    curandGenerateUniform(generator, uniform, 1024);
    add<<<2, atoi(words[2])>>>(atoi(words[1]), uniform, sum);
    cudaMemcpy(&result, sum, sizeof result, cudaMemcpyDeviceToHost);
    printf("%d\n", result);
}
"""

# It is a Zig to its callers, and logs each step in the shared cache.
COUNTING_ZIG = """#!/bin/sh
echo "$*" | sed 's/mycel-kernel-[A-Za-z0-9]*//g' >> "$XDG_CACHE_HOME/steps"
exec /task/real/zig "$@"
"""


def find_zig(world: World) -> str:
    said = start(world, world.binary, "cc", "-v", "-c", world.file("empty.c", "")).stderr
    return next(word for word in said.split() if word.endswith("/zig"))


def kept_steps(worker: Peer) -> list[str]:
    """The compiler's steps in the worker's cache, once its task has ended."""
    logs = until(lambda: list(Path(worker.home, "tasks", "kernels").glob("*/steps")), "the worker keeps its cache")
    equal(len(logs), 1, "caches")
    return logs[0].read_text().splitlines()


@case
def a_program_runs_as_work_units(world: World) -> None:
    """It has a kernel of its own, and one of a library."""
    start(world, world.binary, "cc", world.file("unit.cu", UNIT), "-o", "unit")
    anna, _ = lenders(world, 2)
    ran = anna.run("task", "run", "--each", "1-4", "--send", "unit", "--reduce", "sum", "--", "./unit", "{}", "50")
    equal(ran.out.strip(), str(100 * (1 + 2 + 3 + 4)), "the total")


@case
def a_worker_compiles_each_kernel_once(world: World) -> None:
    """Parts that start together, later parts and a later task take no more steps than one part."""
    start(world, world.binary, "cc", world.file("unit.cu", UNIT), "-o", "unit")
    os.makedirs(world.path("real"))
    os.makedirs(world.path("counting"))
    start(world, "cp", find_zig(world), "real/zig")
    os.chmod(world.file("counting/zig", COUNTING_ZIG), 0o755)
    anna, (ben, cleo) = lenders(world, 3, "--lend-share", "100")
    env = {"MYCEL_CLANG": world.path("counting/zig"), "MYCEL_HOME": anna.home}

    def run_on(host: str, parts: int) -> None:
        flags = "--host", host, "--each", f"1-{parts}", "--send", "unit", "--send", "real", "--reduce", "sum"
        total = start(world, world.binary, "task", "run", *flags, "--", "./unit", "{}", "64", **env).stdout
        equal(int(total), 128 * parts * (parts + 1) // 2, "the total")

    run_on("p2", 1)
    of_one_part = sorted(kept_steps(ben))
    expect(of_one_part, "a part compiles")
    for parts in (6, 2):
        run_on("p3", parts)
        equal(sorted(kept_steps(cleo)), of_one_part, f"the steps after a task of {parts} parts")


@case
def a_work_units_library_goes_along(world: World) -> None:
    """A wheel's programs load libmycel.so.1. This one lies in a folder, and its part leaves a file."""
    library = os.path.join(os.path.dirname(world.binary), "..", "lib", "libmycel.so.1")
    os.makedirs(world.path("bin"))
    start(world, world.binary, "cc", world.file("unit.cu", UNIT), "-o", "bin/a=b", MYCEL_LIBRARY=library)
    anna, _ = lenders(world, 2)
    anna.run("task", "run", "--each", "7-7", "--send", "bin", "-o", "out", "--shell", "--", "./bin/a=b {} 3 > {}.txt")
    equal({p.name: p.read_text() for p in Path(world.path("out")).iterdir()}, {"7.txt": "42\n"}, "the part's files")


@case
def work_units_run_in_a_closed_lab(world: World) -> None:
    """Without a sandbox, the tools and the cache keep their real paths."""
    start(world, world.binary, "cc", world.file("unit.cu", UNIT), "-o", "unit")
    first, _ = lending_lab(world, 2)
    on_system(world, "lab", "unconfine").good()
    ran = first.run("task", "run", "--each", "1-2", "--send", "unit", "--reduce", "sum", "--", "./unit", "{}", "50")
    equal(ran.out.strip(), "300", "the total")
