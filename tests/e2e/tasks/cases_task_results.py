"""A task loses nothing: neither output that wasn't printed, nor a file that a part has changed."""
import os
import pathlib
import signal
import subprocess

from harness import GUARD, Peer, World, case, equal, expect, until
from support.closed_lab import lending_lab, on_system
from support.tasks import came, last_task, lenders, state_of

COVERS = ("tools/task", "node/task", "node/sandbox")
MAIN_CASES = ("unprinted_output_stays", "changed_inputs_come_back")
LINES = 500000  # 3.4 MB, more than a task's record keeps


def in_shell(world: World, peer: Peer, command: str) -> int:
    return subprocess.run(["bash", "-o", "pipefail", "-c", f'"$0" --home "$1" task {command}', world.binary, peer.home], env=world.env,
                          cwd=world.folder, stdin=subprocess.DEVNULL, capture_output=True, timeout=GUARD, check=False).returncode


@case
def unprinted_output_stays(world: World) -> None:
    """One task outlives every way in which printing fails."""
    first, _ = lenders(world, 2)
    script = f"seq {LINES}; seq {LINES} >&2; echo made > file"
    expect(in_shell(world, first, f"run --shell -- '{script}' | head -1"), "status 0 after a closed pipe")
    equal(came(world, ["file"]), {"file": "made\n"}, "the part's file")
    task = last_task(first)
    for way in ("| head -1", "> /dev/full", "--json > /dev/full", ">&-", "2>&1 > /dev/null | head -1"):
        expect(in_shell(world, first, f"get {task} {way}"), f"status 0 of {way}")
        equal(state_of(first, task), "ready", f"the task after {way}")

    with subprocess.Popen([world.binary, "--home", first.home, "task", "get", task], env=world.env, cwd=world.folder, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL) as blocked:
        expect(blocked.stdout and blocked.stdout.readline(), "the first line")

        def interrupt() -> bool:
            blocked.send_signal(signal.SIGINT)
            return blocked.poll() is not None

        until(interrupt, "Ctrl-C ends a command whose reader stands still")
    equal(first.run("task", "run", "--resume", "--shell", "--", script).out.count("\n"), LINES, "lines at last")
    until(lambda: state_of(first, task) == "done", "the task ends")


@case
def output_that_fits_a_pipe_stays(world: World) -> None:
    """No writer can tell how much of it the reader has used."""
    first, _ = lenders(world, 2)
    for flags in ("", "--reduce sum"):
        equal(in_shell(world, first, f"run {flags} -- echo 123 | head -c 1"), 0, "exit status")
        equal(first.run("task", "logs", last_task(first)).out, "123\n", f"the log of 'run {flags}'")


CHANGES = {  # of the file $1, which has "old"
    "written": "printf new > $1",
    "copied": "printf new > t; cp -p t $1; rm t",
    "renamed": "printf new > t; mv t $1",
    "swapped": "printf new > t; mv $1 u; mv t $1; rm u",
    "linked": "ln $1 t; printf new > t; rm t",
    "mapped": "python3 -Sc \"import mmap, os; mmap.mmap(os.open('$1', os.O_RDWR), 0)[:] = b'new'\"",
    "truncated": ": > $1",
    "executable": "chmod +x $1",
    "unchanged": "cat $1 > /dev/null",
}


def change_inputs(world: World, peer: Peer) -> None:
    """Every part restores its file's time, as if it had ended within a tick of the clock."""
    os.mkdir(world.path("in"))
    for name in CHANGES:
        world.file(f"in/{name}", "old")
    ways = " ".join(f"in/{name}) {code};;" for name, code in CHANGES.items())
    peer.run("task", "run", "--each", "in/*", "-o", "out", "--", "sh", "-ec", f'time=$(stat -c %y $1); case $1 in {ways} esac; touch -d "$time" $1', "sh", "{}")
    wanted = {name: {"truncated": "", "executable": "old"}.get(name, "new") for name in CHANGES if name != "unchanged"}
    equal(came(world, CHANGES, "out/in"), wanted, "the files that came back")
    peer.run("task", "run", "--each", "in/executable", "--", "chmod", "+x", "{}")
    expect(all(pathlib.Path(world.path(folder, "executable")).stat().st_mode & 0o100 for folder in ("in", "out/in")), "the execute bit")


@case
def changed_inputs_come_back(world: World) -> None:
    """One slot runs all parts, so it reuses its sandbox."""
    change_inputs(world, lenders(world, 2)[0])


@case
def changed_inputs_come_back_without_a_sandbox(world: World) -> None:
    """There, no mount protects a sent file."""
    first, _ = lending_lab(world, 2)
    on_system(world, "lab", "unconfine").good()
    world.file("sent", "old")
    command = ("task", "run", "--send", "sent", "--retries", "0", "-o", "out", "--shell", "--")
    first.run(*command, "sed -i s/old/new/ sent")
    equal(came(world, ["sent"], "out"), {"sent": "new"}, "a replaced file")
    expect("doesn't come back" in first.run(*command, "echo more >> sent").err, "a write by the task's only part")
    several = (*command[:-2], "-q", "--each", "1-2", "--shell", "--")
    expect("read-only" in first.run(*several, "echo {} >> sent", status=7).err, "a write into the file that all parts share")
    equal(first.run(*several, ": {}; chmod +x sent").err, "", "a change of its mode")
    change_inputs(world, first)
