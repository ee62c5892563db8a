"""Runs of banking.py, each in a mesh of its own. Every function returns the result that is kept for its row."""
import argparse
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from statistics import mean
from typing import Any

from harness import Peer, World, c_compiler, expect, until

from figures import ROOT, banking_rows
from figures.common import highest_bytes, load, open_world, processor_s, start_lab
from figures.hosts import cpu_share
from figures.server import model_source

HOMES, PERIOD_US, WAIT_S = 4, 50_000, 24 * 3600
PC_GFLOPS, PC_MBITS, DELAY, KBITS_LEAST = 500, 20, "20ms", 600
TEST_FILES = 8  # parts of the task that scores
PHASES = {"training": "computing", "applying": "computing", "fetching": "sending", "sending": "sending", "summing": "sending", "testing": "measuring"}
Parts = dict[str, list[banking_rows.Row]]
Result = dict[str, Any]


@contextlib.contextmanager
def banking_world(args: argparse.Namespace) -> Iterator[World]:
    with open_world("banking", args.binary) as world:
        world.env["MYCEL_REST"] = "never"  # each peer stands for a machine of its own
        world.env.setdefault("HF_HOME", os.path.expanduser("~/.cache/huggingface"))
        yield world


def add_model(peers: list[Peer], source: str) -> None:
    for peer in peers:
        peer.json("model", "add", model_source(source), "--name", "model", guard=WAIT_S)


def score(world: World, peer: Peer, model: str, parts: Parts) -> Result:
    banking_rows.write({f"test-{n}": parts["test"][n::TEST_FILES] for n in range(min(TEST_FILES, len(parts["test"])))}, world.folder)
    total: Result = peer.run("task", "run", "--json", "--each", "test-*.jsonl", "--", "mycel", "score", model, "{}", guard=WAIT_S).json["total"]
    return total


# ---- a timed run ----

def phases_of(peer: Peer, run: str, number: int) -> Result:
    """Seconds of a round in each of PHASES, the members' mean; and `measured`, for which measuring held up every member."""
    trace = peer.ask("trace", run=run, round=number) or {}
    members = []
    for member in trace.get("peers", []):
        seconds = dict.fromkeys(PHASES.values(), 0.0)
        for span in member["spans"]:
            if span["phase"] in PHASES:
                seconds[PHASES[span["phase"]]] += (span["end_us"] - span["begin_us"]) / 1e6
        members += [seconds] if member["answered"] and member["spans"] else []
    if not members:
        return {"measured": 0.0}
    return {phase: mean(one[phase] for one in members) for phase in members[0]} | {"measured": min(one["measuring"] for one in members)}


def train(peer: Peer, parts: Parts, epochs: int, rate: str, every: int, **more: Any) -> Result:
    """The request of `train --epochs N --held-out FILE --no-general --no-search`, with `every` rounds between two losses over all
    held-out rows, for which the command has no flags."""
    data, rounds = banking_rows.documents(parts["train"]), []
    request = {"model": "model", "epochs": epochs, "general": False, "no_search": True, "held_out_from": len(data),
               "val_every": every, "val_windows": len(parts["held-out"])} | more
    with tempfile.TemporaryFile() as file:
        file.write(data + banking_rows.documents(parts["held-out"]))
        file.flush()
        answers = peer.request("train", WAIT_S, file.fileno(), **request, **({} if rate == "default" else {"inner_rate": float(rate)}))
    with answers:
        for answer in map(json.loads, answers):
            if "exit" in answer:
                break
            if "plan" in answer:
                began, used = time.monotonic(), processor_s(peer.pid())
            elif answer.get("round") and "loss" in answer:
                rounds.append({key: answer.get(key) or 0 for key in ("round", "seconds", "tokens", "peers", "steps", "round_bytes", "sparse")} |
                              {"loss": answer["val_loss"]} | phases_of(peer, answer["run"], answer["round"]))
                print(f"round {answer['round']} of {answer['rounds']}: {answer['seconds']} s, held out {answer['val_loss']}", file=sys.stderr)
    expect(answer.get("state") == "done", f"the run didn't end well: {answer}")
    rounds[-1]["loss"] = answer["val_loss"]
    return {"run": answer["run"], "loss": answer["val_loss"], "rounds": rounds, "load": load(),
            "busy": (processor_s(peer.pid()) - used) / (time.monotonic() - began)}


# ---- the rows ----

def before(args: argparse.Namespace, parts: Parts) -> Result:
    with banking_world(args) as world:
        peer = world.founder()
        add_model([peer], args.model)
        return score(world, peer, "model", parts)


def one(args: argparse.Namespace, parts: Parts, rate: str, to_beat: float) -> Result:
    """Only a run whose loss is below `to_beat` is scored."""
    with banking_world(args) as world:
        peer = world.founder()
        add_model([peer], args.model)
        result = train(peer, parts, args.epochs, rate, every=1_000_000)
        return result | (score(world, peer, result["run"], parts) if result["loss"] < to_beat else {})


def four(args: argparse.Namespace, parts: Parts) -> Result:
    with banking_world(args) as world:
        peers = start_lab(world, HOMES)
        add_model(peers, args.model)
        result = train(peers[0], parts, args.epochs, args.rate_of_four, every=1_000_000)
        return result | score(world, peers[0], result["run"], parts)


