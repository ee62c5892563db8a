"""Jobs of ranks on a host that others use, too: further peers, the owner's tasks, and drains. PyTorch is a stand-in."""
import os
import re
import shutil

from harness import GUARD, TINY_MODEL, Peer, World, case, equal, expect, free_port, next_line, sentences, until
from support.kernels.fake_gpus import fake
from support.rank_jobs import Job, await_mesh, lends, mesh, rows, script, stand_in, write

COVERS = ("node/host_share.c", "node/job", "tools/lend.c", "tools/cli/running_jobs.c")
MAIN_CASES = ()
GATE_CASES = ("a_drain_waits_for_ranks",)


def start_job(world: World, starter: Peer, python: str) -> Job:
    """It has two ranks, and runs until `finish`."""
    name = script(world, 'print("runs with niceness", os.nice(0)); wait_for("out/go"); barrier()')
    return Job(world, starter, python, "--trust=ben", "--output=out", name).says("runs with", 2)


def finish(world: World, job: Job) -> None:
    flag = write(world, "out/go", "")
    job.ends()
    flag.unlink()


def count_gpus(peer: Peer) -> int:
    return len(re.findall(r"nvidia:\d", peer.json("status", status=None)["device"]))


def lend_two_gpus(world: World) -> tuple[Peer, Peer, str]:
    """Anna lends nothing, so ben has both GPUs of their host."""
    python = stand_in(world)
    driver = shutil.copy(fake()["MYCEL_CUDA_LIBRARY"], world.folder)
    anna = world.founder("anna")
    anna.run("lend", "none")
    ben = world.member("ben", anna, *lends(stand_in(world, "with-gpus", buses="21 41")), "--lend-gpu", "--lend-display",
                       env={"MYCEL_CUDA_LIBRARY": driver, "MYCEL_FAKE_BUSES": "21,41", "MYCEL_FAKE_DEVICES": "2"})
    await_mesh([anna, ben])
    until(lambda: count_gpus(ben) == 2, "ben has both GPUs")
    return anna, ben, python


@case
def an_idle_peer_takes_no_share(world: World) -> None:
    """One that lends nothing takes it while it trains."""
    anna, ben, _ = lend_two_gpus(world)
    world.member("sam", anna, "--lend", "none")
    until(lambda: ben.states().get("sam") == "alive", "ben knows sam")
    equal(count_gpus(ben), 2, "ben's GPUs beside two idle peers")
    run = anna.json("train", "--data", world.file("text.txt", sentences(200_000)), "--for", "10m", "--detach",
                    "--model", world.file("tiny.model", TINY_MODEL))
    until(lambda: count_gpus(ben) == 1, "anna takes her share")
    anna.run("runs", "cancel", run["run"])
    until(lambda: count_gpus(ben) == 2, "anna gives it back", guard=2 * GUARD)


@case
def a_peers_start_ends_no_job(world: World) -> None:
    """Ben keeps both GPUs until the ranks on them have ended."""
    anna, ben, python = lend_two_gpus(world)
    job = start_job(world, anna, python)
    world.member("cleo", anna)
    until(lambda: ben.states().get("cleo") == "alive", "ben knows cleo")
    equal(count_gpus(ben), 2, "ben's GPUs during the job")
    finish(world, job)
    until(lambda: count_gpus(ben) == 1, "cleo gets her share")


@case
def a_clusters_host_has_no_evicting_owner(world: World) -> None:
    """A task that is submitted on the host runs beside the ranks."""
    python = stand_in(world)
    anna, ben = world.peer("anna"), world.peer("ben")
    seed = f"127.0.0.1:{free_port()}"
    anna.run("cluster", "new", "lab", "--seeds", seed)
    anna.up("--cluster", "lab.cluster", "--listen", seed)
    ben.up("--cluster", "lab.cluster", "--name", "ben", "--listen", f"127.0.0.1:{free_port()}", *lends(python))
    await_mesh([anna, ben])
    job = start_job(world, anna, python)
    ben.run("task", "run", "--host", "ben", "--", "true")
    finish(world, job)


@case
def an_eviction_is_explained_to_both(world: World) -> None:
    """Outside of a cluster, the owner's task ends the ranks. With --rest never, these had the peer's priority."""
    python = stand_in(world)
    anna, ben = mesh(world, 2, python)
    job = start_job(world, anna, python).says(f"on ben] runs with niceness {os.nice(0)}\n")
    name = f"anna's job {rows(ben)[0]['id'][:8]} (torchrun script.py)"
    said = ben.run("task", "run", "--", "true").err
    expect(f"This task has ended {name}" in said, said)
    until(lambda: "task.evicted_ranks" in ben.log(), "ben logs it")
    text = job.ends(1, "runs its owner's tasks", "a task of a lender's owner needed its place")
    expect("--rest never" not in text, text)


@case
def a_drain_waits_for_ranks(world: World) -> None:
    """It names their job, also on the peer that leads it. No further job begins."""
    python = stand_in(world)
    anna, ben = mesh(world, 2, python)
    job = start_job(world, anna, python)
    job_id = rows(ben)[0]["id"]
    for peer in (anna, ben):
        left = peer.json("lend", "drain", "--timeout", "3s", status=5)
        equal((left["parts"], [row["id"] for row in left["jobs"]]), (0, [job_id]), "the work that still runs")
    pausing = world.start("--home", ben.home, "lend", "pause", "--drain")
    equal(next_line(pausing.stderr).strip(), f"Waiting for anna's job {job_id[:8]} (torchrun script.py).", "its note")
    finish(world, job)
    equal(pausing.wait(GUARD), 0, "the exit status of lend pause --drain")
    ben.run("lend", "resume")
    ben.run("lend", "drain")
    Job(world, anna, python, "--trust=ben", "--dry-run", "script.py").ends(0, "left out: ben is being drained")
