"""Answers of a model that is larger than a machine's memory, by one peer and by several.

Each peer is a host of its own with so many MB, held by a control group. The model, of 15.8 MB a layer, is served without a flag by the
first of them alone, which reads it from the disk, and then with the others there. Needs root."""
import argparse
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Peer, until
from support.llm.serving import make_own
from support.llm.tiny_model import gguf_pieces
from support.network.small_hosts import small_hosts

from figures.common import open_world, print_head, print_row
from figures.hosts import enter, list_hosts
from figures.server import Server, stream_times


def tokens_per_s(first: Peer, namespace: str, seconds: float) -> float:
    """Of one answer, once it is being written."""
    server = Server(first.json("serve", "show", "large")["url"], first.pid())

    def count_tokens() -> float:
        return float((first.ask("serve_show", name="large") or {})["tokens"])

    over: list[bool] = []
    with ThreadPoolExecutor(1, initializer=enter, initargs=(namespace,)) as pool:
        before = count_tokens()
        answer = pool.submit(stream_times, server, 1, 4000, lambda: not over, "large")
        until(lambda: count_tokens() > before, "the first token comes", guard=600)
        before, began = count_tokens(), time.monotonic()
        time.sleep(seconds)
        tokens, took = count_tokens() - before, time.monotonic() - began
        over.append(True)
        answer.result()
    return tokens / took


def write_model(path: str, layers: int) -> None:
    """Made-up weights, on the disk and not in memory."""
    with open(path, "wb") as file:
        file.writelines(gguf_pieces(layers=layers, width=1024, inner=4096, context=8192, repeated=True))
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--memory", type=int, default=700, help="MB of each host (700)")
    parser.add_argument("--layers", type=int, default=80)
    parser.add_argument("--peers", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=20, help="for each measurement")
    args = parser.parse_args(words)
    with open_world("memory", args.binary) as world, small_hosts(world, args.peers, args.memory) as (peers, start, _):
        first, model = peers[0], os.path.join(os.path.dirname(peers[0].home), "large.gguf")
        namespace, _ = list_hosts(world, os.path.dirname(os.path.dirname(first.home)))[0]
        for peer in peers[1:]:
            make_own(first, peer).run("down")
        write_model(model, args.layers)
        first.run("model", "add", model, "--name", "large", guard=600)
        print(f"{os.path.getsize(model) / 1e6:.0f} MB on hosts of {args.memory} MB\n")
        print_head("peers", "tokens a second", "where it lies")
        for count in (1, args.peers):
            for number in range(1, count):
                start(number)
            said = first.run("serve", "large", guard=600)
            until(lambda n=count: len(first.json("serve", "show", "large")["parts"]) == n, "it lies on them", guard=600)
            until(lambda: first.json("serve", "show", "large")["state"] == "ready", "it answers", guard=600)
            speed = tokens_per_s(first, namespace, args.seconds)
            parts = {p["peer"]: p["layers"] for p in first.json("serve", "show", "large")["parts"]}
            print_row(count, f"{speed:.1f}", json.dumps(parts))
            print(said.err.split("\nNext:")[0].strip(), file=sys.stderr)
            first.run("serve", "stop", "large")
