"""Sparse updates on thin lines: their bytes, their replays, and members with false or withheld residuals."""
import json
import os
import subprocess

from harness import case, equal, expect, sentences, until
from support.llm.slow_lines import slow_down
from support.records import build_audit
from support.script_runs import StandIn, check_results

COVERS = ("runs/train", "llm/jobs/train", "gossip/reduce", "llm/node/train", "llm/record", "llm/audit")
MAIN_CASES = ()
MODEL = "name = wide\nlayers = 1\nwidth = 112\nheads = 4\ninner = 200\ncontext = 8\nbatch = 1\n"  # 146,384 parameters; its norms have padding
ROUND_BYTES = 3 * 12 * 8  # of text that three members read


def thin_mesh(world):
    """Three peers that believe in lines of 0.5 Mbit/s."""
    first = world.founder()
    peers = [first, world.member("p2", first), world.member("p3", first)]
    for peer in peers:
        slow_down(peer)
    until(lambda: all(list(peer.states().values()) == ["alive"] * 3 for peer in peers), "all see all")
    return peers


def train(world, peer, rounds, audits, *more):
    return peer.run("train", "--model", world.file("wide.ini", MODEL), "--data", world.file("text.txt", sentences(rounds * ROUND_BYTES)),
                    "--held-out", world.file("held.txt", sentences(300)), "--epochs", "1", "--audits", str(audits), *more)


def export(world, peer, run):
    until(lambda: peer.closed(run).get("state") in ("done", "cancelled"), "the member has the end")
    record = world.path(f"record-{os.path.basename(peer.home)}-{run[:8]}")
    peer.run("record", "export", run, "-o", record)
    return record, world.run("record", "show", record, "--json").good().json


def check(audit, *words):
    done = subprocess.run([audit, *words], capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stdout + done.stderr


@case
def sparse_updates_learn_and_replay(world):
    """A run tells its updates and its speed-up, sends few bytes, and replays with its residuals in all three places. Audits find cheats."""
    peers = thin_mesh(world)
    said = train(world, peers[0], 14, 30).out
    for words in ("on slow connections: sparse updates", "This peer alone would be quicker", "sparse updates from here"):
        expect(words in " ".join(said.split()), f"train says '{words}':\n{said}")
    run = peers[0].json("runs")["runs"][0]
    expect(run["sparse"] and run["speedup"]["times"] > 0 and run["speedup"]["shared_host"], f"the run: {run}")
    expect(run["val_loss"] < run["baselines"]["unigram"], f"it has learned: {run}")
    record, story = export(world, peers[0], run["id"])
    equal((story["wrong"], story["withheld"]), ([], []), "what audits found")

    lines = [json.loads(line) for line in train(world, peers[0], 4, 0, "--json").out.splitlines()]
    plan, rounds = next(line["plan"] for line in lines if "plan" in line), [line for line in lines if line.get("sparse") and "manifest" in line]
    expect(0 <= plan["sparse_bytes"] - 2 * plan["parameters"] * 13 / 128 < 64, f"13/16 of a bit to two others: {plan}")
    expect(min(line["round_bytes"] for line in rounds if line["round_bytes"]) < 0.35 * plan["parameters"], f"the bytes of a round: {rounds}")
    audit, (record, story) = build_audit(world), export(world, peers[0], plan["run"])
    last = story["history"][3]
    for unit in last["units"]:  # the record has its exporter's residuals; the others' are computed from their earlier units
        name = f"{last['round']}/{unit['slot']}"
        told = peers[1].json("runs", "verify", plan["run"], "--round", str(last["round"]), "--slot", str(unit["slot"]))
        equal((told["equal"], told["shards"]), (True, "equal"), f"runs verify of {name}")
        told = world.run("record", "verify", record, "--replay", name, "--json").good().json["replay"]
        if all(one["units"][0]["replays"] for one in story["history"]) or unit["slot"] == 0:
            equal(told["shards"], "equal", f"record verify of {name}")
        status, text = check(audit, record, name)
        expect(status == 0 and ("It sent what" if told["shards"] == "equal" else "are unchecked") in text, f"audit.c on {name}: {text}")
    find_cheats(world, peers, audit)


def replay_after_wrong_unit(world, peer):
    """Round 2 leaves p3's first residual, which it changes in round 3. So the residual that round 4 adds can't be computed."""
    record, story = export(world, peer, train(world, peer, 4, 0, "--json").json["run"])
    slot = next(unit["slot"] for unit in story["history"][3]["units"] if unit["name"] == "p3")
    told = world.run("record", "verify", record, "--replay", f"4/{slot}")
    expect(told.status and "comes from round 3, whose unit is wrong" in " ".join(told.err.split()), f"the replay names it: {told.out}{told.err}")


def find_cheats(world, peers, audit):
    for fault, found, spared, words in (("residual", "wrong", "withheld", "p3 was wrong"), ("withhold", "withheld", "wrong", "residual that p3 added")):
        peers[2].run("down")
        peers[2].up("--cpus", "1", env={"MYCEL_FAULT": fault})
        until(lambda: all(list(peer.states().values()) == ["alive"] * 3 for peer in peers), "all see all")
        if fault == "residual":
            replay_after_wrong_unit(world, peers[0])
        run = train(world, peers[0], 2000, 50, "--detach", "--json").json["run"]
        until(lambda run=run, found=found: peers[0].json("record", "show", run)[found], f"audits find the fault {fault}")
        peers[0].run("runs", "cancel", run)
        record, story = export(world, peers[0], run)
        equal(({one["name"] for one in story[found]}, story[spared]), ({"p3"}, []), f"the verdicts on {fault}")
        expect(words in check(audit, record, "1/63")[1], f"audit.c comes to the same verdict on {fault}")
        if fault == "residual":
            unit, proof = f"{story['wrong'][0]['round']}/{story['wrong'][0]['slot']}", world.path("proof")
            world.run("record", "verify", record, unit, "--proof", proof).good()
            equal(world.run("record", "verify", proof, "--json").good().json["judges"], 2, "the proof's quorum")


@case
def programs_send_sparse_updates(world):
    """They reach their goal, although each round nearly solves the problem, with which plain error feedback diverges."""
    peers = thin_mesh(world)
    programs = []
    for peer in peers:
        if programs:
            until(lambda peer=peer: peer.closed("flowers"), "a member hears of the run")
        programs.append(StandIn(world, peer, "--ballast", "140000", "--gate", world.path("gate")))
    until(lambda: peers[0].closed("flowers").get("sparse"), "the updates become sparse")
    world.file("gate", "")
    check_results(peers[0], "flowers", programs, within=3)
