"""Throughput, memory and repair times of the store.

    get     an object read from three peers that have it, in turns with a copy of the file by `cp` (--full: 1 GiB) and,
            with --compare, by a private swarm of Kubo's (bench/rivals/kubo.sh installs it)
    large   one object stored, copied and read: rates, and the most memory that a daemon took (--full: 10 GB)
    small   many small objects: how fast they are stored, how long `store ls` takes, memory (--full: 100,000)
    lost    one of four peers is lost for good: until there are two copies of everything again (--full: 1 GB)
    leave   1,000 simulated peers, a third leaves each day (--full: three days)

Every peer runs on this machine, in a mesh of its own. Prints rows of Markdown; some minutes without --full."""
import argparse
import filecmp
import functools
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from harness import Peer, World, free_port, until

from figures import ROOT
from figures.common import highest_bytes, load, median_and_range, open_world, print_head, print_machine, print_row, processor_s

MIB, GB = 1 << 20, 10**9
WAIT_S = 3600
SMALL = 256  # times 8 bytes
KUBO = os.path.join(ROOT, ".cache", "bench", "kubo", "ipfs")


def start_mesh(world: World, count: int, *more: str, last: tuple[str, ...] = ()) -> list[Peer]:
    """Running peers p1, p2 ..; the last one with flags of its own."""
    peers = [world.peer(f"p{n + 1}") for n in range(count)]
    for n, peer in enumerate(peers):
        words = ("--cpus", "1", *more, *(last if n == count - 1 else ()))
        address = f"127.0.0.1:{free_port()}"
        if n == 0:
            peer.run("init", "figures", "--name", "p1", "--listen", address)
            peer.up(*words)
        else:
            token = peers[0].json("invite")["token"]
            peer.run("join", "-", "--name", f"p{n + 1}", "--listen", address, "--detach", *words, stdin=token)
    until(lambda: all(len(p.states()) == count for p in peers), "all know all")
    return peers


def write_noise(path: str, size: int) -> str:
    """A file that no two MiB of are alike."""
    block = random.Random(size).randbytes(MIB)
    with open(path, "wb") as out:
        for at in range(0, size, MIB):
            out.write((at.to_bytes(8, "little") + block[8:])[:min(MIB, size - at)])
    return path


def most_memory(peers: list[Peer]) -> str:
    """The most that any of these daemons has held so far (VmHWM)."""
    return f"{max(map(highest_bytes, peers)) / 1e6:.0f} MB"


def processors_s(peers: list[Peer]) -> float:
    """Processor time that daemons have taken so far, together."""
    return sum(processor_s(peer.pid()) for peer in peers)


