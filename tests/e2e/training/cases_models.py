"""Models that exist: bringing one in, teaching it over a mesh, talking to it, taking it home. The model is a tiny one that
tests/e2e/support/llm/tiny_model.py makes."""

import json
import os
import select
import struct
import subprocess

from harness import case, equal, expect, files_with, sentences, until, wait_for_round
from support.llm.tiny_model import tiny_gguf
from support.llm.training import add_model, teach
from support.records import credits_agree, verify

COVERS = ("llm/model", "llm/node/models", "llm/node/train")
MAIN_CASES = ("models_have_names", "a_mesh_teaches_a_model")


@case
def models_have_names(world):
    """A model file gets a name, is told about, and leaves again; bad ones are refused with the reason."""
    peer = world.founder()
    told = add_model(world, peer)
    equal((told["name"], told["architecture"], told["weights"], told["licence"]), ("tiny", "llama", "Q8_0", "cc0-1.0"), "model")
    equal(told["vocabulary"], 269, "its vocabulary")
    equal(peer.json("model", "show", "tiny"), told, "what is shown")
    equal([m["name"] for m in peer.json("model", "ls")["models"]], ["tiny"], "models")
    peer.run("down")
    peer.up("--cpus", "1")
    equal(peer.json("model", "show", "tiny"), told, "the same after a restart")
    whole = tiny_gguf()
    for name, data, reason in (("short", whole[:5000], ""), ("text", b"To be, or not to be", "GGUF"), ("none", b"", "empty")):
        refused = peer.run("model", "add", world.file(name, data), "--name", name, status=None)
        expect(refused.status != 0 and reason in refused.err, f"{name}: exit {refused.status}, {refused.err}")
    expect("model 'short' not found" in peer.run("model", "show", "short", status=1).err, "nothing was named")
    peer.run("model", "add", world.path("tiny.gguf"), "--name", "small", status=2)
    ask = ("chat", "--model", "base", "--prompt", "Kalo?", "--max-tokens", "2")
    add_model(world, peer, "base", template="")
    expect("--template" in peer.run(*ask, status=None).err, "how a model without a template gets one isn't told")
    peer.run("model", "add", world.path("base.gguf"), "--name", "base", "--template", "chatml")
    peer.run(*ask)
    peer.run("model", "rm", "base")
    expect("model or run 'base' not found" in peer.run(*ask, status=1).err, "who is gone isn't named")
    expect(peer.json("model", "rm", "tiny")["freed"] > 0, "its file is gone")
    equal(peer.json("model", "ls")["models"], [], "models after that")


@case
def a_removed_model_stays_away(world):
    """After `model rm` the mesh's store has no such name either: the next command would fetch the model again."""
    peer = world.founder()
    for _ in range(3):
        add_model(world, peer)
        until(lambda: "error" not in (peer.ask("store_show", object="tiny") or {"error": ""}), "the store has the name")
        peer.run("model", "rm", "tiny")
        expect("error" in (peer.ask("store_show", object="tiny") or {}), "the name is still in the store")
        peer.run("chat", "--model", "tiny", "--prompt", "Kalo?", "--max-tokens", "2", status=1)


@case
def a_model_is_kept_twice(world):
    """What `model add` brings in lies soon on a second peer, and goes from there with its name."""
    first = world.founder()
    world.member("p2", first)
    root = add_model(world, first)["object"]

    def copies():
        return next((o["copies"] for o in first.json("store", "ls")["objects"] if o["object"] == root), 0)

    until(lambda: copies() == 2, "two peers have the model")
    first.run("model", "rm", "tiny")
    until(lambda: copies() == 0, "nobody keeps it")


def reads_texts(world, peer, run):
    """Texts as vectors, and how well they are guessed, by whichever peers: the model travels to them."""
    for name, text in (("a1", "Kalo ten."), ("a2", "Something else altogether"), ("a3", "Kalo ten."), ("a4", "Kalo " * 200)):
        world.file(f"{name}.txt", text)
    lines = peer.run("task", "run", "--each", "a*.txt", "--", "mycel", "embed", "tiny", "{}").out.splitlines()
    vectors = {line["name"][:2]: line["vector"] for line in map(json.loads, lines)}
    equal((len(vectors), {len(v) for v in vectors.values()}), (4, {64}), "vectors and their width")
    expect(all(abs(sum(x * x for x in v) - 1) < 1e-5 for v in vectors.values()), "their length is 1")
    equal((vectors["a1"] == vectors["a3"], vectors["a1"] == vectors["a2"]), (True, False), "the same text has the same one")
    world.file("b.txt", sentences(3000, seed=1))
    loss = [float(peer.run("task", "run", "--each", "b.txt", "--", "mycel", "evaluate", model, "{}").out.split()[0])
            for model in ("tiny", run)]
    expect(loss[1] < loss[0] < 7, f"the model guesses no better when it is taught: {loss}")


