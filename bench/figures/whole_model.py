"""Memory of peers that train all weights of a language model (`train --full`).

Each daemon's highest resident memory (VmHWM) after a run of short rounds, beside what the plan says. Every peer runs here, in a mesh of
its own. Prints rows of Markdown."""
import argparse
import json
import os
import tempfile

from harness import World, sentences, until

from figures.common import highest_bytes, load, open_world, print_head, print_machine, print_row, start_lab
from figures.server import model_source

WAIT_S = 3600


def train(world: World, args: argparse.Namespace) -> None:
    peers = start_lab(world, args.peers)
    peers[0].json("model", "add", model_source(args.model), "--name", "taught", guard=WAIT_S)
    said = peers[0].run("train", "--model", "taught", "--full", "--data", world.file("text.txt", sentences(60_000)), "--rounds",
                        str(args.rounds), "--inner-steps", "1", "--seed", "1", "--deadline", "1h", "--json", *args.more, guard=WAIT_S)
    lines = [json.loads(line) for line in said.out.splitlines()]
    plan = next(line["plan"] for line in lines if "plan" in line)
    until(lambda: all(p.closed(plan["run"]).get("state") == "done" for p in peers), "all have the end", guard=WAIT_S, every=1)
    print_head("memory", "GB", "bytes a parameter")
    rows = [("the plan", plan["memory_bytes"]), *((f"VmHWM of peer {n + 1}", highest_bytes(p)) for n, p in enumerate(peers))]
    for name, size in rows:
        print_row(name, f"{size / 1e9:.2f}", f"{size / plan['parameters']:.1f}")
    print(f"\nThe parameters have the hash {lines[-1]['params_hash'][:16]}.")


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--model", default="hf:HuggingFaceTB/SmolLM2-135M-Instruct", help="what `mycel model add` takes (SmolLM2)")
    parser.add_argument("--peers", type=int, default=2)
    parser.add_argument("--rounds", type=int, default=3, help="of one step each; from the third on, data of older rounds is dropped")
    parser.add_argument("more", nargs="*", help="flags for `mycel train`, after --")
    args = parser.parse_args(words)
    os.environ.setdefault("TMPDIR", tempfile.gettempdir())  # not in memory: a round's file has 8 bytes a parameter
    print_machine(f", {load()}")
    with open_world("whole-model", args.binary) as world:
        train(world, args)
