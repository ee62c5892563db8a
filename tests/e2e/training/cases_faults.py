"""Peers that die, stop, return, join late or run out of disk, while a run goes on."""
import datetime
import os
import signal
import struct
import subprocess

from harness import (Skipped, case, equal, expect, free_port, hashes, next_line, sentences, tiny_run, until,
                     wait_for_round)
from support.llm.tiny_model import tiny_gguf

COVERS = ("runs/ledger", "runs/ledger/chain", "runs", "runs/train", "llm/jobs/train")
MAIN_CASES = ("whole_mesh_restarts", "fifth_peer_joins_the_run")


def takes_part(witness, run, name):
    """Until a round that the witness closed from now on holds a commit of `name`."""
    start = witness.round(run) + 1
    seen = {"to": start}

    def has():
        newest = witness.round(run)
        while seen["to"] <= newest:
            shown = witness.closed(run, round=seen["to"])
            if not shown:  # it doesn't answer
                return False
            seen["to"] += 1
            if any(c["peer"] == name for c in shown["commits"]):
                return True
        return False

    until(has, f"{name} takes part from round {start} on (up to {seen['to']})", every=0.1)


def same_history(peers, run):
    """Every peer that holds a round has the same hash for it, and the first holds all."""
    last = min(peer.round(run) for peer in peers)
    expect(last > 0, "no round is closed")
    wanted = {}
    for peer in peers:
        for r in range(1, last + 1):
            got = peer.closed(run, round=r).get("params_hash")
            if got:
                equal(got, wanted.setdefault(r, got), f"params_hash of round {r}")
    equal(sorted(wanted), list(range(1, last + 1)), "rounds that can be read")


@case
def each_peer_killed_in_turn(world):
    """kill -9 of each of four in mid-round, proposer and shard owners among them: rounds go on, it comes back by `up`."""
    peers = world.lab(4)
    run = tiny_run(world, peers[0], 5000, steps=8)
    wait_for_round(peers, run, 2)
    for k, victim in enumerate(peers):
        others = [p for p in peers if p is not victim]
        before = others[0].round(run)
        victim.kill()
        wait_for_round(others, run, before + 3)
        victim.up("--cpus", "1")
        takes_part(others[0], run, f"p{k + 1}")
    same_history(peers, run)


@case
def proposer_and_owner_killed(world):
    """The victim is the current proposer, then the owner of a shard, as `runs show` names them."""
    peers = world.lab(4)
    run = tiny_run(world, peers[0], 5000, steps=80)  # long enough to be hit in the middle
    wait_for_round(peers, run, 2)
    for role in ("proposer", "owners"):
        named = until(lambda r=role: peers[0].show(run)[r], f"runs show names its {role}")
        name = named if isinstance(named, str) else named[-1]
        victim = peers[int(name[1:]) - 1]
        others = [p for p in peers if p is not victim]
        before = others[0].round(run)
        victim.kill()
        wait_for_round(others, run, before + 3)
        victim.up("--cpus", "1")
        takes_part(others[0], run, f"p{peers.index(victim) + 1}")
    same_history(peers, run)


@case
def stopped_peer_returns(world):
    """SIGSTOP in mid-round: rounds go on without it; woken up, it takes part again."""
    peers = world.lab(4)
    run = tiny_run(world, peers[0], 5000, steps=8)
    wait_for_round(peers, run, 2)
    for k in (0, 2):
        others = [p for p in peers if p is not peers[k]]
        before = others[0].round(run)
        pid = peers[k].kill(signal.SIGSTOP)
        wait_for_round(others, run, before + 3)
        os.kill(pid, signal.SIGCONT)
        takes_part(others[0], run, f"p{k + 1}")
    same_history(peers, run)


@case
def fifth_peer_joins_the_run(world):
    """A peer that joins during a run fetches data and parameters and takes part."""
    peers = world.lab(4)
    run = tiny_run(world, peers[0], 5000, steps=8)
    wait_for_round(peers, run, 2)
    fifth = world.member("p5", peers[0])
    takes_part(peers[0], run, "p5")
    wait_for_round([fifth], run, peers[0].round(run))
    same_history(peers + [fifth], run)
    before = peers[0].round(run)
    fifth.run("leave")
    wait_for_round(peers, run, before + 3)