@case
def a_mesh_teaches_a_model(world):
    """Four peers teach a model that one of them has; one is killed and comes back; a round is verified; it answers."""
    peers = world.lab(4)
    came = add_model(world, peers[0])
    run = teach(world, peers[0], "--audits", "0", rounds=8)
    wait_for_round(peers, run, 2)
    peers[3].kill()
    wait_for_round(peers[:3], run, 4)
    peers[3].up("--cpus", "1")
    wait_for_round(peers, run, 8)
    until(lambda: all(p.closed(run).get("state") == "done" for p in peers), "all know that it is done")
    shown = [p.show(run) for p in peers]
    equal(len({s["params_hash"] for s in shown}), 1, "different parameters")
    expect(shown[0]["val_bits"] < shown[0]["first_bits"], f"it learned nothing: {shown[0]}")
    equal((peers[1].json("runs", "verify", run)["equal"], shown[0]["profile"]), (True, "lesson-q8"), "a replay")
    record = world.path("record")
    peers[1].run("record", "export", run, "-o", record)
    equal(world.run("record", "verify", record, "8/0", "--replay", "--json").good().json["replay"]["equal"], True, "a replay from the record")
    peers[1].run("model", "export", run, "-o", world.path("taught.gguf"))
    again = peers[1].json("model", "add", world.path("taught.gguf"), "--name", "taught")
    equal((again["weights"], again["parameters"]), ("F16", came["parameters"]), "what was taken home")
    peers[1].run("model", "export", run, "--as", "peft", "-o", world.path("adapter"))
    equal(sorted(os.listdir(world.path("adapter"))), ["adapter_config.json", "adapter_model.safetensors"], "an adapter's files")
    reads_texts(world, peers[0], run)
    answers = [p.run("chat", "--model", run, "--prompt", "Kalo?", "--max-tokens", "12").out for p in peers[:3]]
    equal(len(set(answers)), 1, "answers of three peers")
    owner = next(p["name"] for p in peers[0].json("peers")["peers"] if p.get("self"))
    equal([m["name"] for m in peers[1].json("model", "ls")["models"]], ["taught", f"{owner}/tiny"], "models and whose they are")
    ask = ("generate", "--prompt", "Kalo", "--max-tokens", "8", "--seed", "3", "--model")
    equal(peers[1].run(*ask, f"{owner}/tiny").out, peers[0].run(*ask, "tiny").out, "the model as it came, at two peers")
    teaches = ("train", "--model", f"{owner}/tiny", "--data", world.file("more.txt", sentences(20_000)), "--rounds", "1")
    refused = peers[1].run(*teaches, "--context", "1000", status=2)
    expect("the context of" in refused.err, refused.err)
    further = ("train", "--from", run, "--rounds", "1", "--detach")
    expect("--lora can't change" in peers[1].run(*further, "--lora", "8", status=2).err, "another adapter isn't refused")
    expect("at most 256 tokens" in peers[1].run(*further, "--context", "1000", status=2).err, "too long a text isn't refused")
    spec = peers[1].show(peers[1].json(*further, "--context", "16", "--batch", "2")["run"])["spec"]
    equal((spec["from"]["run"], spec["model"]["context"], spec["model"]["batch"]), (run, 16, 2), "what goes on from the run")
    second = peers[1].show(peers[1].json(*teaches, "--context", "32", "--detach")["run"])
    equal((second["base"], second["profile"]), (came["object"], "repro-fp32"), "what is taught by the name that another gave")
    until(lambda: peers[1].run("chat", "--model", "tiny", "--prompt", "Kalo?", "--max-tokens", "2", status=None).status == 0, "it answers", every=1)
    equal([m["name"] for m in peers[1].json("model", "ls")["models"]], ["taught", "tiny"], "a name that only another peer had")


