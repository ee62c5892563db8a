"""Runs of many rounds: old ones leave memory and journal, and are still told, proven, counted and caught up with."""
import os

from harness import Peer, World, case, equal, expect, free_port, hashes, size_of, tiny_run, until, wait_for_round
from support.records import credits_agree, log_by_http

COVERS = ("runs/ledger/chain", "runs/train", "llm/jobs/train")
MAIN_CASES = ()
MISSED = 150  # rounds: some blocks of old decisions
JOURNAL_BYTES = 1 << 20


def files_of(peer: Peer, run: str, name: str) -> int:
    return size_of(os.path.join(peer.home, "runs", run, name))


def restart(peer: Peer, *more: str) -> None:
    peer.run("down")
    peer.up("--cpus", "1", *more)


@case
def a_member_comes_back_after_long(world: World) -> None:
    """It missed 150 rounds, and the others know them from the disk alone: it catches up, and tells, counts and proves the same."""
    anna, port = world.founder("anna"), free_port()
    ben, cleo = world.member("ben", anna, role="sponsor"), world.member("cleo", anna)
    peers = [anna, ben, cleo]
    until(lambda: all(list(p.states().values()) == ["alive"] * 3 for p in peers), "all see all")
    run = tiny_run(world, anna, 100_000, "--audits", "20", steps=1)
    wait_for_round(peers, run, 2)
    cleo.kill()
    wait_for_round([anna, ben], run, MISSED)
    for peer in (anna, ben):
        expect(files_of(peer, run, "journal") < JOURNAL_BYTES, "the journal grows")
        expect(files_of(peer, run, "decisions") > 0, "no old decisions on the disk")
        restart(peer, "--http", str(port if peer is anna else free_port()))
        until(lambda p=peer: list(p.states().values()).count("alive") >= 2, "it finds the other")
    cleo.up("--cpus", "1")
    wait_for_round(peers, run, MISSED + 5)
    anna.run("runs", "cancel", run)
    until(lambda: all(p.closed(run).get("state") == "cancelled" for p in peers), "all know its end")
    some = range(1, MISSED, 7)
    equal(hashes(cleo, run, some), hashes(anna, run, some), "parameters of old rounds")
    for peer in peers:
        folder = world.path(os.path.basename(peer.home) + "-record")
        peer.run("record", "export", run, "-o", folder, "--no-objects")
        world.run("record", "verify", folder).good()
        credits_agree(peers, [folder])
    log_by_http(port, run, world.path("anna-record"))
