"""Finished runs: they leave memory and most of the disk, still answer for themselves, and can be removed."""
import os

from harness import case, equal, expect, sentences, size_of, until, TINY_MODEL

COVERS = ("runs", "node/runs", "llm/node/models")
RUNS = 7
IN_A_ROW = 300 if os.environ.get("MYCEL_FULL") else 48
AT_HAND = 17  # of many finished runs so many keep all that they had (llm/node/models/finished_runs.h)


def train(world, peer, seed, rounds=2, *more):
    return peer.json("train", "--data", world.path("text.txt"), "--model", world.path("tiny.model"), "--rounds", str(rounds),
                     "--inner-steps", "1", "--seed", str(seed), *more)["run"]


def size(*path):
    return sum(size_of(os.path.join(folder, file)) for folder, _, files in os.walk(os.path.join(*path)) for file in files)


def at_rest(peer):
    """Runs of which only what lasts is left."""
    return [run for run in os.listdir(os.path.join(peer.home, "runs")) if os.path.exists(os.path.join(peer.home, "runs", run, "ended"))]


def older_rounds(peer, run):
    return [name for name in os.listdir(os.path.join(peer.home, "runs", run)) if name.startswith("kept-")]


def listed(peer):
    return [(r["id"], r["state"], r["round"], r["params_hash"]) for r in peer.json("runs")["runs"]]


def story(peer, run):
    shown = peer.show(run)
    return [shown[k] for k in ("state", "round", "loss", "tokens", "params_hash", "history")]


@case
def finished_runs_rest(world):
    """The first of several runs rests: less on disk, the same answers from there, also after a restart and to a newcomer."""
    world.file("text.txt", sentences(3_000_000))
    world.file("tiny.model", TINY_MODEL)
    peer = world.founder()
    runs = [train(world, peer, 0, 12, "--name", "first")]  # enough for some that no peer needs any more
    expect(older_rounds(peer, runs[0]), "no older rounds are kept for replays")
    before, whole = story(peer, runs[0]), size(peer.home, "runs", runs[0])
    runs += [train(world, peer, seed) for seed in range(1, RUNS)]
    told = listed(peer)
    equal(sorted(r[0] for r in told), sorted(runs), "runs")
    until(lambda: runs[0] in at_rest(peer), "the first run rests")
    until(lambda: not older_rounds(peer, runs[0]), "its older rounds have gone")
    text = ("generate", "--run", "first", "--max-tokens", "20", "--seed", "3")  # asking wakes it: it keeps its name
    for _ in "up", "restarted":
        equal(sorted(listed(peer)), sorted(told), "runs at rest and not")
        equal(story(peer, runs[0])[:5], before[:5], "what a run at rest tells")
        equal([r["params_hash"] for r in story(peer, runs[0])[5]], [r["params_hash"] for r in before[5]], "its rounds")
        equal(peer.json("runs", "verify", runs[0])["equal"], True, "replay of its last round")
        expect(len(peer.run(*text).out) > 5, "it writes no text")
        expect(size(peer.home, "runs", runs[0]) < whole, f"all {whole} bytes of it stay on disk")
        expect(size(peer.home, "store") < 2 * 3_000_000, "the text that all share lies there more than once")
        peer.run("down")
        peer.up("--cpus", "1")
    second = world.member("p2", peer)
    until(lambda: sorted(listed(second)) == sorted(told), lambda: f"a newcomer knows the runs: {listed(second)}")


@case
def finished_runs_are_removed(world):
    """`runs rm` takes a finished run off this peer for good, though others tell of it; an unfinished one is refused."""
    world.file("text.txt", sentences(100_000))
    world.file("tiny.model", TINY_MODEL)
    peer = world.founder()
    second = world.member("p2", peer)
    run, other = train(world, peer, 1), train(world, peer, 2, 100_000, "--detach")
    refused = peer.run("runs", "rm", other, status=None)
    expect(refused.status != 0 and "runs cancel" in refused.err, f"an unfinished run: exit {refused.status}, {refused.err}")
    until(lambda: second.closed(run).get("state") == "done", "the second peer has its end")
    equal(peer.json("runs", "rm", run)["state"], "removed", "answer")
    folder = os.path.join(peer.home, "runs", run)
    for _ in "up", "restarted":
        equal([r["id"] for r in peer.json("runs")["runs"]], [other], "runs that are left")
        expect(not os.path.exists(folder), "its folder is left")
        peer.run("down")
        peer.up("--cpus", "1")
        until(lambda: "alive" == peer.states().get("p2"), "the peers see each other")
    equal(second.show(run)["state"], "done", "the run on the other peer")
    peer.run("runs", "cancel", other)
    until(lambda: peer.closed(other).get("state") == "cancelled", "the other run is cancelled")
    peer.run("runs", "rm", other)
    equal(peer.json("runs")["runs"], [], "runs in the end")


@case
def many_runs_in_a_row(world):
    """Short runs one after the other on four peers: two are killed and come back, one is lost for good; memory stays level."""
    world.file("text.txt", sentences(100_000))
    world.file("tiny.model", TINY_MODEL)
    peers, runs, memory = world.lab(4), [], []
    until(lambda: list(peers[0].states().values()) == ["alive"] * 4, "all see all")
    for number in range(IN_A_ROW):
        if number in (IN_A_ROW // 4, IN_A_ROW // 3, IN_A_ROW // 2):
            victim = peers[1 + [IN_A_ROW // 4, IN_A_ROW // 3, IN_A_ROW // 2].index(number)]
            victim.kill()
            if victim is not peers[3]:
                victim.up("--cpus", "1")
        runs.append(train(world, peers[0], number, 1))
        memory.append(peers[0].rss())
    equal([r["state"] for r in peers[0].json("runs")["runs"]], ["done"] * IN_A_ROW, "runs")
    until(lambda: len(at_rest(peers[0])) >= IN_A_ROW - AT_HAND, lambda: f"{len(at_rest(peers[0]))} runs are at rest")

    def sizes():
        return [size(peers[0].home, "runs", run) for run in at_rest(peers[0])]

    until(lambda: max(sizes()) < 2 * min(sizes()), lambda: f"finished runs leave about the same: {min(sizes())} to {max(sizes())} bytes")
    grown = memory[-1] - memory[IN_A_ROW // 2]
    expect(grown < (32 << 20), f"its memory grew by {grown} bytes over the last {IN_A_ROW // 2} runs")