@case
def who_is_faster_reads_more(world):
    """Of two peers the faster one gets more texts a step; its updates weigh as much more, and are replayed as they were."""
    fast = world.founder("fast")
    slow = world.member("slow", fast, env={"MYCEL_FAULT": "slow"})
    until(lambda: set(fast.states().values()) == {"alive"} and len(slow.states()) == 2, "they meet")
    add_model(world, fast)
    run = teach(world, fast, "--audits", "0", rounds=5000)

    def uneven():
        newest = fast.round(run)
        weights = {c["peer"]: c["weight"] for c in fast.show(run, newest)["commits"]} if newest else {}
        return newest if weights.get("fast", 0) > weights.get("slow", 1 << 40) else None

    number = until(uneven, "the faster one reads more")
    fast.run("runs", "cancel", run)
    slot = next(c["slot"] for c in fast.show(run, number)["commits"] if c["peer"] == "fast")
    equal(slow.json("runs", "verify", run, "--round", str(number), "--slot", str(slot))["equal"], True, "a replay")
    until(lambda: all(p.closed(run).get("state") == "cancelled" for p in (fast, slow)), "both know that it ended")
    fast.run("record", "export", run, "-o", world.path("record"), "--no-objects")
    verify(world, world.path("record")).good()
    credits_agree([fast, slow], [world.path("record")])


@case
def all_of_a_model_learns(world):
    """Without an adapter every number of a model learns, of LLaMA's architecture and Qwen 3's: peers agree, a round is
    replayed, and what is exported is a model of its own, which answers as the run does."""
    peers = world.lab(2)
    for family in ("llama", "qwen3"):
        came = add_model(world, peers[0], family, family=family)
        run = peers[0].json("train", "--model", family, "--full", "--rate", "0.002", "--data",
                            world.file("text.txt", sentences(60_000)), "--rounds", "4", "--context", "32", "--detach")["run"]
        until(lambda r=run: all((p.closed(r) or {}).get("state") == "done" for p in peers), f"{family} is taught")
        shown = [p.show(run) for p in peers]
        equal(len({s["params_hash"] for s in shown}), 1, "different parameters")
        equal(shown[0]["parameters"], came["parameters"], "parameters that learn")
        expect(shown[0]["val_bits"] < shown[0]["first_bits"], f"it learned nothing: {shown[0]}")
        equal(peers[1].json("runs", "verify", run)["equal"], True, "a replay")
        for form, path in (("gguf", f"{family}-taught.gguf"), ("safetensors", f"{family}-taught")):
            peers[1].run("model", "export", run, "--as", form, "-o", world.path(path))
            again = peers[1].json("model", "add", world.path(path), "--name", f"{family}-{form}")
            equal((again["architecture"], again["parameters"]), (family, came["parameters"]), "what was taken home")
        answers = [peers[1].run("generate", *which, "--prompt", "Kalo", "--max-tokens", "8", "--temperature", "0").out
                   for which in (("--run", run), ("--model", f"{family}-gguf"), ("--model", f"{family}-safetensors"))]
        equal(len(set(answers)), 1, f"answers of {family}")
    refused = peers[0].run("train", "--model", "llama", "--full", "--lora", "4", "--data", world.path("text.txt"), status=2)
    expect("--full trains the whole" in refused.err, refused.err)


def answer_to(peer, messages):
    """What the model says, and how many of the messages it didn't read."""
    text = ""
    with peer.request("chat", model="tiny", messages=messages, max_tokens=8) as answers:
        for answer in map(json.loads, answers):
            text += answer.get("text") or ""
            if "exit" in answer:
                return text, answer["left_out"]
    return text, None


@case
def a_model_is_asked_while_it_learns(world):
    """--ask: its answer as it came, and after the last round, in the run's lines and among what is told of it; no log has it."""
    peer = world.founder()
    add_model(world, peer)
    data = world.file("text.txt", sentences(60_000))
    out = peer.run("train", "--model", "tiny", "--lora", "4", "--rate", "0.05", "--data", data, "--rounds", "4", "--inner-steps", "2",
                   "--context", "32", "--ask", "an unusual question 4711", "--ask", "another", "--json").out
    asked = [line["asked"] for line in map(json.loads, out.splitlines()) if "asked" in line]
    equal([a["question"] for a in asked[0]["answers"]], ["an unusual question 4711", "another"], "questions")
    equal((asked[0]["round"], asked[-1]["round"]), (0, 4), "first and last")
    equal(len({a["round"] for a in asked}), len(asked), "rounds, each told once")
    expect(asked[0]["answers"] != asked[-1]["answers"], "the run taught nothing")
    run = json.loads(out.splitlines()[0])["plan"]["run"]
    told = peer.show(run)["asked"]
    equal((told["answers"], told["before"]), (asked[-1]["answers"], asked[0]["answers"]), "what is told of the run")
    expect("unusual" not in peer.log(), "a question stands in the log")
    peer.run("train", "--model", "tiny", "--data", data, *["--ask", "more"] * 9, status=2)


