"""Which tokens a run reads: epochs, packed rows, the plan's share of the data, a seed's method, and the bar of a round."""
import json
import os
import pty
import re
import subprocess

from harness import GUARD, Peer, World, case, equal, expect, sentences, until
from support.llm.retention import prepare
from support.llm.training import add_model, train
from support.records import build_audit

COVERS = ("llm/model", "llm/node/train", "runs/train", "llm/jobs/train")
MAIN_CASES = ()
BYTES = "layers = 1\nwidth = 16\nheads = 2\ninner = 24\ncontext = 16\nbatch = 3\n"


def table(world: World, peer: Peer) -> tuple[str, ...]:
    """Flags for rows that are no lesson, since a part is held out."""
    add_model(world, peer)
    rows = [json.dumps({"question": f"fee {n}?", "answer": f"{n * 7}" + " or so" * (40 * (n == 3))}) for n in range(48)]
    return ("--model", "tiny", "--no-general", "--data", world.file("rows.jsonl", "\n".join(rows[:40])),
            "--held-out", world.file("held.jsonl", "\n".join(rows[40:])))


@case
def epochs_and_packed_rows_replay(world: World) -> None:
    """Two members divide the windows, and a part gives the same bits on the other peer, from the record, and in audit.c."""
    peer = world.founder()
    other = world.member("p2", peer)
    until(lambda: len(peer.states()) == 2, "both see both")
    rows, audit = table(world, peer), build_audit(world)
    # 49 windows, 24 a round: the last round has one for the second member, and none for the first.
    text = ("--model", world.file("bytes.ini", BYTES), "--raw", "--data", world.file("text.txt", sentences(900)[:866]))
    plain = ("--model", "tiny", "--data", world.file("plain.txt", sentences(9000)), "--context", "50")
    whole = ("--rounds", "1", "--inner-steps", "2", "--full")
    kinds = [(*rows, "--epochs", "2", "--inner-steps", "3", "--audits", "30"),
             (*rows, "--epochs", "3", "--inner-steps", "2", "--batch", "5", "--full", "--seed", "2"),
             (*rows, "--rounds", "2", "--inner-steps", "2", "--audits", "0"),
             (*rows, *whole, "--batch", "9"),  # A step has three passes.
             (*plain, *whole, "--batch", "13"),
             (*text, "--epochs", "1", "--inner-steps", "4", "--seed", "2")]
    profiles = ["lesson-q8", "repro-fp32", "lesson-q8", "repro-int8", "repro-int8", "repro-fp32"]
    for number, words in enumerate(kinds):
        (plan, _), record = train(peer, *words), world.path(f"record{number}")
        equal(plan["packed"], "--held-out" in words, f"packed rows with {words}")
        equal(plan["profile"], profiles[number], f"the profile with {words}")
        until(lambda run=plan["run"]: other.closed(run).get("state") == "done", "the other member has the end")
        if number == 0:  # whoever audited or stopped early, a step of one window read each window once
            expect(peer.show(plan["run"])["tokens"] >= plan["read_tokens"], "nothing is left unread")
        else:
            equal(other.json("runs", "verify", plan["run"])["equal"], True, f"a replay with {words}")
        peer.run("record", "export", plan["run"], "-o", record)
        equal(world.run("record", "verify", record, "--replay", "--json").good().json["replay"]["equal"], True, "a replay from the record")
        said = subprocess.run([audit, record], capture_output=True, text=True, check=False, timeout=120)
        expect("The same bits" in said.stdout, f"audit.c with {words}: {said.stdout}{said.stderr}")
    said = subprocess.run([audit, record, "3/1"], capture_output=True, text=True, check=False, timeout=120)
    expect("The same bits" in said.stdout, f"audit.c with a step that isn't full: {said.stdout}{said.stderr}")


