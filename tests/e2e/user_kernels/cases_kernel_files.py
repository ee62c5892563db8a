"""Whole files as people write them: listings, -D and -I, and warps that have one result on every device."""
import os
import shlex
import struct
import subprocess
from pathlib import Path

from harness import GUARD, ROOT, Skipped, World, c_compiler, case, equal, expect
from support.apps import environment
from support.kernels.fake_gpus import FAKE, fake
from support.kernels.launches import here

COVERS = ("hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes",
          "hip/user/vectoriser", "hip/user/compiler", "hip/user/device", "tools/kernel", "client/kernel.c",
          "python/mycel/_hip/_kernels.py")

PROGRAM = """#include <cstdio>
#include <cuda_runtime.h>
#include <step.h>
#include "timer.h"
template <class T> __global__ void count(T *total) { atomicAdd(total, STEP * SCALE); }
__global__ void stamp(long *out) { *out = clock64(); }
int main() { Timer t; const int threads = 96; count<unsigned><<<2, threads>>>(nullptr); printf("%f", t.seconds()); }
"""
OPTIONS = ("-D", "SCALE=5", "-I", "my headers")


def program(world: World) -> None:
    os.mkdir(world.path("my headers"))
    world.file("my headers/step.h", "#define STEP 2\n")
    world.file("main.cu", PROGRAM)


@case
def a_files_kernels_are_listed_and_run(world: World) -> None:
    """The proposed command works once its sizes are filled in. A header of -I and a macro of -D are in the cache's key."""
    program(world)
    count, stamp = world.run("kernel", "check", "main.cu", *OPTIONS, "--json", guard=10 * GUARD).good().json["kernels"]
    equal(count["command"], "mycel kernel run main.cu --name 'count<unsigned>' -D SCALE=5 -I 'my headers' --over N --block 96 total=sum:N", "the proposal")
    expect(stamp["command"] is None and stamp["refusal"].startswith("main.cu:6:") and "clock64" in stamp["refusal"], str(stamp))
    words = shlex.split(count["command"].replace("--over N", "--over 96").replace(":N", ":1"))[3:]
    done = here(world, *words, "--json").good().json
    equal((done["results"], "timer.h" in done["warnings"][0]), ({"total": [96 * 10]}, True), "the result, and a warning")
    world.file("my headers/step.h", "#define STEP 3\n")
    equal([here(world, *words, *more, "--json").good().json["results"]["total"] for more in ((), ("-DSCALE=1",))], [[96 * 15], [96 * 3]], "after changes")
    expect("--block" in here(world, "main.cu", "--name", "count<int>", *OPTIONS, "--over", "1", "total=sum:1").good(2).err, "a block is guessed")


# Parts of a warp shuffle and vote while the rest waits: at a later shuffle, at a barrier, and behind a loop.
WARPS = """#include <cooperative_groups.h>
namespace cg = cooperative_groups;
__global__ void k(unsigned *out, int one_way)
{
    __shared__ unsigned s[64];
    const unsigned t = threadIdx.x, lane = t % 32;
    const auto tile = cg::tiled_partition<8>(cg::this_thread_block());
    unsigned *to = out + 8 * t, v = t;
    if (lane < 16) v += __shfl_xor_sync(0xffff, v, 8);
    to[0] = __shfl_xor_sync(~0u, v, 16);
    if (lane >= 20) to[1] = __ballot_sync(0xfff00000, t & 1);
    to[2] = __syncthreads_count(t % 3 == 0);
    for (unsigned k = 0; k < lane / 8; k++) to[3] += tile.shfl(t + k, 1);
    to[4] = cg::reduce(tile, t, cg::plus<unsigned>()), to[5] = cg::exclusive_scan(tile, t);
    unsigned own[40] = {};
    own[t % 40] = 3 * t;  // an array that stays in memory
    s[t] = own[(t + one_way) % 40];
    __syncwarp();
    to[6] = s[t ^ 31], to[7] = __all(t < 40) + 2 * __any(t == 40) + 4 * tile.ballot(t % 4 == 1);
    if (one_way && lane < 16) out[8 * t] = __shfl_sync(~0u, t, lane + 16);
    else if (one_way) out[8 * t + 1] = 2 * __shfl_sync(~0u, 7 * t, lane);
}"""


