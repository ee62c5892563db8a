"""A kernel has one result or one refusal: with `--here`, on the mesh and in `kernel check`."""
import json
import os
import struct
from pathlib import Path

from harness import GUARD, ROOT, World, case, equal, expect
from support.kernels.launches import here, npy
from support.tasks import lenders

COVERS = ("hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes",
          "hip/user/vectoriser", "hip/user/compiler", "hip/user/device", "hip/launcher", "tools/kernel")
MAIN_CASES = ()
GATE_CASES = ("a_kernel_has_one_result_or_one_refusal",)

# One kernel for many launches, since compiling takes most of the time.
SHAPES = """__global__ void k(const uint8_t *in, int *out, int64_t *sums, int shape)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x, last = mycel_over - 1;
    if (i > last) return;
    if (shape == 0 && !threadIdx.x) out[blockIdx.x] = in[i] + 1;
    if (shape == 1 && i == 1300) out[4] = 7;  // in a block that no trial runs
    if (shape == 2) out[i] = in[i + 1];
    if (shape == 3) out[i] = in[i - 1];
    if (shape == 4 && i == last) atomicAdd(&sums[3], 1);
    if (shape == 5 && i == last) atomicAdd(&sums[-1], 1);
    if (shape == 6) out[i - 1] = 0;
    if (shape == 7) out[i] = 1000 / (last - i);
    if (shape == 8) out[i] = __shfl_down(i, 16, 64);
    if (shape == 9) out[i] = __shfl_xor(i, 32);
    if (shape == 10) out[i] = threadIdx.x & 16 ? __shfl_xor_sync(~0u, i, 16) : 2 * __shfl_xor_sync(~0u, -i, 16);
}"""
OVER = 4999
REFUSALS = {2: "past the end of 'in'", 3: "before 'in'", 4: "past the end of 'sums'", 5: "before 'sums'", 6: "before 'out'", 7: "by zero",
            8: "beyond its warp", 9: "warpSize / 2 for a step of 32", 10: "in different branches"}
STATISTICS = """__global__ void k(int64_t *stats, int *out)
{
    atomicAdd(&stats[0], 1), atomicMax(&stats[1], mycel_index() % 100), atomicAdd(&out[mycel_index() % 4], 1);
}"""


def saved(world: World, count: int) -> list[int]:
    return list(struct.unpack_from(f"<{count}i", Path(world.path("out.npy")).read_bytes(), 128))


@case
def a_kernel_has_one_result_or_one_refusal(world: World) -> None:
    """Results that lie in other parts, and totals with other operations, are whole. Each stray access fails in all three."""
    first, _ = lenders(world, 2)
    world.env["XDG_CACHE_HOME"] = os.path.join(ROOT, "zig-out", "tests", "kernel-cache")
    world.file("in", bytes(n % 251 for n in range(OVER)))
    words = (world.file("shapes.hip", SHAPES), "--block", "100", "--over", str(OVER), "in=@in", "out=out:i32:1", "sums=sum:3", "--json")
    for shape, wanted in ((0, [100 * block % 251 + 1 for block in range(50)]), (1, [0, 0, 0, 0, 7])):
        for where in (["--here"], []):
            first.run("kernel", "run", *words, f"shape={shape}", *where, guard=10 * GUARD)
            equal(saved(world, OVER), wanted + [0] * (OVER - len(wanted)), f"shape {shape} {where}")
    for shape, cause in REFUSALS.items():
        for verb in (("run", "--here"), ("run",), ("check",)):
            told = json.loads(first.run("kernel", *verb, *words, f"shape={shape}", status=1, guard=10 * GUARD).out.splitlines()[-1])
            expect(cause in told["message"], f"shape {shape}, {verb}: {told}")
    for where in (["--here"], []):
        ran = first.run("kernel", "run", world.file("stats.hip", STATISTICS), "--over", str(2**20), "stats=sum:2", "out=out:i32:1", "--json", *where)
        equal((json.loads(ran.out.splitlines()[-1])["results"]["stats"], saved(world, 5)), ([2**20, 99], [2**18] * 4 + [0]), f"the totals {where}")
        expect("atomicMax" in ran.err, f"no note says why it is slow: {ran.err}")


