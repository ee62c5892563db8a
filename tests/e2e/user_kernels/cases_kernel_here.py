"""Users' kernels without a peer: `kernel run --here` and `kernel check`."""
import ast
import os
import re
import shutil
import struct
import subprocess
from pathlib import Path
from typing import Any

from harness import GUARD, ROOT, Skipped, World, case, equal, expect
from support.kernels.launches import here, npy

COVERS = ("hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes",
          "hip/user/vectoriser", "hip/user/compiler", "hip/user/device", "tools/kernel", "examples/kernels",
          "docs/kernels.md")
LONG_CASES = ("kernels_give_the_published_results",)

EXAMPLES = Path(ROOT, "examples", "kernels")
EP = ("sums=fsum:2", "rings=sum:10")


def on_each_instruction_set(world: World, example: str, *words: str, isas: tuple[str, ...] = ("portable", "avx2", "avx512")) -> Any:
    runs = [here(world, EXAMPLES / example, *words, "--json", env={"MYCEL_ISA": isa}).good().json for isa in isas]
    equal({run["hash"] for run in runs}, {runs[0]["hash"]}, f"the hashes of {example}")
    return runs[0]["results"]


def expect_sums(got: list[float], published: tuple[float, float]) -> None:
    expect(all(abs(x / y - 1) < 1e-8 for x, y in zip(got, published, strict=True)), f"the sums are {got}, not {published}")


@case
def kernels_run_here(world: World) -> None:
    """The manual's first kernel works as pasted, and isn't compiled twice. Arrays go in and come out."""
    manual, n = Path(ROOT, "docs", "kernels.md").read_text(), 10**6
    world.file("saxpy.hip", manual.split("```cpp\n")[1].split("```")[0].encode())
    world.file("x.npy", npy("<f4", n, struct.pack(f"<{n}f", *range(n))))
    world.file("y.npy", npy("<f4", n, struct.pack("<f", 1) * n))
    pasted = manual.split("\nmycel kernel run ")[1].split(" --here")[0].split()
    first = here(world, *pasted, "--json").good().json
    expect(Path(world.path("result", "y.npy")).read_bytes()[128:] == struct.pack(f"<{n}f", *range(1, 2 * n, 2)), "y isn't 2 x + 1")
    again = here(world, *pasted, env={"TMPDIR": world.path("none")}).good()  # a compiler needs it
    equal(again.out.splitlines()[:2], ["y = 1000000 f32 in result/y.npy", f"hash {first['hash']}"], "the second run")

    world.file("two.hip", b"""__global__ void other() {}
        __global__ void scale(const short *x, float by, float *y) {
            const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;
            if (i < mycel_over) y[2 * i] = x[i] * by, y[2 * i + 1] = (x[i] - 3) / 0.f; }""")
    world.file("x.npy", npy("<i2", 1000, struct.pack("<1000h", *range(1000))))
    words = ("two.hip", "--name", "scale", "--over", "1000", "--block", "48", "by=0.5", "y=out:f32:2", "-o", "out")
    for _ in range(2):  # its own file may be replaced
        equal(here(world, *words, "x=@x.npy", "--json").good().json["results"], {"y": {"type": "f32", "shape": [1000, 2], "file": "out/y.npy"}}, "results")
    saved = Path(world.path("out", "y.npy")).read_bytes()
    equal(ast.literal_eval(saved[10:128].decode()), {"descr": "<f4", "fortran_order": False, "shape": (1000, 2)}, "the header")
    equal(struct.unpack("<2000f", saved[128:])[::2], tuple(n / 2 for n in range(1000)), "the values")
    equal(saved[128 + 28:128 + 32], struct.pack("<I", 0x7FC00000), "the NaN of 0 / 0")
    world.file("wide.npy", npy("<f8", 1000, bytes(8000)))
    expect("astype('i2')" in here(world, *words, "x=@wide.npy").good(2).err, "an array of another type isn't refused")
    shutil.copy(world.path("wide.npy"), world.path("out", "y.npy"))
    expect("--replace" in here(world, *words, "x=@x.npy").good(4).err, "somebody's file isn't protected")


