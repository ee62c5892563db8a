"""Answers of one model that is spread over several peers, beside one peer.

Each peer is a host of its own, a network namespace behind 1 Gbit/s and 1 ms each way, with a share of one core. The model
lies on the first alone, and then on as many as asked for. Measured are, while so many users a peer ask without a pause,
tokens a second and each peer's processor time for a token; what one user's token takes from peer to peer beside the way
itself, with a model that takes no time and peers that have whole cores; and the longest silence in an answer when a peer
that computes is killed. Needs root.

A peer's share is a quota of the kernel's: it computes for some ms and then stands still, as if its core were slower. All
shares together should be less than the machine, or they wait for each other and for who asks. Others' work disturbs little:
peers come before it."""
import argparse
import contextlib
import glob
import itertools
import os
import socket
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median

from harness import Peer, until
from support.llm.tiny_model import tiny_gguf

from figures.common import open_world, print_head, print_row
from figures.hosts import cpu_share, enter, list_hosts
from figures.server import Server, stream_times

PERIOD_US = 10_000


class Mesh:
    """Peers on hosts of their own; the first has the model and serves it."""

    def __init__(self, resources: contextlib.ExitStack, binary: str, count: int, args: argparse.Namespace):
        self.world = resources.enter_context(open_world("spread", binary))
        self.peers = self.world.lab_on_hosts(count, count, "--rate", "1gbit", "--delay", "1ms")
        self.first = self.peers[0]
        self.hosts = list_hosts(self.world, self.world.path("lab-home"))
        self.first.run("model", "add", os.path.abspath(args.model), "--name", "measured")
        until(lambda: list(self.first.states().values()) == ["alive"] * count, "all are there")

    def serve(self, model: str, count: int) -> Server:
        """Over so many peers."""
        only = [f"--only={name}" for name in self.first.states() if name != self.first.json("status")["name"]]
        more = ["--spread", str(count), *only] if count > 1 else []
        return Server(self.first.json("serve", model, "--listen", "127.0.0.1:0", *more)["url"], self.first.pid())

    def clients(self, count: int) -> ThreadPoolExecutor:
        return ThreadPoolExecutor(count, initializer=enter, initargs=(self.hosts[0][0],))

    def count_tokens(self, model: str = "measured") -> float:
        return float((self.first.ask("serve_show", name=model) or {})["tokens"])


def thread_times_s(peer: Peer) -> dict[str, float]:
    """Processor time of a peer's threads so far, by their names."""
    spent: dict[str, float] = defaultdict(float)
    for task in glob.glob(f"/proc/{peer.pid()}/task/*"):
        with contextlib.suppress(OSError), open(f"{task}/comm") as comm, open(f"{task}/schedstat") as ran:
            spent[comm.read().strip()] += int(ran.read().split()[0]) * 1e-9
    return spent


def throughput(mesh: Mesh, server: Server, users: int, seconds: float) -> tuple[float, list[dict[str, float]]]:
    """Tokens a second, and each peer's processor time for a token in ms, while so many ask without a pause."""
    over = threading.Event()

    def ask(user: int) -> None:
        for number in itertools.count():
            if over.is_set():
                return
            stream_times(server, user + 1000 * number, 400, lambda: not over.is_set())

    with mesh.clients(users) as pool:
        asked = [pool.submit(ask, user) for user in range(users)]
        try:
            until(lambda: (mesh.first.ask("serve_show", name="measured") or {})["writing"] == users, "all are answered")
            before = mesh.count_tokens()
            until(lambda: mesh.count_tokens() > before + 2 * users, "tokens come")
            before, spent, began = mesh.count_tokens(), [thread_times_s(p) for p in mesh.peers], time.monotonic()
            time.sleep(seconds)
            tokens, took = mesh.count_tokens() - before, time.monotonic() - began
            now = [thread_times_s(p) for p in mesh.peers]
        finally:
            over.set()
        for one in asked:
            one.result()
    return tokens / took, [{name: (n[name] - s.get(name, 0)) * 1000 / tokens for name in n} for n, s in zip(now, spent, strict=True)]


def tiny_token_ms(mesh: Mesh, count: int) -> float:
    """One user's token with a model that takes hardly any time, over so many peers: the quickest of several answers."""
    server, times = mesh.serve("tiny", count), []
    with mesh.clients(1) as pool:
        for seed in range(12):
            before, began = mesh.count_tokens("tiny"), time.monotonic()
            pool.submit(stream_times, server, seed, 100, model="tiny").result()
            took, tokens = time.monotonic() - began, mesh.count_tokens("tiny") - before
            if tokens > 50:  # chance ends some early
                times.append(took * 1000 / tokens)
    mesh.first.run("serve", "stop", "tiny")
    return min(times)


