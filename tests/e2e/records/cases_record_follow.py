"""`record export --follow`: every round of a run stays replayable, through restarts of the command and of its peer."""
import json
import os
import shutil
import signal
from pathlib import Path

from harness import GUARD, Peer, World, case, equal, expect, until, wait_for_round
from support.records import SMALLEST, change_state, ended, endless_run, files, follow, recorded_round, verify

COVERS = ("llm/tools/record", "llm/node/record", "llm/node/models", "tools/record")
MAIN_CASES = ()
LONG_CASES = ("any_of_200_rounds_replays_without_the_mesh",)
# Its parameters take more than 16 MB, so a peer keeps only those of every tenth round.
LARGE = "layers = 1\nwidth = 1024\nheads = 8\ninner = 64\ncontext = 8\nbatch = 1\ntied = yes\n"


def listed_files(folder: str) -> list[str]:
    return sorted(["SHA256SUMS", *(line[66:] for line in Path(folder, "SHA256SUMS").read_text().splitlines())])


def remove_peers(peers: list[Peer]) -> None:
    for peer in peers:
        peer.run("down")
        shutil.rmtree(peer.home)


def every_round_replays(world: World, rounds: int) -> None:
    anna = world.founder("anna")
    ben, clara = world.member("ben", anna), world.member("clara", anna)
    until(lambda: list(anna.states().values()).count("alive") == 3, "the three see each other")
    run = endless_run(world, ben)
    follower = follow(world, anna, until(lambda: anna.round(run) >= 0 and run, "anna knows the run"))
    until(lambda: recorded_round(world) >= 1, "the record has a round", every=0.3)
    change_state([ben, anna], run, "pause", "paused")
    equal(anna.run("record", "export", run, "-o", "record", "--follow", status=None).status, 4, "exit of a second follower in the folder")
    follower.kill()
    follower.communicate()
    follower = follow(world, anna, run)
    estimate = json.loads(follower.stdout.readline())["estimate"]
    anna.run("down")
    wait_for_round([ben, clara], run, change_state([ben, clara], run, "resume", "running") + 12)
    change_state([ben, clara], run, "pause", "paused")
    anna.up("--cpus", "1")
    back = change_state([ben, anna], run, "resume", "running")
    wait_for_round([anna], run, max(rounds, back + 2), guard=4 * GUARD)
    last = change_state([ben, anna], run, "cancel", "cancelled")
    report = ended(follower, 0)[-1]
    equal((report["round"], report["missed"]), (last, []), "the record's last round, and the missed ones")
    expect(not list(Path(anna.home).glob("runs/*/followers")), "the peer still keeps rounds for the follower")
    remove_peers([anna, ben, clara])
    folder = world.path("record")
    equal(files(folder), listed_files(folder), "the folder's files")
    size = sum(os.path.getsize(os.path.join(folder, name)) for name in files(folder))
    promised = estimate["bytes"] - (estimate["rounds"] - last) * estimate["round_bytes"]
    expect(0.9 * size < promised < 1.1 * size, f"{last} rounds take {size} bytes, and {promised} were announced")
    history = world.run("record", "show", folder, "--json").good().json["history"]
    expect(any("anna" not in {unit["name"] for unit in entry["units"]} for entry in history), "anna missed no round")
    for number, entry in enumerate(history, 1):
        again = verify(world, folder, f"{number}/{entry['units'][number % len(entry['units'])]['slot']}", "--replay", "--json").good().json["replay"]
        equal((again["round"], again["equal"]), (number, True), "the replayed round")
    equal(len(history), last, "replayed rounds")


@case
def every_round_replays_without_the_mesh(world: World) -> None:
    """The follower is killed, and its peer is down while the others train. In the end all peers and homes are gone."""
    every_round_replays(world, 20)


@case
def rounds_with_equal_parameters_are_followed(world: World) -> None:
    """At so low a rate no round changes the parameters. The record lists their object once."""
    anna = world.founder("anna")
    run = endless_run(world, anna, SMALLEST, "--rate", "1e-30")
    follower = follow(world, anna, run)
    seen = until(lambda: max(recorded_round(world), 0), "the record has a round", every=0.3)
    until(lambda: recorded_round(world) > seen, "the record has grown", every=0.3)
    change_state([anna], run, "cancel", "cancelled")
    equal(ended(follower, 0)[-1]["missed"], [], "the missed rounds")
    folder = world.path("record")
    equal(len({entry["params"] for entry in anna.json("record", "show", run)["history"]}), 1, "different parameters")
    equal(listed_files(folder), files(folder), "the listed files")
    verify(world, folder, "--replay").good()


@case
def any_of_200_rounds_replays_without_the_mesh(world: World) -> None:
    """The same with 200 rounds."""
    every_round_replays(world, 200)


@case
def a_peer_keeps_large_rounds_for_its_follower(world: World) -> None:
    """Rounds from before the follower's start are named as missed. Later ones wait for it, although both are restarted."""
    peer = world.founder("anna")
    run = endless_run(world, peer, LARGE)
    wait_for_round([peer], run, 11)
    start = change_state([peer], run, "pause", "paused")
    follower = follow(world, peer, run)
    until(lambda: recorded_round(world) == start, "the record has caught up", every=0.5)
    follower.send_signal(signal.SIGINT)
    ended(follower, 130)
    peer.run("down")
    peer.up("--cpus", "1")
    change_state([peer], run, "resume", "running")
    wait_for_round([peer], run, start + 12)
    last = change_state([peer], run, "cancel", "cancelled")
    missed = ended(follow(world, peer, run), 7)[-1]["missed"]
    lacking = [number for first, end in missed for number in range(first, end + 1)]
    expect(lacking and max(lacking) < start, f"missed rounds {missed}, and the follower began after round {start}")
    said = peer.run("record", "export", run, "-o", "record", "--follow", status=7).err
    expect(f"{len(lacking)} of its {last} rounds can't be replayed" in " ".join(said.split()), said)
    remove_peers([peer])
    history = world.run("record", "show", "record", "--json").good().json["history"]
    equal([entry["round"] for entry in history if not entry["units"][0]["replays"]], lacking, "rounds that can't be replayed")
    verify(world, "record", f"{start + 3}/0", "--replay").good()


@case
def an_interrupted_change_is_completed_without_a_peer(world: World) -> None:
    """A crash leaves a commit of which only some files have moved. And a folder with other content is never followed into."""
    peer = world.founder("anna")
    run = endless_run(world, peer)
    wait_for_round([peer], run, 1)
    wait_for_round([peer], run, 1 + peer.json("record", "export", run, "-o", "record", "--no-objects")["round"])
    last = change_state([peer], run, "cancel", "cancelled")
    peer.run("record", "export", run, "-o", "record/.commit")
    os.rename(world.path("record/.commit/certificates"), world.path("record/certificates"))
    os.mkdir(world.path("other"))
    world.file("other/notes", "mine")
    peer.run("record", "export", run, "-o", "other", "--follow", status=4)
    equal(os.listdir(world.path("other")), ["notes"], "the other folder")
    remove_peers([peer])
    expect("was interrupted" in verify(world, "record").good(6).err, "the cause isn't named")
    peer.run("record", "export", run, "-o", "record", "--follow", status=3)
    equal(verify(world, "record", "--replay", "--json").good().json["round"], last, "the record's round")
    equal(files(world.path("record")), listed_files(world.path("record")), "the folder's files")
