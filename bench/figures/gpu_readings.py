"""Processor time and traffic of an idle peer with eight GPUs, beside one without.

Three meshes of two peers idle at the same time. One peer of each has no GPUs, eight of NVIDIA or eight of AMD, which
other programs fill. The GPUs are emulated, so the figure lacks the time that a real driver takes for a query."""
import argparse
import pathlib
import time

from harness import Peer, World, until
from support.gpu_hosts import GIB, GpuHost

from figures.common import open_world, print_head, print_machine, print_row

GPUS = 8
SETTLING_S = 20


def start_mesh(world: World, vendor: str) -> Peer:
    host = GpuHost(world, vendor, vendor, 0 if vendor == "none" else GPUS)
    for gpu in host.gpus:
        gpu.fill(GIB)
    flags = ["--gpus", ",".join(gpu.name for gpu in host.gpus) or "none", "--show", "load"]
    peer = world.member(vendor, world.founder(f"beside-{vendor}"), *flags, env=host.variables)
    until(lambda: peer.log().count("device.found") == len(host.gpus), "it has its GPUs")
    peer.run("hw", "--measure", guard=600)
    return peer


def thread_seconds(peer: Peer, name: str = "") -> float:
    """Of its threads whose names begin so. Unlike ticks, the scheduler's count is exact."""
    total_ns = 0
    for thread in pathlib.Path(f"/proc/{peer.pid()}/task").iterdir():
        if (thread / "comm").read_text().startswith(name):
            total_ns += int((thread / "schedstat").read_text().split()[0])
    return total_ns / 1e9


def counters(peer: Peer) -> tuple[float, float, float]:
    return thread_seconds(peer), thread_seconds(peer, "gpu-readings"), peer.ask("status")["tx_bytes"]


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--seconds", type=float, default=60)
    args = parser.parse_args(words)
    with open_world("figures", args.binary) as world:
        peers = {vendor: start_mesh(world, vendor) for vendor in ("none", "nvidia", "amd")}
        time.sleep(SETTLING_S)
        before = {vendor: counters(peer) for vendor, peer in peers.items()}
        time.sleep(args.seconds)
        print_machine(f", for {args.seconds:.0f} s")
        print_head("GPUs", "% of a core", "of that, the readings", "bytes sent a second")
        for vendor, peer in peers.items():
            pairs = zip(before[vendor], counters(peer), strict=True)
            whole, readings, sent = ((after - first) / args.seconds for first, after in pairs)
            print_row(vendor, f"{100 * whole:.3f}", f"{100 * readings:.3f}", f"{sent:.0f}")
