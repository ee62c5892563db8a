"""Lessons with retention: a mesh trains them, anybody replays them, and older members get runs without it."""
import subprocess

from harness import Peer, World, case, equal, expect, sentences, until
from support.llm.retention import prepare, train
from support.llm.training import add_model
from support.records import build_audit

COVERS = ("llm/model", "llm/node/train")
MAIN_CASES = ()


def check_adapters_in_int8(world: World, peer: Peer, audit: str, lesson: str) -> None:
    """Adapters in repro-int8 replay in audit.c. Heads of 128 numbers have fused attention, and wider ones don't."""
    peer.run("data", "add", lesson, "--name", "lesson")
    peer.run("data", "add", world.file("text.txt", sentences(9000)), "--name", "text")
    for head in (128, 144):
        add_model(world, peer, f"head{head}", layers=1, width=2 * head, heads=2, kv_heads=1, inner=32)
    for model in ("tiny", "mixed", "head128", "head144"):
        retains = model == "tiny"
        fields = {"data": "lesson", "inner_steps": 5} if retains else {"data": "text", "inner_steps": 2}
        answer = peer.ask("train", model=model, profile="repro-int8", general=retains, context=64, batch=3, rounds=1,
                          detach=True, **fields)
        expect(answer and answer["exit"] == 0, f"the request for {model}: {answer}")
        run, record = answer["run"], world.path(f"int8-{model}")
        until(lambda run=run: peer.closed(run).get("state") == "done", f"the run of {model} is done")
        shown = peer.show(run)
        equal((shown["profile"], shown["retention"]), ("repro-int8", retains), f"profile and retention of {model}")
        peer.run("record", "export", run, "-o", record)
        said = subprocess.run([audit, record], capture_output=True, text=True, check=False, timeout=120)
        expect("The same bits" in said.stdout, f"audit.c on {model}, by repro-int8: {said.stdout}{said.stderr}")


@case
def a_lesson_with_retention_replays(world: World) -> None:
    """A part gives the same bits on another peer, from the record, and in audit.c, with several kinds of adapters and weights."""
    peer = world.founder()
    other = world.member("p2", peer)
    until(lambda: len(peer.states()) == 2, "both see both")
    words, audit = prepare(world, peer), build_audit(world)
    for number, more in enumerate([(), ("--batch", "2", "--targets", "v,down", "--profile", "repro-fp32"), ("--half",)]):
        plan, record = train(peer, *words, *more), world.path(f"record{number}")
        equal(plan["retention"], True, f"retention with {more}")
        until(lambda run=plan["run"]: other.closed(run).get("state") == "done", "the other member has the end")
        equal(other.json("runs", "verify", plan["run"])["equal"], True, f"a replay with {more}")
        peer.run("record", "export", plan["run"], "-o", record)
        equal(world.run("record", "verify", record, "--replay", "--json").good().json["replay"]["equal"], True, "a replay from the record")
        said = subprocess.run([audit, record], capture_output=True, text=True, check=False, timeout=120)
        expect("The same bits" in said.stdout, f"audit.c with {more}: {said.stdout}{said.stderr}")

    # Every type of whole numbers that audit.c knows. More than 512 rows make two chunks on the way back.
    types = {"token_embd": 14, "attn_q": 12, "attn_k": 6, "attn_v": 13, "attn_output": 2, "ffn_gate": 3, "ffn_up": 7, "ffn_down": 12}
    add_model(world, peer, "mixed", layers=1, width=256, inner=768, types=types)
    for profile in ("lesson-q8", "repro-fp32"):
        plan = train(peer, "--model", "mixed", *words[2:], "--no-general", "--profile", profile)
        peer.run("record", "export", plan["run"], "-o", world.path(profile))
        said = subprocess.run([audit, world.path(profile)], capture_output=True, text=True, check=False, timeout=120)
        expect("The same bits" in said.stdout, f"audit.c on weights of 4 to 6 bits, by {profile}: {said.stdout}{said.stderr}")
    check_adapters_in_int8(world, peer, audit, words[3])


@case
def retention_is_kept_or_left_out_as_fits(world: World) -> None:
    """A run that continues a lesson has retention only if that one had, and if its windows still fit."""
    peer = world.founder()
    words = prepare(world, peer)

    def retains(*more: str) -> bool:
        return bool(train(peer, *more)["retention"])

    kept, plain = train(peer, *words)["run"], train(peer, *words, "--no-general")["run"]
    equal([peer.show(run)["retention"] for run in (kept, plain)], [True, False], "a lesson, and one with --no-general")
    equal([retains("--from", kept), retains("--from", kept, *words[2:])], [True, True], "going on, with the same and a new text")
    equal([retains("--from", plain, *words[2:]), retains(*words, "--full"), retains(*words, "--seed", "3")], [False] * 3, "the others")
    longer = peer.json("train", "--from", kept, "--context", "96", "--rounds", "1", "--detach")["run"]
    until(lambda: peer.closed(longer).get("state") == "done", "a run with longer windows is done")
    equal(peer.show(longer)["retention"], False, "with longer windows")
