"""First launches of whole programs: what is compiled, what side by side, and what a terminal is told meanwhile."""
import json
import os
import pty
import select
import subprocess
from pathlib import Path

from harness import GUARD, ROOT, World, case, equal, expect, until
from support.interpreter import PYTHON
from support.kernels.arrays import prepare
from support.kernels.cc import start
from support.kernels.fake_gpus import emulated
from support.tasks import lenders

COVERS = ("hip/toolkit/host_held.c", "client/compile_note.c", "hip/user/ir/dynamic_memory.c", "hip/user/compiler/compile.c", "hip/user/formats/cache.c",
          "hip/user/formats/dependencies.c", "hip/arrays/queue/bundles.c", "hip/user/cpu/interim.c",
          "hip/user/compiler/background.c", "hip/user/analysis/budget.c")
MAIN_CASES = ()
GATE_CASES = ("kernels_are_compiled_side_by_side",)

# It logs each step. While the file "closed" exists, a kernel's first step waits, and its two images wait for each other.
# While "held" exists, vector code waits, and with "deadly" its compiler is killed.
# Vector code gets another number for 987654321.
COMPILER = r"""#!/bin/sh
cd "$(dirname "$0")"
echo "$PPID $*" >> steps
case "$*" in
*MYCEL_USAGE*) while [ -e closed ]; do sleep 0.02; done ;;
*MYCEL_LANES*) [ -e deadly ] && kill -9 $$
    while [ -e held ] || { [ -e paired ] && ! grep -q "^$PPID .*MYCEL_TRACES" steps; }; do sleep 0.02; done ;;
*-unroll-allow-partial=false*) sed s/987654321/987654322/g | ZIG "$@"; exit ;;
*MYCEL_TRACES*) while [ -e paired ] && ! grep -q "^$PPID .*MYCEL_LANES" steps; do sleep 0.02; done ;;
esac
exec ZIG "$@"
"""

TWO_KERNELS = r"""#include <stdio.h>
__global__ void add(unsigned *n, unsigned by) { n[threadIdx.x] += by; }
__global__ void triple(unsigned *n) { n[threadIdx.x] *= 3; }
__global__ void talk() { printf("kernel\n"); }
__global__ void wave(volatile int *flag) { *flag = 1; }
int main(int count, char **)
{
    unsigned *n, last, expected = 0;
    cudaMalloc(&n, 32 * sizeof last), cudaMemset(n, 0, 32 * sizeof last);
    for (unsigned k = 1; k <= 50; k++) add<<<1, 32>>>(n, k), triple<<<1, 32>>>(n), expected = 3 * (expected + k);
    cudaMemcpy(&last, n + 31, sizeof last, cudaMemcpyDeviceToHost);
    puts(last == expected ? "in order" : "wrong");
    if (count == 1) return 0;
    talk<<<1, 1>>>();
    puts("host");
    volatile int *flag;
    cudaMallocHost((void **)&flag, sizeof *flag), *flag = 0;
    wave<<<1, 1>>>(flag);
    while (!*flag) continue;
}
"""

TWO_SHAPES = """__global__ void fill(int *n) { n[threadIdx.x] = 1; }
int main()
{
    int *n;
    cudaMalloc(&n, 64 * sizeof *n);
    fill<<<1, 32>>>(n), fill<<<1, 64>>>(n);
}
"""

SIZES = r"""#include <stdio.h>
#include <stdlib.h>
__global__ void turn(int *to, int last, int constant)
{
    extern __shared__ int tile[];
    int *upper = tile + 32;
    tile[threadIdx.x] = 0;
    __syncthreads();
    upper[last - 32 - (int)threadIdx.x] = threadIdx.x;
    __syncthreads();
    to[threadIdx.x] = tile[last - 31 + threadIdx.x] + (constant ? tile[100] : 0);
}
int main(int, char **words)
{
    int *to, first = -1;
    cudaMalloc(&to, 32 * sizeof first);
    turn<<<1, 32, atoi(words[1])>>>(to, atoi(words[2]), atoi(words[3]));
    cudaMemcpy(&first, to, sizeof first, cudaMemcpyDeviceToHost);
    printf("%d\n", first);
}
"""

# out[1] tells the two kinds of code apart. With many `rounds`, the launch takes hours unless its vector code comes.
LARGE = r"""__global__ void large(unsigned *out, unsigned mark, unsigned rounds)
{
    extern __shared__ unsigned stored[];
    const bool is_final = mark != 987654321;
    unsigned x = threadIdx.x;
    for (unsigned round = 0; round < (is_final && rounds > 1 ? 0 : rounds); round++) {
#pragma unroll
        for (unsigned k = 0; k < 2200; k++) x = (x ^ x >> 7) * 3 + k;
    }
#ifdef SHOWS_ORDER
    atomicExch(out + 2 + x % 2, x);
#endif
    stored[threadIdx.x] = x;
    __syncthreads();
    if (threadIdx.x == 31 && blockIdx.x == gridDim.x - 1) atomicAdd(out, stored[0]), atomicAdd(out + 1, is_final);
}
"""

