"""Public runs that grow: vouched guests, mirrors, shards, continuation, and what keeps them sound."""

import functools
import glob
import http.server
import os
import subprocess
import threading

from harness import GUARD, ROOT, TINY_MODEL, Peer, World, case, equal, expect, sentences, until
from public.meshes import found, guest, link_of
from support.council import vote
from support.records import SMALLEST, ended, follow, verify

COVERS = ("llm/node/public", "runs/train/public", "node/council", "core/mirrors.c", "llm/model/data_shards.c")
MAIN_CASES = ()
GATE_CASES = ("a_public_run_continues_another_by_its_votes",)
AWAKE = ("--rest", "never")
SHARD = 16 << 20


def decide(stewards: list[Peer], *words: str) -> None:
    vote(stewards[:3], stewards[0].json("council", "propose", *words)["id"], "yes")


def start(world: World, stewards: list[Peer], *flags: str, model: str = SMALLEST, data: str = "") -> str:
    text = ("--data", data or world.file("text.txt", sentences(50_000)))
    form = ("--model", world.file("own.model", model), "--inner-steps", "2", "--keep-defaults")
    proposed = stewards[0].json("train", *text, *form, *flags, "--propose")
    vote(stewards[:3], proposed["proposal"], "yes")
    return proposed["run"]


def await_end(peer: Peer, run: str, state: str = "done") -> dict:
    until(lambda: peer.closed(run).get("state") == state, lambda: f"the run is {state}: {peer.closed(run)}", guard=400)
    return peer.closed(run)


def standing(peer: Peer) -> dict:
    return (peer.ask("status") or {}).get("guest") or {}


def vouch(stewards: list[Peer], guests: list[Peer]) -> None:
    decide(stewards, "vouch", ",".join(f"owner{k}={g.json('status')['id']}" for k, g in enumerate(guests)))


def replays(world: World, steward: Peer, run: str) -> bool:
    steward.run("record", "export", run, "-o", run)
    return verify(world, run, "all", "--replay", "--json").good().json["replay"]["equal"]


@case
def twelve_vouched_guests_count(world: World) -> None:
    """One of them cheats and one leaves. Forty rounds sum 3.5 units each, replay with equal bits, and end with a
    lower loss than the stewards reach alone."""
    subprocess.run(["bash", "-c", ". build/setup.sh && setup_plays"], cwd=ROOT, check=True, timeout=GUARD)
    plays = os.path.join(ROOT, ".cache/data/plays-train.txt")
    stewards = found(world)
    pace = ("--rounds", "40", "--honest", "0")
    alone = await_end(stewards[0], start(world, stewards, *pace, "--deadline", "1s", model=TINY_MODEL, data=plays))
    guests = [guest(world, link_of(stewards[0]), f"g{k}", *AWAKE) for k in range(11)]
    guests.append(guest(world, link_of(stewards[0]), "cheat", *AWAKE, env={"MYCEL_FAULT": "cheat"}))
    for wrong in ("a={0},b={0}".format(guests[0].json("status")["id"]), f"a={stewards[1].json('status')['id']}"):
        stewards[0].run("council", "propose", "vouch", wrong, status=2)
    vouch(stewards, guests)
    run = start(world, stewards, *pace, "--deadline", "2s", model=TINY_MODEL, data=plays)
    until(lambda: stewards[0].round(run) >= 20, "half of the rounds close", guard=400)
    guests[0].run("down")
    together = await_end(stewards[0], run)
    units = [r["counted"] for r in together["history"] if r["counted"]]
    print(f"{sum(units) / 40:.2f} units a round; loss {together['val_loss']:.4f}, alone {alone['val_loss']:.4f}")
    expect(sum(units) >= 3.5 * 40, f"summed units: {units}")
    equal(together["public"]["guests"]["excluded"], 1, "excluded guests")
    expect(replays(world, stewards[0], run), "the bits of an honest replay")
    expect(together["val_loss"] < alone["val_loss"], f"losses: {together['val_loss']}, alone {alone['val_loss']}")