@case
def questions_outlive_a_restart(world):
    """A peer that was killed goes on asking: what the model said first stays, what it says after the last round joins it."""
    peer = world.founder()
    add_model(world, peer)
    run = teach(world, peer, "--rate", "0.05", "--ask", "an unusual question 4711", rounds=40)
    first = until(lambda: peer.show(run)["asked"], "it was asked")
    peer.kill()
    peer.up()
    wait_for_round([peer], run, 40)
    told = until(lambda: next((a for a in [peer.show(run)["asked"]] if a and a["round"] == 40), None), "it was asked after the last round")
    equal((told["before"], told["answers"][0]["question"]), (first.get("before", first["answers"]), "an unusual question 4711"), "what is told")
    until(lambda: not os.path.exists(os.path.join(peer.home, "runs", run, "asks")), "nothing is left to be asked")


@case
def what_was_learned_is_told_in_words(world):
    """Of the held-out answers, how many became likelier, and the one that did most, as it stands in the text."""
    peer = world.founder()
    add_model(world, peer)
    answers = [f"it is {word}" for word in ("here", "there", "then", "thin")]
    talks = [{"messages": [{"role": "user", "content": f"{n}?"}, {"role": "assistant", "content": answers[n % 4]}]} for n in range(400)]
    data = world.file("talks.jsonl", "\n".join(map(json.dumps, talks)))
    out = peer.run("train", "--model", "tiny", "--lora", "4", "--rate", "0.05", "--data", data, "--rounds", "8", "--inner-steps", "4",
                   "--context", "128", "--json").out
    learned = [line["learned"] for line in map(json.loads, out.splitlines()) if "learned" in line]
    last = learned[-1]
    expect(0 < last["likelier"] <= last["answers"] and last["times"] > 1, f"nothing became likelier: {last}")
    expect(last["most"] in answers, f"no answer of the text: {last}")
    equal(peer.show(json.loads(out.splitlines()[0])["plan"]["run"])["learned"], last, "what is told of the run")


@case
def a_lesson_is_tested(world):
    """A short table is learned; questions in other words test it, before and after; a page of 40 words is learned, too."""
    peer = world.founder()
    add_model(world, peer)
    answers = [f"it is {word}" for word in ("here", "there", "thin")]
    talks = [{"question": f"{'abc'[n % 3] * 3} {n}?", "answer": answers[n % 3]} for n in range(60)]
    data = world.file("talks.jsonl", "\n".join(map(json.dumps, talks)))
    words = ("train", "--model", "tiny", "--full", "--rate", "0.01", "--context", "64", "--audits", "0")
    lines = [json.loads(line) for line in peer.run(*words, "--data", data, "--rounds", "30", "--json").out.splitlines()]
    tested = [line["tested"] for line in lines if "tested" in line and "state" not in line][-1]
    equal((tested["questions"], tested["before"], len(tested["answers"])), (7, 0, 7), "test questions")
    expect(tested["right"] > 0, f"no answer was learned: {tested}")
    equal((lines[-1]["state"], lines[-1]["tested"]), ("done", tested), "the end")
    equal(peer.show(lines[-1]["run"])["tested"], tested, "what is told of the run")
    told = peer.run(*words, "--data", world.file("rules.txt", sentences(200)), "--rounds", "1").out
    expect("no question tested" in told, f"it isn't told that nothing is measured: {told}")
    told = peer.run(*words, "--data", data, "--no-general", "--rounds", "1").out
    expect("of your 7 test questions" in told, f"without general answers, it isn't tested: {told}")
    peer.run("data", "add", data, "--name", "talks")
    short = ("train", "--model", "tiny", "--lora", "4", "--context", "64", "--audits", "0", "--rounds", "1", "--json", "--data")
    steps = [json.loads(peer.run(*short, text).out.splitlines()[0])["plan"]["inner_steps"] for text in (data, "name:talks")]
    equal(steps, [30, 30], "steps a round for a short text, from a file and by its name")
    long = world.file("long.jsonl", "\n".join(json.dumps({**talk, "answer": talk["answer"] * 12}) for talk in talks))
    end = json.loads(peer.run(*words, "--data", long, "--rounds", "1", "--json").out.splitlines()[-1])
    expect(max(len(a["before"]) for a in end["tested"]["answers"]) > 60, "long answers are cut off before they can be right")


