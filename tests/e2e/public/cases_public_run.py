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
    """Guests' units are summed and replay with equal bits. A faulty guest is told so, a cheat is excluded, a steward
    that was killed catches up, and the run's removal leaves no object."""
    stewards = found(world)
    first, killed = stewards[0], stewards[3]
    link, awake = link_of(first), ("--rest", "never")
    honest = [guest(world, link, f"g{k}", *awake) for k in range(5)]
    faulty, cheat = (guest(world, link, fault, *awake, env={"MYCEL_FAULT": fault}) for fault in ("update", "cheat"))
    small = guest(world, link, "small", *awake, "--memory", "1MB")
    with open(world.file("text.txt", sentences(50_000)), "rb") as text:  # Only a request can ask for so few copies.
        proposed = first.ask("train", file=text.fileno(), plain=True, model_text=TINY_MODEL, rounds=1000,
                             inner_steps=2, deadline_s=2, honest=4, copies=2, propose=True)
    expect(proposed and proposed["exit"] == 0, f"the proposal: {proposed}")
    run = proposed["run"]
    vote(stewards[:3], proposed["proposal"], "yes")

    until(lambda: killed.round(run) >= 2, "two rounds close")
    killed.kill()
    away = first.round(run)
    until(lambda: first.round(run) >= away + 1, "a round closes without one steward")
    killed.up("--cpus", "1")
    summed = until(lambda: [r["round"] for r in first.closed(run)["history"] if r["counted"] == 2],
                   "a guests' unit is summed")
    until(lambda: "hw --test" in troubles(faulty).get("guest-wrong", ""), "the faulty guest is told so")
    until(lambda: "may use 1 MB" in troubles(small).get("public-unfit", ""), "the small guest refuses the run")
    equal(stored(small, "chunks"), [], "downloads of the guest that refuses")
    until(lambda: standing(cheat).get("standing") == "excluded", "the cheat is excluded")
    expect("in progress" in first.run("runs", "rm", run, status=None).err, "a run in progress stays")
    expect("vote ends it" in first.run("runs", "cancel", run, status=None).err, "no steward cancels alone")
    vote(stewards[:3], first.json("council", "propose", "end", run)["id"], "yes")

    until(lambda: all(peer.closed(run).get("state") == "cancelled" for peer in stewards), "the run ends")
    equal(len({peer.closed(run)["params_hash"] for peer in stewards}), 1, "the stewards' models")
    until(lambda: killed.closed(run)["public"]["archived_round"] == first.round(run),
          "the steward that was away has the whole record")
    expect(killed.json("runs", "verify", run, "--round", str(summed[0]), "--unit", "1")["equal"], "a unit's replay")
    credit = {g["name"]: g["credit"] for g in first.json("credits")["public_runs"][0]["guests"]}
    expect(not credit.get("update") and any(credit.get(f"g{k}") for k in range(5)), f"the guests' credit: {credit}")
    expect(all(f"guest.{word}" in honest[0].log() for word in ("computes", "fetches", "needs")), "a guest's plan")
    expect("by the stewards' vote" in first.run("runs", "show", run).out, "the run's end in words")
    for peer in (first, killed):
        peer.run("runs", "rm", run)
        equal(stored(peer, "chunks", "files", "objects", "pins"), [], "objects after the run's removal")