@case
def units_of_excluded_guests_leave_the_model(world: World) -> None:
    """All guests cheat alike. Their unit is summed, they are excluded later, and the run goes back by itself."""
    stewards = found(world)
    first = stewards[0]
    with open(world.file("text.txt", sentences(12_000)), "rb") as text:  # Only a request can ask for so few copies.
        plan = {"rounds": 1000, "inner_steps": 2, "deadline_s": 1, "honest": 6, "copies": 2, "propose": True}
        proposed = first.ask("train", file=text.fileno(), plain=True, model_text=SMALLEST, **plan)
    run = proposed["run"]
    vote(stewards[:3], proposed["proposal"], "yes")

    def wrong_rounds() -> list[dict]:
        return [r for r in first.closed(run).get("history", []) if r["counted"] > 1]

    for batch in range(12):
        cheats = [guest(world, link_of(first), f"c{batch}-{k}", *AWAKE, env={"MYCEL_FAULT": "cheat"}) for k in range(6)]
        until(lambda now=cheats: wrong_rounds() or all(standing(c).get("standing") == "excluded" for c in now), "a try")
        if wrong_rounds():
            break
    until(lambda: all(standing(c).get("standing") == "excluded" for c in cheats), "the cheats are excluded")
    decide(stewards, "end", run)
    await_end(first, run, "cancelled")
    expect(wrong_rounds() and all(r["void"] for r in wrong_rounds()), f"their rounds are void: {wrong_rounds()}")
    expect(replays(world, first, run), "the bits of an honest replay")


@case
def a_public_run_continues_another_by_its_votes(world: World) -> None:
    """Voters see the plan. Votes change rounds and deadline, and the next run begins with the first one's model."""
    stewards = found(world)
    first = stewards[0]
    first_run = start(world, stewards, "--rounds", "1000", "--honest", "1", "--deadline", "2s", "--name", "one")
    until(lambda: first.round(first_run) >= 0, "the run begins")
    decide(stewards, "deadline", "one", "1s")
    decide(stewards, "rounds", "one", "2")
    parent = await_end(first, first_run)
    equal(parent["public"]["plan"]["deadline_s"], 1, "the deadline after the vote")

    more = ("train", "--from", "one", "--data", world.file("more.txt", sentences(20_000, 2)), "--rounds", "1")
    more += ("--honest", "1", "--deadline", "1s", "--source", "made-up sentences", "--licence", "CC0-1.0")
    plan = first.run(*more, "--dry-run").out
    expect("made-up sentences" in plan and "CC0-1.0" in plan and first_run[:8] in plan, plan)
    proposed = first.json(*more, "--propose")
    until(lambda: "CC0-1.0" in stewards[1].run("council", "ls").out, "a voter sees the plan")
    vote(stewards[:3], proposed["proposal"], "yes")
    child = await_end(first, proposed["run"])
    expect(child["history"][0]["loss"] < parent["history"][0]["loss"], "it begins where its parent has ended")
    expect(replays(world, first, proposed["run"]), "the bits of an honest replay")
    expect(first_run in world.run("record", "show", proposed["run"], "--json").good().out, "the record's parent")


@case
def a_run_ends_before_its_first_round(world: World) -> None:
    """A vote ends a run that waits for another, and that one never trains."""
    stewards = found(world)
    pace = ("--rounds", "1000", "--honest", "1", "--deadline", "1s")
    running, waiting = (start(world, stewards, *pace, "--name", name) for name in ("running", "waiting"))
    until(lambda: stewards[0].closed(waiting).get("state"), "the second run is adopted")
    decide(stewards, "rounds", waiting, "2000")
    decide(stewards, "end", waiting)
    equal(sum(r["counted"] for r in await_end(stewards[0], waiting, "cancelled")["history"]), 0, "its summed units")
    equal(stewards[0].closed(running)["state"], "running", "the other run")


@case
def a_lost_proposer_blocks_no_run(world: World) -> None:
    """The other three all have to sum the round that some of them trained before the vote ended its run."""
    *stewards, proposer = found(world)
    pace = ("--rounds", "1000", "--honest", "1", "--deadline", "1s")
    data = ("--data", world.file("other.txt", sentences(9000, 3)), "--model", world.file("own.model", SMALLEST))
    proposed = proposer.json("train", *data, *pace, "--propose")
    vote(stewards[:1], proposed["proposal"], "yes")
    proposer.kill()
    vote(stewards[1:], proposed["proposal"], "yes")
    until(lambda: stewards[0].closed(proposed["run"]).get("state"), "the run is adopted")
    decide(stewards, "end", proposed["run"])
    await_end(stewards[0], proposed["run"], "cancelled")
    await_end(stewards[0], start(world, stewards, "--rounds", "2", *pace[2:]))


@case
def a_steward_without_the_memory_gives_no_yes(world: World) -> None:
    """Its vote fails with the cause, and isn't counted."""
    stewards = found(world)
    stewards[1].run("down")
    stewards[1].up("--cpus", "1", "--memory", "1MB")
    data = ("--data", world.file("text.txt", sentences(5000)), "--model", world.file("own.model", TINY_MODEL))
    proposal = stewards[0].json("train", *data, "--honest", "1", "--propose")["proposal"]
    until(lambda: "may use 1 MB" in stewards[1].run("council", "vote", proposal, "yes", status=None).err, "its refusal")
    equal(stewards[1].json("council", "ls")["proposals"][-1]["yes"], 0, "votes for the run")