@case
def a_lesson_at_rest_keeps_its_result(world):
    """A lesson that ended because it had learned is still done, with its test questions, when it is read back."""
    peer = world.founder()
    add_model(world, peer)
    talks = [{"question": f"{'abc'[n % 3] * 3} {n}?", "answer": f"it is {('here', 'there', 'thin')[n % 3]}"} for n in range(2400)]
    words = ("train", "--model", "tiny", "--full", "--rate", "0.01", "--context", "64", "--audits", "0", "--data",
             world.file("talks.jsonl", "\n".join(map(json.dumps, talks))))
    end = json.loads(peer.run(*words, "--json").out.splitlines()[-1])
    peer.run(*words, "--rounds", "1")
    until(lambda: os.path.exists(os.path.join(peer.home, "runs", end["run"], "ended")), "it rests")
    peer.run("down")
    peer.up("--cpus", "1")
    told = peer.show(end["run"])
    equal((told["state"], told["tested"]), ("done", end["tested"]), "what is told of it")


@case
def a_short_private_text_replays(world):
    """Its tokens are made again after a restart: they are those that were learned."""
    peer = world.founder()
    add_model(world, peer)
    talks = [{"question": f"{'abc'[n % 3] * 3} {n}?", "answer": f"it is {('here', 'there', 'thin')[n % 3]}"} for n in range(150)]
    peer.run("data", "add", world.file("talks.jsonl", "\n".join(map(json.dumps, talks))), "--name", "club", "--private")
    run = peer.json("train", "--model", "tiny", "--lora", "4", "--context", "32", "--data", "club", "--audits", "0", "--rounds", "2",
                    "--inner-steps", "2", "--detach")["run"]
    wait_for_round([peer], run, 2)
    peer.run("down")
    peer.up("--cpus", "1")
    equal(peer.json("runs", "verify", run)["equal"], True, "replay")


@case
def a_lesson_ends_when_it_is_learned(world):
    """Without --rounds its maker ends it early; both members stop and call it done, and the maker answers with its model."""
    peer = world.founder()
    other = world.member("p2", peer)
    add_model(world, peer)
    talks = [{"question": f"{'abc'[n % 3] * 3} {n}?", "answer": f"it is {('here', 'there', 'thin')[n % 3]}"} for n in range(2400)]
    data = world.file("talks.jsonl", "\n".join(map(json.dumps, talks)))
    out = peer.run("train", "--model", "tiny", "--full", "--rate", "0.01", "--context", "64", "--audits", "0", "--data", data, "--json").out
    plan, end = json.loads(out.splitlines()[0])["plan"], json.loads(out.splitlines()[-1])
    expect(end["state"] == "done" and 0 < end["round"] < plan["rounds"], f"it ended with {end}, planned: {plan}")
    equal(end["tested"]["right"] > 0, True, "it has learned something")
    equal([run["state"] for run in peer.json("runs", "ls")["runs"]], ["done"], "its maker's list")
    until(lambda: other.show(plan["run"])["state"] == "done", "the other member knows that it has learned enough")
    known = next(a["question"] for a in end["tested"]["answers"] if a["right"])
    said = peer.run("chat", "--model", end["run"], "--no-search", "--prompt", known, "--temperature", "0", "--max-tokens", "9")
    expect(said.out.startswith("it is"), f"its answer: {said.out!r}, {said.err!r}, after {end}")


