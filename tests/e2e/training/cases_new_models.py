"""New models of some size: tokens, shards, and a trainer's memory."""

import re
from pathlib import Path

from harness import Peer, World, case, equal, expect, sentences, until
from support.llm.tiny_model import tiny_gguf
from support.records import SMALLEST, verify

COVERS = ("llm/model/files/blank.c", "llm/tools/train/tokenizer_file.c", "llm/node/train/shard_fetch.c")
MAIN_CASES = ()
GATE_CASES = ("a_new_model_reads_tokens", "a_list_of_shards_deletes_nothing_in_use")
SHARD = 16 << 20


def pair(world: World) -> tuple[Peer, Peer]:
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: first.ask("status")["peers_up"] == 1, "the peers meet")
    return first, second


@case
def a_new_model_reads_tokens(world: World) -> None:
    """Two peers train it with Muon. Its record replays, and its export has the tokenizer and gives the same text."""
    first, second = pair(world)
    world.file("words.gguf", tiny_gguf())
    model = world.file("own.model", SMALLEST.replace("16", "32") + "kv_heads = 1\ntokenizer = words.gguf\n")
    train = ("train", "--data", world.file("text.txt", sentences(30_000)), "--model", model, "--keep-defaults")
    plan = first.run(*train, "--dry-run").out
    expect("tokens to train on" in plan and "Muon" in plan, plan)
    equal(first.json("runs")["runs"], [], "runs after --dry-run")
    first.run(*train, "--rounds", "4", "--name", "words")
    history = second.json("runs", "show", "words")["history"]
    expect(history[-1]["loss"] < history[0]["loss"] and history[-1]["peers"] == 2, f"its rounds: {history}")
    first.run("record", "export", "words", "-o", "record")
    expect(verify(world, "record", "--replay", "--json").good().json["replay"]["equal"], "the record's replay")

    first.run("model", "export", "words", "--weights", "f32", "-o", "words-trained.gguf")
    first.run("model", "add", "words-trained.gguf", "--name", "exported")
    ask = ("--prompt", "Kalo", "--temperature", "0", "--max-tokens", "12")
    equal(
        first.run("generate", "--model", "exported", *ask).out,
        second.run("generate", "--run", "words", *ask).out,
        "texts",
    )
    world.file("words.gguf", "{")
    refused = first.run(*train, status=None)
    expect(refused.status and "cannot use the tokenizer words.gguf" in refused.err, refused.err)


def chunk_bytes(peer: Peer) -> int:
    return sum(file.stat().st_size for file in Path(peer.home, "store").rglob("*") if file.is_file())


@case
def a_member_keeps_few_shards(world: World) -> None:
    """The starter keeps the whole corpus, and the other member a few shards. The run's removal frees them."""
    first, second = pair(world)
    block = sentences(1 << 20)
    corpus = world.file("corpus", "".join(f"{k:8}{block[8:]}" for k in range(16 * SHARD >> 20)))
    model = world.file("own.model", SMALLEST)
    first.run(
        "train", "--data", corpus, "--raw", "--model", model, "--rounds", "6", "--name", "wide", "--keep-defaults"
    )
    until(lambda: second.closed("wide").get("state") == "done", "the member has the last round")
    equal(second.closed("wide")["history"][-1]["peers"], 2, "trainers of the last round")
    expect(chunk_bytes(second) < 7 * SHARD < 15 * SHARD < chunk_bytes(first), "what the peers keep")
    first.run("record", "export", "wide", "-o", "record")
    expect(verify(world, "record", "--replay", "--json").good().json["replay"]["equal"], "the record's replay")
    first.run("data", "add", world.file("own.txt", sentences(5000)), "--name", "own", "--private")
    plan = first.json("train", "--from", "wide", "--data", "own", "--keep-defaults", "--dry-run")["plan"]
    equal(plan["shards"], None, "the shards of a continuation on a private text")
    first.run("runs", "rm", "wide")
    until(lambda: chunk_bytes(first) < SHARD, "the starter frees the shards")


@case
def a_list_of_shards_deletes_nothing_in_use(world: World) -> None:
    """A run's data has the form of a list that names another run's data, which outlasts the first one's removal."""
    peer = world.founder()
    train = ("train", "--model", world.file("own.model", SMALLEST), "--rounds", "1", "--raw")
    text = world.file("text.txt", sentences(5000))
    peer.run(*train, "--data", text, "--name", "kept")
    kept = peer.show("kept")["data"]
    listing = b"mycel shards v1\0" + bytes(8) + bytes.fromhex(kept) * 8
    peer.run(*train, "--data", world.file("list", listing), "--held-out", text, "--name", "listing")
    removed = peer.show("listing")["data"]

    def is_stored(root: str) -> bool:
        return any(Path(peer.home, "store", "objects").rglob(f"*{root[2:]}"))

    expect(is_stored(kept) and is_stored(removed), "both runs' data is stored")
    peer.run("runs", "rm", "listing")
    until(lambda: not is_stored(removed), "the removed run's data is deleted")
    expect(is_stored(kept), "the other run's data is deleted, too")


def peak_bytes(peer: Peer) -> int:
    return 1024 * int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{peer.pid()}/status").read_text())[0])


@case
def a_trainer_needs_28_bytes_a_parameter(world: World) -> None:
    """The peak of each of two peers' memory, above that of an idle peer, for a model with almost no activations."""
    peers = pair(world)
    idle = max(peak_bytes(peer) for peer in peers)
    model = world.file("own.model", "layers = 32\nwidth = 384\nheads = 6\ninner = 1024\ncontext = 16\nbatch = 1\n")
    train = ("train", "--data", world.file("text.txt", sentences(2000)), "--model", model, "--keep-defaults")
    parameters = peers[0].json(*train, "--dry-run")["plan"]["parameters"]
    peers[0].run(*train, "--rounds", "3", "--inner-steps", "1", "--name", "deep", "--deadline", "5m", guard=600)
    equal(peers[0].closed("deep")["history"][-1]["peers"], 2, "trainers of the last round")
    each = [round((peak_bytes(peer) - idle) / parameters, 1) for peer in peers]
    print(f"bytes for each of {parameters} parameters: {each}")
    expect(max(each) <= 28, f"bytes for each parameter: {each}")