LARGE_MAIN = r"""#include <stdio.h>
void launch(unsigned *out, unsigned blocks, unsigned rounds)
{
    unsigned results[4];
    cudaMemset(out, 0, sizeof results);
    large<<<blocks, 32, 128>>>(out, 987654321, rounds);
    cudaMemcpy(results, out, sizeof results, cudaMemcpyDeviceToHost);
    printf("%u %u\n", results[0], results[1]), fflush(stdout);
}
int main(int count, char **)
{
    unsigned *out;
    cudaMalloc(&out, 4 * sizeof *out);
    launch(out, 1, 1);
    if (count > 1) launch(out, 1 << 20, 100), launch(out, 1, 1);
}
"""

LARGE_PYTHON = r"""import os, sys, mycel, numpy
large = mycel.kernel(sys.argv[1])
def launch():
    out = mycel.zeros(2, "u4")
    large.launch(over=32, block=32, out=out, mark=987654321, rounds=1, stored=mycel.Shared(128))
    return list(map(int, numpy.asarray(out)))
print(*launch())
os.remove("held")
while not (results := launch())[1]:
    pass
print(*results)
"""

# Every child process has page faults.
HEADERS = r"""import os, pathlib, resource, mycel, numpy
def launch(where=mycel, source='#include "value.h"', **defines):
    a = where.zeros(1, "i4")
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt
    where.kernel(source + "\n__global__ void k(int *a) { *a = VALUE; }", include=["headers"], defines=defines).launch(over=1, block=1, a=a)
    return int(numpy.asarray(a)[0]), resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt > before
def expect(value, what, is_found=True, **how):
    assert (got := [launch(**how), launch(**how)]) == [(value, True), (value, not is_found)], (what, got)
os.mkdir("headers")
for value, path in enumerate(("headers/value.h", "headers/value.h", "value.h")):
    pathlib.Path(path).write_text(f"#ifndef VALUE\n#define VALUE {value}\n#endif\n")
    expect(value, path)
expect(7, "a macro", VALUE=7)
for entry in pathlib.Path("cache/mycel/kernels").iterdir():
    entry.write_bytes(entry.read_bytes()[:-1] + b"?")
expect(2, "a damaged cache")
os.utime("zig")
expect(2, "another compiler")
expect(2, "a mesh", where=mycel.connect())
os.environ["MYCEL_ISA"] = "portable"
assert launch()[0] == 2
expect(2, "a header that a macro names", is_found=False, source='#define NAME "value.h"\n#include NAME')
"""


def watched_compiler(world: World) -> dict[str, str]:
    zig = next(Path(ROOT).glob(".venv/lib/*/site-packages/ziglang/zig"))
    os.chmod(wrapper := world.file("zig", COMPILER.replace("ZIG", str(zig))), 0o755)
    world.file("steps", "")
    return {"MYCEL_CLANG": wrapper, "XDG_CACHE_HOME": world.path("cache")}


def steps(world: World) -> str:
    return Path(world.path("steps")).read_text(encoding="utf-8")


def run_until_named(world: World, words: list[str], env: dict[str, str], notes: list[str], compilers: int) -> str:
    """On a terminal. The compilers go on only once so many have begun, and the notes are there. Returns the output."""
    world.file("closed", "")
    before = steps(world).count("MYCEL_USAGE")
    ours, theirs = pty.openpty()
    said = ""
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=theirs, cwd=world.folder, env=world.env | env, text=True) as program:
        try:
            until(lambda: steps(world).count("MYCEL_USAGE") == before + compilers, f"{compilers} compilers run at once")
            while not all(f"mycel: compiling {note};" in said for note in notes):
                expect(bool(select.select([ours], [], [], GUARD)[0]), f"the terminal has only: {said}")
                said += os.read(ours, 4096).decode()
        finally:
            os.remove(world.path("closed"))
        printed = program.communicate(timeout=10 * GUARD)[0]
    os.close(ours)
    os.close(theirs)
    equal(program.returncode, 0, f"the exit status of {words}")
    return printed


