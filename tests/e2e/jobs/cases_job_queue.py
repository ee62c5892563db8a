"""The queue of `mycel job run`."""
import os
import re
import shutil
import signal

from harness import GUARD, Peer, World, case, equal, expect, until
from support.gpu_hosts import GIB
from support.job_queues import STATUS, QueuedJob, QueueMesh
from support.kernels.fake_gpus import lanes
from support.rank_jobs import rows

COVERS = ("sched", "node/job", "python/mycel/_ranks", "tools/job")
MAIN_CASES = ()
GATE_CASES = ("jobs_wait_for_really_free_gpus", "a_freed_gpu_goes_to_the_person_who_holds_the_fewest")
JOBS = 60 if os.environ.get("MYCEL_FULL") else 12


def expect_order(jobs: list[QueuedJob]) -> None:
    for job in jobs:
        job.ends(STATUS)
    times = [job.time_of(event) for job in jobs for event in ("began", "ended")]
    equal(times, sorted(times), "the jobs' times")


@case
def jobs_wait_for_really_free_gpus(world: World) -> None:
    """The lender has one slot for its two GPUs, and other programs fill one of them."""
    mesh = QueueMesh(world)
    anna, (_, host) = mesh.peers[0], mesh.add_lender("n1", 2)
    host.gpus[0].fill(5 * GIB)
    until(lambda: str(5 * GIB) in str(anna.json("top", "--gpus")), "the peer has read it")
    large = mesh.submit(anna, "--gpus=2").says("needs 2 free GPUs; n1 has its GPU nvidia:0 in use by other programs")
    first = mesh.submit(anna, "--gpus=1").says("began")
    hungry = mesh.submit(anna, "--gpus=1", "--gpu-memory=4G").says("waiting: the job needs 1 free GPU")
    mesh.await_waiters(anna, 2)
    mesh.submit(anna, "--gpus=1", "--gpu-memory=2G", seconds=0).ends(STATUS)
    hungry.process.terminate()
    expect("began" not in hungry.ends(128 + signal.SIGTERM), hungry.text)
    first.finish()
    expect("began" not in large.text, large.text)
    host.gpus[0].fill(0)
    large.finish()
    equal((large.shares, large.text.count("the command gets")), ({"n1": 2}, 1), "its GPUs, and its plans")


def expect_alternation(mesh: QueueMesh, eager: Peer, other: Peer, *flags: str) -> None:
    first = mesh.submit(eager, "--gpus=1", *flags).says("began")
    many = [mesh.submit(eager, "--gpus=1", *flags, seconds=0).says("waiting: ") for _ in range(3)]
    few = [mesh.submit(other, "--gpus=1", seconds=0).says("waiting: ") for _ in range(2)]
    mesh.await_waiters(eager, 3)
    mesh.await_waiters(other, 2)
    first.finish()
    expect_order([first, many[0], few[0], many[1], few[1], many[2]])


@case
def peoples_jobs_alternate(world: World) -> None:
    """On a lender, and also if one person's own peer has the lender's GPU."""
    mesh = QueueMesh(world)
    _, host = mesh.add_lender("n1", 1)
    anna, ben = mesh.peers[0], mesh.add_peer("ben", host)
    expect_alternation(mesh, ben, anna, "--host=n1")
    expect_alternation(mesh, ben, anna, "--host=ben")


@case
def a_freed_gpu_goes_to_the_person_who_holds_the_fewest(world: World) -> None:
    """Ben holds both GPUs, and his third job has waited longer than Anna's. A restart of his keeps its GPU."""
    mesh = QueueMesh(world)
    mesh.add_lender("n1", 2)
    anna, ben = mesh.peers[0], mesh.add_peer("ben")
    first = mesh.submit(ben, "--gpus=1", "--max-restarts=1").says("began")
    mesh.submit(ben, "--gpus=1").says("began")
    third = mesh.submit(ben, "--gpus=1", seconds=0).says("waiting: ")
    hers = mesh.submit(anna, "--gpus=1", seconds=0).says("waiting: ")
    first.finish()
    expect("waiting" not in first.says("began", 2).text, first.text)
    expect_order([hers, third])
    restart_end = float(re.findall(r"^ended ([\d.]+)$", first.text, re.M)[1])
    expect(restart_end < hers.time_of("began"), "the restart has gone first")


@case
def a_priority_goes_before_older_jobs(world: World) -> None:
    """Of the same starter."""
    mesh = QueueMesh(world)
    anna = mesh.peers[0]
    first = mesh.submit(anna).says("began")
    jobs = [mesh.submit(anna, f"--priority={priority}", seconds=0).says("waiting: ") for priority in (0, 5, 2)]
    mesh.await_waiters(anna, 3)
    first.finish()
    expect_order([first, jobs[1], jobs[2], jobs[0]])


