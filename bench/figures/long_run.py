"""Memory and disk of a peer in a long run, and its restart.

Peers of a lab on this machine teach the smallest model there is, one step a round. Prints rows of Markdown: after so many
rounds, what the first peer holds in memory that is in no file, and on its disk, by kind; then how long it takes to start
again, and how much it has read by then."""
import argparse
import os
import signal
import time

from harness import Peer, sentences, size_of, until

from figures.common import open_world, print_head, print_machine, print_row, start_lab

MODEL = "layers = 1\nwidth = 4\nheads = 1\ninner = 4\ncontext = 16\nbatch = 2\ntied = yes\n"
KINDS = ("journal", "decisions", "record", "parameters", "the rest")


def kind_of(name: str) -> str:
    """Which of KINDS a file of a home is."""
    file = os.path.basename(name)
    if file.startswith(("params-", "kept-", "inner-", "update-", "residual-")):
        return "parameters"
    if name.startswith("record/"):
        return "record"
    return next((kind for kind in KINDS[:2] if file.startswith(kind) and name.startswith("runs/")), "the rest")


def disk_bytes(peer: Peer) -> dict[str, int]:
    """Bytes of its home's files, by kind."""
    sizes = dict.fromkeys(KINDS, 0)
    for folder, _, files in os.walk(peer.home):
        for file in files:
            path = os.path.join(folder, file)
            sizes[kind_of(os.path.relpath(path, peer.home))] += size_of(path)
    return sizes


def proc_field(peer: Peer, file: str, name: str) -> int:
    """A number of /proc/PID/FILE."""
    with open(f"/proc/{peer.pid()}/{file}", encoding="ascii") as lines:
        return int(next(line.split()[1] for line in lines if line.startswith(name)))


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--peers", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=2000)
    parser.add_argument("--every", type=int, default=250, metavar="ROUNDS", help="a row each time (250)")
    args = parser.parse_args(words)
    with open_world("growth", args.binary) as world:
        peers = start_lab(world, args.peers)
        run = peers[0].json("train", "--data", world.file("text.txt", sentences(8000)), "--model", world.file("a.model", MODEL),
                            "--rounds", str(args.rounds + 1000), "--inner-steps", "1", "--detach")["run"]
        print_machine(f", {args.peers} peers")
        print_head("rounds", "memory, MiB", *(f"{kind}, MB" for kind in KINDS))
        began = time.monotonic()
        for wanted in range(args.every, args.rounds + 1, args.every):
            until(lambda: peers[0].round(run) >= wanted, f"round {wanted}", guard=7200, every=0.5)
            number, disk = peers[0].round(run), disk_bytes(peers[0])
            print_row(number, f"{proc_field(peers[0], 'status', 'RssAnon') / 1024:.1f}", *(f"{disk[kind] / 1e6:.2f}" for kind in KINDS))
        print(f"\n{args.rounds} rounds took {time.monotonic() - began:.0f} s")
        peers[0].kill(signal.SIGKILL)
        began = time.monotonic()
        peers[0].up("--cpus", "1")
        until(lambda: peers[0].round(run) >= args.rounds, "it knows the run again")
        print(f"starting again took {time.monotonic() - began:.2f} s, and read {proc_field(peers[0], 'io', 'rchar') / 1e6:.1f} MB")
