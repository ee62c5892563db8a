"""Jobs between today's peers and released ones, and through an upgrade, with a stand-in for PyTorch."""
import os
import pathlib
import shutil

from harness import World, case, equal, expect, until
from released import tree_of
from support.job_clusters import JobCluster
from support.job_queues import QueueMesh
from support.mounts import allow_mounts
from support.rank_jobs import Job, await_mesh, hand_over, lends, rows, script, stand_in, write
from support.releases import as_released

COVERS = ("node/job", "python/mycel/_ranks", "tools/job")
MAIN_CASES = ()
GATE_CASES = ("jobs_of_1_7_wait_through_the_upgrade", "jobs_cross_to_1_7_and_back")
RELEASES_NEEDED = {"a_member_of_1_6_lends_to_todays_ranks": "1.6", "todays_member_lends_to_ranks_of_1_6": "1.6",
                   "a_drain_spares_the_ranks_on_a_peer_of_1_6": "1.6", **dict.fromkeys(GATE_CASES, "1.7"),
                   "a_member_of_1_7_sees_sweeps_and_is_named_in_the_history": "1.7"}
GATHERS = """
    Path("out").mkdir(exist_ok=True)
    Path(f"out/{rank}").write_text(f"from rank {rank}")
    barrier()
    print("rank", rank, "reads", Path(f"out/{1 - rank}").read_text())
    print("rank", rank, "gathers", *map(int, team().all_gather(b"%d" % (rank + 7))))
"""
FAILS = """
    import os, signal
    if os.environ["RANK"] == "1":
        raise ValueError("the real cause")
    signal.pause()
"""


def install(world: World, version: str) -> World:
    """Installs a release in the folder `old`, beside today's mycel of `stand_in`. The same user runs both."""
    old, tree = as_released(world, version), tree_of(version)
    shutil.copytree(f"{tree}/python/mycel", world.path("old/lib/mycel/python/mycel"))
    world.file("old/lib/mycel/python/mycel/VERSION", f"{version}.0")
    shutil.copy(f"{tree}/zig-out/lib/libmycel.so.1", world.path("old/lib"))
    os.mkdir(world.path("old/bin"))
    shutil.copy(old.binary, world.path("old/bin"))
    for wrapper in {world.path("bin/as-user"), world.binary}:  # `allow_mounts` adds the second.
        text = pathlib.Path(wrapper).read_text().replace(world.path("bin"), world.path("old/bin"))
        os.chmod(world.file(f"old/bin/{os.path.basename(wrapper)}", text), 0o755)
    old.binary = world.path("old/bin", os.path.basename(world.binary))
    hand_over(world, world.path("old"))
    return old


def upgrade(world: World) -> None:
    """Replaces the release's files by today's, at the same paths, as an installer does."""
    os.remove(world.path("old/bin/mycel"))
    shutil.copy(world.path("bin/mycel"), world.path("old/bin"))
    shutil.rmtree(world.path("old/lib"))
    shutil.copytree(world.path("lib"), world.path("old/lib"))


def run_jobs(starter: World, lender: World, python: str) -> None:
    anna = starter.founder("anna")
    ben = lender.member("ben", anna, *lends(python))
    await_mesh([anna, ben])
    equal(sum(member["level"] == 30 for member in anna.json("peers")["peers"]), 1, "members of 1.6")
    job = Job(starter, anna, python, "--trust=ben", "--output=out", script(starter, GATHERS))
    job.ends(0, "2 ranks on 2 hosts")
    for rank in range(2):
        job.says(f"rank {rank} reads from rank {1 - rank}").says(f"rank {rank} gathers 7 8")
    write(starter, "fails.py", FAILS)
    Job(starter, anna, python, "--trust=ben", "fails.py").ends(1, "rank 1 on ben has failed", "the real cause")


@case
def a_drain_spares_the_ranks_on_a_peer_of_1_6(world: World) -> None:
    """Its own drain would end them. Today's command meets such a peer during an upgrade."""
    python = stand_in(world)
    anna = world.founder("anna")
    ben = install(world, "1.6").member("ben", anna, *lends(python))
    await_mesh([anna, ben])
    name = script(world, 'print("waits"); wait_for("out/go")')
    job = Job(world, anna, python, "--trust=ben", "--output=out", name).says("waits", 2)
    left = world.run("--home", ben.home, "lend", "drain", "--timeout", "5s", "--json").good(5).json
    equal([row["by"] for row in left["jobs"]], ["anna"], "the owners of the jobs that still run")
    write(world, "out/go", "")
    job.ends()


@case
def a_member_of_1_6_lends_to_todays_ranks(world: World) -> None:
    """The ranks gather, and read each other's files. The starter shows the failure of the member's rank."""
    python = stand_in(world)
    run_jobs(starter=world, lender=install(world, "1.6"), python=python)


@case
def todays_member_lends_to_ranks_of_1_6(world: World) -> None:
    """The same jobs, started by the command and the peer of 1.6."""
    python = stand_in(world)
    run_jobs(starter=install(world, "1.6"), lender=world, python=python)


