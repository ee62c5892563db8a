"""How runs begin: by a name, for a time, from another run's parameters; and who was too late is named."""
import json

from harness import TINY_MODEL, case, equal, expect, hashes, next_line, sentences, tiny_run, until, wait_for_round
from support.llm.training import add_model, teach

COVERS = ("runs/train", "llm/jobs/train", "llm/node/train")
MAIN_CASES = ("runs_have_names", "a_run_goes_on_from_another")


def done(peer, run):
    until(lambda: peer.closed(run).get("state") == "done", "the run is done")


@case
def runs_have_names(world):
    """A run is found by its name on every peer, also after a restart; where that is ambiguous or can't be a name, it is said."""
    peers = world.lab(2)
    name = "Anna's Märchen"
    run = tiny_run(world, peers[0], 2, "--name", name)
    until(lambda: peers[1].closed(run).get("state") == "done", "the other peer has its end")
    for peer in peers:
        equal(peer.show(name)["id"], run, "the run of that name")
    peers[1].run("down")
    peers[1].up("--cpus", "1")
    equal(peers[1].show(name)["name"], name, "its name after a restart")
    tiny_run(world, peers[1], 1, "--name", name, seed=2)
    refused = peers[1].run("runs", "show", name, status=None)
    expect(refused.status != 0 and "2 runs are called" in refused.err, refused.err)
    equal(peers[1].show(run)["id"], run, "by its id")
    data = world.path("text.txt")
    for bad in ("", "x" * 64, "two\nlines"):
        refused = peers[0].run("train", "--data", data, "--name", bad, "--detach", status=None)
        equal(refused.status, 2, f"exit for the name {bad!r}: {refused.err}")


@case
def a_run_goes_on_from_another(world):
    """--from begins with another run's parameters, for members who never had them too; the round can be chosen."""
    peers = world.lab(2)
    old = tiny_run(world, peers[0], 6)
    wait_for_round(peers, old, 6)
    ends = hashes(peers[0], old, range(1, 7))
    peers.append(world.member("p3", peers[0]))
    until(lambda: list(peers[0].states().values()) == ["alive"] * 3, "all see all")
    for source, begins in ((old, ends[5]), (f"{old}@5", ends[4])):
        run = peers[1].json("train", "--from", source, "--rounds", "2", "--inner-steps", "4", "--detach")["run"]
        wait_for_round(peers, run, 2)
        equal([hashes(p, run, range(0, 3)) for p in peers], [[begins] + hashes(peers[0], run, (1, 2))] * 3, "parameters")
        equal(peers[2].json("runs", "verify", run)["equal"], True, "replay")
        spec = peers[2].show(run)["spec"]
        equal((spec["from"]["run"], spec["model"]["layers"]), (old, 2), "where it is from")
    for words, told in ((("--from", f"{old}@99"), "round 99"), (("--from", "nobody"), "nobody"),
                        (("--from", old, "--model", "small"), "--model")):
        refused = peers[0].run("train", *words, status=None)
        expect(refused.status != 0 and told in refused.err, refused.err)


@case
def a_later_member_continues_a_run(world):
    """It fetches the parameters from those that trained them; where nobody has them, it says so."""
    first = world.founder()
    old = tiny_run(world, first, 2)
    done(first, old)
    second = world.member("p2", first)
    until(lambda: second.closed(old).get("state") == "done", "the new member knows the run")
    run = second.json("train", "--from", old, "--rounds", "1", "--inner-steps", "4", "--detach")["run"]
    done(second, run)
    equal(hashes(second, run, (0,)), hashes(first, old, (2,)), "where it began")
    third = world.member("p3", first)
    until(lambda: third.closed(old).get("state") == "done", "the next one knows it, too")
    first.run("down")
    second.run("down")
    refused = third.run("train", "--from", old, "--rounds", "1", "--detach", status=None)
    expect(refused.status != 0 and "no member in reach" in refused.err, refused.err)


@case
def a_later_member_uses_what_a_run_learned(world):
    """`generate` and `chat` fetch an ended run's parameters, and its model, once."""
    first = world.founder()
    add_model(world, first)
    plain, taught = tiny_run(world, first, 2), teach(world, first, "--name", "krume", rounds=1)
    done(first, plain)
    done(first, taught)
    second = world.member("p2", first)
    until(lambda: all(second.closed(run).get("state") == "done" for run in (plain, taught)), "the new member knows the runs")
    for words in ("generate", "--run", plain), ("chat", "krume"):
        written = [p.run(*words, "--prompt", "Kalo?", "--max-tokens", "9") for p in (first, second, second)]
        equal(len({w.out for w in written}), 1, f"texts of {words}")
        equal(["Fetching" in w.err for w in written], [False, True, False], "who fetches")