@case
def quorum_lost_and_found(world):
    """Two of four gone: the run waits and names who is missing; they come back by `up`, and it goes on."""
    peers = world.lab(4)
    run = tiny_run(world, peers[0], 5000, steps=8)
    wait_for_round(peers, run, 2)
    watch = world.start("--home", peers[1].home, "runs", "watch", run)
    peers[2].kill()
    peers[3].kill()

    def waits():
        """For one of the missing; while the machine stood still it may have waited for somebody else."""
        said = peers[0].show(run).get("waiting") or {}
        return ("p3" in str(said) or "p4" in str(said)) and said

    said = until(waits, lambda: f"the run says for whom it waits: {peers[0].show(run).get('waiting')}")
    expect(said.get("cause") and said.get("remedy"), f"a wait without cause or remedy: {said}")
    told = []

    def named():
        told.append(next_line(watch.stderr))
        expect(told[-1], f"who watches is told {told}")
        return told[-1].startswith(("waiting for p3", "waiting for p4"))

    until(named, lambda: f"who watches is told whom it waits for: {told}", every=0)

    def problems():
        return str(peers[0].json("status", status=None)["problems"])

    until(lambda: "p3" in problems() and "p4" in problems(), lambda: f"status names both missing peers: {problems()}")
    peers[0].run("status", status=1)
    held = peers[0].round(run)
    peers[2].up("--cpus", "1")
    peers[3].up("--cpus", "1")
    wait_for_round(peers, run, held + 3)
    same_history(peers, run)


@case
def a_run_without_its_majority_is_given_up(world):
    """Cancelled by the one who is left, over its restart too; newer runs go on; the others follow when they are back."""
    first, other = world.lab(2)
    run = tiny_run(world, first, 5000)
    wait_for_round([first, other], run, 2)
    if until(lambda: first.show(run)["decides"], "one of the two decides alone") == "p1":
        first, other = other, first
    other.kill()
    until(lambda: first.show(run)["state"] == "waiting", "the run waits")
    equal(first.json("runs", "cancel", run)["state"], "given up", "what is said of the run")
    first.kill()
    first.up("--cpus", "1")
    newer = tiny_run(world, first, 3)
    until(lambda: first.show(newer)["state"] == "done", "a newer run is done")
    equal(first.show(run)["state"], "given up", "the run after the restart")
    other.up("--cpus", "1")
    for peer in (first, other):
        until(lambda p=peer: p.show(run)["state"] == "cancelled", "the run is cancelled once its majority is back")


@case
def whole_mesh_restarts(world):
    """All killed at once in mid-round; all come back by `up` and go on with the same history."""
    peers = world.lab(3)
    run = tiny_run(world, peers[0], 5000, steps=8)
    wait_for_round(peers, run, 4)
    early = hashes(peers[0], run, range(1, 4))
    for peer in peers:
        peer.kill()
    for peer in peers:
        peer.up("--cpus", "1")
    reached = until(lambda: max(p.round(run) for p in peers), "the run is known again")
    wait_for_round(peers, run, reached + 3)
    equal(hashes(peers[1], run, range(1, 4)), early, "hashes from before")
    same_history(peers, run)


@case
def full_disk_stops_votes(world):
    """No space on one peer's disk: it stops voting, status names it, rounds go on; with space it takes part again."""
    peers = world.lab(3)
    small = world.path("small")
    os.mkdir(small)
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", small], capture_output=True)
    if mounted.returncode:
        raise Skipped("mounting a small tmpfs needs root: " + mounted.stderr.decode().strip())
    world.mounts.append(small)
    token = peers[0].json("invite")["token"]
    victim = world.peer("small/p4")
    victim.run("join", "-", "--name", "p4", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token)
    until(lambda: peers[0].states().get("p4") == "alive", "the fourth is seen")
    # A peer that cannot write is alive: its rounds wait for it until the deadline, here a short one.
    run = tiny_run(world, peers[0], 5000, "--deadline", "3s", steps=8)
    takes_part(peers[0], run, "p4")
    filler = os.path.join(small, "filler")
    with open(filler, "wb", buffering=0) as file:
        try:
            while True:
                file.write(b"\0" * 65536)
        except OSError:
            pass

    def named():
        status = victim.run("status", "--json", status=None)
        return status.status == 1 and any("space" in str(p) or "disk" in str(p) for p in status.json["problems"])

    until(named, "status names the full disk")
    before = peers[0].round(run)
    wait_for_round(peers, run, before + 3)
    os.unlink(filler)
    takes_part(peers[0], run, "p4")
    until(lambda: victim.run("status", status=None).status == 0, "status is healthy again")


