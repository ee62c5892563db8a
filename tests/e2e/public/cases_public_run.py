"""A public run from its vote to its removal, on real stewards and guests."""

import glob
import os

from harness import TINY_MODEL, Peer, World, case, equal, expect, sentences, until
from support.council import vote
from public.meshes import found, guest, link_of
from support.records import SMALLEST, ended, follow, verify

COVERS = ("llm/node/public", "runs/train/public", "llm/tools/train/public_run_text.c", "llm/record/public_plan.c")
MAIN_CASES = ("a_public_run_sums_only_checked_units",)


def standing(peer: Peer) -> dict:
    return (peer.ask("status") or {}).get("guest") or {}


def troubles(peer: Peer) -> dict[str, str]:
    return {p["trouble"]: f"{p['cause']}; {p['remedy']}" for p in (peer.ask("status") or {}).get("problems", [])}


def stored(peer: Peer, *folders: str) -> list[str]:
    return [path for folder in folders for path in glob.glob(os.path.join(peer.home, "store", folder, "*", "*"))]


@case
def a_public_run_sums_only_checked_units(world: World) -> None:
    """Guests' units are summed and replay with equal bits. A faulty guest is told so, a cheat is excluded, a steward
    that was killed catches up, and the run's removal leaves no object."""
    stewards = found(world)
    first, killed = stewards[0], stewards[3]
    link, awake = link_of(first), ("--rest", "never")
    honest = [guest(world, link, f"g{k}", *awake) for k in range(5)]
    faulty, cheat = (guest(world, link, fault, *awake, env={"MYCEL_FAULT": fault}) for fault in ("update", "cheat"))
    small = guest(world, link, "small", *awake, "--memory", "1MB")
    cramped = guest(world, link, "cramped", *awake, "--disk", "100kB")
    with open(world.file("text.txt", sentences(50_000)), "rb") as text:  # Only a request can ask for so few copies.
        proposed = first.ask(
            "train",
            file=text.fileno(),
            plain=True,
            model_text=TINY_MODEL,
            rounds=1000,
            inner_steps=2,
            deadline_s=2,
            honest=4,
            copies=2,
            propose=True,
        )
    expect(proposed and proposed["exit"] == 0, f"the proposal: {proposed}")
    equal(proposed["plan"]["profile"], "repro-int8", "the profile in the plan")
    run = proposed["run"]
    vote(stewards[:3], proposed["proposal"], "yes")

    until(lambda: killed.round(run) >= 2, "two rounds close")
    killed.kill()
    away = first.round(run)
    until(lambda: first.round(run) >= away + 1, "a round closes without one steward")
    killed.up("--cpus", "1")
    summed = until(
        lambda: [r["round"] for r in first.closed(run)["history"] if r["counted"] == 2], "a guests' unit is summed"
    )
    row = until(
        lambda: [r for r in honest[0].json("runs")["runs"] if r["round"]],
        lambda: f"a guest's list: {honest[0].json('runs')}",
    )[0]
    equal(row["state"], "running", "the run on a guest")
    until(lambda: "hw --test" in troubles(faulty).get("guest-wrong", ""), "the faulty guest is told so")
    until(lambda: "may use 1 MB" in troubles(small).get("public-unfit", ""), "the small guest refuses the run")
    until(
        lambda: "--disk is 0.1 MB" in troubles(cramped).get("public-unfit", ""), "the guest with little disk refuses it"
    )
    equal(stored(small, "chunks") + stored(cramped, "chunks"), [], "downloads of the guests that refuse")
    until(lambda: standing(cheat).get("standing") == "excluded", "the cheat is excluded")
    expect("in progress" in first.run("runs", "rm", run, status=None).err, "a run in progress stays")
    expect("vote ends it" in first.run("runs", "cancel", run, status=None).err, "no steward cancels alone")
    vote(stewards[:3], first.json("council", "propose", "end", run)["id"], "yes")

    until(lambda: all(peer.closed(run).get("state") == "cancelled" for peer in stewards), "the run ends")
    equal(len({peer.closed(run)["params_hash"] for peer in stewards}), 1, "the stewards' models")
    until(
        lambda: killed.closed(run)["public"]["archived_round"] == first.round(run),
        "the steward that was away has the whole record",
    )
    expect(killed.json("runs", "verify", run, "--round", str(summed[0]), "--unit", "1")["equal"], "a unit's replay")
    credit = {g["name"]: g["credit"] for g in first.json("credits")["public_runs"][0]["guests"]}
    expect(not credit.get("update") and any(credit.get(f"g{k}") for k in range(5)), f"the guests' credit: {credit}")
    expect(all(f"guest.{word}" in honest[0].log() for word in ("computes", "fetches", "needs")), "a guest's plan")
    expect("by the stewards' vote" in first.run("runs", "show", run).out, "the run's end in words")
    for peer in (first, killed):
        peer.run("runs", "rm", run)
        equal(stored(peer, "chunks", "files", "objects", "pins"), [], "objects after the run's removal")
    back = stewards[1].json("council", "propose", "back", run, "1")["id"]
    until(
        lambda: "has removed the run" in first.run("council", "vote", back, "yes", status=None).err,
        "a steward can't vote to go back in a run that it has removed",
    )