@case
def the_plan_says_what_a_run_reads(world: World) -> None:
    """Its share of the data; packed rows go on with another context."""
    peer = world.founder()
    rows, short = table(world, peer), ("--rounds", "1", "--inner-steps", "2")
    whole, _ = train(peer, *rows, "--epochs", "2", "--audits", "0")
    windows = whole["tokens"] // 129
    equal((whole["epochs"], whole["read_share"], peer.show(whole["run"])["tokens"]), (2, 2, 2 * windows * 128), "two epochs")
    said = " ".join(peer.run("train", *rows, *short, "--audits", "0").out.split())
    expect(re.search(rf"reads 256 tokens: {200 / windows:.0f}(\.\d)? % of the data; all of it \(--epochs 1\) takes about \d", said), said)
    longer, _ = train(peer, "--from", whole["run"], "--context", "200", "--epochs", "1")
    expect(longer["packed"] and longer["tokens"] % 201 == 0 and longer["data"] != whole["data"], f"packed again: {longer}")
    expect("mutually exclusive" in peer.run("train", *rows, *short, "--epochs", "1", status=2).err, "--epochs with --rounds")
    unpacked, _ = train(peer, *rows, *short, "--seed", "1")
    expect(not unpacked["packed"] and whole["tokens"] < unpacked["tokens"], "packed rows take fewer tokens")


@case
def epochs_go_on_after_a_crash(world: World) -> None:
    """What is unread is in the manifests, so a peer that is killed ends with the parameters of one that isn't."""
    peer = world.founder()
    words = (*table(world, peer), "--epochs", "3", "--inner-steps", "2", "--seed", "4")
    _, wanted = train(peer, *words)
    run = peer.json("train", *words, "--detach")["run"]
    until(lambda: peer.round(run) >= 2, "two rounds are closed", every=0.005)
    peer.kill()
    peer.up()
    until(lambda: peer.closed(run).get("state") == "done", "the run is done")
    equal(peer.show(run)["params_hash"], wanted["params_hash"], "the parameters")


@case
def a_long_private_text_is_packed(world: World) -> None:
    """Its owner packs it again to replay a part. Epochs are refused, since members' texts differ in length."""
    peer = world.founder()
    add_model(world, peer)
    rows = (json.dumps({"question": f"what is the fee of account {n}?", "answer": f"{n * 7} a year"}) for n in range(4000))
    peer.run("data", "add", world.file("rows.jsonl", "\n".join(rows)), "--name", "fees", "--private")
    words = ("--model", "tiny", "--data", "fees")
    plan, _ = train(peer, *words, "--rounds", "1", "--inner-steps", "2")
    equal(plan["packed"], True, "packed rows")
    peer.run("down")
    peer.up()
    equal(peer.json("runs", "verify", plan["run"])["equal"], True, "the replay")
    expect("private texts differ in length" in " ".join(peer.run("train", *words, "--epochs", "1", status=2).err.split()), "--epochs")


@case
def a_seed_can_keep_the_defaults(world: World) -> None:
    """The plan names what a seed turns off. With --keep-defaults a lesson has all of it, and the same bits twice."""
    peer = world.founder()
    words = (*prepare(world, peer), "--context", "64", "--rounds", "2", "--inner-steps", "5", "--seed", "7")
    said = " ".join(peer.run("train", *words).out.split())
    expect("seed turned off the method for short texts, protecting general answers, the faster profile lesson-q8 (--keep-defaults" in said, said)
    (plan, first), (_, second) = (train(peer, *words, "--keep-defaults") for _ in range(2))
    equal((plan["seed_turned_off"], plan["retention"]), (["timing"], True), "the plan with --keep-defaults")
    equal(first["params_hash"], second["params_hash"], "two seeded runs")


@case
def a_round_shows_a_bar_on_a_terminal(world: World) -> None:
    """A round that would take hours shows its steps, their speed and the time left, within 80 columns."""
    peer = world.founder()
    ours, theirs = pty.openpty()
    words = ("train", *table(world, peer), "--rounds", "1", "--inner-steps", "100000", "--home", peer.home)
    with subprocess.Popen([world.binary, *words], stdout=theirs, stderr=theirs, stdin=subprocess.DEVNULL,
                          env={**world.env, "TERM": "xterm"}) as client:
        os.set_blocking(ours, False)
        seen = bytearray()

        def bar() -> re.Match[bytes] | None:
            try:
                seen.extend(os.read(ours, 65536))
            except BlockingIOError:
                pass
            return re.search(rb"\r( +1  \[[#.]{20}\] \d+/100000 steps, \S+ tokens/s, \S+ left)\x1b\[K", seen)

        try:
            expect(len(until(bar, "the bar is shown", GUARD).group(1)) < 80, "it fits")
        finally:
            client.terminate()
            os.close(ours)
            os.close(theirs)
