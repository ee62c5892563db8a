"""Ephemeral members: the lasting ones go on without them, keep their results, and forget them."""
import glob
import os
import signal

from harness import Peer, World, case, equal, expect, free_port, tiny_run, until, wait_for_round

COVERS = ("gossip", "mesh/store/keep", "node/store", "node/control", "llm/node/record", "runs/train/voters.c")
MAIN_CASES = ("ephemeral_members_vanish",)

HASTY = {"MYCEL_FAULT": "hasty"}  # a day lasts a second


def job(world: World, name: str, token: str) -> Peer:
    peer = world.peer(name)
    peer.run("join", "-", "--name", name, "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token)
    return peer


def jobs_of(world: World, founder: Peer, count: int, prefix: str = "job") -> list[Peer]:
    token = founder.json("invite", "--ephemeral", "--uses", str(count))["token"]
    jobs = [job(world, f"{prefix}{k}", token) for k in range(1, count + 1)]
    for peer in (founder, *jobs):
        until(lambda p=peer: all(p.states().get(os.path.basename(j.home)) == "alive" for j in jobs), "all see the jobs")
    return jobs


@case
def ephemeral_members_vanish(world: World) -> None:
    """Of four trainers, two are killed and one gets SIGTERM: the run goes on, nobody is an heir, and `peers forget` holds."""
    anna = world.founder("anna")
    jobs = jobs_of(world, anna, 3)
    equal({p["name"]: p["ephemeral"] for p in anna.json("peers")["peers"]}, {"anna": False, "job1": True, "job2": True, "job3": True}, "marks")
    expect("job1 is alive" in anna.run("peers", "forget", "job1", status=None).err, "a living member is forgotten")
    expect("no seat" in jobs[0].run("council", "propose", "drop", "x", status=None).err, "an ephemeral member proposes")
    run = tiny_run(world, anna, 100_000)
    until(lambda: [anna.closed(run).get(field) for field in ("peers", "decides")] == [4, "anna"], "all train, and anna decides alone")
    jobs[0].kill()
    jobs[1].kill()
    jobs[2].kill(signal.SIGTERM)
    until(lambda: anna.states() == {"anna": "alive", "job1": "dead", "job2": "dead", "job3": "left"}, anna.states)
    wait_for_round([anna], run, anna.round(run) + 3)
    anna.run("runs", "cancel", run)
    until(lambda: anna.json("status")["problems"] == [], lambda: anna.json("status")["problems"])
    equal(anna.json("council", "heirs")["heirs"], [], "heirs")

    equal([m["name"] for m in anna.json("peers", "forget", "job1")["forgotten"]], ["job1"], "forgotten")
    equal(anna.json("peers", "forget", "--gone")["count"], 2, "forgotten by --gone")
    anna.kill()
    anna.up()
    equal(anna.states(), {"anna": "alive"}, "members after a crash")
    jobs[0].up()
    until(lambda: anna.states().get("job1") == "alive", "a member that returns is listed again")
    expect(jobs[0].json("status")["ephemeral"], "the home stays ephemeral")


@case
def results_of_ephemeral_members_stay(world: World) -> None:
    """A head node that doesn't train keeps a model, its record and files of jobs that it has forgotten."""
    head = world.peer("head")
    head.run("init", "test", "--name", "head", "--listen", f"127.0.0.1:{free_port()}")
    flags = ("--lend", "none", "--store", "all")
    head.up(*flags, env=HASTY)
    jobs = jobs_of(world, head, 2)
    for k, peer in enumerate(jobs):
        peer.run("store", "put", world.file(f"log{k}", f"log of job {k}"), "--name", "log")
    run = tiny_run(world, jobs[0], 3, "--name", "night")
    wait_for_round(jobs, run, 3)
    until(lambda: jobs[0].closed(run)["state"] == "done", "the run ends")
    jobs[0].run("model", "export", run, "-o", "there.gguf")
    for peer in jobs:
        peer.kill(signal.SIGTERM)
    until(lambda: len(glob.glob(f"{head.home}/store/shelves/*")) == 1, "the jobs' inventories are deleted")
    equal(head.states(), {"head": "alive"}, "members")
    if os.environ.get("MYCEL_FULL"):  # 31 days, and the time for which an unwanted object stays
        end = head.json("status")["uptime_s"] + 31 + 11
        until(lambda: head.json("status")["uptime_s"] > end, "31 days pass", every=1)
    head.run("down")
    head.up(*flags)

    names = [n["name"] for o in head.json("store", "ls")["objects"] for n in o["names"]]
    logs = {head.run("store", "get", name, "-o", "-").out for name in names if name.startswith("log")}
    equal(logs, {"log of job 0", "log of job 1"}, f"files among {names}")
    head.run("model", "export", "night", "-o", "here.gguf")
    with open(world.path("here.gguf"), "rb") as here, open(world.path("there.gguf"), "rb") as there:
        expect(here.read() == there.read(), "the head node has another model than the jobs had")
    head.run("record", "export", run, "-o", "record")
    world.run("record", "verify", "record").good()
    shown = world.run("record", "show", "record").good().out
    expect("job1" in shown and "job2" in shown, f"the record doesn't name its trainers:\n{shown}")


@case
def who_cannot_be_ephemeral(world: World) -> None:
    """Founders, sponsors and the members of a byzantine mesh are refused, with the reason."""
    anna = world.peer("anna")
    anna.run("init", "test", "--fault-model", "byzantine", "--listen", f"127.0.0.1:{free_port()}")
    expect("byzantine" in anna.run("up", "--detach", "--ephemeral", status=4).err, "up --ephemeral")
    anna.up()
    expect("byzantine" in anna.run("invite", "--ephemeral", status=4).err, "invite --ephemeral")
    ben = world.founder("ben")
    expect("sponsor" in ben.run("invite", "--ephemeral", "--role", "sponsor", status=2).err, "an ephemeral sponsor")
    ben.run("peers", "forget", status=2)
    ben.run("down")
    expect("founder" in ben.run("up", "--detach", "--ephemeral", status=4).err, "an ephemeral founder")
