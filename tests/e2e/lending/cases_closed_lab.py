"""A closed lab (node/closed_lab.h): programs run without a sandbox, but only those of the lab's own keys."""
import contextlib
import glob
import os
import shutil
import tempfile

from harness import Peer, World, case, equal, expect, free_port, next_line, until
from support.closed_lab import lending_lab, on_system

COVERS = ("node/closed_lab.c", "node/sandbox", "tools/lab")


def has_no_sandbox(peer: Peer) -> bool:
    lending = peer.json("status")["lending"]
    return bool(lending["why"]) and not lending["parts"] and not lending["unconfined"]


def processes_with(word: str) -> int:
    count = 0
    for path in glob.glob("/proc/[0-9]*/cmdline"):
        with contextlib.suppress(OSError), open(path, errors="replace") as file:
            count += file.read() == f"sleep\0{word}\0"
    return count


@case
def a_closed_lab_runs_its_own_programs(world: World) -> None:
    """With sent files, statuses and time limits, and no process is left. A restarted peer is an ordinary one."""
    first, second = lending_lab(world, 2)
    until(lambda: has_no_sandbox(first), "an ordinary lab runs nothing")
    expect(on_system(world, "lab", "unconfine").good().out.strip(), "no reason is printed")
    world.file("numbers", "20\n")
    long = f"3000.{os.getpid()}"
    total = first.run("task", "run", "--each", "1-4", "--send", "numbers", "--reduce", "sum", "--", "sh", "-c", f"sleep {long} & expr $(cat numbers) + {{}}")
    equal(total.json, 90, "the total")
    with tempfile.TemporaryDirectory(dir="/tmp") as data:  # not the part's own /tmp
        shutil.copy(world.path("numbers"), data)
        reached = first.run("task", "run", "--each", f"{data}/numbers", "--workdir", data, "--env", "A=b c", "--", "sh", "-c", 'pwd; echo $A; cat "$0"', "{}")
        equal(reached.out, f"{data}\nb c\n20\n", "a folder and a variable")
    for flags, script, told in (((), "exit 3", "status 3"), (("--timeout", "1s"), f"setsid sleep {long} & sleep {long}", "time")):
        failed = first.run("task", "run", "--each", "1-1", "--retries", "0", *flags, "--", "sh", "-c", script, "{}", status=None)
        expect(failed.status and told in failed.err, f"exit {failed.status} of '{script}': {failed.err}")
    until(lambda: not processes_with(long), "the programs' children end")
    on_system(world, "lab", "restart", "2").good()
    until(lambda: has_no_sandbox(second), "a restarted peer runs nothing")


@case
def a_closed_lab_serves_no_other_key(world: World) -> None:
    """No invitation, no admission by an earlier token, no link to an earlier member, and none of its tasks by way of another peer."""
    first, second = lending_lab(world, 2)
    guest = world.member("guest", first)
    token = first.json("invite")["token"]
    until(lambda: second.states().get("guest") == "alive", "the guest is known")
    on_system(world, "lab", "unconfine", "1").good()
    expect("admits nobody" in first.run("invite", status=None).err, "it invites")
    late = world.peer("late").run("join", "-", "--listen", f"127.0.0.1:{free_port()}", "--detach", stdin=token, status=None)
    expect(late.status, "it admits by an earlier token")
    proof = world.path("ran")
    asked = world.start("--home", guest.home, "task", "run", "--each", "1-1", "--", "sh", "-c", f"touch {proof}", "{}")
    while "p1: lends itself to others" not in (line := next_line(asked.stderr)):
        expect(line, "the guest's task has ended")
    expect(not os.path.exists(proof), "the guest's program ran")
    until(lambda: 'why="not allowed"' in first.log(), "the guest's link is refused")


@case
def only_a_lab_on_loopback_is_closed(world: World) -> None:
    """A peer that others could reach is refused, and where a sandbox works nothing changes."""
    peer, = lending_lab(world, 1)
    pid = peer.pid()
    equal((world.run("--home", world.path("home"), "lab", "unconfine").good().out, peer.pid()), ("", pid), "output and process beside a sandbox")
    world.file("home/lab/1/mycel.conf", f"listen = 0.0.0.0:{free_port()}\n")
    refused = on_system(world, "lab", "unconfine")
    expect(refused.status and "doesn't listen on loopback" in refused.err and not peer.pid(), f"exit {refused.status}: {refused.err}")
