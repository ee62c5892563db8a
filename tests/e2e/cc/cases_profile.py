"""MYCEL_PROFILE: the table of kernels and copies, and the kernels' names for perf."""
import re
from pathlib import Path

from harness import World, case, equal, expect
from support.interpreter import PYTHON
from support.kernels.arrays import prepare
from support.kernels.cc import start
from support.kernels.fake_gpus import emulated
from support.tasks import lenders

COVERS = ("client/profiler.c", "hip/toolkit/host_titles.c", "python/mycel/_hip/_profiler.py")

PROGRAM = r"""#include <stdio.h>
#include <unistd.h>
enum { COUNT = 1 << 16 };
template <int by> __global__ void shift(const int *from, int *to)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i + by < COUNT) to[i] = from[i + by];
}
static int host[COUNT], *a, *b;
__attribute__((destructor)) static void launch_late() { shift<2><<<COUNT / 256, 256>>>(b, a); }
int main(int count, char **words)
{
    char map[40];
    snprintf(map, sizeof map, "/tmp/perf-%d.map", getpid());
    if (count > 1 && symlink(words[1], map)) return 2;
    cudaMalloc(&a, sizeof host), cudaMalloc(&b, sizeof host);
    cudaMemcpy(a, host, sizeof host, cudaMemcpyHostToDevice);
    for (int k = 0; k < 5; k++) shift<1><<<COUNT / 256, 256>>>(a, b), shift<2><<<COUNT / 256, 256>>>(b, a);
    cudaMemcpy(host, a, 1000, cudaMemcpyDeviceToHost);
    cudaMemcpy(host, b, 24, cudaMemcpyDeviceToHost);
    puts(map);
}
"""

BLAS = r"""#include <cublas_v2.h>
#include <stdio.h>
#include <unistd.h>
int main()
{
    float *x, two = 2;
    cublasHandle_t h;
    cublasCreate(&h);
    cudaMalloc(&x, 12);
    cublasSgemm(h, CUBLAS_OP_N, CUBLAS_OP_N, 1, 1, 1, &two, x, 1, x + 1, 1, &two, x + 2, 1);
    cublasSgemmStridedBatched(h, CUBLAS_OP_N, CUBLAS_OP_N, 1, 1, 1, &two, x, 1, 0, x + 1, 1, 0, &two, x + 2, 1, 0, 1);
    cublasSgemmStridedBatched(h, CUBLAS_OP_N, CUBLAS_OP_N, 1, 1, 1, &two, x, 1, 0, x + 1, 1, 0, &two, x + 2, 1, 0, 1);
    printf("/tmp/perf-%d.map\n", getpid());
}
"""

SCRIPT = r"""import os, mycel, numpy
kept = mycel.zeros(256, "i4")
queued = mycel.kernel("__global__ void bump(int *a) { a[threadIdx.x]++; }")
for _ in range(3):
    queued.launch(over=256, a=kept)
assert numpy.asarray(kept)[7] == 3
mycel.kernel("__global__ void total(const int *a, int *n) { atomicAdd(n, a[threadIdx.x]); }").launch(over=256, a=numpy.ones(300, "i4"), n=mycel.Sum(1))
print(f"/tmp/perf-{os.getpid()}.map")
"""


def profile(world: World, *words: str, **env: str) -> tuple[dict, dict, set]:
    """Returns each kernel's launches and places, the bytes of each kind of copy, and the names in perf's map."""
    ran = start(world, *words, MYCEL_PROFILE="1", **env)
    path = Path(ran.stdout.strip())
    names = set(re.findall(r"(?m)^[0-9a-f]+ [0-9a-f]+ (.+)$", path.read_text(encoding="utf-8"))) if path.exists() else set()
    path.unlink(missing_ok=True)
    table = ran.stderr[ran.stderr.index("mycel: kernels of"):]
    expect(max(map(len, table.splitlines())) <= 80, f"a line is too long: {table}")
    expect(float(re.findall(r"- +(\S+) .* outside of kernels", table)[0]) > 0, f"no time is outside: {table}")
    unwrapped = re.sub(r"\n {14}(?=\D)", " ", table)
    rows = re.findall(r"(?m)^ *\d+% +(\S+) +(\d+) +\S+ +(\S+) +\S+  (.+) \[(.*)\]$", unwrapped)
    expect(all(float(time) > 0 and float(compiling) > 0 for time, _, compiling, *_ in rows), f"a time is missing: {ran.stderr}")
    copies = {kind: int(size) for size, kind in re.findall(r"(?m)^ *(\d+) +\S+ +\S+  (.+)$", ran.stderr)}
    return {name: (int(launches), place) for _, launches, _, name, place in rows}, copies, names


@case
def a_profile_counts_a_programs_kernels_and_copies(world: World) -> None:
    """On the cores, a GPU and a mesh. Without the variable nothing is written, and perf's map is never written through a link."""
    start(world, world.binary, "cc", world.file("shift.cu", PROGRAM))
    silent = start(world, "./a.out")
    equal((silent.stderr, Path(silent.stdout.strip()).exists()), ("", False), "the error output and the map, without the variable")
    copied = {"host to device": 4 << 16, "device to host": 1024}
    equal(profile(world, "./a.out"), ({"shift<1>": (5, "cpu"), "shift<2>": (6, "cpu")}, copied, {"shift<1>", "shift<2>"}), "the profile")
    equal(profile(world, "./a.out", world.file("linked", ""))[2], set(), "the names in a file to which the map's path leads")
    kernels, copies, _ = profile(world, "./a.out", **emulated(1, "CUDA"), MYCEL_ON="gpu")
    equal(kernels["shift<1>"], (5, "nvidia:0"), "a kernel on a GPU")
    expect(copies.pop("over the GPUs' bus") >= sum(copied.values()) and copies == copied, f"the copies beside a GPU: {copies}")
    first, _ = lenders(world, 3)
    kernels, copies, _ = profile(world, "./a.out", MYCEL_ON="mesh", MYCEL_HOME=first.home, MYCEL_SPREAD="2")
    equal((kernels["shift<1>"][0], kernels["shift<1>"][1].count(" cpu")), (5, 2), f"launches and members in {kernels}")
    expect(copies.pop("between members") >= 5 * (4 + 8) and copies == copied, f"the copies on a mesh: {copies}")


@case
def a_profile_counts_a_scripts_kernels(world: World) -> None:
    """Launches over arrays that stay, and others, are in one table."""
    kernels, copies, names = profile(world, PYTHON, world.file("script.py", SCRIPT), **prepare(world))
    equal({name: (launches, place[:3]) for name, (launches, place) in kernels.items()}, {"bump": (3, "cpu"), "total": (1, "cpu")}, "the kernels")
    equal((copies["host to device"], copies["device to host"], names), (1200, 1024 + 8, {"bump"}), "the bytes, and perf's names")


@case
def a_profile_names_a_librarys_calls(world: World) -> None:
    """Also two that share a kernel."""
    start(world, world.binary, "cc", world.file("blas.cpp", BLAS))
    wanted = {"cublasSgemm": (1, "cpu"), "cublasSgemmStridedBatched": (2, "cpu")}
    equal(profile(world, "./a.out")[0], wanted, "the rows")
