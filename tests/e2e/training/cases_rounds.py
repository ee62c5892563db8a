"""Rounds that follow the line: longer on slow lines, with updates of 4 bits, and replayed by everybody."""
import json
import math
import subprocess
from typing import Any

from harness import Peer, World, case, equal, expect, sentences, until
from support.llm.slow_lines import RATE, slow_down
from support.llm.training import add_model
from support.records import build_audit

COVERS = ("runs/train", "llm/jobs/train", "gossip/reduce", "llm/node/train")
MAIN_CASES = ()


def train(world: World, peer: Peer, *words: str, size: int = 400_000) -> tuple[dict[str, Any], list[dict[str, Any]]]:
    """Trains to the end; returns the plan and the rounds."""
    said = peer.run("train", "--model", "tiny", "--lora", "32", "--context", "32", "--audits", "0", "--no-general", "--json", "--data",
                    world.file("text.txt", sentences(size)), *words)
    lines = [json.loads(line) for line in said.out.splitlines()]
    equal(lines[-1]["state"], "done", f"the end of train {words}")
    return next(line["plan"] for line in lines if "plan" in line), [line for line in lines if line.get("manifest") and line["round"]]


def replay(world: World, peer: Peer, run: str, audit: str) -> None:
    """A round gives the same bits on a peer, from the record, and in audit.c."""
    record = world.path(run)
    until(lambda: peer.closed(run).get("state") == "done", "the other member has the end")
    equal(peer.json("runs", "verify", run)["equal"], True, "a replay")
    peer.run("record", "export", run, "-o", record)
    equal(world.run("record", "verify", record, "--replay", "--json").good().json["replay"]["equal"], True, "a replay from the record")
    said = subprocess.run([audit, record], capture_output=True, text=True, check=False, timeout=120)
    expect("The same bits" in said.stdout, f"audit.c: {said.stdout}{said.stderr}")


@case
def rounds_follow_a_slow_line(world: World) -> None:
    """The run keeps its steps in fewer rounds, also with epochs, and they replay."""
    peer = world.founder()
    other = world.member("p2", peer)
    add_model(world, peer)
    for each in (peer, other):
        slow_down(each)
    until(lambda: list(peer.states().values()) == list(other.states().values()) == ["alive"] * 2, "both see both")
    plan, rounds = train(world, peer)
    size, planned = plan["parameters"], plan["rounds"] * plan["inner_steps"]
    sent = size * 4 // 8 + size * 5 // 8 // 2  # the update, and half of the sum
    equal(plan["line"], {"bits": 4, "steps_most": planned // 5, "round_bytes": sent}, "the plan")
    equal(sum(line["steps"] for line in rounds), planned, "the steps of all rounds")
    both = [line for line in rounds[:-2] if line["peers"] == 2]
    for line in both:
        expect(line["send_s"] >= sent / RATE / 1000 - 0.002, f"the time for sending: {line}")
        wanted = min(planned // 5, math.floor(4 * line["send_s"] / line["step_s"]))
        left = planned - sum(before["steps"] for before in rounds[:line["round"]])
        expect(line["next_steps"] >= min(wanted, left) or wanted <= plan["inner_steps"], f"sending takes at most a fifth: {line}")
    expect(both and 5 <= len(rounds) < plan["rounds"], f"fewer rounds, but enough: {[line['steps'] for line in rounds]}")
    expect(min(line["round_bytes"] for line in both if line["round_bytes"]) < size, f"less than a byte for each parameter is sent: {both}")
    audit = build_audit(world)
    replay(world, other, plan["run"], audit)

    plan, rounds = train(world, peer, "--epochs", "1", size=10_000)
    expect(max(line["steps"] for line in rounds) > plan["inner_steps"], f"an epoch's rounds follow, too: {rounds}")
    replay(world, other, plan["run"], audit)
