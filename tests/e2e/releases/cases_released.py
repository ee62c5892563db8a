"""What the released programs left and still do: their homes open, their peers are members, their runs end in the same bits."""
import os
from collections.abc import Callable, Iterable

from harness import (ROOT, Peer, World, await_lending, case, equal, expect, hashes, tiny_run, trained_by_all, until,
                     wait_for_round)
from released import FIRST, LAST, RELEASES, released, tree_of
from support.interpreter import PYTHON
from support.kept_homes import RUNS, alone, expected, opened, run_of, start, story, train, unpacked
from support.kernels import array_scripts, arrays
from support.kernels.launches import run_kept_program
from support.releases import as_released


def named(name: str, versions: Iterable[str]) -> list[str]:
    return [f"{name}_{version.replace('.', '_')}" for version in versions]


COVERS = ("runs/ledger", "mesh/store", "hip", "llm/model", "runs", "node", "tests/fixtures/homes")
WITH_KEPT_ARRAYS = list(RELEASES)[list(RELEASES).index("1.2"):]
MAIN_CASES = tuple(named("released_homes_open", [FIRST, LAST]))
GATE_CASES = (*named("released_homes_open", list(RELEASES)[1:-1]), *named("released_runs_again", [LAST]),
              *named("released_peers_share_tasks_and_kernels", [LAST]))
RELEASES_NEEDED = {named("released_peers_share_tasks_and_kernels", [LAST])[0]: LAST,
                   "released_members_of_1_4_share_queues_and_loops": "1.4"}
LONG_CASES = (*named("released_homes_half_upgraded", RELEASES), *named("released_peers_train_with_new", RELEASES),
              "released_peer_beside_a_newer_run", "released_callers_of_arrays_get_one_holder", "released_queues_go_on",
              *named("released_peers_share_tasks_and_kernels", WITH_KEPT_ARRAYS[:-1]))  # the gate builds the last one


def case_for(versions: Iterable[str]) -> Callable[[Callable[[World, str], None]], None]:
    """Makes a case of the function for each version: NAME_1_0."""
    def register(function: Callable[[World, str], None]) -> None:
        for version, name in zip(versions, named(function.__name__, versions), strict=True):
            def one(world: World, version: str = version) -> None:
                function(world, version)
            one.__name__, one.__doc__ = name, function.__doc__
            case(one)
    return register


def same_story(peers: list[Peer], version: str) -> None:
    wanted = expected(version)
    for key, value in story(peers, wanted["ids"], version).items():
        equal(value, wanted[key], key)


@case_for(RELEASES)
def released_homes_open(world: World, version: str) -> None:
    """Homes of a released program: members, runs, losses, text, replay; a stopped and a paused run go on to the same end."""
    same_story(opened(world, version), version)


@case_for(RELEASES)
def released_homes_half_upgraded(world: World, version: str) -> None:
    """The same homes, one peer still the released program's: also what that one alone says is what was expected."""
    old = as_released(world, version)
    alone(world)
    unpacked(world, version)
    same_story(start([old.peer("p1"), world.peer("p2")]), version)


@case_for([FIRST, LAST])
def released_runs_again(world: World, version: str) -> None:
    """Other keys train the runs of those homes anew by that program's rules: the same parameters after every round."""
    wanted, peers = expected(version), world.lab(2, env={"MYCEL_FAULT": "older"} if version == FIRST else None)
    for name, (_, rounds) in RUNS.items():
        run = trained_by_all(peers, lambda n=name: train(world, peers[0], n), rounds)
        equal(run_of(peers[1], run)["params_hashes"], wanted[name]["params_hashes"], f"parameters of the run {name}")


def mesh_of(worlds: list[World], name: str) -> list[Peer]:
    """A mesh with a peer for each world: the first lets the second in, that one the others."""
    peers = [worlds[0].founder(f"{name}1", name)]
    for number, world in enumerate(worlds[1:], 2):
        peers.append(world.member(f"{name}{number}", peers[min(number, 3) - 2],
                                  role="sponsor" if number == 2 else "member"))
    for peer in peers:
        until(lambda p=peer: list(p.states().values()) == ["alive"] * len(peers), "all see all")
    return peers