@case
def kernels_are_compiled_side_by_side(world: World) -> None:
    """For one instruction set, and aloud. Launches keep their order, and the host sees a kernel's effects when it did before."""
    start(world, world.binary, "cc", world.file("two.cu", TWO_KERNELS))
    env = watched_compiler(world)
    notes = ["kernel add", "kernel triple"][:len(os.sched_getaffinity(0))]
    world.file("paired", "")
    equal(run_until_named(world, ["./a.out"], env, notes, len(notes)), "in order\n", "the output")
    equal(steps(world).count("ld.lld"), 4, "the images of two kernels, each with its traced one")
    os.remove(world.path("paired"))
    ran = start(world, "./a.out", "more", **env)
    equal((ran.stdout, ran.stderr), ("in order\nkernel\nhost\n", ""), "the output, without a terminal")
    world.file("one.hip", "__global__ void one(int *n) { atomicAdd(n, 1); }\n")
    words = [world.binary, "kernel", "run", "one.hip", "--here", "--over", "256", "n=sum:1"]
    expect("n = 256" in run_until_named(world, words, env, ["the kernel of one.hip"], 1), "the result of 'kernel run'")


@case
def one_image_serves_all_sizes_of_dynamic_memory(world: World) -> None:
    """Its bounds are the launch's, to the byte, in the vectorised and the plain build. It runs on a GPU, too."""
    start(world, world.binary, "cc", world.file("sizes.cu", SIZES))
    env = watched_compiler(world)
    for isa in ("avx512", "portable"):
        equal(start(world, "./a.out", "256", "63", "0", MYCEL_ISA=isa, **env).stdout, "31\n", f"the first size, with {isa}")
        compiled = steps(world)
        for size, last in ((400, 99), (49152, 12287), (403, 99)):
            equal(start(world, "./a.out", str(size), str(last), "0", MYCEL_ISA=isa, **env).stdout, "31\n", f"{size} bytes, with {isa}")
        for size, last in ((400, 100), (403, 100), (256, 99), (49152, 12288), (0, 63), (400, 30)):
            said = start(world, "./a.out", str(size), str(last), "0", status=1, MYCEL_ISA=isa, **env).stderr
            expect("kernel turn" in said, f"index {last} of {size} bytes, with {isa}: {said}")
        equal(steps(world), compiled, "the compiler's steps after the first size")
    start(world, "./a.out", "404", "99", "1", MYCEL_ISA="portable", **env)
    start(world, "./a.out", "400", "99", "1", status=1, MYCEL_ISA="portable", **env)
    for size, last in ((256, 63), (4096, 1023)):
        ran = start(world, "./a.out", str(size), str(last), "0", **emulated(1, "CUDA"), MYCEL_ON="gpu", **env)
        equal((ran.stdout, ran.stderr), ("31\n", ""), f"{size} bytes on a GPU")


@case
def a_warm_start_starts_no_process(world: World) -> None:
    """On the cores, a GPU and a mesh. An edited header, one that hides it, a macro and a new compiler are noticed."""
    start(world, world.binary, "cc", world.file("two.cu", TWO_KERNELS))
    os.chmod(child := world.file("child", f'#!/bin/sh\necho child >>{world.path("steps")}\nexec {world.binary} "$@"\n'), 0o755)
    env = watched_compiler(world) | {"MYCEL_PROGRAM": child, "MYCEL_HOME": lenders(world, 2)[0].home}
    for place in ({}, emulated(1, "CUDA") | {"MYCEL_ON": "gpu"}):
        for children in (2, 0):
            world.file("steps", "")
            equal((start(world, "./a.out", **env, **place).stdout, steps(world).count("child\n")), ("in order\n", children), f"a run with {place}")
    start(world, PYTHON, world.file("headers.py", HEADERS), **(prepare(world) | env))


@case
def compilers_end_with_their_program(world: World) -> None:
    """One kernel is compiled for two sizes of blocks at once. After a kill, no process and no temporary file is left."""
    start(world, world.binary, "cc", world.file("shapes.cu", TWO_SHAPES))
    os.mkdir(scratch := world.path("scratch"))
    env = world.env | watched_compiler(world) | {"TMPDIR": scratch}
    world.file("closed", "")
    ours, inherited = os.pipe()
    with subprocess.Popen(["./a.out"], cwd=world.folder, env=env, pass_fds=[inherited]) as program, open(ours, "rb") as pipe:
        os.close(inherited)
        try:
            until(lambda: steps(world).count("MYCEL_USAGE") == min(2, len(os.sched_getaffinity(0))), "a compiler runs for each size")
            program.kill()
            expect(bool(select.select([pipe], [], [], GUARD)[0]), "a process has outlived the program")
        finally:
            os.remove(world.path("closed"))
    equal(os.listdir(scratch), [], "the temporary files")


def large_result() -> int:
    x = 0
    for k in range(2200):
        x = ((x ^ x >> 7) * 3 + k) % 2**32
    return x


