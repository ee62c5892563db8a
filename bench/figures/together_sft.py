"""TRL's SFTTrainer with LoRA on BANKING77: one script alone, and started once for three peers, through a kill and a late joiner.

FOLDER has train.csv and test.csv. Anna starts together_sft_script.py, and the mesh starts it for Ben. Once Ben trains, Cleo joins the mesh.
Once she trains, Ben's peer is killed and started again. The lone script runs meanwhile, so no time is measured.
All scripts have a low priority, so leave the machine idle.
"""
import argparse
import contextlib
import json
import math
import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from typing import TextIO

from harness import ROOT, Peer, World, expect, until
from support.apps import environment
from support.together_notes import Note, count_rows, parse_notes, result_hash

from figures import banking_rows
from figures.common import open_world, print_head, print_row

RUN = "banking"
GUARD_S = 7200
LENT_NICENESS = 14  # of a script that the mesh starts (node/sandbox/README.md)


def lower_priority(process: int) -> None:
    """All scripts share this machine's cores, so one with the usual priority would leave the lent ones no step."""
    os.setpriority(os.PRIO_PROCESS, process, LENT_NICENESS)
    with contextlib.suppress(FileNotFoundError):
        pathlib.Path(f"/proc/{process}/autogroup").write_text(str(LENT_NICENESS))