def time_s(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def rate(size: int, seconds: float) -> str:
    return f"{seconds:.1f} s, {size / seconds / 1e6:.0f} MB/s"


def copy(source: str, target: str) -> None:
    subprocess.run(["cp", "--reflink=never", source, target], check=True)
    subprocess.run(["sync", target], check=True)


class Kubo:
    """Reads a file from three nodes that have it, by bench/rivals/kubo.py."""

    def __init__(self, data: str, folder: str) -> None:
        words = ("bench/rivals/kubo.py", KUBO, data, folder)
        os.mkdir(folder)
        self.process = subprocess.Popen(["unshare", "-rn", sys.executable, *words], cwd=ROOT, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.line() == "ready", "Kubo's nodes didn't start"

    def line(self) -> str:
        assert self.process.stdout
        return self.process.stdout.readline().strip()

    def get(self) -> float:
        print(file=self.process.stdin, flush=True)
        return float(self.line())

    def close(self) -> None:
        self.process.communicate()


def measure_get(world: World, full: bool, compare: bool) -> None:
    size = 1 << (30 if full else 28)
    peers = start_mesh(world, 4, last=("--store", "none"))
    data = write_noise(world.path("data"), size)
    peers[0].run("store", "put", data, "--copies", "3", guard=WAIT_S)
    kubo = Kubo(data, world.path("kubo")) if compare else None
    for turn in range(3):
        out = world.path("out")
        plain = time_s(lambda: copy(data, out))
        os.remove(out)
        before = processors_s(peers)
        got = time_s(lambda: peers[3].run("store", "get", "data", "-o", out, guard=WAIT_S))
        took = processors_s(peers) - before
        assert filecmp.cmp(data, out, shallow=False)
        os.remove(out)
        print_row(f"{size / GB:.2f} GB read from 3 peers, turn {turn + 1}",
            f"{rate(size, got)}; {took:.1f} s of processor time, all four together; `cp` and `sync` {rate(size, plain)}"
            + (f"; Kubo {rate(size, kubo.get())}" if kubo else ""))
    if kubo:
        kubo.close()


def measure_large(world: World, full: bool, _: bool) -> None:
    size = 10 * GB if full else GB // 2
    peers = start_mesh(world, 3, last=("--store", "none"))
    data, out = write_noise(world.path("data"), size), world.path("out")
    put = time_s(lambda: peers[0].run("store", "put", data, guard=WAIT_S))
    os.remove(data)
    got = time_s(lambda: peers[2].run("store", "get", "data", "-o", out, guard=WAIT_S))
    assert os.path.getsize(out) == size
    print_row(f"{size / GB:.2f} GB stored by one peer and copied by another", rate(size, put))
    print_row(f"{size / GB:.2f} GB read by a third", rate(size, got))
    print_row("the most memory of a daemon meanwhile", most_memory(peers))


def measure_small(world: World, full: bool, _: bool) -> None:
    objects = 100_000 if full else 2000
    peers = start_mesh(world, 2)
    folder = world.path("small")
    os.mkdir(folder)
    for n in range(objects):
        with open(os.path.join(folder, f"small {n}"), "wb") as file:
            file.write(n.to_bytes(8, "little") * SMALL)
    os.sync()  # these are not what is measured
    before = processors_s(peers)
    put = time_s(lambda: peers[0].run("store", "put", folder, "--each", guard=WAIT_S))
    busy = processors_s(peers) - before
    print_row(f"{objects:,} objects of {8 * SMALL:,} bytes, each kept by two peers",
              f"{put:.0f} s, {objects / put:,.0f} a second; {busy:.0f} s of processor time, both together")
    print_row("the most memory of a daemon meanwhile", most_memory(peers))
    for peer, which in zip(peers, ("who stored them", "the other"), strict=True):
        for words in (("store", "ls"), ("store", "ls", "--json")):
            took = [time_s(functools.partial(peer.run, *words, guard=WAIT_S)) for _ in range(5)]
            print_row(f"`{' '.join(words)}` of them, {which}", median_and_range(took, 2, " s"))
    removed = time_s(lambda: [peers[0].run("store", "rm", f"small {n}") for n in range(20)])
    print_row("one of them removed", f"{removed / 20 * 1000:.0f} ms")
    peers[1].kill()
    print_row("the other peer started anew", f"{time_s(lambda: peers[1].up('--cpus', '1')):.1f} s")


def measure_lost(world: World, full: bool, _: bool) -> None:
    size, pieces = GB if full else GB // 4, 16
    peers = start_mesh(world, 4)
    for n in range(pieces):
        data = write_noise(world.path(f"piece{n}"), size // pieces + n)
        peers[n % 3].run("store", "put", data, guard=WAIT_S)
        os.remove(data)
    held = [o["bytes"] for o in peers[0].json("store", "ls")["objects"] if "p4" in o["on"]]

    def whole() -> bool:
        return all(o["copies"] >= 2 and "p4" not in o["on"] for o in peers[0].json("store", "ls")["objects"])

    peers[3].kill()
    shutil.rmtree(peers[3].home)
    again = time_s(lambda: until(whole, "two copies of everything", guard=WAIT_S, every=0.5))
    print_row(f"one of four peers lost, with {sum(held) / 1e6:.0f} MB of {size / GB:.2f} GB: until there are two copies again",
              f"{again:.0f} s")


def measure_leave(world: World, full: bool, _: bool) -> None:
    words = ("sim", "store", "--nodes", "1000", "--objects", "100", "--days", "3" if full else "1")
    began = time.monotonic()
    told = world.run(*words, "--json", guard=WAIT_S).good().json
    print_row(f"`mycel {' '.join(words)}`",
              f"{told['left']:,} peers left, {told['lost']} objects lost, by the formula "
              f"{told['expected']:.2f}; a copy is made again in {told['repair_s_p50']:.0f} s (at most {told['repair_s_max']:.0f} s); "
              f"{time.monotonic() - began:.0f} s")


PARTS: dict[str, Callable[[World, bool, bool], None]] = {
    "get": measure_get, "large": measure_large, "small": measure_small, "lost": measure_lost, "leave": measure_leave}


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; all of them")
    parser.add_argument("--full", action="store_true", help="as large as stands beside each part; an hour and more")
    parser.add_argument("--compare", action="store_true", help="beside Kubo, too")
    parser.add_argument("--folder", help="on which disk everything lies meanwhile (TMPDIR)")
    args = parser.parse_args(words)
    if set(args.parts) - set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if args.compare and not os.path.exists(KUBO):
        parser.error("--compare needs Kubo: bench/rivals/kubo.sh installs it")
    tempfile.tempdir = args.folder
    os.environ["TMPDIR"] = tempfile.gettempdir()  # of the disk, not of memory, even where that has room
    print_machine(f", {load()}")
    print_head("what", "")
    for part in args.parts or PARTS:
        with open_world(f"store-{part}", args.binary) as world:
            PARTS[part](world, args.full, args.compare)
