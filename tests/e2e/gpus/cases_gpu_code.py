"""Code near the vendors': the GPUs' instructions for halves, the axes of a grid, and `mycel cc --fuse`."""
import os
import re
import sys
from pathlib import Path

from harness import ROOT, World, case, equal, expect
from support.kernels.cc import FUSED, start
from support.kernels.fake_gpus import FAKE, emulated
from support.tasks import lenders

COVERS = ("hip/user/passes/fusion.c", "hip/user/passes/gpu_code.c", "hip/user/device/half.inc", "hip/user/device/half_bits.inc", "hip/user/device/half_link.inc",
          "hip/user/device/entry.inc", "hip/launcher/gpu_session.c", "tests/fake/ptx2c.py")
MAIN_CASES = ()

PLACES = r"""
#include <stdio.h>
#include <initializer_list>
__global__ void place(unsigned *out)
{
    out[(blockIdx.z * gridDim.y + blockIdx.y) * gridDim.x + blockIdx.x] += 1 << 24 | blockIdx.z << 16 | blockIdx.y << 8 | blockIdx.x;
}
int main()
{
    for (dim3 grid : {dim3(7, 5, 6), dim3(1, 9, 4), dim3(3, 1, 11), dim3(13, 17)}) {
        unsigned *out, got[256], *next = got;
        cudaMalloc(&out, sizeof got);
        cudaMemset(out, 0, sizeof got);
        place<<<grid, 1>>>(out);
        cudaMemcpy(got, out, sizeof got, cudaMemcpyDeviceToHost);
        for (unsigned z = 0; z < grid.z; z++)
            for (unsigned y = 0; y < grid.y; y++)
                for (unsigned x = 0; x < grid.x; x++)
                    if (*next++ != (1 << 24 | z << 16 | y << 8 | x)) printf("block %u %u %u has %x\n", x, y, z, next[-1]);
    }
}
"""

# It launches the image of `place` for a grid of 7 x 5 x 6: in ranges as release 1.3 does, and in boxes with a trap for each division.
LAUNCHER = r"""
import ctypes as c, re, struct, sys
driver, image = c.CDLL(sys.argv[1]), open(sys.argv[2], "rb").read()
def call(name, *arguments):
    assert getattr(driver, name)(*arguments) == 0, name
context, module, function, out = (c.c_void_p() for _ in range(4))
call("cuInit", 0), call("cuDevicePrimaryCtxRetain", c.byref(context), 0), call("cuCtxSetCurrent", context)
stream = c.c_void_p()
call("cuStreamCreate", c.byref(stream), 1), call("cuMemAlloc_v2", c.byref(out), c.c_size_t(840))
without_divisions, count = re.subn(rb"\b(div|rem)\.[us]\d+[^;]*;", b"trap;", image)
assert count
for text, launches in ((image, [(0, 0, 0, 3, 1, 1), (3, 0, 0, 50, 1, 1), (53, 0, 0, 157, 1, 1)]),
                       (without_divisions, [(0, 0, 0, 7, 5, 4), (0, 0, 4, 7, 2, 2), (0, 2, 4, 3, 3, 2), (3, 2, 4, 4, 3, 2)])):
    call("cuModuleLoadData", c.byref(module), text), call("cuModuleGetFunction", c.byref(function), module, b"mycel_kernel")
    call("cuMemsetD8Async", out, 0, c.c_size_t(840), stream)
    for x, y, z, *box in launches:
        given = c.create_string_buffer(struct.pack("IIQQ232xII8x6I", x, 210, 210, out.value, y, z, 7, 5, 6, 7, 5, 6), 296)
        call("cuLaunchKernel", function, *box, 1, 1, 1, 0, stream, (c.c_void_p * 1)(c.addressof(given)), None)
    got = (c.c_uint32 * 210)()
    call("cuMemcpyDtoHAsync_v2", got, out, c.c_size_t(840), stream), call("cuStreamSynchronize", stream)
    assert list(got) == [1 << 24 | z << 16 | y << 8 | x for z in range(6) for y in range(5) for x in range(7)], launches
"""


def on_gpus(world: World, count: int, vendor: str) -> dict[str, str]:
    """With a cache of the case's own, in which it finds its images."""
    return emulated(count, vendor) | {"MYCEL_ON": "gpu", "XDG_CACHE_HOME": world.path("cache"), "MYCEL_FAKE_TRACE": world.file("trace", "")}


def launched_blocks(world: World) -> int:
    return sum(int(line.split()[2]) for line in Path(world.path("trace")).read_text(encoding="utf-8").splitlines() if line.split()[1] == "launch")


def cached_ptx(world: World) -> bytes:
    return next(found[0] for file in Path(world.path("cache/mycel/kernels")).iterdir() if (found := re.search(rb"\.version \d[^\0]*", file.read_bytes())))


@case
def fuse_gives_one_result_on_all_devices(world: World) -> None:
    """Math functions, intrinsics, libraries and the host keep their bits, and --fmad fuses nothing."""
    world.file("fused.cu", FUSED)
    start(world, world.binary, "cc", "--fmad=true", "fused.cu", "-o", "apart")
    start(world, world.binary, "cc", "--fuse", "fused.cu", "-o", "fused")
    apart, *functions = start(world, "./apart").stdout.splitlines()
    equal([float.fromhex(word) for word in apart.split()], [0] * 8, "the results without the flag")
    first, _ = lenders(world, 2)
    for env in ({}, {"MYCEL_ISA": "portable"}, emulated(1, "CUDA") | {"MYCEL_ON": "gpu"}, {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}):
        fused, *others = start(world, "./fused", **env).stdout.splitlines()
        equal([float.fromhex(word) for word in fused.split()], [2**-24, 2**-24, -2**-54, 0, 0, 0, 0, 0], f"the results with {env}")
        equal(others, functions, f"the math functions with {env}")


@case
def halves_keep_their_bits_on_gpus(world: World) -> None:
    """The emulator has NVIDIA's instructions from their manual (tests/fake/ptx.h)."""
    start(world, world.binary, "cc", "-O1", os.path.join(ROOT, "tests/e2e/cc/programs/halves.cu"))
    for env in ({}, on_gpus(world, 1, "CUDA")):
        equal(start(world, "./a.out", **env).stdout, "", f"the differences with {env}")
    expect(launched_blocks(world) >= 2048, "the GPU has run all blocks")
    used = set(re.findall(r"\b[a-z]+\.[\w.]*f16[\w.]*", cached_ptx(world).decode()))
    equal(used, {"cvt.f32.f16", "cvt.rn.f16.f32", *(f"{op}.rn.f16{pair}" for op in ("add", "sub", "mul", "fma") for pair in ("", "x2"))}, "instructions for halves")


@case
def a_grid_has_its_axes_on_gpus(world: World) -> None:
    """Slices and shares cut it anywhere. Older launchers run the same image."""
    start(world, world.binary, "cc", world.file("places.cu", PLACES))
    for count, vendor in ((1, "CUDA"), (2, "CUDA"), (1, "HIP")):
        equal(start(world, "./a.out", **on_gpus(world, count, vendor)).stdout, "", f"misplaced blocks on {count} of {vendor}")
        expect(launched_blocks(world) >= 210 + 36 + 33 + 221, "the GPUs have run all blocks")
    start(world, sys.executable, "-c", LAUNCHER, FAKE, world.file("place.ptx", cached_ptx(world)))
