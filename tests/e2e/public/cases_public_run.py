"""A public run from its vote to its removal, on real stewards and guests."""
import glob
import os

from harness import TINY_MODEL, Peer, World, case, equal, expect, sentences, until
from support.council import vote
from support.public_mesh import found, guest, link_of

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
    """Guests' units are summed and replay with equal bits. A faulty guest is told so, a cheat is excluded, a steward that was killed
    catches up, and the run's removal leaves no object."""
    stewards = found(world)
    first, killed = stewards[0], stewards[3]
    link = link_of(first)
    honest = [guest(world, link, f"g{k}", "--rest", "never") for k in range(5)]
    faulty, cheat = (guest(world, link, fault, "--rest", "never", env={"MYCEL_FAULT": fault}) for fault in ("update", "cheat"))
    small = guest(world, link, "small", "--rest", "never", "--memory", "1MB")
    with open(world.file("text.txt", sentences(50_000)), "rb") as text:  # Only a request can ask for fewer copies than 14.
        proposed = first.ask("train", file=text.fileno(), plain=True, model_text=TINY_MODEL, rounds=1000, inner_steps=2, deadline_s=2,
                             honest=4, copies=2, propose=True)
    expect(proposed and proposed["exit"] == 0, f"the proposal: {proposed}")
    run = proposed["run"]
    vote(stewards[:3], proposed["proposal"], "yes")

    until(lambda: killed.round(run) >= 2, "two rounds close")
    killed.kill()
    away = first.round(run)
    until(lambda: first.round(run) >= away + 1, "a round closes without one steward")
    killed.up("--cpus", "1")
    summed = until(lambda: [r for r in first.closed(run)["history"] if r["counted"] == 2], "a guests' unit is summed")[0]["round"]
    until(lambda: "hw --test" in troubles(faulty).get("guest-wrong", ""), "the faulty guest hears that it computes wrongly")
    until(lambda: "may use 1 MB" in troubles(small).get("public-unfit", ""), "the small guest refuses the run")
    equal(stored(small, "chunks"), [], "downloads of the guest that refuses")
    until(lambda: standing(cheat).get("standing") == "excluded", "the cheat is excluded")
    expect("in progress" in first.run("runs", "rm", run, status=None).err, "a run in progress stays")
    expect("vote ends it" in " ".join(first.run("runs", "cancel", run, status=None).err.split()), "no steward cancels alone")
    vote(stewards[:3], first.json("council", "propose", "end", run)["id"], "yes")

    ends = [until(lambda p=peer: (shown := p.closed(run)).get("state") == "cancelled" and shown, "the run ends") for peer in stewards]
    equal(len({end["params_hash"] for end in ends}), 1, "the stewards' models")
    until(lambda: killed.closed(run)["public"]["archived_round"] == ends[0]["round"], "the steward that was away has the whole record")
    expect(killed.json("runs", "verify", run, "--round", str(summed), "--unit", "1")["equal"], "the replay of a guests' unit")
    credit = {g["name"]: g["credit"] for g in first.json("credits")["public_runs"][0]["guests"]}
    expect(not credit.get("update") and any(credit.get(f"g{k}") for k in range(5)), f"credit goes to confirmed results: {credit}")
    expect(all(word in honest[0].log() for word in ("guest.computes", "guest.fetches", "guest.needs")), "a guest tells its plan")
    expect("by the stewards' vote" in first.run("runs", "show", run).out, "the run's end in words")
    for peer in (first, killed):
        peer.run("runs", "rm", run)
        equal(stored(peer, "chunks", "files", "objects", "pins"), [], "objects after the run's removal")
