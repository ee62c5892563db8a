"""AMD's code objects, executed by MGPUSim behind the fake driver (tests/fake/gfx942), against the processor."""
import json
import os
import random
import struct
from pathlib import Path

from harness import ROOT, Peer, World, case, equal, expect, hashes, until, wait_for_round
from support.kernels.cc import FUSED, start
from support.kernels.fake_gpus import lanes, prefer_gpus
from support.kernels.gfx942 import executed, go, on_gfx942
from support.llm.training import small_run

COVERS = ("tests/fake/gfx942", "tests/fake/gfx942.c", "hip/user/passes/gpu_code.c")
MAIN_CASES = ()
EXAMPLES = Path(ROOT, "examples", "kernels")

LAUNCHES = (
    "circle.hip --over 900 side=30 inside=sum:1",
    "collatz.hip --over 1000 least=150 found=hits:5 longest=max:1",
    "ep.hip --over 300 pairs=16 sums=fsum:2 rings=sum:10",
    "histogram.hip --over 16384 bytes=@a.bin bins=sum:256",
    "kmeans.hip --name assign --over 128 x=@a.bin centres=@b.bin sums=fsum:1024 counts=sum:32",
    "mandelbrot.hip --over 768 width=32 picture=out:u8:3 steps=sum:1",
    "primes.hip --over 1000 from=1e6 count=sum:1",
    "product.hip --over 4096 --block 32x32 n=64 a=@a.bin b=@b.bin checksum=sum:1",
    "saxpy.hip --over 4000 n=4000 a=0.3 x=@a.bin y=inout:@b.bin",
    "stencil.hip --over 100x40 --block 32x4 width=100 height=40 now=@a.bin next=out:1",
    "sum.hip --over 2048 x=@a.bin total=fsum:1",
)
KERNELS = ("warps", "barriers", "divergent_barriers", "integers", "floats", "doubles", "functions", "halves", "atomics", "axes",
           "global_atomics", "ordered_atomics", "exact_sums", "exact_double_sums")


@case
def the_emulator_of_gfx942_passes_its_own_tests(world: World) -> None:
    """Go's tests of each instruction that we add to MGPUSim or correct, of divisions, faults, grids and barriers."""
    go("test", "-count=1", "-vet=off", ".")


@case
def the_examples_have_the_same_bits_on_gfx942(world: World) -> None:
    """Each kernel of examples/kernels, and its three whole programs."""
    dice = random.Random(1)
    for name in ("a.bin", "b.bin"):
        world.file(name, struct.pack("<4096f", *(dice.gauss(0, 1) for _ in range(4096))))
    equal([launch.split()[0] for launch in LAUNCHES], sorted(path.name for path in EXAMPLES.glob("*.hip")), "the examples")
    for file, *rest in map(str.split, LAUNCHES):
        words = (world.binary, "kernel", "run", str(EXAMPLES / file), "--here", "--json", "--replace", *rest)
        with on_gfx942(world) as env:
            there = json.loads(start(world, *words, "--on", "gpu", **env).stdout)
        equal(there["hash"], json.loads(start(world, *words).stdout)["hash"], f"the hash of {file}")
    for file in ("plate.cu", "large_plate.cu"):
        start(world, world.binary, "cc", str(EXAMPLES / file))
        with on_gfx942(world) as env:
            equal(start(world, "./a.out", "48", "10", **env).stdout, start(world, "./a.out", "48", "10").stdout, f"the output of {file}")
    start(world, world.binary, "cc", str(EXAMPLES / "search.cu"))
    with on_gfx942(world) as env:
        equal(start(world, "./a.out", "2000", **env).stdout, start(world, "./a.out", "2000").stdout, "the hits")


@case
def operations_have_the_same_bits_on_gfx942(world: World) -> None:
    """Warps, barriers, numbers of each type, functions, atomics, exact sums and --fuse. An assert and a fault end the launch."""
    start(world, world.binary, "cc", os.path.join(ROOT, "tests/e2e/cc/programs/operations.cu"))
    for kernel in KERNELS:
        wanted = start(world, "./a.out", kernel).stdout.splitlines()
        with on_gfx942(world) as env:
            got = start(world, "./a.out", kernel, **env).stdout.splitlines()
        expect(wanted and got == wanted, f"kernel {kernel} differs in {sorted(set(got) ^ set(wanted))}")
    for kernel, causes in (("failed_assert", ("on amd:0", "assertion `i != 1000' failed")), ("wild_store", ("memory access fault", "FAKE_ERROR_ADDRESS"))):
        with on_gfx942(world) as env:
            said = start(world, "./a.out", kernel, status=1, **env).stderr
        expect(all(cause in said for cause in causes), said)
    start(world, world.binary, "cc", "--fuse", world.file("fused.cu", FUSED))
    with on_gfx942(world) as env:
        equal(start(world, "./a.out", **env).stdout, start(world, "./a.out").stdout, "the output with --fuse")


@case
def a_model_trains_with_the_same_bits_on_gfx942(world: World) -> None:
    """A peer compares the GPU's kernels when it opens it. Then a step there gives the parameters of a processor's step."""
    def step(peer: Peer, seed: int) -> list[str]:
        wait_for_round([peer], run := small_run(world, peer, rounds=1, steps=1, seed=seed), 1)
        return hashes(peer, run, [1])

    peer, other = world.founder(), world.founder("other", "other")
    with on_gfx942(world) as env:
        peer.run("down")
        peer.up("--cpus", "1", "--gpus", "amd:0", env=env)
        peer.run("hw", "--measure")
        peer.run("down")
        prefer_gpus(peer)
        peer.up("--cpus", "1", "--gpus", "amd:0", env=env)
        until(lambda: lanes(peer)["amd:0"]["state"] == "up", "the GPU is up")
        for seed in (1, 2):  # the counts of the second are those of the step alone
            os.truncate(env["MYCEL_FAKE_GFX942_COUNTS"], 0)
            equal(step(peer, seed), step(other, seed), "the parameters after the step")
        expect({"mycel_embed", "mycel_cross_entropy", "mycel_embed_grad", "mycel_adamw"} <= set(executed(env)), f"it ran {executed(env)}")