@case
def a_launch_that_would_be_wrong_is_refused(world: World) -> None:
    """Missing rows of blocks, shared memory that is too small or unset, and NumPy's default type for a struct of floats. Their right twins run."""
    world.file("paint.hip", """__global__ void k(int *out, int height) {
        const int x = blockIdx.x * 16 + threadIdx.x, y = blockIdx.y * 16 + threadIdx.y;
        if (x < 64 && y < height) out[y * 64 + x] = 1; }""")
    words = ("paint.hip", "--block", "16x16", "out=out:i32:1")
    expect("blockIdx.y = 1" in here(world, *words, "--over", "4096", "height=64").good(2).err, "the missing rows aren't named")
    here(world, *words, "--over", "1024", "height=16").good()
    equal(saved(world, 1024), [1] * 1024, "one row of blocks")
    world.file("points.hip", """struct Point { float x, y; };
        __global__ void k(const Point *points, int64_t *sum) {
            __shared__ float near[64];
            const int i = (blockIdx.y * gridDim.x + blockIdx.x) * blockDim.x + threadIdx.x;
            near[threadIdx.x] = i < 128 ? points[i].y : 0;
            __syncthreads();
            if (i < 128) atomicAdd(sum, near[threadIdx.x ^ 1]); }""")
    world.file("f4.npy", npy("<f4", 256, struct.pack("<256f", *range(256))))
    world.file("f8.npy", npy("<f8", 256, struct.pack("<256d", *range(256))))
    words = ("points.hip", "--over", "128", "sum=sum:1", "--json")
    equal(here(world, *words, "--block", "64", "points=@f4.npy").good().json["results"], {"sum": [sum(range(1, 256, 2))]}, "the sum")
    expect("astype('f4')" in here(world, *words, "--block", "64", "points=@f8.npy").good(2).out, "doubles are taken for floats")
    expect("outside of a shared" in here(world, *words, "--block", "128", "points=@f4.npy").good(1).out, "the array's overflow isn't named")
    world.file("unset.hip", """__global__ void k(int64_t *sum, bool sets) {
        __shared__ int count;
        if (sets && !threadIdx.x) count = 0;
        __syncthreads();
        atomicAdd(&count, 1);
        __syncthreads();
        if (!threadIdx.x) atomicAdd(sum, count); }""")
    equal(here(world, "unset.hip", "--over", "2560", "sum=sum:1", "sets=1", "--json").good().json["results"], {"sum": [2560]}, "the count")
    expect("earlier block" in here(world, "unset.hip", "--over", "2560", "sum=sum:1", "sets=0", "--json").good(6).out, "unset shared memory isn't named")
    world.file("wraps.hip", "__global__ void k(int64_t *sum) { const int i = blockIdx.x * blockDim.x; if (i < 5) atomicAdd(sum, 1); }")
    for over, warns in ((2**31, False), (2**31 + 1, True)):
        ran = here(world, "wraps.hip", "--block", "1024", "--over", str(over), "sum=sum:1", "--json").good()
        for text in (" ".join(ran.err.split()), str(ran.json.get("warnings"))):
            equal("wraps from block 2097152" in text, warns, f"a warning at {over} threads")


@case
def a_kernel_follows_its_headers(world: World) -> None:
    """Headers lie beside the source, or in the working folder. A change of any, or a new one that hides another, compiles again."""
    os.makedirs(world.path("source", "inner"))
    world.file("source/k.hip", '#include "inner/outer.h"\n#include "base.h"\n__global__ void k(int64_t *sum) { atomicAdd(sum, BASE + STEP); }')
    world.file("source/inner/outer.h", '#pragma once\n#  include "step.h"\n#include "outer.h"\n')
    world.file("source/inner/step.h", "#define STEP 1\n")
    for name, text, wanted in (("base.h", "#define BASE 10", 11), ("source/inner/step.h", "#define STEP 2\n", 12), ("source/base.h", "#define BASE 20", 22),
                               ("source/base.h", '#define NAME "far.h"\n#include NAME', None), ("far.h", "#define BASE 30", 32), ("far.h", "#define BASE 40", 42)):
        world.file(name, text)
        if wanted:
            equal(here(world, "source/k.hip", "--over", "1", "--block", "1", "sum=sum:1", "--json").good().json["results"], {"sum": [wanted]}, f"after {name}")


WINDOW = """__global__ void window(int width, const int *x, int *sum)
{
    int near[8], i = threadIdx.x, own = 0;
    __shared__ int common[256];
    if (blockIdx.x != 3) return;  // no trial runs this block
    for (int j = 0; j < abs(width); j++) near[j] = x[j] + i;
    common[i] = i;
    __syncthreads();
    for (int j = 0; j < abs(width); j++) own += near[(j + i) % abs(width)] - common[i + (width < 0)];
    atomicAdd(sum, own);
}"""


@case
def local_arrays_and_read_totals_have_one_verdict(world: World) -> None:
    """Each block checks the bounds of its own and its shared arrays. A kernel that reads its total isn't cut."""
    world.env["XDG_CACHE_HOME"] = os.path.join(ROOT, "zig-out", "tests", "kernel-cache")
    world.file("x", struct.pack("<64i", *[1] * 64))
    words = ("kernel", "run", world.file("window.hip", WINDOW), "--here", "--grid", "8", "x=@x", "sum=sum:1", "--json")
    first, _ = lenders(world, 2)
    equal(json.loads(first.run(*words, "width=8").out)["results"]["sum"], [256 * 8], "the sum within the bounds")
    for width in (10, -8):
        told = json.loads(first.run(*words, f"width={width}", status=1).out.splitlines()[-1])
        expect("outside" in told["message"], f"width {width}: {told}")
    take = world.file("take.hip", "__global__ void take(int *taken) { if (*taken < 100) atomicAdd(taken, 1); }")
    for where in (["--here"], []):
        ran = first.run("kernel", "run", take, "--over", "5000", "--block", "1", "taken=sum:1", "--json", *where, guard=10 * GUARD)
        equal(json.loads(ran.out.splitlines()[-1])["results"]["taken"], [100], f"the total {where}")