class Scripts:
    """The scripts of one measurement. They work in `folder`, and their outputs have their peers' names."""

    def __init__(self, world: World, folder: pathlib.Path, args: argparse.Namespace) -> None:
        self.world, self.folder, self.args = world, folder, args
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._notes: dict[tuple[str, str], TextIO] = {}  # They stay open, since a peer removes the folder of a script that has ended.

    def start(self, name: str) -> None:
        args = self.args
        env = environment(self.world, self.world.peer(name))
        env |= {"OMP_NUM_THREADS": "1", "HF_HOME": os.environ.get("HF_HOME", os.path.expanduser("~/.cache/huggingface"))}
        with open(self.folder / f"{name}.log", "wb") as log:
            self.processes[name] = subprocess.Popen([f"{args.environment}/bin/python", "train.py", args.model, str(args.epochs), args.precision, name],
                                                    cwd=self.folder, env=env, stdout=log, stderr=log, start_new_session=True)
        self.world.processes.append(self.processes[name])
        lower_priority(self.processes[name].pid)

    def said(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def right(self, name: str) -> list[bool]:
        expect(self.processes[name].wait() == 0, self.said(name)[-3000:])
        return list(json.loads((self.folder / name / "right.json").read_text()))

    def notes(self, name: str) -> list[Note]:
        for folder, _, files in os.walk(self.folder if name == "anna" else self.world.path(name)):
            for file in files:
                if file.endswith(".steps") and (name, file) not in self._notes:
                    with contextlib.suppress(FileNotFoundError):
                        self._notes[name, file] = pathlib.Path(folder, file).open(encoding="utf-8")
        notes = []
        for (owner, _), opened in self._notes.items():
            if owner == name:
                opened.seek(0)
                notes += parse_notes(opened.read())
        return notes

    def wait(self, condition: Callable[[], object], what: str) -> None:
        """Waits while the starter's script runs, and finds the members' notes meanwhile."""
        def is_over() -> bool:
            for name in ("ben", "cleo"):
                self.notes(name)
            return bool(condition()) or self.processes["anna"].poll() is not None

        until(is_over, what, guard=GUARD_S, every=0.5)
        expect(condition(), f"the starter's script ended before {what}: {self.said('anna')[-3000:]}")
        print(what, flush=True)


def train_on_three(world: World, scripts: Scripts) -> list[Peer]:
    lends = ("--lend", "tasks", "--rest", "never", "--lend-share", "100", "--lend-python", scripts.args.environment)
    anna = world.founder("anna")
    ben = world.member("ben", anna, *lends)
    scripts.start("anna")
    scripts.wait(lambda: scripts.notes("ben"), "Ben's first step")
    cleo = world.member("cleo", anna, *lends)
    scripts.wait(lambda: scripts.notes("cleo"), "Cleo's first step")
    ben.kill()
    ben.up("--cpus", "1", *lends)
    peers = [anna, ben, cleo]
    scripts.wait(lambda: anna.closed(RUN).get("state") == "done", "the run's end")
    until(lambda: all(peer.closed(RUN).get("state") == "done" for peer in peers), "all know the end")
    return peers


def sign_test(wins: int, losses: int) -> float:
    """The chance of so uneven a split between equally good models (McNemar's exact test)."""
    return min(1.0, 2 * sum(math.comb(wins + losses, count) for count in range(min(wins, losses) + 1)) / (1 << (wins + losses)))


def print_accuracy(alone: list[bool], spread: list[bool], where: str) -> None:
    pairs = list(zip(alone, spread, strict=True))
    wins, losses = pairs.count((False, True)), pairs.count((True, False))
    for name, right in (("alone", alone), (where, spread)):
        print_row(f"right answers {name}, from the adapter that PEFT has opened",
                  f"{sum(right)} of {len(right)} ({100 * sum(right) / len(right):.1f} %)")
    print_row(f"right only {where}; only alone", f"{wins}; {losses} (p = {sign_test(wins, losses):.2f})")


def print_results(scripts: Scripts, peers: list[Peer], rows: int) -> None:
    alone, together = scripts.right("alone"), scripts.right("anna")
    notes = {name: scripts.notes(name) for name in ("anna", "ben", "cleo")}
    hashes = {peer.closed(RUN, round=peer.round(RUN))["params_hash"] for peer in peers} | {result_hash(scripts.said("anna"))}
    print_head("", "result")
    print_accuracy(alone, together, "on three peers")
    print_row(f"steps in {peers[0].round(RUN)} rounds, lost ones included", ", ".join(f"{name} {len(own)}" for name, own in notes.items()))
    print_row("different hashes of the result", len(hashes))
    counts = count_rows(peers[0], RUN, [note for own in notes.values() for note in own])
    print_row("rows trained exactly once in their epoch", f"{list(counts.values()).count(1)} of {rows * scripts.args.epochs}")


def add_training_flags(parser: argparse.ArgumentParser) -> None:
    has_bf16 = "bf16" in pathlib.Path("/proc/cpuinfo").read_text()
    parser.add_argument("folder", metavar="FOLDER")
    parser.add_argument("--model", default="HuggingFaceTB/SmolLM2-135M-Instruct", help="its name on the hub, or a folder's absolute path (%(default)s)")
    parser.add_argument("--rows", type=int, default=20, help="to train on, of each of the 77 intents (20)")
    parser.add_argument("--test", type=int, default=1000, help="rows of test.csv (1000)")
    parser.add_argument("--epochs", type=int, default=2)
    parser.add_argument("--precision", choices=("bfloat16", "float32"), default="bfloat16" if has_bf16 else "float32", help="bfloat16 if the processor has it")


def fill_folder(folder: pathlib.Path, args: argparse.Namespace) -> int:
    """Writes the script and its data, and returns the number of rows to train on."""
    parts = banking_rows.draw(args.folder, 77, args.rows, 0, args.test)
    (folder / "data").mkdir(parents=True)
    shutil.copy(pathlib.Path(__file__).with_name("together_sft_script.py"), folder / "train.py")
    for part in ("train", "test"):
        (folder / "data" / f"{part}.json").write_text(json.dumps(parts[part]))
    return len(parts["train"])


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    add_training_flags(parser)
    parser.add_argument("--environment", type=os.path.realpath, default=os.path.join(ROOT, ".cache", "torch"), help="one with TRL and PEFT (.cache/torch)")
    args = parser.parse_args(words)
    with tempfile.TemporaryDirectory() as top, open_world("together-sft", args.binary) as world:
        folder = pathlib.Path(top)
        rows = fill_folder(folder, args)
        scripts = Scripts(world, folder, args)
        scripts.start("alone")  # No peer has that name.
        print_results(scripts, train_on_three(world, scripts), rows)