@case_for(RELEASES)
def released_peers_train_with_new(world: World, version: str) -> None:
    """Old and new peers let each other in and train together, whoever starts the run: the hashes of a mesh of old ones.
    A run that goes on from another names whom to upgrade, if that is the first release."""
    old = as_released(world, version)
    wanted = None
    for name, worlds in {"old": [old] * 4, "mixed": [old, world, old, world]}.items():
        peers = mesh_of(worlds, name)
        for starter in peers[:2]:
            run = trained_by_all(peers, lambda s=starter: tiny_run(world, s, 6, "--deadline", "0s", seed=5), 6)  # nobody is too late
            for peer in peers:
                until(lambda p=peer: p.show(run)["state"] == "done", "the run is done")
                wanted = wanted or hashes(peer, run, range(1, 7))
                equal(hashes(peer, run, range(1, 7)), wanted, f"hashes of a run in the mesh '{name}'")
            equal(peers[1].json("runs", "verify", run)["equal"], True, f"replay in the mesh '{name}'")
        if name == "mixed" and version == FIRST:
            said = peers[1].run("train", "--from", run, "--rounds", "1", status=None).err
            equal([word in said for word in ("mixed1", "mixed3", "mycel before 0.2", "upgrade")], [True] * 4, said)
        for peer in peers:
            peer.run("down")


@case
def released_peer_beside_a_newer_run(world):
    """A released peer joins while a run goes on that it can't read: it stays a member, and takes part in the next one."""
    old = as_released(world)
    first = world.founder()
    second = world.member("p2", first, role="sponsor")
    until(lambda: len(first.states()) == 2, "both see both")
    run = tiny_run(world, first, 100_000, "--audits", "50")
    wait_for_round([first, second], run, 2)
    late = old.member("old", second)
    peers = [first, second, late]
    until(lambda: all(list(p.states().values()) == ["alive"] * 3 for p in peers), "all see all")
    begun = first.round(run)
    wait_for_round([first, second], run, begun + 20)
    equal([r["id"] for r in late.json("runs")["runs"]], [], "runs that the released peer knows")
    until(lambda: all(list(p.states().values()) == ["alive"] * 3 for p in peers), "all are members after some rounds")
    first.run("runs", "cancel", run)
    until(lambda: first.closed(run).get("state") == "cancelled", "it is cancelled")
    run = trained_by_all(peers, lambda: tiny_run(world, second, 3), 3)
    equal(len({p.show(run, 3)["params_hash"] for p in peers}), 1, "parameters")


@case_for(WITH_KEPT_ARRAYS)
def released_peers_share_tasks_and_kernels(world: World, version: str) -> None:
    """Old and new peers run each other's parts, kernels and single jobs, and show each other's load. Nobody is banned."""
    old = as_released(world, version)
    peers = mesh_of([world, old, world], "mixed")
    for peer in peers:
        peer.run("lend", "tasks")
    await_lending(*peers)
    primes = os.path.join(ROOT, "examples", "kernels", "primes.hip")
    for peer in peers[:2]:
        lines = peer.run("task", "run", "--each", "1-300", "--", "sh", "-c", "sleep 0.02; echo {}").out.split()
        equal(sorted(map(int, lines)), list(range(1, 301)), "the parts' lines")
        jobs = [peer.run("task", "run", "--detach", "--", "echo", str(k)).out.strip() for k in range(12)]
        equal([peer.run("task", "get", job).out for job in jobs], [f"{k}\n" for k in range(12)], "the single jobs' lines")
        said = peer.run("kernel", "run", primes, "--over", "1e6", "count=sum:1").out
        expect("78498" in said, f"primes below a million: {said}")
    run_kept_program(world, peers[0], "cpu", *([] if version == "1.2" else ["patched"]))  # 1.2 takes no patches
    for peer in peers:
        peer.run("top")
        equal(list(peer.states().values()), ["alive"] * 3, "the members' states")
        equal(peer.json("status")["refused_by"]["messages"], {}, "messages that it refused")
    worked = {member["name"] for member in peers[0].json("credits")["members"] if member["parts"]["gave"]}
    equal(worked, {"mixed1", "mixed2", "mixed3"}, "members that ran others' parts")