def interim_compiler(world: World, cache: str = "cache") -> dict[str, str]:
    os.makedirs(scratch := world.path("scratch"), exist_ok=True)
    return watched_compiler(world) | {"MYCEL_INTERIM": "yes", "XDG_CACHE_HOME": world.path(cache), "TMPDIR": scratch}


def await_compilers(world: World) -> None:
    def runs(pid: str) -> bool:
        return os.path.exists(f"/proc/{pid}/exe")  # a zombie has none
    until(lambda: "MYCEL_LANES" in steps(world), "vector code is compiled")
    until(lambda: not any(runs(line.split()[0]) for line in steps(world).splitlines()), "all compilers have ended")
    equal(os.listdir(world.path("scratch")), [], "the temporary files")


def check_takeover(world: World, env: dict[str, str]) -> None:
    """The final code takes over within a launch, between launches, and in later runs. The bits are the same."""
    start(world, world.binary, "cc", world.file("large.cu", LARGE + LARGE_MAIN))
    world.file("held", "")
    equal(start(world, "./a.out", **env).stdout, f"{large_result()} 0\n", "a short run, whose vector code waits")
    own = world.env | env
    with subprocess.Popen(["./a.out", "all"], stdout=subprocess.PIPE, cwd=world.folder, env=own, text=True) as run:
        try:
            assert run.stdout
            equal(run.stdout.readline(), f"{large_result()} 0\n", "the second run's first launch")
            os.remove(world.path("held"))
            equal(run.communicate(timeout=10 * GUARD)[0], f"0 1\n{large_result()} 1\n", "its later launches")
        finally:
            run.kill()
    equal(start(world, "./a.out", **env).stdout, f"{large_result()} 1\n", "the third run")
    await_compilers(world)


@case
def large_kernels_begin_with_interim_code(world: World) -> None:
    """On the cores. One process compiles the final code for several runs, and leaves nothing behind."""
    check_takeover(world, interim_compiler(world))
    equal(steps(world).count("MYCEL_LANES"), 1, "the times that the vector code was compiled")


@case
def members_begin_with_interim_code(world: World) -> None:
    """The holders of a program's arrays, and the workers of `kernel run`."""
    env = interim_compiler(world) | {"MYCEL_HOME": lenders(world, 2)[0].home}
    check_takeover(world, env | {"MYCEL_ON": "mesh", "MYCEL_SPREAD": "2"})
    check_kernel_run(world, env)


def check_kernel_run(world: World, env: dict[str, str], *place: str) -> None:
    def run() -> list[int]:
        words = ["--over=64", "--block=32", "--shared=128", "out=sum:2", "mark=987654321", "rounds=1", "--json"]
        ran = start(world, world.binary, "kernel", "run", world.file("large.hip", LARGE), *place, *words, **env)
        return list(json.loads(ran.stdout)["results"]["out"])
    world.file("steps", "")
    world.file("held", "")
    equal(run(), [large_result(), 0], "the first run")
    os.remove(world.path("held"))
    await_compilers(world)
    equal(run(), [large_result(), 1], "a later run")


@case
def python_and_kernel_run_begin_with_interim_code(world: World) -> None:
    """Both get the final code later, without a peer."""
    env = prepare(world) | interim_compiler(world)
    world.file("held", "")
    ran = start(world, PYTHON, world.file("large.py", LARGE_PYTHON), LARGE, **env)
    equal(ran.stdout, f"{large_result()} 0\n{large_result()} 1\n", "Python's first launch and a later one")
    check_kernel_run(world, env | {"XDG_CACHE_HOME": world.path("other")}, "--here")


@case
def some_launches_await_final_code(world: World) -> None:
    """Interim code might give them other bits, or would never be replaced."""
    final = f"{large_result()} 1\n"
    start(world, world.binary, "cc", source := world.file("large.cu", LARGE + LARGE_MAIN))
    start(world, world.binary, "cc", "-DSHOWS_ORDER", source, "-o", "ordered")
    equal(start(world, "./ordered", **interim_compiler(world)).stdout, final, "a kernel that shows its threads' order")
    equal(start(world, "./a.out", **interim_compiler(world), MYCEL_RACES="none").stdout, final, "a kernel with races")
    world.file("file", "")
    equal(start(world, "./a.out", **interim_compiler(world, "file")).stdout, final, "a run without a cache")
    env = interim_compiler(world, "other")
    world.file("deadly", "")
    equal(start(world, "./a.out", **env).stdout, f"{large_result()} 0\n", "a run whose compiler is killed")
    await_compilers(world)
    os.remove(world.path("deadly"))
    equal(start(world, "./a.out", **env).stdout, final, "the next run")
