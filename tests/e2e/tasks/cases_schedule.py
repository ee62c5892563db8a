"""The scheduler of tasks with real programs: idle and broken members, time limits, draining."""
import contextlib
import itertools
import os
import pathlib
import random
import signal
import tempfile

from harness import GUARD, Peer, World, case, equal, expect, until
from support.tasks import lenders

COVERS = ("runs/task", "node/task", "node/sandbox")
MAIN_CASES = ("long_parts_begin_at_once_and_are_drained",)
LONG_CASES = ("a_stopped_peers_part_ends_before_its_successor",)  # leases last 30 s
WAITS = 'trap "exit 0" USR1; sleep 600 & wait'


def programs(mark: str) -> dict[str, int]:
    """The shells that run WAITS with a last word MARK.PART: their pids by part."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as line, open(f"/proc/{pid}/task/{pid}/children") as children:
            words = line.read().decode(errors="replace").split("\0")[:-1]
            if words[:1] == ["sh"] and words[-1].startswith(mark) and children.read():
                found[words[-1].removeprefix(mark)] = int(pid)
    return found


def results(peer: Peer, task: str) -> list[dict]:
    return peer.json("task", "show", task, status=None)["results"]


@case
def long_parts_begin_at_once_and_are_drained(world: World) -> None:
    """Three parts fill three members, whoever owns them; a drained member finishes its part and takes no other."""
    first, rest = lenders(world, 4)
    mark = f"part{random.getrandbits(64)}."
    task = first.run("task", "run", "--detach", "--each", "1-3", "--", "sh", "-c", WAITS, mark + "{}").out.strip()
    until(lambda: sorted(programs(mark)) == ["1", "2", "3"], lambda: f"all parts run: {programs(mark)}")
    first.run("task", "cancel", task)
    until(lambda: not programs(mark), "the parts have ended")

    for peer in rest[1:]:
        peer.run("lend", "pause")
    task = first.run("task", "run", "--detach", "--each", "1-2", "--", "sh", "-c", WAITS, mark + "{}").out.strip()
    (pid,) = until(lambda: programs(mark), "a part runs").values()
    equal(rest[0].json("lend", "drain", "--timeout", "1s", status=5)["parts"], 1, "parts that still run")
    pausing = world.start("--home", rest[0].home, "lend", "pause", "--drain")
    os.kill(pid, signal.SIGUSR1)
    equal(pausing.wait(timeout=GUARD), 0, "the exit status of lend pause --drain")
    equal((rest[0].json("lend")["paused"], programs(mark)), (True, {}), "the pause, and what runs")
    done = until(lambda: results(first, task), "the part's result")
    equal([(r["state"], r["tries"], r["peer"]) for r in done], [("done", 1, "p2")], "the drained part")


@case
def a_time_limit_warns_and_is_not_retried(world: World) -> None:
    """SIGTERM reaches a shell's child, which may save its work after the shell has died; SIGKILL follows for one that stays."""
    first, _ = lenders(world, 2)
    saves = "sh -c 'trap \"sleep 0.3; echo saved >&2; exit\" TERM; sleep 600 & wait'; : {}"
    late = first.run("task", "run", "--each", "1-1", "--timeout", "4s", "--", "sh", "-c", saves, status=7)
    expect("saved" in late.err and "tried 1 time" in late.err, late.err)
    stays = first.run("task", "run", "--each", "1-1", "--timeout", "1s", "--", "sh", "-c", "trap '' TERM; sleep 600; : {}", status=7)
    expect("longer than --timeout" in stays.err, stays.err)
    own = first.run("task", "run", "--each", "1-1", "--retries", "1", "--", "sh", "-c", "exit 124; : {}", status=7)
    expect("tried 2 times" in own.err, f"a program's own status 124 is an ordinary failure: {own.err}")


@case
def jobs_and_halt_hold_for_a_detached_task(world: World) -> None:
    """With --jobs 1 no two parts overlap on three members, and with --halt 1 none begins after the failure."""
    first, _ = lenders(world, 4)
    script = "sleep 0.1; test {} != 5"
    task = first.run("task", "run", "--detach", "--each", "1-40", "--jobs", "1", "--halt", "1", "--retries", "0", "--", "sh", "-c", script).out.strip()
    until(lambda: first.json("task", "ls")["tasks"][0]["state"] == "halted", "the task has halted")
    ran = sorted(results(first, task), key=lambda r: r["start_ms"])
    equal([r["state"] for r in ran], ["done"] * (len(ran) - 1) + ["failed"], "the parts in the order of their start")
    expect(all(a["end_ms"] <= b["start_ms"] for a, b in itertools.pairwise(ran)), f"one part at a time: {ran}")


@case
def a_broken_member_is_left_out_and_named(world: World) -> None:
    """One member of three lacks a file. No part fails for good, none runs twice at a time or succeeds twice, and all hear of it."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as top:
        results_folder, library = os.path.join(top, "results"), os.path.join(top, "library")
        for folder in (top, results_folder, library):
            os.makedirs(folder, exist_ok=True)
            os.chmod(folder, 0o777)
        first, rest = lenders(world, 4, "--lend-folder", results_folder + ":rw")
        for peer in rest[:2]:
            peer.run("lend", "tasks", "--lend-folder", results_folder + ":rw", "--lend-folder", library)
        script = f"test -d {library} && sleep 0.2 && echo {{}} >> {results_folder}/log"
        task = first.run("task", "run", "--detach", "--each", "1-40", "--folder", results_folder + ":rw", "--", "sh", "-c", script).out.strip()
        until(lambda: first.json("task", "ls")["tasks"][0]["state"] == "ready", "all parts have a result")
        equal({(r["state"], r["peer"] == "p4") for r in results(first, task)}, {("done", False)}, "the results")
        with open(os.path.join(results_folder, "log")) as log:
            equal(sorted(map(int, log)), list(range(1, 41)), "what the parts wrote")
        until(lambda: "p4: it is left out of a task" in " ".join(first.run("status", "--all", status=None).out.split()), "p4 is named")


@case
def a_stopped_peers_part_ends_before_its_successor(world: World) -> None:
    """A writing part outlasts its first lease. When its peer is stopped, it ends before another peer begins it, and that is no failure."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        os.chmod(folder, 0o777)
        first, (hangs, other) = lenders(world, 3, "--lend-folder", folder + ":rw")
        other.run("lend", "pause")
        script = "exec 9>>lock; flock -n 9 || echo beside >>log; echo began >>log; test -e old && exit; sleep 40; touch old; sleep 600"
        task = first.run("task", "run", "--detach", "--retries", "0", "--workdir", folder + ":rw", "--", "sh", "-c", script).out.strip()
        until(lambda: os.path.exists(f"{folder}/old"), "the part has run for 40 s", guard=40 + GUARD)
        other.run("lend", "resume")
        hangs.kill(signal.SIGSTOP)
        until(lambda: first.json("task", "ls")["tasks"][0]["state"] == "ready", "the other peer has run the part", guard=45 + GUARD, every=0.5)
        hangs.kill(signal.SIGCONT)
        equal(pathlib.Path(folder, "log").read_text().split(), ["began", "began"], "the part's runs")
        until(lambda: "task.stopped" in hangs.log(), "the first peer learns of the end")
        equal([(r["state"], r["peer"]) for r in results(first, task)], [("done", "p3")], "the result")