def way_ms(mesh: Mesh) -> float:
    """One way between two hosts, as datagrams go there and back."""
    def answer(there: socket.socket) -> None:
        for _ in range(100):
            there.sendto(*there.recvfrom(64))

    def open_on(host: int) -> socket.socket:
        enter(mesh.hosts[host][0])
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        s.settimeout(20)
        s.bind((mesh.hosts[host][1], 0))
        return s

    times = []
    with ThreadPoolExecutor(1) as one, ThreadPoolExecutor(1) as other:
        here, there = one.submit(open_on, 0).result(), other.submit(open_on, 1).result()
        answers = other.submit(answer, there)
        for _ in range(100):
            began = time.monotonic()
            here.sendto(b"x", there.getsockname())
            here.recvfrom(64)
            times.append(time.monotonic() - began)
        answers.result()
        here.close()
        there.close()
    return median(times) * 500


def hop_ms(mesh: Mesh) -> float:
    """From peer to peer, without the way itself."""
    count = len(mesh.peers)
    mesh.first.run("model", "add", mesh.world.file("tiny.gguf", tiny_gguf(layers=count)), "--name", "tiny")
    return (tiny_token_ms(mesh, count) - tiny_token_ms(mesh, 1)) / count - way_ms(mesh)


def longest_silence_s(mesh: Mesh, server: Server) -> float:
    """Between two pieces, while the last peer on the way is killed."""
    last = mesh.first.json("serve", "show", "measured")["parts"][-1]["peer"]
    before = mesh.count_tokens()
    with mesh.clients(1) as pool:
        answer = pool.submit(stream_times, server, 2, 160)
        until(lambda: mesh.count_tokens() > before + 8, "it is being written")
        next(p for p in mesh.peers if p.json("status")["name"] == last).kill()
        times = answer.result()[1:]
    return max(b - a for a, b in itertools.pairwise(times))


def measure_mesh(binary: str, count: int, args: argparse.Namespace) -> Iterator[tuple[int, float, list[dict[str, float]], float]]:
    """Peers that have the model, tokens a second, processor time and a hop: for one peer, then for all."""
    with contextlib.ExitStack() as shares, contextlib.ExitStack() as resources:  # the peers end before their shares
        mesh = Mesh(resources, binary, count, args)
        hop = hop_ms(mesh)
        for number, peer in enumerate(mesh.peers):
            shares.enter_context(cpu_share(f"mycel-spread-{os.getpid()}-{number}", args.share, number, PERIOD_US))(peer.pid())
        for peers in (1, count):
            server = mesh.serve("measured", peers)
            yield peers, *throughput(mesh, server, args.users * peers, args.seconds), hop
            if peers == 1:
                mesh.first.run("serve", "stop", "measured")
        if args.kill:
            print(f"\nLongest silence while one of {count} peers is killed: {longest_silence_s(mesh, server):.1f} s\n")


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("model")
    parser.add_argument("--peers", default="2,4", help="so many, one after another (2,4)")
    parser.add_argument("--share", type=int, default=20, help="of a core for each peer, in percent (20)")
    parser.add_argument("--users", type=int, default=8, help="of each peer (8)")
    parser.add_argument("--seconds", type=float, default=10, help="for each measurement")
    parser.add_argument("--beside", help="another binary, measured in turns with the first")
    parser.add_argument("--turns", type=int, default=1, help="of each binary")
    parser.add_argument("--kill", action="store_true", help="a peer at the end, too")
    parser.add_argument("--threads", action="store_true", help="their processor time, too")
    args = parser.parse_args(words)
    print(f"{args.share} % of a core a peer, {args.users} users a peer, {os.path.basename(args.model)}\n")
    print_head("binary", "peers", "tokens a second", "beside one peer", "processor time of a token on each peer, ms", "a hop beside its way, ms")
    for _, count, binary in itertools.product(range(args.turns), map(int, args.peers.split(",")), filter(None, (args.binary, args.beside))):
        alone = 0.0
        for peers, speed, spent, hop in measure_mesh(binary, count, args):
            alone = alone or speed
            each = " + ".join(f"{sum(s.values()):.2f}" for s in spent[:peers])
            print_row(1 if binary == args.binary else 2, peers, f"{speed:.1f}", f"{speed / alone:.2f}", each, f"{hop if peers > 1 else 0:.2f}")
            for s in spent[:peers] if args.threads else []:
                print("    " + ", ".join(f"{name} {ms:.2f}" for name, ms in sorted(s.items(), key=lambda i: -i[1]) if ms > 0.005), flush=True)
