"""Peers that join a training run late, miss its rounds, or are too many for it."""
import re

from harness import Peer, World, case, equal, expect, free_port, next_line, sentences, tiny_run, until, wait_for_round
from support.llm.slow_lines import await_round_of, start_last, start_without_last
from support.script_runs import StandIn

COVERS = ("runs/train", "llm/jobs/train", "llm/node/train", "llm/node/models/run_states.c")
MAIN_CASES = ()
MODEL = "layers = 3\nwidth = 128\nheads = 2\ninner = 352\ncontext = 8\nbatch = 1\n"  # a state has 5 MB, and a round's sums 1.3 MB


def downloads(peer: Peer) -> list[int]:
    """For each state that it has downloaded, the rounds that closed meanwhile. It computes that of round 0, which is logged alike if it is slow."""
    return [int(behind) for behind in re.findall(r"round\.fetched .*round=[1-9]\d* behind=(\d+)", peer.log())]


@case
def a_joiner_on_a_thin_line_trains_after_one_download(world: World) -> None:
    """Rounds close while it fetches a state. It applies their sums, and then trains with the others."""
    peers, run = start_without_last(world, "8mbit", MODEL, 2)
    wait_for_round(peers[:1], run, 4)  # from here on the deadline follows the rounds' duration
    start_last(world)
    first = await_round_of(peers[0], run, 4, 4)
    equal(len(downloads(peers[3])), 1, "downloads of a state")
    await_round_of(peers[0], run, 4, first)  # its first commit was an audit


@case
def sums_beyond_the_wire_are_refused(world: World) -> None:
    """A model whose sums fit no message is refused at once for two peers. For one peer only its memory counts."""
    anna = world.peer("anna")
    anna.run("init", "test", "--name", "anna", "--listen", f"127.0.0.1:{free_port()}")
    anna.up("--cpus", "1", "--memory", "1G")
    model = world.file("large.model", "layers = 48\nwidth = 2048\nheads = 16\ninner = 5632\ncontext = 8\nbatch = 1\n")
    words = ("train", "--data", world.file("text", sentences(5000)), "--model", model)
    said = anna.run(*words, status=None).err
    expect("MB of memory" in said, f"alone: {said}")
    world.member("ben", anna)
    refusal = "2 peers can exchange at most 2147 million"
    until(lambda: refusal in " ".join(anna.run(*words, status=None).err.split()), "the refusal", every=1)


@case
def a_seeded_run_names_who_missed_a_round(world: World) -> None:
    """A trainer leaves, so the seed no longer determines the parameters. The run's output says so."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    until(lambda: anna.states().get("ben") == "alive", "anna sees ben")
    run = tiny_run(world, anna, 100_000, steps=40)
    both = await_round_of(anna, run, 2, 0)
    equal(anna.closed(run, round=both)["missed"], [], "who missed a round of both")
    ben.run("down")
    equal(anna.closed(run, round=await_round_of(anna, run, 1, anna.round(run)))["missed"], ["ben"], "who missed a later round")
    watch = world.start("--home", anna.home, "runs", "watch", run)
    until(lambda: "ben missed this round" in next_line(watch.stdout), "the notice", every=0)


@case
def a_joiner_follows_sparse_rounds_by_their_updates(world: World) -> None:
    """Two members' updates have 0.2 bytes a parameter, and their sum more than 1."""
    count = 440_000
    anna, ben, cleo = world.lab_on_hosts(3, 3)
    words = ("--ballast", str(count), "--rows", "400", "--epochs", "10000", "--step", "0.01")
    run = StandIn(world, anna, *words).first("run")
    wait_for_round([ben, cleo], run, 1)
    StandIn(world, ben, *words).first("steps")
    world.run("--home", world.path("lab-home"), "lab", "hosts", "rate", "4mbit").good()
    until(lambda: anna.closed(run).get("sparse"), "the updates become sparse", every=0.5)
    first, received = anna.round(run), cleo.json("status")["rx_bytes"]
    StandIn(world, cleo, *words).first("steps")
    received, rounds = cleo.json("status")["rx_bytes"] - received, anna.round(run) - first
    equal(len(downloads(cleo)), 1, "downloads of a state")
    expect(received < count * (10 + 0.5 * rounds), f"{received / count:.1f} bytes a parameter in {rounds} rounds")