@case
def a_steward_that_differs_is_named(world: World) -> None:
    """Its device spoils each unit. It computes the unit again before it signs, and all stewards tell of it."""
    stewards = found(world)
    stewards[3].run("down")
    stewards[3].up("--cpus", "1", env={"MYCEL_FAULT": "update"})
    run = start(world, stewards, "--rounds", "1000", "--honest", "1", "--deadline", "1s")
    until(lambda: stewards[0].round(run) >= 0, "the run begins")
    stewards[2].kill()  # Now each quorum needs the faulty one.
    for peer in (stewards[0], stewards[1], stewards[3]):
        until(lambda p=peer: "problem.steward_differs" in p.log(), f"{peer.home} tells of the difference")
    until(lambda: "public.computed_again" in stewards[3].log(), "it computes the unit again")
    troubles = [p["trouble"] for p in stewards[3].ask("status")["problems"]]
    expect("steward-differs" in troubles, f"its troubles: {troubles}")
    named = [s["peer"] for s in stewards[0].closed(run)["public"]["stewards"] if s["differs"]]
    equal(named, ["s4"], "stewards that differ")


class Mirror(http.server.SimpleHTTPRequestHandler):
    """Counts the bytes that it has sent. While it stalls, it answers nothing."""

    sent = 0
    flows = threading.Event()

    def log_message(self, *_: object) -> None:
        pass

    def copyfile(self, source, outputfile) -> None:
        self.flows.wait()
        Mirror.sent += os.fstat(source.fileno()).st_size
        super().copyfile(source, outputfile)


def stored_bytes(peer: Peer) -> int:
    sizes = 0
    for path in glob.glob(os.path.join(peer.home, "store", "**"), recursive=True):
        try:
            sizes += os.stat(path).st_blocks * 512
        except FileNotFoundError:
            continue
    return sizes


@case
def guests_fetch_few_shards_from_a_mirror(world: World) -> None:
    """A guest that `join` has told of the mirror fetches there, and one that joined earlier doesn't. Neither keeps the
    whole corpus. When the mirror stalls, the stewards deliver in time."""
    size = int(os.environ.get("MYCEL_TEST_CORPUS_BYTES", 12 * SHARD))
    with open(world.path("corpus"), "w", encoding="ascii") as corpus:
        block = sentences(1 << 20)
        for k in range(size >> 20):
            corpus.write(f"{k:8}{block[8:]}")
    stewards = found(world)
    first = stewards[0]
    early = guest(world, link_of(first), "early", *AWAKE)
    server = http.server.ThreadingHTTPServer(
        ("127.0.0.1", 0), functools.partial(Mirror, directory=world.path("record"))
    )
    threading.Thread(target=server.serve_forever, daemon=True).start()
    Mirror.flows.set()
    url = f"http://127.0.0.1:{server.server_port}"
    decide(stewards, "mirrors", url)
    flags = ("--raw", "--rounds", "1000", "--honest", "1", "--deadline", "3s")
    run = start(world, stewards, *flags, data=world.path("corpus"))
    until(lambda: standing(early).get("credit"), "the early guest earns credit", guard=400)
    follower = follow(world, first, run)
    until(lambda: os.path.exists(world.path("record", "SHA256SUMS")), "the record is published")
    equal(Mirror.sent, 0, "bytes that the mirror has sent to a guest that doesn't know of it")

    told = world.peer("told")
    expect(url in told.run("join", link_of(first), "--detach", "--cpus", "1", *AWAKE).err, "`join` names the mirror")
    until(lambda: standing(told).get("credit"), "the second guest earns credit")
    expect(Mirror.sent >= 4 * SHARD, f"the mirror has sent {Mirror.sent} bytes")
    Mirror.flows.clear()
    until(lambda: "guest.mirror_failed" in told.log(), "the guest gives up on the mirror")
    credit = standing(told)["credit"]
    until(lambda: standing(told)["credit"] > credit + 64, "it goes on to earn credit")
    Mirror.flows.set()
    print(f"guests keep {stored_bytes(early) / 1e6:.0f} and {stored_bytes(told) / 1e6:.0f} MB of {size / 1e6:.0f}")
    expect(max(stored_bytes(early), stored_bytes(told)) < 7 * SHARD, "what the guests keep")
    decide(stewards, "end", run)
    ended(follower, 0)
    server.shutdown()
    expect(verify(world, "record", "all", "--replay", "--json").good().json["replay"]["equal"], "the record's replay")
