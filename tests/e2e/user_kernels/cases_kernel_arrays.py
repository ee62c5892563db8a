"""Kernels as people write them: arrays that are written anywhere, grids with rows, structs, constants and narrow totals."""
import ast
import json
import os
import re
import struct
import subprocess
from fractions import Fraction
from pathlib import Path
from typing import Any

from harness import GUARD, ROOT, Skipped, World, c_compiler, case, equal, expect
from support.apps import environment
from support.kernels.fake_gpus import FAKE, fake
from support.kernels.launches import gpu_lender, here, npy, run_kept_program
from support.tasks import lenders

COVERS = ("hip/user", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes",
          "hip/user/vectoriser", "hip/user/compiler", "hip/user/device", "hip/launcher", "tools/kernel",
          "node/task/kernel", "docs/kernels.md", "python/mycel/_hip/_kept.py")
MAIN_CASES = ("arrays_have_one_result_on_all_devices",)

# A cell's two fields are written by different blocks, and `turned` is the picture's transpose.
BODIES = """struct Cell { short mark; double heat; };
struct Tilt { float slope[2]; int start; };
namespace tables { __constant__ int weights[3]; }
__constant__ int given[2] = {5, 6};
__global__ void k(Cell *cells, int *turned, float2 *own, Tilt tilt, unsigned *bins, int *least, float *sum, int width, int height)
{
    extern __shared__ int tile[];
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * width + x;
    const int mine = threadIdx.y * blockDim.x + threadIdx.x;
    tile[mine] = tables::weights[y % 3] + given[y & 1];
    __syncthreads();
    if (x >= width || y >= height) return;
    cells[i].heat += tilt.slope[0] * x + tilt.slope[1] * y;
    cells[width * height - 1 - i].mark = tilt.start + gridDim.y;
    turned[x * height + y] = i * tile[mine ^ 1];
    own[mycel_index()] = {(float)x, (float)y};
    atomicAdd(&bins[i % 3], 3000000000u), atomicMin(least, -i), atomicAdd(&sum[i & 1], i ? 1.f / i : 0x1p24f);
}"""
WIDTH, HEIGHT = 70, 45
CELLS = WIDTH * HEIGHT
CELL = [("mark", "<i2"), ("", "|V6"), ("heat", "<f8")]


def records(descr: Any, shape: tuple[int, ...], data: bytes) -> bytes:
    head = repr({"descr": descr, "fortran_order": False, "shape": shape}).ljust(245) + "\n"
    return b"\x93NUMPY\1\0" + struct.pack("<H", len(head)) + head.encode() + data


def loaded(world: World, *path: str) -> tuple[Any, tuple[int, ...], bytes]:
    """A .npy file's type, shape and bytes."""
    data = Path(world.path(*path)).read_bytes()
    end = 10 + struct.unpack_from("<H", data, 8)[0]
    head = ast.literal_eval(data[10:end].decode().strip())
    return head["descr"], head["shape"], data[end:]


def single(x: float) -> float:
    return float(struct.unpack("<f", struct.pack("<f", x))[0])


def rounded_once(exact: Fraction) -> float:
    near = struct.unpack("<I", struct.pack("<f", float(exact)))[0]
    return float(min((struct.unpack("<f", struct.pack("<I", bits))[0] for bits in (near - 1, near, near + 1)), key=lambda x: abs(Fraction(x) - exact)))


def bodies(world: World, *more: str) -> list[str]:
    world.env["XDG_CACHE_HOME"] = os.path.join(ROOT, "zig-out", "tests", "kernel-cache")
    world.file("cells.npy", records(CELL, (HEIGHT, WIDTH), b"".join(struct.pack("<h6sd", 1, b"pad", i) for i in range(CELLS))))
    return [world.file("bodies.hip", BODIES), "--over", f"{WIDTH}x{HEIGHT}", "--block", "8x4",
            "--shared", "128", "-o", "out", "--json", f"width={WIDTH}", f"height={HEIGHT}", "cells=inout:@cells.npy", f"turned=array:{CELLS}", "own=out:1",
            "tilt=0.5,-2,7", "weights=10,20,30", "bins=sum:3", "least=min:1", "sum=fsum:2", *more]


