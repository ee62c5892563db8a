"""Training: the same parameters everywhere, the same trajectory whatever computes it, an even load."""
import json
import os
import signal

from harness import (GUARD, Skipped, case, equal, expect, free_port, hashes, next_line, sentences, tiny_run,
                     trained_by_all, until, wait_for_round)
from support.records import credits_agree

COVERS = ("runs/train", "runs/train/update", "hip/math", "llm/jobs/train", "llm/node/train", "gossip/reduce", "hip")
MAIN_CASES = ("four_peers_train", "a_wrong_update_is_named", "the_plan_names_the_profile")


def judges(world, peers, run, text):
    """Files that are read by the model: the held-out text has the loss that the run's members found."""
    held = text[-(len(text) // 10):]
    ask = ("task", "run", "--json", "--each", "held*.txt", "--", "mycel", "evaluate", run, "{}")

    def evaluate():
        return [json.loads(line) for line in peers[0].run(*ask).out.splitlines()]

    world.file("held.txt", held)
    best = min(r["val_loss"] for r in (peers[0].show(run, k) for k in range(1, 13)) if r["val_loss"] is not None)
    loss = evaluate()[-1]["total"]["loss"]
    expect(abs(loss - best) < 1e-9, f"loss {loss}, the run's own is {best}")
    for k in range(6):
        world.file(f"held{k}.txt", held[k * 700:][:500 + k])
    told = evaluate()
    parts = [r["found"] for r in told if "found" in r]
    mean = sum(p["loss"] * p["tokens"] for p in parts) / sum(p["tokens"] for p in parts)
    expect(len(parts) == 7 and abs(told[-1]["total"]["loss"] - mean) < 1e-9, f"the mean is {mean}: {told}")
    equal(evaluate()[-1], told[-1], "the same again, by whomever")


@case
def four_peers_train(world):
    """Each closed round has one params_hash on every peer; verify says equal; generate writes the same on two peers."""
    peers = world.lab(4)
    letters = sentences(80_000)  # so short, beside rounds of 24 steps, that all of the held-out part is read
    run = tiny_run(world, peers[0], 12, steps=24, text=letters)
    wait_for_round(peers, run, 12)
    for peer in peers:
        until(lambda p=peer: p.show(run)["state"] == "done", "the run is done")
    rounds = range(1, 13)
    first = hashes(peers[0], run, rounds)
    equal(len(set(first)), 12, "distinct hashes")
    for peer in peers[1:]:
        equal(hashes(peer, run, rounds), first, "hashes of the rounds")
    for r in rounds:
        shown = peers[3].show(run, r)
        equal(len({c["slot"] for c in shown["commits"]}), shown["peers"], f"commits of round {r}, each once")
    newest = peers[0].show(run)
    expect(newest["val_loss"] < 5.0, f"held-out loss {newest['val_loss']} after training, 5.5 before")
    verdict = peers[2].json("runs", "verify", run, "--round", "11")
    equal(verdict["equal"], True, "replay of round 11")
    words = ("generate", "--run", run, "--prompt", "Ka", "--max-tokens", "60", "--seed", "3")
    text = peers[0].run(*words).out
    expect(len(text) > 30 and text.startswith("Ka"), f"generated {text!r}")
    equal(peers[3].run(*words).out, text, "text of another peer with the same seed")
    listed = peers[1].json("runs")["runs"]
    equal([(r["id"], r["state"], r["round"]) for r in listed], [(run, "done", 12)], "runs")
    judges(world, peers, run, letters)


@case
def the_same_training_again(world):
    """The same training started again at once is a run of its own; `runs` has the newest last, also after a restart."""
    peer = world.founder()
    started = [tiny_run(world, peer, 1, steps=1) for _ in range(5)]
    equal(len(set(started)), 5, "runs")

    def listed():
        return [run["id"] for run in peer.json("runs")["runs"]]

    equal(listed(), started, "runs in their order")
    until(lambda: peer.show(started[-1])["state"] == "done", "the last run is done")
    equal(peer.json("trace")["run"], started[-1], "the run of `trace`")
    peer.run("down")
    peer.up("--cpus", "1")
    equal(listed(), started, "runs in their order after a restart")


@case
def bytes_of_a_run(world):
    """What a peer sent for a run is that run's: it stays when the next one trains."""
    peers = world.lab(2)

    def sent_for(run):
        until(lambda: all(p.show(run)["state"] == "done" for p in peers), "the run is done")
        return peers[0].show(run)["bytes_sent"]

    first = trained_by_all(peers, lambda: tiny_run(world, peers[0], 4, "--deadline", "0s", steps=1), 4)
    before = sent_for(first)
    second = sent_for(trained_by_all(peers, lambda: tiny_run(world, peers[0], 4, "--deadline", "0s", seed=2, steps=1), 4))
    expect(0.5 < second / before < 2, f"{before} and {second} bytes for runs of one size")
    after = sent_for(first)  # its last words may have gone out meanwhile
    expect(after < before + second / 2, f"{before} bytes for the first run, and {after} after the second, which took {second}")


@case
def train_prints_and_detaches(world):
    """Plan, baselines, a line a round; Ctrl-C leaves the run going with 130; watch follows it to its end."""
    peers = world.lab(2)
    data, model = world.file("t.txt", sentences(100_000)), world.file("m.model", "preset = small\nlayers = 1\nwidth = 32\nheads = 2\ninner = 32\n")
    process = world.start("--home", peers[0].home, "train", "--data", data, "--model", model, "--rounds", "100000", "--inner-steps", "2")
    lines = []

    def next_rows():
        lines.append(next_line(process.stdout))
        return any(line.split()[:1] == ["3"] for line in lines) or not lines[-1]

    until(next_rows, "three rounds are printed", every=0)
    process.send_signal(signal.SIGINT)
    equal(process.wait(timeout=GUARD), 130, "exit status after an interrupt")
    text = "".join(lines)
    for word in ("run ", "plan ", "trigram", "ROUND", "VAL LOSS", "ETA"):
        expect(word in text, f"no '{word}' in\n{text}")
    expect(all(len(line.rstrip("\n")) <= 80 for line in lines), "lines are wider than 80 columns")
    run = peers[1].json("runs")["runs"][0]["id"]
    expect("runs watch" in process.stderr.read(), "the interrupt doesn't say how to see the run again")
    equal(peers[0].json("runs", "pause", run)["id"], run, "paused run")
    until(lambda: peers[1].show(run)["state"] == "paused", "the run is paused on the other peer")
    peers[1].run("runs", "resume", run)
    until(lambda: peers[0].show(run)["state"] == "running", "the run goes on")
    peers[0].run("runs", "cancel", run)
    until(lambda: peers[1].show(run)["state"] == "cancelled", "the run is cancelled on the other peer")
    again = tiny_run(world, peers[0], 20)
    until(lambda: peers[1].closed(again), "the other peer knows the next one")
    done = peers[1].run("runs", "watch", again[:8])
    expect("done" in done.out, "the run isn't done at the end of watch")


@case
def same_seed_same_bits(world):
    """The trajectory is the same with other keys, other thread counts and each instruction set this CPU has."""
    with open("/proc/cpuinfo") as info:
        flags = info.read()
    text = sentences(120_000)
    wanted, missing = None, []
    for isa, cpus, needs in (("portable", 1, None), ("avx2", 2, " avx2 "), ("avx512", 3, " avx512bw ")):
        if needs and needs not in flags:
            missing.append(isa)
            continue
        env = {"MYCEL_ISA": isa}
        folder = world.path(isa)
        cpus = min(cpus, len(os.sched_getaffinity(0)))
        result = world.run("--home", folder, "lab", "up", "3", "--cpus", str(cpus), "--json", env=env)
        equal(result.status, 0, f"lab up with {isa}: {result.err}")
        peers = [world.peer(f"{isa}/lab/{k}") for k in (1, 2, 3)]
        equal(peers[0].json("version", env=env)["kernels"], isa, "kernels in use")
        run = trained_by_all(peers, lambda p=peers: tiny_run(world, p[0], 6, "--deadline", "0s", seed=7, text=text), 6)  # nobody is too late
        got = hashes(peers[1], run, range(1, 7))
        world.run("--home", folder, "lab", "down")
        wanted = wanted or got
        equal(got, wanted, f"trajectory with {isa} on {cpus} threads")
    if missing:
        raise Skipped(f"this CPU has no {' and no '.join(missing)}; the others agree")


@case
def no_hidden_leader(world):
    """Over 30 rounds without faults the busiest peer moves at most 1.3 times the mean of bulk bytes."""
    peers = world.lab(4)
    run = tiny_run(world, peers[0], 100_000, "--deadline", "0s")

    def moved():
        """Bytes of each, while the run rests: it doesn't go on between two looks."""
        peers[0].run("runs", "pause", run)
        until(lambda: all(p.closed(run).get("state") == "paused" for p in peers), "the run rests")
        states = [peer.json("status", status=None) for peer in peers]
        return [state["bulk_tx_bytes"] + state["bulk_rx_bytes"] for state in states]

    def moved_in_rounds():
        """What each moved in 30 rounds that all trained: who was taken for dead fetches what it has missed."""
        before = moved()
        begin = max(peer.round(run) for peer in peers)
        peers[0].run("runs", "resume", run)
        wait_for_round(peers, run, begin + 30)
        since = [b - a for a, b in zip(before, moved(), strict=True)]
        rounds = range(begin + 1, peers[0].round(run) + 1)
        return all(peers[0].closed(run, round=r).get("peers") == 4 for r in rounds) and since

    # Data and first parameters are fetched before round 2 closes: state fetches are apart.
    wait_for_round(peers, run, 2)
    moved_since = until(moved_in_rounds, "30 rounds without a fault", guard=4 * GUARD)
    mean = sum(moved_since) / 4
    expect(mean > 0, "no bulk bytes are counted")
    expect(max(moved_since) <= 1.3 * mean, f"busiest over mean is {max(moved_since) / mean:.2f}: {moved_since}")


@case
def a_wrong_update_is_named(world):
    """A trainer whose update is wrong by one in one element is caught by replay, and the tensor is named."""
    peers = world.lab(3)
    peers[2].run("down")
    peers[2].up(env={"MYCEL_FAULT": "update"})
    until(lambda: peers[0].json("status", status=None)["peers_up"] == 2, "all three are up")
    run = trained_by_all(peers, lambda: tiny_run(world, peers[0], 4, "--deadline", "0s"), 4)
    slots = {m["id"]: m["slot"] for m in peers[0].show(run)["slots"]}
    liar = peers[2].json("status")["id"]
    verdict = peers[0].json("runs", "verify", run, "--round", "4", "--slot", str(slots[liar]), status=6)
    equal(verdict["equal"], False, "replay of a wrong update")
    equal(verdict["tensor"], "layers.0.attention_out", "the tensor that differs")
    honest = peers[1].json("status")["id"]
    equal(peers[0].json("runs", "verify", run, "--round", "4", "--slot", str(slots[honest]))["equal"], True,
          "replay of an honest update")


@case
def the_mesh_finds_wrong_work(world):
    """Members check each other in half of their rounds: who trains wrongly is named by all, leaves the run, and isn't credited."""
    peers = world.lab(3)
    peers[2].run("down")
    peers[2].up(env={"MYCEL_FAULT": "update"})
    until(lambda: peers[0].json("status", status=None)["peers_up"] == 2, "all three are up")
    run = tiny_run(world, peers[0], 100_000, "--audits", "50", "--deadline", "0s", steps=1)
    for peer in peers[:2]:
        until(lambda p=peer: p.closed(run).get("liars"), "the wrong trainer is named")
    wrong = peers[2].json("status")["id"]
    for peer in peers[:2]:
        equal([(liar["id"], liar["what"]) for liar in peer.closed(run)["liars"]], [(wrong, "computed otherwise than a quorum")],
              "whom the mesh names")
    until(lambda: len(peers[0].closed(run)["slots"]) == 2, "it leaves the run")
    begun = peers[0].round(run)
    wait_for_round(peers[:2], run, begun + 3)
    story = peers[0].json("record", "show", run)
    equal([(w["what"], w["id"]) for w in story["wrong"]], [("unit", wrong)], "what the record says")
    first, slot = story["wrong"][0]["round"], story["wrong"][0]["slot"]
    folder, proof = world.path("record"), world.path("proof")
    peers[0].run("record", "export", run, "-o", folder, "--no-objects")
    equal(world.run("record", "verify", folder, f"{first}/{(slot + 1) % 3}", "--proof", proof).status, 1, "exit for honest work")
    world.run("record", "verify", folder, f"{first}/{slot}", "--proof", proof).good()
    shown = world.run("record", "verify", proof, "--json").good().json
    equal((shown["id"], shown["judges"]), (wrong, 2), "whom the proof accuses, and how many computed otherwise")
    with open(proof, "r+b") as file:
        file.seek(-9, os.SEEK_END)
        file.write(b"forged")
    equal(world.run("record", "verify", proof).status, 6, "exit where a member's word is forged")
    summed = min(r["round"] for r in story["history"] for u in r["units"] if u["id"] == wrong)
    equal([r["from_wrong"] for r in story["history"]], [r["round"] >= summed for r in story["history"]],
          "rounds that descend from its first update")
    peers[0].run("runs", "cancel", run)
    until(lambda: all(p.closed(run).get("state") == "cancelled" for p in peers[:2]), "the run ends")
    peers[0].run("record", "export", run, "-o", world.path("all"), "--no-objects")
    table = {m["id"]: m["gave"]["training"] + m["own"]["training"] for m in credits_agree(peers[:2], [world.path("all")])["members"]}
    equal((table.get(wrong, 0), table[peers[1].json("status")["id"]] > 0), (0, True),
          "credit of the wrong and an honest trainer")


@case
def members_may_lie(world):
    """Where members may lie, one of four that sums falsely changes nothing; too large a model is refused."""
    first = world.peer("p1")
    first.run("init", "test", "--name", "p1", "--listen", f"127.0.0.1:{free_port()}", "--fault-model", "byzantine")
    first.up("--cpus", "1")
    peers = [first] + [world.member(name, first) for name in ("p2", "p3")]
    liar = world.member("p4", first)

    def all_up():
        until(lambda: all(p.json("status", status=None)["peers_up"] == 3 for p in [*peers, liar]), "all four are up")

    def trained(fault):
        liar.run("down")
        liar.up("--cpus", "1", env={"MYCEL_FAULT": fault})
        all_up()
        run = tiny_run(world, first, 3, "--deadline", "0s")  # nobody is too late
        wait_for_round(peers, run, 3)
        return [hashes(peer, run, range(1, 4)) for peer in peers]

    all_up()
    equal(first.json("status")["fault_model"], "byzantine", "fault model")
    world.file("text.txt", sentences(20_000))
    # 19 (4 * 768^2 + 3 * 768 * 2304 + 2 * 768) + 256 * 768 + 768 parameters, a byte each, to three others
    large = world.file("large.model", "layers = 19\nwidth = 768\nheads = 12\ninner = 2304\ncontext = 32\nbatch = 1\ntied = yes\n")
    refused = first.run("train", "--data", world.path("text.txt"), "--model", large, status=4)
    expect("each of the 4 would send 438 MB to the others in a round" in refused.err, refused.err)
    false, right = trained("sum"), trained("")
    equal(false, right, "parameters beside false sums, and without")


@case
def a_fast_run_is_not_verified(world):
    """A run of profile fast-bf16 trains, is another run than the same in repro-fp32, and verify refuses it with the reason."""
    peers = world.lab(2)
    run = tiny_run(world, peers[0], 3, "--profile", "fast-bf16")
    wait_for_round(peers, run, 3)
    same = tiny_run(world, peers[0], 3)
    wait_for_round(peers, same, 3)
    equal([peers[1].show(r)["profile"] for r in (run, same)], ["fast-bf16", "repro-fp32"], "profiles")
    expect(peers[1].show(run)["spec"]["kernel_spec"] != peers[1].show(same)["spec"]["kernel_spec"], "one spec for both profiles")
    refused = peers[1].run("runs", "verify", run, status=2)
    expect("fast-bf16 cannot be replayed" in refused.err, refused.err)
    equal(peers[1].json("runs", "verify", same)["equal"], True, "replay of the run in repro-fp32")
    refused = peers[0].run("train", "--data", world.path("text.txt"), "--profile", "fast", status=2)
    expect("repro-fp32|fast-bf16" in refused.err, refused.err)


@case
def the_plan_names_the_profile(world):
    """New runs take repro-int8 and replay on another peer. A seed alone keeps repro-fp32, and the plan says so."""
    peers = world.lab(2)
    shape = world.file("shape.txt", b"layers = 1\nwidth = 16\nheads = 2\ninner = 24\ncontext = 16\nbatch = 2\n")
    words = ["train", "--data", world.file("text.txt", sentences(20_000)), "--model", shape, "--rounds", "2"]
    choices = [(("--audits", "0"), "repro-int8"), (("--seed", "1"), "repro-fp32"),
               (("--seed", "1", "--keep-defaults"), "repro-int8"),
               (("--seed", "2", "--profile", "repro-int8"), "repro-int8")]
    for number, (more, profile) in enumerate(choices):
        said = " ".join(peers[0].run(*words, *more, "--name", f"run{number}").out.split())
        expect(f"profile {profile}" in said, said)
        equal("with Muon" in said, number in (0, 2), f"the optimizer in: {said}")
        equal("the faster profile repro-int8" in said, profile == "repro-fp32", f"the seed's note in: {said}")
        wait_for_round(peers, f"run{number}", 2)
        equal(peers[1].show(f"run{number}")["profile"], profile, "the run's profile")
        equal(peers[1].json("runs", "verify", f"run{number}")["equal"], True, f"a replay in {profile}")


@case
def a_long_context_fits_only_in_int8(world):
    """repro-fp32 keeps attention's probabilities, 268 MB here. Its refusal names the profile that doesn't."""
    peer = world.peer("small")
    peer.run("init", "alone")
    peer.up("--memory", "64MB")
    shape = world.file("shape.txt", b"layers = 1\nwidth = 16\nheads = 4\ninner = 24\ncontext = 4096\nbatch = 1\n")
    words = ["train", "--data", world.file("text.txt", sentences(100_000)), "--model", shape, "--rounds", "1",
             "--inner-steps", "1"]
    refused = peer.run(*words, "--profile", "repro-fp32", status=1)
    expect("--profile repro-int8 would fit" in refused.err, refused.err)
    expect("done after round 1" in peer.run(*words, "--profile", "repro-int8").out, "the run in repro-int8 ends")