@case
def a_model_goes_on_with_a_text(world):
    """The same seed writes the same text, a stop ends it, and nothing that is said stands in the log."""
    peer = world.founder()
    add_model(world, peer)
    said = "an unusual question 4711"
    ask = ("generate", "--model", "tiny", "--prompt", said, "--max-tokens", "40", "--seed", "5")
    whole = peer.run(*ask).out
    equal(peer.run(*ask).out, whole, "the same again")
    expect(whole.startswith(said) and len(whole) > len(said) + 8, whole)
    letter = next(c for c in whole[len(said) + 4:] if c.isascii() and c.isprintable())
    stopped = peer.run(*ask, "--stop", letter).out
    before = (said + whole[len(said):].split(letter)[0]).rstrip("\ufffd")  # an answer never ends with half a letter
    equal(stopped.rstrip("\n"), before, "what comes before a stop")
    expect("unusual" not in peer.log(), "the log holds what was asked")
    # 256 tokens are all that it reads: of a longer talk the first questions go, with their answers.
    talk = [{"role": "system", "content": "Be brief."}] + [
        {"role": role, "content": f"{number} and some more words"} for number in range(12) for role in ("user", "assistant")]
    long = peer.run("chat", "--model", "tiny", "--prompt", "Kalo " * 400, status=None)
    expect("and the model's context length is" in long.err, f"a question that is too long: {long.err}")
    text, gone = answer_to(peer, talk[:-1])
    expect(gone > 0 and gone % 2 == 0, f"messages left out: {gone}")
    equal(answer_to(peer, talk[:1] + talk[gone + 1:-1]), (text, 0), "the answer to what was left of the talk")


@case
def answers_are_drawn_as_the_makers_say(world):
    """A file that says temperature 0 gives one text for all seeds; with one that says nothing they differ."""
    peer = world.founder()
    add_model(world, peer, "cold", sampling={"temp": 0.0})
    add_model(world, peer, "warm")

    def texts(model, *more):
        return {peer.run("generate", "--model", model, "--prompt", "the", "--max-tokens", "24", "--seed", str(seed), *more).out
                for seed in range(4)}

    equal(len(texts("cold")), 1, "texts of the model whose makers want the likeliest")
    equal(len(texts("cold", "--temperature", "2")), 4, "texts of the same where the caller says otherwise")
    equal(len(texts("warm")), 4, "texts of a model that says nothing")


def refuses(world, command, path, text):
    """The command leaves what is at `path`, and says why; with --replace it doesn't."""
    before = {name: open(name, "rb").read() for name in files_in(world.path(path))}
    refused = command(path, status=4)
    expect("--replace" in refused.err and text in refused.err, f"{path}: {refused.err}")
    equal({name: open(name, "rb").read() for name in files_in(world.path(path))}, before, f"{path} after a refusal")
    command(path, "--replace")


def files_in(path):
    return [path] if os.path.isfile(path) else [os.path.join(path, name) for name in sorted(os.listdir(path))]


@case
def an_export_replaces_nothing_else(world):
    """A file or a folder that holds something else stays unless --replace is given; an earlier export of the same run doesn't."""
    peer = world.founder()
    add_model(world, peer)
    runs = [teach(world, peer, "--name", name, rounds=1) for name in ("one", "other")]
    until(lambda: all(peer.closed(run).get("state") == "done" for run in runs), "they are taught")

    def export(name, form):
        return lambda path, *more, status=0: peer.run("model", "export", name, "--as", form, "-o", path, *more, status=status)

    for form, written in (("gguf", None), ("safetensors", "model.safetensors"), ("peft", "adapter_model.safetensors")):
        export("one", form)(form)
        export("one", form)(form)
        refuses(world, export("other", form), form, "another model")
        expect(runs[1].encode() in open(world.path(form, written) if written else world.path(form), "rb").read(), f"{form} names no run")
    # What transformers would follow beside a whole model.
    os.rename(world.path("peft"), world.path("both"))
    world.file("both/README.md", "mine")
    refuses(world, export("other", "safetensors"), "both", "adapter_")
    equal(sorted(os.listdir(world.path("both"))), ["README.md", "config.json", "model.safetensors", "tokenizer.json", "tokenizer_config.json"], "files")
    # A model as it came is the same again, and nothing else.
    for form in ("gguf", "safetensors"):
        export("tiny", form)(f"came-{form}")
        export("tiny", form)(f"came-{form}")
        refuses(world, export("one", form), f"came-{form}", "another model")
        refuses(world, export("tiny", form), f"came-{form}", "another model")
    world.file("letter.txt", "Dear Anna")
    refuses(world, export("one", "gguf"), "letter.txt", "isn't a model")
    world.file("empty", "")
    export("one", "gguf")("empty")
    os.mkfifo(world.path("pipe"))
    with open(world.path("read"), "wb") as read, subprocess.Popen(["cat", world.path("pipe")], stdout=read):
        export("one", "gguf")("pipe")
    equal(open(world.path("read"), "rb").read(), open(world.path("empty"), "rb").read(), "what comes through a pipe")
    os.mkdir(world.path("notes"))
    world.file("notes/thoughts", "mine")
    export("one", "peft")("notes")  # nothing in it that a program would take for a model's
    expect(os.path.exists(world.path("notes/thoughts")), "a file in the folder is gone")