@case
def old_rounds_make_room(world):
    """A run's states of seven rounds don't fit a peer's disk: the older ones go, and it votes and trains on."""
    peers = world.lab(2)
    small = world.path("small")
    os.mkdir(small)
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", small], capture_output=True)
    if mounted.returncode:
        raise Skipped("mounting a small tmpfs needs root: " + mounted.stderr.decode().strip())
    world.mounts.append(small)
    third = world.peer("small/p3")
    third.run("join", "-", "--name", "p3", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1",
              stdin=peers[0].json("invite")["token"])
    until(lambda: peers[0].states().get("p3") == "alive", "the third is seen")
    model = world.file("wide.model", "layers = 1\nwidth = 256\nheads = 4\ninner = 512\ncontext = 16\nbatch = 1\ntied = yes\n")
    run = peers[0].json("train", "--data", world.file("text.txt", sentences(200_000)), "--model", model, "--rounds", "40",
                        "--inner-steps", "1", "--detach")["run"]
    until(lambda: third.closed(run).get("state") == "done", lambda: f"it goes on to the end: {third.closed(run)}")
    expect("disk.failed" not in third.log(), "the disk refused a write")
    equal(third.closed(run)["params_hash"], peers[0].closed(run)["params_hash"], "the result")


@case
def deaths_keep_their_time(world):
    """Who was dead before this peer's restart has been dead since then, and isn't told as a split of the mesh."""
    peers = world.lab(3)
    until(lambda: list(peers[0].states().values()) == ["alive"] * 3, "all see all")

    def since():
        return {p["name"]: p["since"] for p in peers[0].json("peers")["peers"] if p["state"] == "dead"}

    for number, peer in enumerate(peers[1:], 1):
        peer.kill()
        until(lambda n=number: len(since()) == n, "it is found dead")
    before, deaths = since(), os.path.join(peers[0].home, "deaths")
    until(lambda: os.path.exists(deaths) and os.path.getsize(deaths) == 2 * 48, "both deaths are written down")
    peers[0].run("down")
    peers[0].up("--cpus", "1")
    until(lambda: len(since()) == 2, "they are known as dead again")
    for name, then in since().items():
        apart = datetime.datetime.fromisoformat(then) - datetime.datetime.fromisoformat(before[name])
        expect(abs(apart.total_seconds()) <= 2, f"{name} died at {before[name]}, and after the restart at {then}")


@case
def who_is_short_of_memory_leaves_the_run(world):
    """Of two peers one has too little memory for the model: it says so and leaves, and the other doesn't wait for it."""
    first = world.founder()
    second = world.member("small", first)
    until(lambda: list(first.states().values()) == ["alive"] * 2, "both see both")
    second.run("down")
    second.up("--cpus", "1", "--memory", "8MB")
    until(lambda: list(first.states().values()) == ["alive"] * 2, "both see both again")
    model = world.file("wide.model", "layers = 1\nwidth = 512\nheads = 4\ninner = 1024\ncontext = 2\nbatch = 1\n")
    data = world.file("text.txt", "All the world's a stage. " * 4000)
    run = first.json("train", "--data", data, "--model", model, "--rounds", "5000", "--inner-steps", "1", "--deadline", "600s",
                     "--detach")["run"]
    until(lambda: any("memory" in (p.get("cause") or "") + str(p) for p in second.json("status", status=None)["problems"]),
          "the small one says why")
    done = first.show(run)["round"]
    until(lambda: first.show(run)["round"] > done + 1, "rounds go on, long before their deadline")
    equal(first.show(run, done + 1)["peers"], 1, "trainers of a round without it")
    first.run("runs", "cancel", run)


@case
def weights_that_are_no_numbers_end_the_run(world):
    """A model whose weights are so large that its numbers overflow: all members fail at it again and again, so that the run ends, and
    all tell why."""
    peers = world.lab(2)
    data = bytearray(tiny_gguf())
    after = 3 * 128 * 64 // 32 * 34  # the last layer's feed-forward tensors; their norm's 64 weights stand before them
    data[-after - 256:-after] = struct.pack("<f", 3e38) * 64
    peers[0].json("model", "add", world.file("spoilt.gguf", bytes(data)), "--name", "spoilt")
    told = peers[0].run("train", "--model", "spoilt", "--context", "64", "--data", world.file("text.txt", sentences(20_000)),
                        "--rounds", "2", status=1)
    expect("a number is not finite" in told.out, told.out + told.err)
    run = peers[0].json("runs")["runs"][0]["id"]
    peers[0].run("down")
    peers[0].up()
    for peer in peers:
        until(lambda p=peer: p.closed(run).get("state") == "cancelled", "it is cancelled")
        equal(peer.show(run)["failure"]["error"], "NON_FINITE", "what it failed at")
        expect("a number is not finite" in peer.run("runs").err, "'runs' tells it, too")