def row_of(t: int) -> list[int]:
    lane, tile, other = t % 32, t // 8 * 8, t ^ 16
    return [other + (other ^ 8 if other % 32 < 16 else 0), 0xaaa00000 if lane >= 20 else 0, len(range(0, 64, 3)), sum(tile + 1 + k for k in range(lane // 8)),
            sum(range(tile, tile + 8)), sum(range(tile, t)), 3 * (t ^ 31), (1 if t < 32 else 2) + 4 * 0x22]


@case
def parts_of_a_warp_have_one_result(world: World) -> None:
    """Vectorised, thread by thread and as PTX; AMD's image compiles. A shuffle that only CUDA would pair across branches is refused."""
    fake()
    words = (world.file("warps.cu", WARPS), "--over", "64", "--block", "64", "out=out:8")
    gpus = [{f"MYCEL_{vendor}_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "1"} for vendor in ("CUDA", "HIP")]
    for on, env in (("cpu", {}), ("cpu", {"MYCEL_ISA": "portable"}), ("gpu", gpus[0]), ("gpu", gpus[1])):
        expect("not vectorised" not in here(world, *words, "one_way=0", "--on", on, env=env).good().err, "it isn't vectorised")
        got = Path(world.path("out.npy")).read_bytes()[-64 * 32:]
        equal([list(row) for row in struct.iter_unpack("<8I", got)], [row_of(t) for t in range(64)], f"with {env}")
    expect("in different branches" in " ".join(here(world, *words, "one_way=1").good(1).err.split()), "the branches aren't named")


TABLE = """struct Table { unsigned of[20000]; constexpr Table() : of() { for (unsigned i = 0; i < 20000; i++) of[i] = i * i; } };
__constant__ constexpr Table squares;
__global__ void k(unsigned *out, int n)
{
    const int i = mycel_index();
    if (i >= n) return;
    unsigned sum = squares.of[i * 400];
    for (int by = 16; by; by /= 2) sum += __shfl_xor(sum, by);
    out[i] = sum;
}"""


@case
def nvidias_image_has_a_large_table_and_a_thinned_warp(world: World) -> None:
    """The emulated driver refuses more than 64 KiB of constant memory, and gives a shuffle garbage from a thread that has ended."""
    env = {**fake(), "MYCEL_FAKE_DEVICES": "1"}
    here(world, world.file("table.cu", TABLE), "--over", "64", "--block", "64", "out=out:1", "n=50", "--on", "gpu", env=env).good()
    sums = [(i * 400) ** 2 * (i < 50) for i in range(64)]
    for by in (16, 8, 4, 2, 1):
        sums = [(sums[i] + sums[i ^ by]) % 2**32 * (i < 50) for i in range(64)]
    equal(list(struct.unpack("<64I", Path(world.path("out.npy")).read_bytes()[-256:])), sums, "the sums")


WITH_SETTER = """__constant__ int step = 3;
template <class T> __global__ void count(T *total) { atomicAdd(total, step * SCALE); }
void set(const int *value) { cudaMemcpyToSymbol(step, value, sizeof step); }
"""
WITH_MISSING_HEADER = """#include "absent.h"
template <class T> __global__ void count(T *total) { atomicAdd(total, 3 * SCALE); }
"""
FROM_PYTHON = """import mycel, sys
k = mycel.kernel(sys.argv[1], "count<long>", defines={"SCALE": 7}, include=["my headers"])
print(k.launch(over=32, block=32, total=mycel.Sum(1)).total[0])
"""
FROM_C = r"""#include <mycel.h>
#include <stdio.h>
int main(int count, char **words)
{
    long total;
    struct mycel_kernel *k;
    struct mycel_kernel_argument argument = {"total", "sum:1", &total, sizeof total};
    struct mycel_launch launch = {.size = sizeof launch, .on = MYCEL_ON_CPUS, .over = 32, .block_x = 32, .arguments = &argument, .argument_count = 1};
    if (mycel_kernel_open(NULL, words[1], "count<long>", &k) || mycel_kernel_option(k, "--here") != MYCEL_USAGE || mycel_kernel_option(k, "-DSCALE=7") ||
        mycel_kernel_option(k, "-Imy headers") || mycel_kernel_launch(k, &launch)) return puts(mycel_explain());
    printf("%ld\n", total);
}
"""


@case
def options_from_python_and_c(world: World) -> None:
    """Macros and folders of headers reach the compiler; C takes no other flag. Both pass a warning on, and
    refuse to leave out a __constant__ that the host's code would set."""
    numpy = os.path.join(ROOT, ".cache", "numpy")
    if not os.path.isdir(numpy):
        raise Skipped("NO numpy PACKAGE HERE: ./run-tests --only e2e fetches it from PyPI")
    program(world)
    env = {**environment(world, world.peer("none")), "MYCEL_PROGRAM": world.binary}
    env["PYTHONPATH"] += f":{numpy}"
    prefix = os.path.dirname(os.path.dirname(os.path.realpath(world.binary)))
    subprocess.run([*c_compiler(), world.file("main.c", FROM_C), f"-I{prefix}/include", f"{prefix}/lib/libmycel.a", "-lpthread", "-o", world.path("main")], check=True)
    for words in ([os.path.join(ROOT, ".venv", "bin", "python"), "-c", FROM_PYTHON], [world.path("main")]):
        def launch(source: str, words: list[str] = words) -> subprocess.CompletedProcess[str]:
            return subprocess.run([*words, source], capture_output=True, text=True, timeout=10 * GUARD, check=False,
                                  cwd=world.folder, env=env)

        ran = launch(WITH_MISSING_HEADER)
        equal(ran.stdout, f"{32 * 7 * 3}\n", f"the output of {words[0]} ({ran.stderr[-800:]})")
        expect("ignored, since not found: absent.h" in ran.stderr, f"the warning of {words[0]}: {ran.stderr}")
        equal(launch(PROGRAM).stdout, f"{32 * 7 * 2}\n", f"the output of {words[0]}")
        ran = launch(WITH_SETTER)
        expect(ran.returncode and "missing argument step" in ran.stdout + ran.stderr, f"{ran.stdout} {ran.stderr}")