def core_gflops(args: argparse.Namespace) -> float:
    """Products of one core, the best of some tries. The control group keeps other load away."""
    with cpu_share(f"mycel-banking-{os.getpid()}", 100, 0, PERIOD_US) as take, banking_world(args) as world:
        peer = world.founder()
        take(peer.pid())
        return float(max(peer.json("hw", "--measure")["devices"][0]["gflops"] for _ in range(3)))


def homes(args: argparse.Namespace, parts: Parts, epochs: int, scaled: bool, record: str) -> Result:
    """Leaves the run's record in the folder `record`."""
    gflops = (args.gflops or core_gflops(args)) * args.share / 100
    kbits = round(1000 * PC_MBITS * (gflops / PC_GFLOPS if scaled else 1))
    expect(kbits >= KBITS_LEAST, f"{gflops:.1f} GFLOP/s give a line of {kbits} kbit/s, too slow for the mesh's own messages: give a higher --share")
    with contextlib.ExitStack() as shares, banking_world(args) as world:
        peers = world.lab_on_hosts(HOMES, HOMES, "--delay", DELAY)
        until(lambda: all(len(p.states()) == HOMES for p in peers), "all know all")
        add_model(peers, args.model)
        for number, peer in enumerate(peers):
            shares.enter_context(cpu_share(f"mycel-banking-{os.getpid()}-{number}", args.share, number, PERIOD_US))(peer.pid())
        world.run("--home", world.path("lab-home"), "lab", "hosts", "rate", f"{kbits}kbit").good()
        result = train(peers[0], parts, epochs, args.rate_of_four, every=1)
        world.run("--home", world.path("lab-home"), "lab", "hosts", "rate", "none").good()
        peers[0].run("record", "export", result["run"], "-o", record, "--no-objects", "--replace", guard=WAIT_S)
        return result | score(world, peers[0], result["run"], parts) | {"gflops": gflops, "kbits": kbits}


def quantised(args: argparse.Namespace, path: str) -> str:
    """The large model in Q4_K_M, which stays at `path`."""
    if not os.path.exists(path):
        with banking_world(args) as world:
            source = model_source(args.large_model)
            if not source.endswith(".gguf"):
                peer = world.founder()
                add_model([peer], f"{source}:BF16" if source.startswith("hf:") else source)
                peer.run("model", "export", "model", "-o", source := world.path("whole.gguf"), guard=WAIT_S)
            done = subprocess.run([args.quantize, "--allow-requantize", source, f"{path}.new", "Q4_K_M"], capture_output=True, text=True, errors="replace")
            expect(done.returncode == 0, f"{args.quantize} failed: {done.stderr[-1000:]}")
        os.replace(f"{path}.new", path)
    return path


def large(args: argparse.Namespace, parts: Parts, model: str, record: str) -> Result:
    """Leaves the record of one more step in the folder `record`."""
    with banking_world(args) as world:
        peers = start_lab(world, 2)
        add_model(peers, model)
        banking_rows.write(parts, world.folder)
        began, home = time.monotonic(), ("--home", peers[0].home)
        end = world.run(*home, "train", "--model", "model", "--data", "train.jsonl", "--held-out", "held-out.jsonl", "--test", "test.jsonl",
                        "--epochs", str(args.epochs), "--no-general", "--json", guard=WAIT_S).good().json
        expect(end["test"]["right"] is not None, f"the test rows weren't scored: {end['test']}")
        result = {key: end["test"][key] for key in ("rows", "before", "right")}
        result |= {"seconds": time.monotonic() - began, "peak_bytes": [highest_bytes(peer) for peer in peers], "file_bytes": os.path.getsize(model)}
        step = world.run(*home, "train", "--from", end["run"], "--rounds", "1", "--inner-steps", "1", "--audits", "0", "--json", guard=WAIT_S).good().json
        peers[0].run("record", "export", step["run"], "-o", record, "--replace", guard=WAIT_S)
        return result | {"load": load()}


def audit(record: str) -> Result:
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "audit")
        subprocess.run([*c_compiler(), "-O2", "-march=native", os.path.join(ROOT, "llm", "audit", "audit.c"), "-o", program], check=True)
        began = os.times().children_user
        done = subprocess.run([program, record], capture_output=True, text=True)
    expect(done.returncode == 0, f"audit.c ended with {done.returncode}; the record stays in {record}:\n{done.stdout[-1000:]}{done.stderr}")
    return {"verdict": done.stdout.strip().splitlines()[-1], "processor_s": os.times().children_user - began}


def peft(args: argparse.Namespace, parts: Parts) -> Result:
    with tempfile.TemporaryDirectory() as folder:
        banking_rows.write(parts, folder)
        words = [os.path.join(ROOT, "bench", "rivals", "lora_rows.py"), args.peft_model, folder, str(args.epochs), args.peft_rate, str(args.peft_batch)]
        done = subprocess.run([args.python, *words], env=os.environ | {"OMP_NUM_THREADS": "1", "PYTHONSAFEPATH": "1"}, stdout=subprocess.PIPE, text=True)
    expect(done.returncode == 0, "PEFT failed: does --python have PyTorch, transformers and peft (bench/rivals/compute.sh)?")
    result: Result = json.loads(done.stdout.splitlines()[-1])
    return result