@case
def an_export_that_nobody_reads(world):
    """It holds nobody up: the peer answers meanwhile, and stops when it is told to."""
    peer = world.founder()
    add_model(world, peer, width=256, inner=1024, layers=4)  # more than the command and the pipes hold
    os.mkfifo(world.path("out.gguf.part"))
    unread = os.open(world.path("out.gguf.part"), os.O_RDONLY | os.O_NONBLOCK)
    command = world.start("--home", peer.home, "model", "export", "tiny", "-o", world.path("out.gguf"))
    until(lambda: select.select([unread], [], [], 0)[0], "it writes")
    peer.run("generate", "--model", "tiny", "--prompt", "Kalo", "--max-tokens", "4")
    peer.run("down")
    expect(command.poll() is None, "the export didn't wait")
    os.close(unread)


def tokens_of(word):
    """As the tiny model has them, where none of its merges is in the word."""
    return b"".join(struct.pack("<I", 3 + letter) for letter in word)


@case
def texts_stay_at_home(world):
    """Two peers teach a model, each with a text of its own; no word of one is found at the other, nor at a third that has
    none, which says so; who learned from a text replays its part, and nobody else."""
    anna = world.founder("anna")
    ben, carl = (world.member(name, anna) for name in ("ben", "carl"))
    until(lambda: all(len(p.states()) == 3 and set(p.states().values()) == {"alive"} for p in (anna, ben, carl)), "they meet")
    add_model(world, anna)
    for peer, word, seed in ((anna, "Quittengelee", 1), (ben, "Schneckentempo", 2)):
        text = "".join(f"{word} {line}\n" for line in sentences(30_000, seed=seed).splitlines())
        told = peer.json("data", "add", world.file(f"{word}.txt", text), "--name", "letters", "--private")
        equal((told["name"], told["private"]), ("letters", True), "what is kept")
    run = anna.json("train", "--model", "tiny", "--lora", "4", "--data", "letters", "--rounds", "5000", "--inner-steps", "2",
                    "--context", "32", "--deadline", "0s", "--detach")["run"]  # nobody is too late
    equal((anna.show(run)["private"], anna.show(run)["data"]), ("letters", None), "what the run says of its data")
    until(lambda: "no private text" in ((carl.closed(run) or {}).get("waiting") or {}).get("cause", ""), "carl says why")
    wait_for_round([anna, ben], run, 4)
    anna.run("runs", "cancel", run)
    until(lambda: all(p.closed(run).get("state") == "cancelled" for p in (anna, ben)), "it ends")
    commits = max((anna.show(run, number)["commits"] for number in (2, 3, 4)), key=len)  # of one whom nobody took for dead
    equal(sorted(c["peer"] for c in commits), ["anna", "ben"], "who trained")
    equal(len({c["text"]["root"] for c in commits}), 2, "what binds their texts")
    expect(all(c["text"]["windows"] > 0 for c in commits), f"nobody told a held-out loss: {commits}")
    equal(ben.json("runs", "verify", run)["peer"], "ben", "a replay of one's own part")
    slot = next(c["slot"] for c in commits if c["peer"] == "ben")
    refused = anna.run("runs", "verify", run, "--slot", str(slot), status=2)
    expect("only ben can replay" in refused.err, refused.err)
    for peer, own, others in ((anna, b"Quittengelee", [b"Schneckentempo"]), (ben, b"Schneckentempo", [b"Quittengelee"]),
                              (carl, None, [b"Quittengelee", b"Schneckentempo"])):
        expect(own is None or files_with(peer.home, own), "its own text is gone")
        for word in others:
            expect(not files_with(peer.home, word) and not files_with(peer.home, tokens_of(word)), f"{word!r} lies in {peer.home}")
    expect(not files_with(anna.home, tokens_of(b"Quittengelee")), "tokens lie on the disk")
    anna.run("train", "--model", "tiny", "--data", world.path("Quittengelee.txt"), "--rounds", "5000", "--detach")
    until(lambda: files_with(anna.home, tokens_of(b"Quittengelee")), "those of a text for all are found in this way")