@case
def jobs_cross_to_1_7_and_back(world: World) -> None:
    """Each of the two peers mounts the other's project, for a command and for ranks. Neither refuses a message."""
    python = stand_in(world)
    allow_mounts(world)
    anna = install(world, "1.7").founder("anna")
    anna.run("down")
    anna.up("--cpus", "1", *lends(python))
    ben = world.member("ben", anna, *lends(python))
    await_mesh([anna, ben])
    equal({member["name"]: member["version"] for member in anna.json("peers")["peers"]},
          {"anna": "1.7.0", "ben": ">1.7"}, "the versions")
    table = write(world, "table", "head\n")
    for starter, lender in ((anna, "ben"), (ben, "anna")):
        Job(starter.world, starter, python, f"--trust={lender}", f"--host={lender}", "--",
            "sh", "-c", f"echo {lender} >>table; exit 7", verb="job run").ends(7)
        job = Job(starter.world, starter, python, f"--trust={lender}", "--mount=.", script(world, GATHERS))
        job.ends(0, f"rank 1 on {lender}", "rank 0 reads from rank 1", "rank 1 reads from rank 0", "rank 1 gathers 7 8")
        shutil.rmtree(world.path("project/out"))
    equal(table.read_text().split(), ["head", "ben", "anna"], "the table")
    tool = write(world, f"{world.env['HOME']}/bin/tool", "#!/bin/sh\necho the tool runs")
    tool.chmod(0o755)
    hand_over(world, world.env["HOME"])
    Job(world, ben, python, "--trust=anna", "--host=anna", "-v", "--", "sh", "-c", "tool", verb="job run",
        PATH=f"{python}/bin:{tool.parent}:/usr/bin:/bin").ends(0, "the tool runs", "since that needs mycel 1.8")
    module = write(world, "code/model.py", "print('the submitted module')")
    job = Job(world, ben, python, "--trust=anna", "--host=anna", "--freeze", "--", "sh", "-ec",
              "echo is up; while [ -e table ]; do sleep 0.1; done; python code/model.py; echo '# more' >>code/model.py",
              verb="job run").says("is up")
    shutil.rmtree(module.parent)
    table.unlink()
    job.ends(0, "the submitted module", "no longer frozen")
    equal(module.read_text(), "# more\n", "the live file")
    for peer in (anna, ben):
        equal(peer.json("status")["refused_by"]["messages"], {}, "messages that it refused")


@case
def a_member_of_1_7_sees_sweeps_and_is_named_in_the_history(world: World) -> None:
    """It reads boards with counts, and its own job gets a line without a status."""
    lab = JobCluster(world)
    lab.add_lender("n1", 1)
    anna = lab.add_peer("anna", world=install(world, "1.7"))
    lab.submit(anna, "--gpus=1 --name=old", "exit 7").ends(7)
    lab.submit(lab.desk, "--gpus=1 --trust=n1 --each=1-3 --name=rates", "echo began; sleep 300", "{}").says("began")
    until(lambda: [(row["title"], row["state"]) for row in rows(anna)] == [("rates", "running")],
          lambda: str(rows(anna)))
    told = lab.desk.run("job", "ls", "--everyone", "--json")
    equal([(row["by"], row["state"], row.get("status")) for row in told.json["jobs"]],
          [("anna", "ended", None), ("desk", "running", None)], "the jobs")
    expect("anna must upgrade" in told.err, told.err)
    for peer in lab.peers:
        equal(peer.json("status")["refused_by"]["messages"], {}, "messages that it refused")


@case
def jobs_of_1_7_wait_through_the_upgrade(world: World) -> None:
    """1.7 submits three. Today's files and peer replace it, cancel one, and run the others in their order."""
    queue = QueueMesh(world)
    lender, _ = queue.add_lender("n1", 1)
    ben = install(world, "1.7").member("ben", queue.peers[0])
    await_mesh([ben, lender])
    until(lambda: ben.states().get("n1") == "alive", "ben knows the lender")
    blocker, jobs = queue.submit(queue.peers[0], "--gpus=1").says("began"), {}
    for name in ("first", "cancelled", "last"):
        Job(ben.world, ben, queue.python, "--trust=n1", "--gpus=1", "--detach", f"--name={name}", "--env=MY_KEY", "--",
            "sh", "-c", 'echo "$0 $RATE $MY_KEY" | tee -a order', name, verb="job run", RATE="0.1", MY_KEY="k").ends()
        jobs[name], = (row["id"] for row in ben.json("job", "ls")["jobs"] if row["title"] == name)
        queue.await_waiters(ben, len(jobs))
    equal(ben.json("peers")["peers"][0]["version"], "1.7.0", "the version before the upgrade")

    upgrade(world)
    ben.run("down")
    ben.up("--cpus", "1")
    equal(ben.json("peers")["peers"][0]["version"], world.run("version", "--json").json["version"], "the new version")
    until(lambda: sum("anna's job" in str(row["waiting"]) or "earlier jobs" in str(row["waiting"])
                      for row in rows(ben) if row["by"] == "ben") == 3, lambda: f"all wait in turn again: {rows(ben)}")
    ben.run("job", "cancel", jobs["cancelled"])
    blocker.finish()
    for name, status in (("first", 0), ("cancelled", 130), ("last", 0)):
        equal(ben.json("job", "wait", jobs[name], status=status)["restarts"], 0, f"the restarts of {name}")
    equal(pathlib.Path(world.path("project/order")).read_text(), "first 0.1 k\nlast 0.1 k\n", "the jobs' lines")
    output = ben.run("job", "logs", jobs["last"]).out
    expect("waiting: " in output and "last 0.1 k" in output, f"the output from before and after: {output}")
