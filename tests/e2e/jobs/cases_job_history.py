"""A sweep's row in all views, and a cluster's history: `job ls --everyone` and `job usage`."""
import csv
import json
import re
import time

from harness import Peer, World, await_lending, case, equal, expect, files_with, until
from support.job_clusters import DAY, JobCluster, make_slot, write_history
from support.rank_jobs import lends, rows, write
from support.views.terminal import Terminal

COVERS = ("tools/job", "tools/look", "node/job", "node/look/work_list.c", "node/inspect/details.c")
MAIN_CASES = ()
GATE_CASES = ("all_members_read_who_used_what",)
SECRET = "a-private-argument"
WAITS = "echo began; until [ -e gate ]; do sleep 0.2; done"


def history(peer: Peer) -> dict[str, dict]:
    return {row["title"]: row for row in peer.json("job", "ls", "--everyone")["jobs"]}


def await_state(peer: Peer, title: str, state: str) -> dict:
    until(lambda: history(peer).get(title, {}).get("state") == state, lambda: f"{title} is {state}: {history(peer)}")
    return history(peer)[title]


def shown(peer: Peer, columns: int, *words: str) -> str:
    terminal = Terminal(peer, *words, columns=columns)
    until(terminal.ended, "the command ends")
    return terminal.text


@case
def all_members_read_who_used_what(world: World) -> None:
    """A sweep is one row in each view. Its jobs, and one on its starter's own GPUs, then stand in the history."""
    lab = JobCluster(world)
    (n1, host), anna, desk = lab.add_lender("n1", 2), lab.add_peer("alexandra"), lab.desk
    for gpu in host.gpus:
        gpu.set_sensors(60, 50, 100)
    sweep = lab.submit(anna, "--gpus=1 --name=rates --list=3,0,1,1,1", f"[ $0 = 1 ] || exit $0; {WAITS}", "{}", SECRET)
    counts = {"total": 5, "waiting": 1, "running": 2, "done": 1, "failed": 1, "cancelled": 0}
    for peer in lab.peers:
        until(lambda peer=peer: [(row["state"], row["busy"], row.get("sweep")) for row in rows(peer)]
              == [("running", 2, counts)], lambda peer=peer: f"the sweep's row: {rows(peer)}")
    line = "2 running, 1 waiting, 1 done, 1 failed; on n1 (2)"
    for view in ("map", "top"):  # They take a host's count from its own reading of its load, which may be older.
        until(lambda view=view: line in " ".join(desk.run(view).out.split()), lambda view=view: desk.run(view).out)
    expect("1 of 5 jobs (2 running, 1 waiting, 1 failed)" in desk.run("status", status=None).out, "the status")
    for columns, text in ((80, r"\[1/5, 1 failed\] rates"), (200, "rates +2 running, 1 waiting, 1 done, 1 failed")):
        table = shown(desk, columns, "job", "ls")
        expect(re.search(rf"running +alexandra +2 .* n1 +{text}", table), table)
    until(lambda: history(desk)["rates"]["utilisation"] == 0.6, lambda: str(history(desk)))
    write(world, "gate", "")
    sweep.ends(1)
    lab.submit(n1, "--gpus=2 --host=n1 --name==own --max-restarts=1", "exit 7").ends(7)

    row = await_state(desk, "rates", "failed")
    equal(row["sweep"], counts | {"waiting": 0, "running": 0, "done": 4}, "the ended sweep")
    row = await_state(desk, "=own", "failed")
    equal([row[key] for key in ("by", "status", "gpus", "restarts")], ["n1", 7, 2, 1], "the job on its starter")
    expect("=own" in desk.run("job", "ls", row["id"][:8]).out, "the details of another member's ended job")
    told = desk.run("job", "ls").err
    expect("--everyone" in told and "No jobs yet" not in told, told)
    expect(SECRET not in json.dumps(history(desk)), "an argument in the list")
    equal(list(files_with(f"{n1.home}/job-history", SECRET.encode())), [], "files with an argument")
    usage = anna.json("job", "usage")
    equal([(one["by"], one["peer"], one["jobs"]) for one in usage["usage"]], [("alexandra", "n1", 5), ("n1", "n1", 1)],
          "the sums")
    equal(([gpu["device"] for gpu in usage["gpus"]], usage["unanswered"]), (["nvidia:0", "nvidia:1"], []), "the GPUs")
    n1.run("down")
    until(lambda: desk.states()["n1"] != "alive", "n1 is missed")
    expect("n1 didn't answer" in desk.run("job", "usage", "-q", status=1).err, "the silent host")


@case
def lost_and_cancelled_jobs_have_their_lines(world: World) -> None:
    """After a cancellation, a killed supervisor, a host's crash, and a starter's."""
    lab = JobCluster(world)
    (n1, host), anna, desk = lab.add_lender("n1", 1), lab.add_peer("anna"), lab.desk
    lab.submit(anna, "--gpus=1 --name=cancelled", WAITS).says("began")
    anna.run("job", "cancel", "--all")
    equal(await_state(desk, "cancelled", "cancelled")["status"], 130, "the status")
    lab.submit(anna, "--gpus=1 --name=killed", WAITS).says("began").process.kill()
    await_state(desk, "killed", "lost")
    job = lab.submit(anna, "--gpus=1 --name=crashed", WAITS).says("began")
    n1.kill()
    n1.up(*lends(lab.python), "--lend-gpu", "--gpus", "nvidia:0", env=host.variables)
    await_lending(n1)
    job.ends(1)
    await_state(desk, "crashed", "lost")
    lab.submit(anna, "--gpus=1 --name=orphan", WAITS).says("began")
    anna.kill()
    equal(await_state(desk, "orphan", "lost")["by"], "anna", "the lost starter's name")
    equal(len(history(desk)), 4, "the rows")


@case
def a_long_history_comes_whole(world: World) -> None:
    """Its lines follow the format's description, and need many pages."""
    lab, now = JobCluster(world), int(time.time())
    n1, start = lab.add_peer("n1"), now - 3 * DAY
    write_history(n1, start, [make_slot("ben", "x" * 95, 0, start + 9 * i, start + 9 * i + 9, job=1,
                                        sweep=(i + 1, 10000)) for i in range(10000)])
    for days in (20, 95):
        start = now - days * DAY
        write_history(n1, start, [make_slot('=cmd|"a",\033[2J', "old", 1, start, start + 3600, job=days)])
    equal([(row["title"][:3], row["state"]) for row in history(lab.desk).values()], [("old", "done"), ("xxx", "done")],
          "the rows")
    table = lab.desk.run("job", "usage").out
    equal(table.split()[5:], ["ben", "n1", "10000", "25.00", "80%"], "the week")
    cells = list(csv.DictReader(lab.desk.run("job", "usage", "--since=200d", "--as=csv").out.splitlines()))
    equal([(row["person"], row["jobs"], row["gpu_seconds"]) for row in cells],
          [("'=cmd|\"a\",?[2J", "1", "3600.000"), ("ben", "10000", "90000.000")], "the CSV")
    expect("only a cluster" in world.founder("alone").run("job", "usage", status=4).err, "outside of a cluster")