@case
def guests_go_on_to_the_next_run(world: World) -> None:
    """The second run has other data, and begins when the first has ended. The guest earns credit in both."""
    stewards = found(world)
    first = stewards[0]
    visitor = guest(world, link_of(first), "g1", "--rest", "never")
    runs = []
    for size in (12_000, 13_000):
        data = ("--data", world.file(f"{size}.txt", sentences(size)), "--model", world.file("small.model", SMALLEST))
        pace = ("--rounds", "1000", "--inner-steps", "2", "--deadline", "1s")
        proposed = first.json("train", *data, *pace, "--honest", "1", "--propose")
        vote(stewards[:3], proposed["proposal"], "yes")
        runs.append(proposed["run"])
        until(lambda: first.round(runs[0]) >= 0, "the first run begins")
    for run in runs:
        until(lambda r=run: (now := standing(visitor)).get("run") == r and now["credit"], "the guest earns credit")
        vote(stewards[:3], first.json("council", "propose", "end", run)["id"], "yes")


def wrong_round(peer: Peer, run: str) -> int | None:
    return (peer.ask("runs_show", run=run).get("wrong_work") or {}).get("first_round")


def let_cheats_in(world: World, steward: Peer, run: str, name: str) -> int | None:
    """The first round that sums their unit. Each cheat stays until it draws the stewards' unit, which excludes it."""
    cheats = [
        guest(world, link_of(steward), f"{name}-{k}", "--rest", "never", env={"MYCEL_FAULT": "cheat"}) for k in range(6)
    ]

    def summed() -> list[int]:
        return [r["round"] for r in steward.closed(run).get("history", []) if r["counted"] == 2]

    until(
        lambda: summed() or sum(standing(peer).get("standing") != "excluded" for peer in cheats) < 2,
        "the cheats win or lose",
    )
    for peer in cheats:
        peer.kill()
    now = steward.round(run)
    until(lambda: steward.round(run) > now + 1, "their last round closes")
    return min(summed(), default=None)


@case
def a_late_proof_gives_status_6_until_the_stewards_go_back(world: World) -> None:
    """The stewards count on honest guests that don't exist, so a wrong unit is summed. A replay proves it
    afterwards."""
    stewards = found(world)
    first = stewards[0]
    with open(world.file("text.txt", sentences(12_000)), "rb") as text:
        proposed = first.ask(
            "train",
            file=text.fileno(),
            plain=True,
            model_text=SMALLEST,
            rounds=1000,
            inner_steps=2,
            deadline_s=1,
            honest=2,
            copies=1,
            propose=True,
        )
    run = proposed["run"]
    vote(stewards[:3], proposed["proposal"], "yes")
    wrong = next(filter(None, (let_cheats_in(world, first, run, f"cheat{k}") for k in range(12))))
    until(lambda: first.round(run) > wrong + 5, "the round is no longer provisional")
    first.run("runs", "verify", run, "--round", str(wrong), "--unit", "1", status=6)
    for peer in stewards:
        until(lambda p=peer: wrong_round(p, run) == wrong, "each steward has the proof")
    shown = stewards[1].run("runs", "show", run, status=6)
    expect(
        f"back {run[:8]} {wrong}" in " ".join((shown.out + shown.err).split()), f"the remedy: {shown.out}{shown.err}"
    )
    first.run("record", "export", run, "-o", "spoilt", status=None)
    verify(world, "spoilt").good(6)
    world.run("model", "export", "spoilt", "-o", "spoilt.gguf").good(6)

    vote(stewards[:3], first.json("council", "propose", "back", run, str(wrong))["id"], "yes")
    until(lambda: wrong_round(first, run) is None, "the run goes back")
    vote(stewards[:3], first.json("council", "propose", "end", run)["id"], "yes")
    ended(follow(world, first, run), 0)
    expect(
        verify(world, "record", "all", "--replay", "--json").good().json["replay"]["equal"],
        "the replay of what remains",
    )