@case
def who_is_left_goes_on(world):
    """Two of three are lost for good: the third trains on from the last decided parameters."""
    peers = world.lab(3)
    old = tiny_run(world, peers[0], 100_000)
    wait_for_round(peers, old, 3)
    for peer in peers[1:]:
        peer.kill()
    until(lambda: sorted(peers[0].states().values()) == ["alive", "dead", "dead"], "they are found dead")
    run = peers[0].json("train", "--from", old, "--rounds", "2", "--inner-steps", "4", "--detach")["run"]
    done(peers[0], run)
    refused = peers[0].run("runs", "rm", old, status=None)
    expect(refused.status != 0 and "runs cancel" in refused.err, f"before it is given up: {refused.err}")
    peers[0].run("runs", "cancel", old, status=None)
    begins = peers[0].show(run)["spec"]["from"]["round"]
    equal(hashes(peers[0], run, (0,)), hashes(peers[0], old, (begins,)), "where it began")
    peers[0].run("runs", "rm", old)
    for peer in peers[1:]:
        peer.up("--cpus", "1")
    until(lambda: list(peers[0].states().values()) == ["alive"] * 3, "they are back")
    until(lambda: run in [r["id"] for r in peers[1].json("runs")["runs"]], "they hear of the new run")
    equal([r["id"] for r in peers[0].json("runs")["runs"]], [run], "the old one stays away")


@case
def training_for_a_time(world):
    """--for trains for about so long, whatever the machine does in it."""
    peer = world.founder()
    world.file("text.txt", sentences(200_000))
    world.file("tiny.model", TINY_MODEL)
    words = ("train", "--data", world.path("text.txt"), "--model", world.path("tiny.model"), "--inner-steps", "4")
    lines = [json.loads(line) for line in peer.run(*words, "--for", "3s", "--json").out.splitlines()]
    plan, rounds, end = lines[0]["plan"], [line for line in lines if "seconds" in line], lines[-1]
    equal((plan["time_s"], end["state"], end["round"]), (3, "done", len(rounds)), "plan and end")
    took = sum(line["seconds"] or 0 for line in rounds)
    longest = max(line["seconds"] or 0 for line in rounds)  # the machine may have done something else in it
    expect(1.5 < took < 6 + longest, f"{len(rounds)} rounds took {took} s, one of them {longest} s")
    # The learning rate follows the time that is left, and not the first guess: else both runs would go the same way.
    words = (*words[:-1], "12")

    def long_enough():
        """A run beyond its warm-up, which a machine that was busy elsewhere doesn't reach."""
        run = peer.json(*words, "--for", "3s")["run"]
        return min(peer.show(run)["spec"]["rounds"], peer.round(run)) * 12 > 110 and run

    timed = until(long_enough, "a run leaves its warm-up")
    guess = peer.show(timed)["spec"]["rounds"]
    counted = peer.json(*words, "--rounds", str(guess))["run"]
    last = min(guess, peer.round(timed))
    equal(hashes(peer, timed, (1,)), hashes(peer, counted, (1,)), "the first round")
    expect(hashes(peer, timed, (last,)) != hashes(peer, counted, (last,)), "the rate doesn't follow the time")
    equal(peer.json("runs", "verify", timed, "--round", str(peer.round(timed)))["equal"], True, "replay")
    refused = peer.run(*words, "--for", "3s", "--rounds", "7", status=None)
    equal(refused.status, 2, refused.err)


@case
def runs_go_on_side_by_side(world):
    """A short run that begins while a long one goes on is done while that still goes on; its rounds are what they should be."""
    peers = world.lab(2)
    long = tiny_run(world, peers[0], 100_000)
    wait_for_round(peers, long, 1)
    short = tiny_run(world, peers[1], 3, seed=2)
    for peer in peers:
        done(peer, short)
    equal({r["id"]: r["state"] for r in peers[0].json("runs")["runs"]}, {long: "running", short: "done"}, "the runs")
    wait_for_round(peers, long, peers[0].round(long) + 2)
    equal(peers[0].json("runs", "verify", short)["equal"], True, "replay")


@case
def work_is_no_wait(world):
    """Who follows a run is told that another one goes first, but not that training takes its time."""
    first = world.founder()
    first.run("down")
    first.up("--cpus", "1", env={"MYCEL_FAULT": "slow"})
    for seed in (1, 2):  # a third one of this peer's waits
        tiny_run(world, first, 100_000, steps=1, seed=seed)
    process = world.start("--home", first.home, "train", "--data", world.path("text.txt"), "--model", world.path("tiny.model"), "--rounds", "1")
    told = []

    def is_told():
        told.append(next_line(process.stderr))
        return "runs another run first" in told[-1] or not told[-1]

    until(is_told, "it is told why it waits", every=0)
    expect(told[-1] and "is training" not in "".join(told), f"told while it waited: {told}")


@case
def who_is_late_is_named(world):
    """A peer that is alive and too slow for the deadline is named with each round that went without it."""
    first = world.founder()
    for name, env in (("p2", None), ("slow", {"MYCEL_FAULT": "slow"})):
        world.member(name, first, env=env)
    until(lambda: list(first.states().values()) == ["alive"] * 3, "all see all")
    run = tiny_run(world, first, 100_000, "--deadline", "1s")

    def late():
        """Of each round; on a busy machine the other one may be late, too, at first."""
        return [first.closed(run, round=r).get("late") for r in range(1, first.round(run) + 1)]

    until(lambda: ["slow"] in late(), lambda: f"the slow one alone is late: {late()}")
