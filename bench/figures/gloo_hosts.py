"""The table of gloo.py for ranks on several hosts, which are network namespaces with a peer each."""
import argparse
import json
import os
import pathlib
import subprocess
from dataclasses import dataclass
from statistics import median

from harness import ROOT, Peer, World, expect
from support.apps import environment
from support.network.home_line import tool
from support.network.two_sites import TwoSites

from figures.common import open_world, print_head, print_row

SUMS = ("gradients, autocast", "gradients, bf16", "gradients, f32")
MOVES = ("all-gather", "reduce-scatter", "broadcast", "all-to-all")
STEPS = ("DDP step, autocast", "DDP step", "FSDP2 step")
# By HOSTSxRANKS@MBIT+MS, with a one-way delay. With a list of rates, each host has its own. With / for @, the hosts are
# two sites, and rate and delay lie between these.
TABLE = {
    "4x1@200": (*SUMS, *MOVES, "broadcast of random bits", *STEPS),
    "3x1@200": SUMS,
    "2x1@1000": SUMS,
    "2x2@200": (*SUMS, *STEPS),
    "2x1@2500": SUMS,
    "2x1@0": SUMS,
    "8x1@100+20": SUMS,
    "8x1@40+20": SUMS[-1:],  # The lab's delays are made by one thread, which has less to do here.
    "4x1@1000": ("all-reduce", "2,000 all-reduces of one float"),
    "6x1/100+20": ("all-reduce",),
    "8x1@100": ("all-reduce",),
}


@dataclass
class Setup:
    hosts: int
    each: int  # ranks
    rates: list[int]  # Mbit/s; 0: no limit
    delay_ms: int
    has_sites: bool

    @classmethod
    def parse(cls, text: str) -> "Setup":
        text, _, delay = text.partition("+")
        shape, rates = text.replace("/", "@").split("@")
        hosts, each = map(int, shape.split("x"))
        return cls(hosts, each, [int(rate) for rate in rates.split(",")], int(delay or 0), "/" in text)

    def __str__(self) -> str:
        rates = f"{', '.join(map(str, self.rates))} Mbit/s" if any(self.rates) else "no limit"
        delay = f" and {self.delay_ms} ms" if self.delay_ms else ""
        return f"{self.hosts} × {self.each}, {rates}{delay}" + (" between two sites" if self.has_sites else "")


def limit_between_sites(lab: TwoSites, mbit: int) -> None:
    """Packets for the other site make a detour through a slow pair of devices, one for each direction."""
    router = lab.hosts[0]["namespace"].removesuffix("1") + "net"
    for site in (0, 1):
        far, address = f"10.77.255.{250 + site}", f"02:77:02:00:00:0{site}"
        tool("ip", router, f"link add line{site} type veth peer name far{site} address {address}",
             f"link set line{site} up", f"link set far{site} up",
             f"neigh replace {far} lladdr {address} dev line{site} nud permanent",
             f"route add default via {far} dev line{site} onlink table {78 + site}")
        tool("tc", router, f"qdisc add dev line{site} root tbf rate {mbit}mbit burst {mbit * 500} latency 100ms")
    for source in range(len(lab.hosts)):
        for target, host in enumerate(lab.hosts):
            table = "main" if source // lab.each == target // lab.each else 78 + source // lab.each
            tool("ip", router, f"rule add pref 5 iif h{source + 1} to {host['address']} lookup {table}")


def start_hosts(world: World, setup: Setup) -> list[tuple[str, Peer]]:
    """The namespace and the peer of each host."""
    if setup.has_sites:
        lab = TwoSites(world, setup.hosts // 2, f"{setup.delay_ms}ms")
        limit_between_sites(lab, setup.rates[0])
        lab.wait_until_found()
        return [(host["namespace"], peer) for host, peer in zip(lab.hosts, lab.peers, strict=True)]
    delay = ("--delay", f"{setup.delay_ms}ms") if setup.delay_ms else ()
    # A lab's peers have one core each by default, and those of different hosts may all choose the same one.
    world.labs_on_hosts.append(world.path("lab-home"))
    world.run("--home", world.path("lab-home"), "lab", "up", str(setup.hosts), f"--hosts={setup.hosts}",
              f"--cpus={os.cpu_count()}", *delay).good()
    peers = [world.peer(f"lab-home/lab/{host + 1}") for host in range(setup.hosts)]
    words = ("--home", world.path("lab-home"), "lab", "hosts")
    for host in range(setup.hosts):
        if rate := setup.rates[min(host, len(setup.rates) - 1)]:
            world.run(*words, "rate", f"{rate}mbit", str(host + 1)).good()
    hosts = world.run(*words, "list", "--json").good().json["hosts"]
    return [(host["namespace"], peer) for host, peer in zip(hosts, peers, strict=True)]


def print_setup(args: argparse.Namespace, setup: Setup, works: list[str]) -> None:
    with open_world("gloo", args.binary) as world:
        hosts = start_hosts(world, setup)
        order = {"places": [(name, peer.home) for name, peer in hosts for _ in range(setup.each)], "works": works,
                 "elements": args.kib * 256, "repeats": args.repeats, "store": world.path("gloo-store"),
                 "gradients": args.gradients}
        env = environment(world, hosts[0][1]) | {"GLOO_SOCKET_IFNAME": "eth0", "OMP_NUM_THREADS": "1"}
        program = str(pathlib.Path(__file__).with_name("gloo_ranks.py"))
        ranks = subprocess.Popen([args.python, "-P", "-W", "ignore", program, json.dumps(order)], env=env,
                                 stdout=subprocess.PIPE, text=True)
        world.processes.append(ranks)
        for work in works:
            line = ranks.stdout.readline() if ranks.stdout else ""
            expect(line, "a rank failed: does --python have PyTorch?")
            turns = json.loads(line)
            ours, gloo, sent, gloo_sent = (median(turn[backend][what] for turn in turns)
                                           for what in (0, 1) for backend in (0, 1))
            has_one_rate = len(setup.rates) == 1 and setup.rates[0] and not setup.has_sites
            busy = f"{100 * sent * 8 / ours / (setup.rates[0] * 1e6):.0f} %" if has_one_rate else ""
            print_row(setup if work == works[0] else "", work, f"{gloo / ours:.2f}",
                      f"{1e3 * ours:,.1f}, {1e3 * gloo:,.1f}", f"{sent / 1e6:.1f}, {gloo_sent / 1e6:.1f}", busy)
        ranks.wait()


def make_gradients(args: argparse.Namespace) -> None:
    if not pathlib.Path(args.gradients, "complete").exists():
        program = pathlib.Path(__file__).with_name("gloo_gradients.py")
        subprocess.run([args.python, "-P", program, args.gradients, f"{ROOT}/.cache/data/plays-train.txt"], check=True)


def print_table(args: argparse.Namespace) -> None:
    rows = {text: list(args.works or TABLE.get(text, (*SUMS, *MOVES))) for text in args.hosts}
    if any(work in SUMS for works in rows.values() for work in works):
        make_gradients(args)
    print_head("hosts × ranks, connection", "work", "speed-up", "ms: mycel, Gloo", "MB: mycel, Gloo", "bandwidth used")
    for text, works in rows.items():
        print_setup(args, Setup.parse(text), works)
