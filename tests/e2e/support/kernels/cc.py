"""Whole programs that `mycel cc` or its toolkit builds."""
import os
import re
import subprocess

from harness import GUARD, ROOT, World, equal

# With e = 2^-12, (1 + e)^2 - (1 + 2 e) is e^2 if it is fused, and otherwise 0. Doubles have e = 2^-27.
FUSED = r"""
#include <cuComplex.h>
#include <stdio.h>
__host__ __device__ float rest(float a, float c) { return a * a - c; }
__global__ void k(double *out, float a, float c, double wide_a, double wide_c)
{
    const int t = threadIdx.x;
    float sum = -c, product = a * a;
    sum += a * a;
    double *to = out + 8 * t, x = 0.37 * (t + 1);
    to[0] = rest(a, c), to[1] = sum, to[2] = wide_c - wide_a * wide_a;
    to[3] = product - c, to[4] = __fsub_rn(__fmul_rn(a, a), c), to[5] = cuCmulf({a, c}, {a, 1}).x;
    {
#pragma clang fp contract(off)
        to[6] = a * a - c;
    }
    to[7] = sin(x) + pow(x, 1.7) + log(x) + erf(x / 9) + atan(x) + cbrt(x) + tanf(x) + powf(x, 1.7f) + erfcf(x / 9);
}
int main()
{
    double *out, got[64][8];
    cudaMalloc(&out, sizeof got);
    volatile float a = 1 + 0x1p-12f, c = 1 + 0x1p-11f;
    k<<<1, 64>>>(out, a, c, 1 + 0x1p-27, 1 + 0x1p-26);
    cudaMemcpy(got, out, sizeof got, cudaMemcpyDeviceToHost);
    for (int i = 0; i < 7; i++) printf("%a ", got[63][i]);
    printf("%a\n", rest(a, c));
    for (auto &row : got) printf("%a\n", row[7]);
}
"""


def start(world: World, *words: str, status: int = 0, **env: str) -> subprocess.CompletedProcess[str]:
    env = world.env | {"XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache")} | env
    ran = subprocess.run(words, capture_output=True, text=True, timeout=10 * GUARD, check=False, cwd=world.folder, env=env)
    equal(ran.returncode, status, f"exit status of {words} ({ran.stdout} {ran.stderr[-1500:]})")
    ran.stderr = re.sub(r"(?m)^mycel: the arrays wait: .*\n", "", ran.stderr)  # on a busy machine, holders start late
    # This warning goes by the clock, too. tests/unit/hip/arrays/scale.c checks it in virtual time.
    ran.stderr = re.sub(r"(?m)^mycel: warning: kernel .* mostly waits for other members' bytes: .*\n", "", ran.stderr)
    return ran


def toolkit(world: World, program: str = "") -> tuple[str, dict[str, str]]:
    """Its folder, and an environment that has its compilers."""
    env = {"XDG_DATA_HOME": world.path("data")}
    folder = start(world, program or world.binary, "cc", "--toolkit", **env).stdout.rstrip("\n")
    return folder, env | {"PATH": f"{folder}/bin:{world.env['PATH']}"}


def build(world: World, name: str) -> None:
    start(world, world.binary, "cc", "-O1", os.path.join(ROOT, "tests/e2e/cc/programs", name))