@case
def wrong_kernels_are_named(world: World) -> None:
    """A compile error shows the user's line; a fault and an endless loop their block; `check` finds a race."""
    world.file("typo.hip", b"__global__ void k(float *x)\n{\n    x[0] = tgammaf(1);\n}\n")
    said = here(world, "typo.hip", "--over", "1", "x=out:f32:1").good(2).err
    expect("typo.hip:3:12: error" in said and "x[0] = tgammaf(1);" in said and "mycel_math" not in said, said)
    world.file("bad.hip", b"""__global__ void k(int *out, int wrong) {
        if (blockIdx.x == 0 && wrong == 1) out[1 << 20] = 1;
        while (blockIdx.x == 0 && wrong == 2) atomicAdd(out, 1); }""")
    words = ("bad.hip", "--over", "1000", "out=out:i32:1", "--json")
    for more, status, message in ((("wrong=1",), 1, "block 0: the kernel accessed memory outside"), (("wrong=2", "--timeout", "1s"), 5, "block 0: it timed out")):
        expect(message in here(world, *words, *more).good(status).out, f"{message!r} is missing")
    expect("MYCEL_CLANG" in here(world, *words, "wrong=0", env={"MYCEL_CLANG": "/none"}).good(2).err, "a missing compiler isn't named")
    world.file("race.hip", b"""__global__ void k(uint64_t *sum, bool waits) {
        __shared__ unsigned common[256];
        common[threadIdx.x] = threadIdx.x + blockIdx.x;
        if (waits) __syncthreads();
        atomicAdd(sum, common[threadIdx.x / 2]); }""")
    good = world.run("kernel", "check", "race.hip", "sum=sum:1", "waits=1", "--json", guard=10 * GUARD).good().json
    expect(good["vectorised"] and {"avx512", "neon", "sm_75", "gfx942", "gfx1100"} <= set(good["targets"]), str(good))
    said = " ".join(world.run("kernel", "check", "race.hip", "sum=sum:1", "waits=0").good(6).err.split())
    expect("a race between a block's threads" in said, said)


# The host's code keeps the file from compiling whole, unless WHOLE is defined.
WAVE = """__global__ void k(int *total, int way)
{
    __shared__ volatile int s[64];
    __shared__ int threads, spare[64];
    const int t = threadIdx.x;
    if (t == 0) threads = 0;
    __syncthreads();
    atomicAdd(&threads, 1);
    s[t] = spare[t] = t + 1;
    const int nothing = way == 2 ? spare[63 - t] / 100 : 0;
    if (way != 1) __syncthreads();
    for (int half = 32; half; half /= 2)
        if (t < half) s[t] = s[t] + s[t + half];
    __syncthreads();
    atomicAdd(total, t ? nothing : s[0] + threads);
}
#ifndef WHOLE
int main() { return undeclared; }
#endif
"""


@case
def a_race_within_a_block_fails_a_run_if_it_changes_bits(world: World) -> None:
    """In a file that compiles whole, and in an extracted kernel. Atomics and an unused number do no harm."""
    for flags in (("-D", "WHOLE"), ()):
        words = (world.file("wave.hip", WAVE), *flags, "--over", "64", "--block", "64", "total=sum:1")
        for way in ("way=0", "way=2"):
            equal(here(world, *words, way, "--json").good().json["results"]["total"], [sum(range(65)) + 64], way)
        said = " ".join(here(world, *words, "way=1").good(6).err.split())
        expect("another order gives other bits" in said and "not 64" in said and "MYCEL_RACES=none" in said, said)
    here(world, *words, "way=1", env={"MYCEL_RACES": "none"}).good()


