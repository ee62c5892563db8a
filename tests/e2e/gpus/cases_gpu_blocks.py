"""Blocks on each kind of card: their target, their shared memory, and their sums there."""
import re
from pathlib import Path

from harness import World, case, equal, expect
from support.kernels.cc import build, start
from support.kernels.fake_gpus import emulated, phases
from support.kernels.gfx942 import on_gfx942

COVERS = ("hip/user/analysis/shared_sums.c", "hip/user/device/sums.inc", "hip/user/device/link.inc",
          "hip/user/formats/bundle.c", "hip/gpu/gpu_module.c", "hip/launcher/gpu_session.c",
          "hip/launcher/gpu_list.c", "hip/user/passes/strided_loops.c", "hip/user/passes/nvidia_instructions.c",
          "tests/fake/ptx2c.py")
MAIN_CASES = ()
GATE_CASES = ("a_card_gets_its_target_and_its_shared_memory", "shared_sums_take_no_lock",
              "strided_loops_keep_their_turns")

TILE = """__global__ void turn(int64_t *sum, int count) {
    extern __shared__ int tile[];
    for (int k = threadIdx.x; k < count; k += blockDim.x) tile[k] = k;
    __syncthreads();
    atomicAdd(sum, tile[count - 1 - threadIdx.x]); }"""


def on_card(world: World, capability: int) -> dict[str, str]:
    """With a cache of the case's own, in which it finds its images."""
    return emulated(1, "CUDA") | {"MYCEL_ON": "gpu", "MYCEL_FAKE_CAPABILITY": str(capability),
                                  "XDG_CACHE_HOME": world.path("cache"), "MYCEL_FAKE_TRACE": world.file("trace", "")}


def cached_images(world: World) -> set[bytes]:
    files = Path(world.path("cache/mycel/kernels")).iterdir()
    return {found[0] for file in files if (found := re.search(rb"\.version \d[^\0]*", file.read_bytes()))}


def exact_sums(threads: int, rounds: int) -> list[int]:
    """Of shared_memory.cu's terms, whose large ones cancel."""
    return [rounds * sum(t + k + block for t in range(threads) for k in range(0, 48, 4) if (t + k // 4) % 8 == place)
            for block in range(3) for place in range(8)]


@case
def a_card_gets_its_target_and_its_shared_memory(world: World) -> None:
    """One image serves all sizes. A card that has too little is named."""
    build(world, "shared_memory.cu")
    for capability, size, target, images in ((90, 95 << 10, 90, 1), (120, 400, 90, 1), (75, 60 << 10, 75, 2)):
        ran = start(world, "./a.out", "large", str(size), **on_card(world, capability))
        equal(ran.stdout, f"{size // 4}\n", f"{size} bytes on sm_{capability}")
        calls = [call for call in phases(world)["start"] if call[0] in ("target", "launch")]
        equal(calls, [("target", target), ("launch", 1)], "the driver's calls")
        equal(len(cached_images(world)), images, "the images so far")
    said = start(world, "./a.out", "large", str(80 << 10), status=1, **on_card(world, 75)).stderr
    expect("nvidia:0 has 64 KiB of shared memory for a block, and the kernel needs 81" in said, said)
    equal(start(world, "./a.out", "large", str(95 << 10)).stdout, f"{95 << 8}\n", "the output on the cores")
    start(world, "./a.out", "large", str(96 << 10), status=4)


@case
def kernel_run_takes_96_kib_of_shared_memory(world: World) -> None:
    """From a file that compiles whole, and from one that is cut. AMD's cards have 64 KiB."""
    count = 96 << 8
    for name, text in (("whole.hip", TILE), ("cut.hip", "#include <absent.h>\n" + TILE)):
        words = [world.binary, "kernel", "run", world.file(name, text), "--here", "--over", "64", "--block", "32",
                 "--shared", str(4 * count), f"count={count}", "sum=sum:1"]
        for on in ("cpu", "gpu"):
            said = start(world, *words, "--on", on, **on_card(world, 86)).stdout
            expect(f"sum = {2 * sum(range(count - 32, count))}" in said, f"{name} on the {on}: {said}")
        expect(("target", 80) in phases(world)["start"], "the card's target")
    said = start(world, *words, "--on", "gpu", status=1, **emulated(1, "HIP")).stderr
    expect("amd:0 has 64 KiB of shared memory for a block, and the kernel needs 96" in said, said)


@case
def shared_sums_take_no_lock(world: World) -> None:
    """Their terms go to pairs by atomic additions, unless a thread may read the sum before the next barrier."""
    build(world, "shared_memory.cu")
    signed = [total if place % 8 < 2 else -total for place, total in enumerate(exact_sums(32, 2))]
    for kernel, sums, has_pairs in (("floats", signed, True), ("doubles", exact_sums(64, 1), True),
                                    ("read_at_once", [47 * 24] * 24, False)):
        earlier = cached_images(world) if kernel != "floats" else set()
        ran = start(world, "./a.out", kernel, **on_card(world, 90))
        equal(list(map(float, ran.stdout.split())), sums, f"the sums of {kernel}")
        (image,) = cached_images(world) - earlier
        equal(bool(re.search(rb"atom\.\S*shared\S*\.add\.f64", image)), has_pairs, f"whether {kernel} has pairs")


@case
def shared_memory_runs_as_gfx942(world: World) -> None:
    """Its size comes from the launch, and its sums have pairs."""
    build(world, "shared_memory.cu")
    with on_gfx942(world) as env:
        equal(start(world, "./a.out", "large", str(60 << 10), **env).stdout, f"{60 << 8}\n", "the output for 60 KiB")
        equal(list(map(float, start(world, "./a.out", "doubles", **env).stdout.split())), exact_sums(64, 1), "the sums")


@case
def strided_loops_keep_their_turns(world: World) -> None:
    """Their loads go four at a time, and a float4 moves as a whole. g++ runs the same loops."""
    build(world, "strides.cu")
    equal(start(world, "./a.out", **on_card(world, 90)).stdout, "", "the threads that differ")
    (image,) = cached_images(world)
    expect(b"ld.global.v4" in image and b"st.global.v4" in image, "the accesses of 16 bytes")