@case
def a_stream_of_tasks_starves_no_job(world: World) -> None:
    """The GPU that a task frees goes to the waiting job, and then to the next task."""
    mesh = QueueMesh(world)
    anna, (lender, _) = mesh.peers[0], mesh.add_lender("n1", 1)

    def submit_task(seconds: int) -> str:
        return anna.run("task", "run", "--detach", "--gpu", "--", "sleep", str(seconds)).out.strip()

    first = submit_task(1000)
    until(lambda: lanes(lender)["nvidia:0"]["run"] == first, "the first task runs")
    job = mesh.submit(anna, "--gpus=1", seconds=0).says("waiting: ")
    second = submit_task(1001)
    mesh.await_waiters(anna, 1)
    anna.run("task", "cancel", first)
    job.ends(STATUS)
    until(lambda: lanes(lender)["nvidia:0"]["run"] == second, "the second task runs")


@case
def a_waiting_job_names_its_deleted_folder(world: World) -> None:
    """As after a fresh clone at the same path."""
    mesh = QueueMesh(world)
    first = mesh.submit(mesh.peers[0], seconds=10 * GUARD).says("began")
    second = mesh.submit(mesh.peers[0], seconds=0).says("waiting: ")
    mesh.await_waiters(mesh.peers[0], 1)
    shutil.rmtree(world.path("project"))
    os.mkdir(world.path("project"))
    first.process.terminate()
    second.ends(1, "working folder has been deleted")


@case
def jobs_on_processors_take_turns(world: World) -> None:
    """On the starter's own machine. One of them is cancelled while it waits."""
    mesh = QueueMesh(world)
    anna = mesh.peers[0]
    first = mesh.submit(anna).says("began")
    cancelled = mesh.submit(anna).says("waiting: the job needs free processors; anna runs anna's job")
    mesh.await_waiters(anna, 1)
    waiting = until(lambda: [row for row in rows(anna) if row["state"] == "waiting"], "the job is listed")
    later = [mesh.submit(anna, seconds=0).says("earlier jobs with the same needs go first") for _ in range(2)]
    anna.run("job", "cancel", waiting[0]["id"])
    cancelled.ends(128 + signal.SIGINT, "cancelled")
    mesh.await_waiters(anna, 2)
    first.finish()
    expect_order([first, *later])


@case
def waiting_jobs_outlast_hosts_and_their_peer(world: World) -> None:
    """A lender pauses and is killed, the starter's peer is killed, and a further lender joins."""
    mesh = QueueMesh(world)
    anna, (lender, host) = mesh.peers[0], mesh.add_lender("n1", 1)
    mesh.trusted.clear()
    anna.run("down")
    anna.up("--trust", "lasting")
    until(lambda: anna.states().get("n1") == "alive", "anna is back")
    lender.run("lend", "pause")
    jobs = [mesh.submit(anna, "--gpus=1").says("waiting: ") for _ in range(2)]
    jobs[0].says("needs 1 free GPU; n1 ")
    lender.kill()
    jobs[0].says("n1 is offline")
    mesh.await_waiters(anna, 2)
    anna.kill()
    jobs[1].says("this machine's peer doesn't run")
    anna.up("--trust", "lasting")
    lender.up(*mesh.lending_flags, "--gpus", "nvidia:0", env=host.variables)
    lender.run("lend", "resume")
    jobs[0].says("began")
    mesh.add_lender("n2", 1)
    for job in reversed(jobs):
        job.finish()
    equal([job.shares for job in jobs], [{"n1": 1}, {"n2": 1}], "the jobs' hosts")


@case
def three_people_share_eight_gpus(world: World) -> None:
    """Jobs of 1 to 4 GPUs on four hosts of two all end, with even shares."""
    mesh = QueueMesh(world)
    people = [mesh.peers[0], mesh.add_peer("ben"), mesh.add_peer("cleo")]
    for number in range(4):
        mesh.add_lender(f"n{number}", 2)
    everything = mesh.submit(people[0], "--gpus=8", "--nnodes=1:4").says("began")
    sizes, jobs = ([1], [2], [1, 2], [2, 2]), []
    for number in range(JOBS):
        shares = sizes[number % 4]
        jobs.append(mesh.submit(people[number % 3], f"--gpus={sum(shares)}", f"--nnodes={len(shares)}", seconds=1))
        if number % 6 == 5:
            jobs[-1].says("waiting: ")  # Too many Pythons at once would stall a small machine.
    everything.finish()
    for number, job in enumerate(jobs):
        job.ends(STATUS, guard=4 * GUARD)
        equal(sorted(job.shares.values()), sizes[number % 4], f"the shares of\n{job.text}")
    for job in jobs:
        running = [one for one in jobs if one.time_of("began") <= job.time_of("began") < one.time_of("ended")]
        for name in job.shares:
            expect(sum(one.shares.get(name, 0) for one in running) <= 2, f"{name} has given a GPU twice")