def check_bodies(world: World, out: str) -> str:
    """Returns the hash."""
    done = json.loads(out.splitlines()[-1])
    places = [(i % WIDTH, i // WIDTH) for i in range(CELLS)]
    equal(loaded(world, "out", "cells.npy"), (CELL, (HEIGHT, WIDTH), b"".join(struct.pack("<h6sd", 7 + 12, b"pad", y * WIDTH + x + x / 2 - 2 * y) for x, y in places)), "cells")
    turned = [(y * WIDTH + x) * (10 + y % 3 * 10 + 5 + y % 2) for x in range(WIDTH) for y in range(HEIGHT)]
    equal(loaded(world, "out", "turned.npy"), ("<i4", (CELLS,), struct.pack(f"<{CELLS}i", *turned)), "the transpose")
    equal(loaded(world, "out", "own.npy"), ("<f4", (HEIGHT, WIDTH, 2), b"".join(struct.pack("<2f", *place) for place in places)), "the out")
    sums = [rounded_once(sum((Fraction(single(1 / i) if i else 2**24) for i in range(k, CELLS, 2)), Fraction())) for k in range(2)]
    equal([done["results"][name] for name in ("bins", "least", "sum")], [[3000000000 * CELLS // 3 % 2**32] * 3, [1 - CELLS], sums], "the totals")
    for file in Path(world.path("out")).iterdir():
        file.unlink()
    return str(done["hash"])


@case
def arrays_have_one_result_on_all_devices(world: World) -> None:
    """What Python computes, with --here, on both emulated vendors and on the mesh."""
    fake()
    hashes = {check_bodies(world, here(world, *bodies(world)).good().out)}
    for vendor in ("CUDA", "HIP"):
        ran = here(world, *bodies(world, "--on", "gpu"), env={f"MYCEL_{vendor}_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "1"})
        hashes.add(check_bodies(world, ran.good().out))
    first, _ = lenders(world, 2)
    ran = first.run("kernel", "run", *bodies(world, "--on", "cpu"), guard=10 * GUARD)
    hashes.add(check_bodies(world, ran.out))
    equal(len(hashes), 1, "hashes")


RACES = """__global__ void k(int *a, int shape)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x, n = gridDim.x * blockDim.x;
    if (shape == 0) a[7] = 1;
    if (shape == 1 && (i == 0 || i == n - 1)) a[7] = i + 1;
    if (shape == 2 && i) a[i] += a[i - 1];
    if (shape == 3 && (i == 64 || i == 128)) a[7] = i;
    if (shape == 4) a[n - 1 - i] = a[n - 1 - i] + i;
    if (shape == 5) a[i + 1] = 3;
    if (shape == 6) a[i] = a[i - 1] * 0 + a[i - 2];
}"""


@case
def races_in_arrays_are_named(world: World) -> None:
    """Different bits for one element, and a read of what another block writes, end with 6. Equal bits are no race."""
    first, _ = lenders(world, 2)
    n = 64 * 4096
    world.file("a.npy", npy("<i4", n, struct.pack("<i", 2) * n))
    words = (world.file("races.hip", RACES), "--block", "64", "--over", str(n), "--json")

    def told(verb: tuple[str, ...], shape: int, array: str, status: int) -> Any:
        return json.loads(first.run("kernel", *verb, *words, f"shape={shape}", f"a={array}", *(("-o", "out") if "run" in verb else ()), status=status, guard=10 * GUARD).out.splitlines()[-1])

    for verb in (("run", "--here"), ("run", "--on", "cpu")):
        told(verb, 0, "array:9", 0)
        equal(loaded(world, "out", "a.npy")[2], struct.pack("<9i", *[0] * 7, 1, 0), f"equal writes {verb}")
        told(verb, 4, "inout:@a.npy", 0)
        equal(loaded(world, "out", "a.npy")[2], struct.pack(f"<{n}i", *range(n + 1, 1, -1)), f"the mirror {verb}")
        expect("past the end of 'a'" in told(verb, 5, "inout:@a.npy", 1)["message"], f"an overflow {verb}")
    expect("block 0 and block 4095 give a[7] different" in told(("run", "--here"), 1, "array:9", 6)["message"], "two writes")
    expect("block 1 reads a[63], which block 0 writes" in told(("run", "--here"), 2, "inout:@a.npy", 6)["message"], "a read")
    expect("block 1 and block 2 give a[7] different" in told(("check",), 3, "array:9", 6)["message"], "two writes in one part")
    expect("before 'a'" in told(("run", "--here"), 6, "inout:@a.npy", 1)["message"], "a read in front of the array")
    # It reads nothing, so no trial traces it, and the merge finds the race.
    world.file("races.hip", "__global__ void k(int *a, int shape) { if (blockIdx.x % 4095 == 0) a[7] = blockIdx.x + shape; }")
    for verb, array in ((("run", "--here"), "array:9"), (("run", "--on", "cpu"), "out:i32:1")):
        said = told(verb, 1, array, 6)["message"]
        expect(bool(re.search(r"one of blocks 0 to \d+ and one of blocks \d+ to 4095 give a\[7\] different", said)), said)


@case
def wrong_arguments_are_refused_by_name(world: World) -> None:
    """Each refusal names its argument, and what to give instead. A grid of three dimensions is numbered row by row."""
    words = bodies(world)
    world.file("packed.npy", records([("mark", "<i2"), ("heat", "<f8")], (CELLS,), bytes(10 * CELLS)))
    world.file("swapped.npy", records([("heat", "<i2"), ("", "|V6"), ("mark", "<f8")], (CELLS,), bytes(16 * CELLS)))
    for other, cause in (("cells=inout:@packed.npy", "align=True"), ("cells=inout:@swapped.npy", "'heat' at byte 0"), ("bins=array:3", "sum:N, min:N or max:N"),
                         ("sum=out:1", "sum=fsum:N"), ("tilt=1,2", "3 numbers"), ("weights=", "__constant__ int"), ("turned=array:f32:9", "array:i32:N")):
        name = other.split("=")[0] + "="
        said = here(world, *(word for word in words if not word.startswith(name)), *([other] if other != name else [])).good(2).out
        expect(cause in said, f"{other}: {said}")
    expect("--shared BYTES" in here(world, *words[:5], *words[7:]).good(2).out, "extern __shared__ runs without a size")
    world.file("deep.hip", """__global__ void k(unsigned *out) { if (mycel_index() < mycel_over)
        out[mycel_index()] = blockIdx.x * 2 + threadIdx.x + 100 * (blockIdx.y * 3 + threadIdx.y) + 10000 * (blockIdx.z * blockDim.z + threadIdx.z); }""")
    for grid, (w, h, d) in ((("--over", "5x7x9"), (5, 7, 9)), (("--grid", "2x1x3"), (4, 3, 12))):
        here(world, "deep.hip", *grid, "--block", "2x3x4", "out=out:u32:1").good()
        wanted = [x + 100 * y + 10000 * z for z in range(d) for y in range(h) for x in range(w)]
        equal(loaded(world, "out.npy"), ("<u4", (d, h, w), struct.pack(f"<{len(wanted)}I", *wanted)), f"the places with {grid}")


MOVE = """struct Body { float at[2]; long id; char kind; };
__global__ void move(Body *bodies, Body *copies, float *grid, Body step)
{
    extern __shared__ float unused[];
    const int i = blockIdx.y * 4 + threadIdx.x;
    unused[threadIdx.x] = step.at[1];
    bodies[i].at[1] += unused[threadIdx.x], bodies[i].id += step.id;
    copies[7 - i] = bodies[i], grid[i] = blockIdx.y;
}"""
PYTHON = """
import mycel, numpy as np
body = np.dtype([("place", [("x", "f4"), ("y", "f4")]), ("id", "i8"), ("kind", "S1")], align=True)
bodies = np.array([((i, -i), i, b"k") for i in range(8)], body)
given = dict(over=mycel.Grid(1, 2), block=4, room=mycel.Shared(16), bodies=mycel.InOut(bodies.reshape(2, 4)), copies=mycel.Array(body, 8),
             grid=mycel.Array("f4", (2, 4)), step=np.array(((0, 0.5), 100, b""), body))
for k in (mycel.connect().kernel(open("move.hip").read()), mycel.kernel(open("move.hip").read())):
    r = k.launch(**given)
    wanted = [((i, 0.5 - i), i + 100, b"k") for i in range(8)]
    assert r.bodies.dtype == body and r.bodies.shape == (2, 4) and r.bodies.ravel().tolist() == wanted and r.copies.tolist() == wanted[::-1], r.bodies
    assert r.grid.tolist() == [[0] * 4, [1] * 4] and bodies["id"].tolist() == list(range(8))
    try:
        k.launch(**given | {"copies": mycel.Array("f4,f4,i8,i1", 8)})
        raise SystemExit("no error")
    except mycel.UsageError as error:
        assert "17 bytes, and the struct 24" in str(error), error
"""
PROGRAM = r"""
#include <mycel.h>
#include <stdio.h>
static char source[4096];
static struct { float at[2]; long id; char kind; } bodies[8] = {[1] = {.id = 5}}, copies[8];
int main(void)
{
    float grid[8];
    struct mycel *m;
    struct mycel_kernel *k;
    struct mycel_kernel_argument a[] = {{"bodies", "inout", bodies, sizeof bodies}, {"copies", "array:8", copies, sizeof copies},
                                        {"grid", "array:8", grid, sizeof grid}, {"step", "0,0.5,100,0"}};
    struct mycel_launch launch = {.size = sizeof launch, .over = 4, .over_y = 2, .block_x = 4, .shared = 16, .arguments = a, .argument_count = 4};
    if (!fread(source, 1, sizeof source, fopen("move.hip", "r"))) return 1;
    if (mycel_open(&m, NULL) || mycel_kernel_open(m, source, NULL, &k) || mycel_kernel_launch(k, &launch)) return puts(mycel_explain()), 1;
    return bodies[1].id != 105 || copies[6].id != 105 || copies[0].at[1] != 0.5f || grid[4] != 1 ? 2 : 0;
}
"""


@case
def arrays_from_python_and_c(world: World) -> None:
    """Records go in and come out, by value and in arrays, on a grid with rows."""
    numpy = os.path.join(ROOT, ".cache", "numpy")
    if not os.path.isdir(numpy):
        raise Skipped("NO numpy PACKAGE HERE: ./run-tests --only e2e fetches it from PyPI")
    first, _ = lenders(world, 2)
    world.file("move.hip", MOVE)
    env = environment(world, first)
    env["PYTHONPATH"] += f":{numpy}"
    prefix = os.path.dirname(os.path.dirname(os.path.realpath(world.binary)))
    subprocess.run([*c_compiler(), world.file("main.c", PROGRAM), f"-I{prefix}/include", f"{prefix}/lib/libmycel.a", "-lpthread", "-o", world.path("main")], check=True)
    for words in ([os.path.join(ROOT, ".venv", "bin", "python"), "-c", PYTHON], [world.path("main")]):
        ran = subprocess.run(words, capture_output=True, text=True, timeout=10 * GUARD, check=False, cwd=world.folder, env=env)
        equal(ran.returncode, 0, f"exit status of {words[0]} ({ran.stdout} {ran.stderr[-800:]})")


PLATE = """__global__ void heat(const float *now, float *next, int width = 600, int height = 500)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * width + x;
    if (x > 0 && y > 0 && x < width - 1 && y < height - 1) next[i] = (now[i - 1] + now[i + 1] + now[i - width] + now[i + width]) / 4;
}
__global__ void cool(float *plate, float by, int clash = -1)
{
    if (mycel_index() < mycel_over) plate[mycel_index()] *= by;
    if (clash >= 0 && !threadIdx.x && !threadIdx.y && blockIdx.y % 20 == 10 && !blockIdx.x) plate[clash] = blockIdx.y;
}
__global__ void place(const int *to, int *order) { if (mycel_index() < mycel_over) order[to[mycel_index()]] = mycel_index(); }"""
LOOP = """
import sys, mycel, numpy as np
mesh, source = mycel.connect(), open("plate.hip").read()
heat, cool, place = (mesh.kernel(source, name) for name in ("heat", "cool", "place"))
for on in ("cpu", "gpu"):
    wanted = np.random.default_rng(1).random((500, 600), "f4")
    plate = mesh.share(wanted.copy())
    for _ in range(2):
        plate = heat.launch(over=(600, 500), on=on, now=plate, next=mycel.Out("f4", keep=True)).next
        r = cool.launch(over=(600, 500), on=on, plate=mycel.InOut(plate, keep=True), by=0.75, clash=-1)
        before, plate = plate.gather(), r.plate
        wanted = np.pad((wanted[1:-1, :-2] + wanted[1:-1, 2:] + wanted[:-2, 1:-1] + wanted[2:, 1:-1]) / 4, 1) * np.float32(0.75)
        assert np.array_equal(plate.gather(), wanted), on
    assert r.hash == mycel.kernel(source, "cool").launch(over=(600, 500), plate=mycel.InOut(before), by=0.75).hash
try:  # its shape is known, so no trial traces it
    cool.launch(over=(600, 500), on="cpu", plate=mycel.InOut(np.zeros((500, 600), "f4")), by=0.75, clash=7)
    sys.exit("no race")
except mycel.KernelError as error:
    assert "give plate[7] different values" in str(error) and "one of blocks" in str(error), error
to = np.random.default_rng(2).permutation(5000).astype("i4")
assert np.array_equal(place.launch(over=5000, on="cpu", to=mesh.shard(to), order=mycel.Array("i4", 5000)).order, np.argsort(to))
np.save("to", to)
"""


@case
def a_stencil_runs_on_arrays_that_stay(world: World) -> None:
    """Two kernels of a file take turns as steps, on a CPU and on both emulated GPUs. Rows that stay may fill an array, and kept arrays get patches."""
    first, _ = lenders(world, 2)
    for name, vendor in (("red", "HIP"), ("green", "CUDA")):
        gpu_lender(world, first, name, vendor, "--lend-gpu")
    world.file("plate.hip", PLATE)
    env = {**environment(world, first), "MYCEL_PROGRAM": world.binary}
    env["PYTHONPATH"] += ":" + os.path.join(ROOT, ".cache", "numpy")
    ran = subprocess.run([os.path.join(ROOT, ".venv", "bin", "python"), "-c", LOOP], capture_output=True, text=True, timeout=10 * GUARD, check=False, cwd=world.folder, env=env)
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-2500:]})")
    run_kept_program(world, first, "patched", "cpu", "gpu")
    first.run("kernel", "run", "plate.hip", "--name", "place", "--on", "cpu", "--over", "5000", "to=rows:@to.npy", "order=array:5000", guard=10 * GUARD)
    to, order = (struct.unpack("<5000i", loaded(world, name)[2]) for name in ("to.npy", "order.npy"))
    equal([order[place] for place in to], list(range(5000)), "the inverse")
    expect(not first.json("task", "ls")["tasks"], "a launch was a task")