@case
def released_callers_of_arrays_get_one_holder(world: World) -> None:
    """1.3's library and peer run loops on today's lenders, also if they try to spread. Today's library names a peer and a lender of 1.3."""
    peers = mesh_of([as_released(world, "1.3"), world, world], "mixed")
    for peer in peers[1:]:
        peer.run("lend", "tasks")
    await_lending(*peers[1:])
    new, tree = arrays.prepare(world) | {"MYCEL_HOME": peers[0].home}, tree_of("1.3")
    old = new | {"PYTHONPATH": f"{tree}/python:{ROOT}/.cache/numpy", "MYCEL_LIBRARY": f"{tree}/zig-out/lib/libmycel.so.1", "MYCEL_PROGRAM": released("1.3")}
    for spread in "02":
        arrays.run(world, old | {"MYCEL_SPREAD": spread}, PYTHON, world.file("alone.py", array_scripts.ONE_HOLDER))
    said = arrays.run(world, new, world.path("main"), "mesh", status=1)
    expect("this machine's peer must be upgraded" in said, said)
    peers[0].run("lend", "tasks")
    said = arrays.run(world, new | {"MYCEL_HOME": peers[1].home, "MYCEL_HOLDERS": "mixed1"}, world.path("main"), "mesh",
                      status=1)
    expect("mixed1 must be upgraded to mycel 1.4" in said, said)


@case
def released_queues_go_on(world: World) -> None:
    """Jobs wait in a queue of 1.3 when both its peers are upgraded. They run, or are cancelled, beside a job of the new queue."""
    old = as_released(world, "1.3")
    peers = mesh_of([old, old], "queued")
    jobs = [peers[0].run("task", "run", "--detach", "--env", "A=job", "--shell", "--", f"echo $A {k}").out.strip() for k in range(12)]
    expect(peers[0].json("task", "show", jobs[-1])["task"]["queue"], "the last job is in no queue")
    for peer in peers:
        peer.kill()
    first, second = world.peer("queued1"), world.peer("queued2")
    first.up("--cpus", "1")
    first.run("task", "cancel", *jobs[8:])
    second.up("--cpus", "1", "--lend", "tasks")
    equal([first.run("task", "get", job).out for job in jobs[:8]], [f"job {k}\n" for k in range(8)], "the jobs' lines")
    equal(first.run("task", "run", "--", "printenv", "MYCEL_WORKER").out, "queued2\n", "a new job")


@case
def released_members_of_1_4_share_queues_and_loops(world: World) -> None:
    """One that joins late takes the waiting jobs, but for those in a queue that counts crashes against --retries. Its later jobs and loops run there."""
    first = world.founder()
    plain, patient = (first.run("task", "run", "--detach", "-q", "--retries", retries, "--", "printenv", "MYCEL_WORKER").out.strip() for retries in "34")
    late = as_released(world, "1.4").member("late", first, "--lend", "tasks")
    await_lending(late)
    equal(first.run("task", "get", plain).out, "late\n", "the worker of a job that waited")
    equal(first.run("task", "run", "--retries", "9", "--", "printenv", "MYCEL_WORKER").out, "late\n", "the worker of a later job")
    until(lambda: "late needs mycel 1.5" in first.run("task", "show", patient).out,
          lambda: f"the member that must upgrade is named in: {first.run('task', 'show', patient).out}")
    arrays.run(world, arrays.prepare(world) | {"MYCEL_HOME": first.home}, world.path("main"), "mesh")
    first.run("lend", "tasks")
    equal(first.run("task", "get", patient).out, "p1\n", "the worker of the other job")
    for peer in (first, late):
        equal(peer.json("status")["refused_by"]["messages"], {}, "messages that it refused")