@case
def debians_clang_gives_the_same_bits(world: World) -> None:
    """NAS EP, class S, by the oldest Clang that mycel takes."""
    if not shutil.which("clang"):
        raise Skipped("NO clang HERE: ./run-tests installs it")
    own, other = (here(world, EXAMPLES / "ep.hip", "--over", "65536", *EP, "--json", env={"MYCEL_CLANG": name}).good().json for name in ("", "clang"))
    expect_sums(own["results"]["sums"], (-3247.834652034740, -6958.407078382297))
    equal(other["hash"], own["hash"], "the hash")


@case
def a_killed_compiler_leaves_no_slow_build(world: World) -> None:
    """It is killed while it compiles the vectorised code. That is an error, and not a reason to cache the plain build."""
    zig = next(Path(ROOT).glob(".venv/lib/*/site-packages/ziglang/zig"))
    script = f'#!/bin/sh\ncase "$*" in *"-x ir"*-fno-slp-vectorize*) [ ! -e {world.path("kills")} ] || kill -9 $$ ;; esac\nexec {zig} "$@"\n'
    os.chmod(wrapper := world.file("zig", script), 0o755)
    words, env = (EXAMPLES / "primes.hip", "--over", "1000", "count=sum:1"), {"MYCEL_CLANG": wrapper, "XDG_CACHE_HOME": world.path("cache")}
    world.file("kills", "")
    killed = here(world, *words, env=env)
    expect(killed.status and "the compiler was killed by signal 9" in killed.err, f"status {killed.status}: {killed.err}")
    os.remove(world.path("kills"))
    expect("count = 168" in here(world, *words, env=env).good().out, "the primes below 1,000")


@case
def kernels_give_the_published_results(world: World) -> None:
    """On each instruction set; and NVIDIA's assembler takes the examples' PTX."""
    expect_sums(on_each_instruction_set(world, "ep.hip", "--over", "65536", *EP)["sums"], (-3247.834652034740, -6958.407078382297))
    expect_sums(on_each_instruction_set(world, "ep.hip", "--over", "1048576", *EP)["sums"], (-4295.875165629892, -15807.32573678431))
    vectors = ("avx2", "avx512")  # without fma in hardware, these take minutes
    equal(on_each_instruction_set(world, "primes.hip", "--over", "1e9", "count=sum:1", isas=vectors), {"count": [50847534]}, "primes")
    equal(on_each_instruction_set(world, "primes.hip", "--over", "1e8", "from=1e12", "count=sum:1", isas=vectors), {"count": [3618282]}, "large primes")
    equal(on_each_instruction_set(world, "collatz.hip", "--over", "1e7", "least=685", "found=hits:3", "longest=max:1"),
          {"found": {"count": 1, "values": [8400511]}, "longest": [685]}, "the record of OEIS A006877")
    on_each_instruction_set(world, "mandelbrot.hip", "--over", "3e5", "width=640", "picture=out:u8:3", "steps=sum:1")
    ptxas = os.path.join(ROOT, ".cache/nvcc/nvidia/cu13/bin/ptxas")
    if not os.path.exists(ptxas):
        raise Skipped("NO ptxas HERE: ./run-tests --only images fetches it")
    world.file("a.bin", bytes(4 * 96 * 96))
    for words in (("ep.hip", *EP), ("collatz.hip", "least=9", "found=hits:3", "longest=max:1"),
                  ("product.hip", "--block", "32x32", "n=96", "a=@a.bin", "b=@a.bin", "checksum=sum:1")):
        world.run("kernel", "check", str(EXAMPLES / words[0]), *words[1:], guard=10 * GUARD).good()
    images = [found[0] for file in Path(world.path(".cache/mycel/kernels")).iterdir() if (found := re.search(rb"\.version 6[^\0]*", file.read_bytes()))]
    equal(len(images), 6, "images for NVIDIA")
    for image in images:
        world.file("k.ptx", image)
        older = b".target sm_61" in image
        for architecture in ("sm_61", "sm_70") if older else ("sm_75", "sm_120"):
            subprocess.run([os.path.join(ROOT, ".cache/nvcc-12/nvidia/cuda_nvcc/bin/ptxas") if older else ptxas, f"-arch={architecture}", "-o", "k.cubin", "k.ptx"], cwd=world.folder, check=True)
