"""Two machines: one of a run's last two members decides alone, and hands that over before it goes."""
import os
import shutil
import signal
import time

from harness import case, equal, expect, tiny_run, until, wait_for_round
from peers.logind import Logind

COVERS = ("runs/train", "llm/jobs/train",)


def decides(peer, run):
    return peer.show(run)["decides"]


def pair_with_run(world):
    """Two peers and a run that goes on for long; who decides, and who follows."""
    peers = world.lab(2)
    run = tiny_run(world, peers[0], 100_000)
    wait_for_round(peers, run, 2)
    name = until(lambda: decides(peers[0], run), "one of the two decides alone")
    names = {peer.json("status")["name"]: peer for peer in peers}
    first = names.pop(name)
    return run, first, next(iter(names.values()))


def goes_on(peer, run):
    wait_for_round([peer], run, peer.round(run) + 3)


@case
def either_of_two_may_be_stopped(world):
    """Whichever of two peers is stopped, the other goes on, and who comes back trains along."""
    run, first, second = pair_with_run(world)
    for stays, goes in ((first, second), (second, first), (first, second)):
        goes.run("down")
        goes_on(stays, run)
        equal(decides(stays, run) in (None, stays.json("status")["name"]), True, "who is there decides")
        goes.up("--cpus", "1")
        together = stays.round(run)
        until(lambda s=stays, t=together: s.round(run) > t and s.show(run, s.round(run))["peers"] == 2,
              "both train again")
    equal(first.show(run)["liars"], None, "who lied")


@case
def who_decides_alone_is_lost(world):
    """Killed without a word it stops the other, which says so, and by which command it goes on; later both runs are there."""
    run, first, second = pair_with_run(world)
    first.kill()
    wait = until(lambda: second.show(run)["waiting"], "it waits")
    expect("decides alone" in wait["cause"] and f"mycel train --from {run[:8]}" in wait["remedy"], str(wait))
    said = " ".join(second.run("status", status=None).out.split())  # however its lines are broken
    expect(f"mycel train --from {run[:8]}" in said, f"status names no command: {said}")
    before = second.round(run)
    other = second.json("train", "--from", run, "--rounds", "100000", "--inner-steps", "4", "--detach")["run"]
    wait_for_round([second], other, 2)
    equal(second.round(run), before, "the old run's round")
    first.up("--cpus", "1")
    for each in (run, other):
        wait_for_round([second], each, second.round(each) + 2)
    second.run("runs", "cancel", run)
    until(lambda: first.show(run)["state"] == "cancelled", "the old one is cancelled for both")


@case
def a_machine_that_sleeps_hands_over(world):
    """systemd tells ahead that the machine will sleep: what it decides is handed over before, and back when it is the last."""
    bus = Logind(world)
    stays = world.founder()
    sleeper = world.member("p2", stays, env={"DBUS_SYSTEM_BUS_ADDRESS": bus.address})
    until(lambda: bus.held() == 1, "it holds a lock")
    until(lambda: stays.states().get("p2") == "alive", "the peers see each other")
    run = tiny_run(world, sleeper, 100_000)
    wait_for_round([stays, sleeper], run, 2)
    if until(lambda: decides(sleeper, run), "one decides alone") == "p1":
        stays.run("down")
        stays.up("--cpus", "1")
    until(lambda: decides(stays, run) == "p2", "who will sleep decides")
    bus.prepares(True)
    until(lambda: bus.held() == 0, "the lock is let go")
    equal(decides(stays, run), "p1", "who decides then")
    pid = sleeper.kill(signal.SIGSTOP)
    try:
        goes_on(stays, run)
    finally:
        os.kill(pid, signal.SIGCONT)
    bus.prepares(False)
    until(lambda: bus.held() == 1, "it holds a lock again")
    together = stays.round(run)
    until(lambda: stays.round(run) > together and stays.show(run, stays.round(run))["peers"] == 2, "both train again")


@case
def an_old_copy_of_who_decides_alone(world):
    """Its home is put back as it was some rounds ago: it decides nothing before the other has told it what came after."""
    run, first, second = pair_with_run(world)
    first.kill()
    backup = world.path("backup")
    shutil.copytree(first.home, backup, symlinks=True)
    first.up("--cpus", "1")
    for peer in (first, second):
        wait_for_round([peer], run, second.round(run) + 4)
    known = second.round(run)
    second.kill()
    first.kill()
    shutil.rmtree(first.home)
    shutil.copytree(backup, first.home, symlinks=True)
    first.up("--cpus", "1")
    # A copy from the midst of a round waits for the other's contribution first.
    until(lambda: "this peer cannot sign" in (first.show(run)["waiting"] or {}).get("remedy", ""), lambda: str(first.show(run)["waiting"]))
    began = first.round(run)
    expect(began < known, f"the copy is of round {began}, the other has seen {known}")
    time.sleep(12)  # so long it takes who is silent for living
    equal(first.round(run), began, "its round while the other is away")
    second.up("--cpus", "1")
    wait_for_round([first, second], run, known + 2)
    equal(first.show(run, known)["params_hash"], second.show(run, known)["params_hash"], "parameters")
