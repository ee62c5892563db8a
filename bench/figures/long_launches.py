"""One long launch of an unchanged program on a mesh, without MYCEL_SPREAD, beside one device.

cores  One peer, and then two, that lend one core each. The launch takes about --seconds on one of them.
gpus   Emulated GPUs of both vendors that really wait for each block, with speeds of 4, 2 and 1. Each has its own host,
       a network namespace, which needs root. In turn, each of them is behind 20 Mbit/s and a round trip of 80 ms. The
       launch would take --seconds at their summed speed. In the last row, the fastest one is killed after a third of
       that time, and a new one comes after half of it; the summed speed counts each for the time that it was there.

Times are those of the whole program, with its kernel in the cache. Each run must print what one device does."""
import argparse
import os
import subprocess
import time

from harness import Peer, World, await_lending, equal, until
from support.kernels.cc import start
from support.kernels.fake_gpus import emulated
from support.tasks import lenders

from figures.common import median_and_range, open_world, print_head, print_machine, print_row

SOURCE = os.path.join(os.path.dirname(__file__), "long_launches.cu")
CORE_BLOCKS = 16384
FASTEST_US = 250  # for a block
GPUS = ((4, "CUDA"), (2, "HIP"), (1, "CUDA"))  # speed and vendor


def time_program(world: World, blocks: int, rounds: int, **env: str) -> tuple[float, str]:
    began = time.monotonic()
    printed = start(world, "./a.out", str(blocks), str(rounds), **env).stdout
    return time.monotonic() - began, printed


def measure_cores(world: World, seconds: float, times: int) -> None:
    first, _ = lenders(world, 2)  # a third peer would share a core with one of these, on a machine with two
    first.run("lend", "tasks").good()
    await_lending(first)
    mesh = {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}
    time_program(world, 1, 1, **mesh)
    rounds = int(10_000 * seconds / time_program(world, CORE_BLOCKS, 10_000, MYCEL_HOLDERS="p2", **mesh)[0])
    pairs = [[time_program(world, CORE_BLOCKS, rounds, MYCEL_HOLDERS=names, **mesh) for names in ("p2", "p1,p2")]
             for _ in range(times)]
    equal(len({printed for pair in pairs for _, printed in pair}), 1, "the number of different results")
    print_head("one peer", "two peers", "speed of two")
    print_row(*(median_and_range([pair[k][0] for pair in pairs], 1, " s") for k in range(2)),
              median_and_range([one[0] / two[0] for one, two in pairs], 2))


def change_hosts(world: World, *words: str, **env: str) -> None:
    world.run("--home", world.path("lab-home"), "lab", "hosts", *words, env=env).good()


def lend_gpu(world: World, peer: Peer, host: int) -> None:
    speed, vendor = GPUS[host - 2]
    block_us = FASTEST_US * GPUS[0][0] // speed
    change_hosts(world, "exec", str(host), "--", world.binary, "--home", peer.home, "up", "--detach", "--lend", "tasks",
                 "--lend-gpu", "--gpus", "all", MYCEL_FAKE_WAITS="1", MYCEL_FAKE_BLOCK_US=str(block_us),
                 **emulated(1, vendor))


def run_with_a_loss(world: World, peer: Peer, blocks: int, seconds: float, env: dict[str, str]) -> tuple[float, str]:
    """Returns its time, less that which the GPU's absence explains."""
    began = time.monotonic()
    with subprocess.Popen(["./a.out", str(blocks), "1"], stdout=subprocess.PIPE, text=True, cwd=world.folder,
                          env=world.env | env) as program:
        time.sleep(seconds / 3)
        peer.kill()
        killed = time.monotonic()
        time.sleep(seconds / 6)
        lend_gpu(world, peer, 2)
        absence = time.monotonic() - killed
        printed = program.communicate()[0]
    return time.monotonic() - began - absence * GPUS[0][0] / sum(speed for speed, _ in GPUS), printed


def measure_gpus(world: World, seconds: float, times: int) -> None:
    caller, *members = world.lab_on_hosts(1 + len(GPUS), 1 + len(GPUS))
    for host, peer in enumerate(members, 2):
        peer.run("down")
        lend_gpu(world, peer, host)
    await_lending(*members)
    until(lambda: list(caller.states().values()).count("alive") == 1 + len(GPUS), "all know all")
    mesh = {"MYCEL_ON": "mesh,gpu", "MYCEL_HOME": caller.home, "XDG_CACHE_HOME": world.path("cache")}
    blocks = int(seconds * 1e6 / FASTEST_US * sum(speed for speed, _ in GPUS) / GPUS[0][0])
    wanted = time_program(world, blocks, 1)[1]
    time_program(world, 1, 1, **mesh)

    def print_runs(name: str, runs: list[tuple[float, str]]) -> None:
        equal({printed for _, printed in runs}, {wanted}, "the results")
        print_row(name, median_and_range([100 * seconds / took for took, _ in runs], 0, " %"))

    print_head("the GPU behind 20 Mbit/s and 80 ms", "part of the summed speed")
    for host, (speed, _) in enumerate(GPUS, 2):
        for limit, value in (("rate", "20mbit"), ("delay", "40ms")):
            change_hosts(world, limit, "none")
            change_hosts(world, limit, value, str(host))
        print_runs(f"of speed {speed}", [time_program(world, blocks, 1, **mesh) for _ in range(times)])
    print_runs("the same, with a kill and a late member",
               [run_with_a_loss(world, members[0], blocks, seconds, mesh) for _ in range(times)])


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("parts", nargs="*", default=["cores", "gpus"], help="cores, gpus, or both")
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--times", type=int, default=3)
    args = parser.parse_args(words)
    print_machine(f", {args.times} runs of each")
    for part in args.parts:
        with open_world("long-launches", args.binary) as world:
            start(world, world.binary, "cc", "-O2", SOURCE)
            {"cores": measure_cores, "gpus": measure_gpus}[part](world, args.seconds, args.times)
        print()
