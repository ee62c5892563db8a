"""Ubuntu's restriction of namespaces. A stand-in gives bubblewrap's message, and MYCEL_SYSTEM Linux's switch."""
import os
import pathlib
import pty
import subprocess

from harness import GUARD, ROOT, Skipped, World, case, equal, expect, system_has, until
from support.doctor import named
from support.rank_jobs import Job, stand_in

COVERS = ("node/sandbox/apparmor.c", "tools/lend.c", "quickstart")
MAIN_CASES = ()
DENIED = '#!/bin/sh\necho "bwrap: loopback: Failed RTM_NEWADDR: Operation not permitted" >&2; exit 1\n'
WITH_STAND_IN = """#!/bin/sh
exec unshare --mount sh -c 'mount --bind {} /usr/bin/bwrap && exec {} "$@"' sh "$@"
"""


def write_program(world: World, name: str, text: str) -> str:
    os.makedirs(os.path.dirname(world.path(name)), exist_ok=True)
    os.chmod(world.file(name, text), 0o755)
    return world.path(name)


def restrict(world: World) -> None:
    switch = pathlib.Path(world.env["MYCEL_SYSTEM"], "proc/sys/kernel/apparmor_restrict_unprivileged_userns")
    switch.parent.mkdir(parents=True)
    switch.write_text("1\n")


def read_cure() -> list[str]:
    """The manual's commands."""
    lines = pathlib.Path(ROOT, "docs/lending.md").read_text().splitlines()
    commands = [line for line in lines if line.startswith("sudo ") and "apparmor" in line]
    equal(len(commands), 3, "the manual's commands")
    return commands


@case
def apparmor_is_named_with_its_cure(world: World) -> None:
    """By each command that meets the refusal."""
    if not system_has("mounts"):
        raise Skipped("NO MOUNTS HERE: the stand-in for bubblewrap needs one")
    python = stand_in(world)
    world.env["MYCEL_SYSTEM"] = world.path("system")
    restrict(world)
    anna = world.founder("anna")
    bwrap = write_program(world, "stand-in/bwrap", DENIED)
    world.binary = write_program(world, "bin/restricted", WITH_STAND_IN.format(bwrap, world.binary))
    ben = world.member("ben", anna)
    until(lambda: anna.states().get("ben") == "alive", "they know each other")
    texts = {"lend": ben.run("lend", "tasks", "--rest", "never").out,
             "doctor": named(ben, "sandbox-apparmor", "AppArmor")["remedy"],
             "the plan": Job(world, anna, python, "--trust", "ben", "--host", "ben", "--", "true",
                             verb="job run").ends(4)}
    for name, text in texts.items():
        expect(all(command in text for command in read_cure()), f"{name} has the commands: {text}")


@case
def the_quickstart_asks_before_it_loads_the_profile(world: World) -> None:
    """Stand-ins note the commands, with sudo or without."""
    restrict(world)
    os.chmod(world.folder, 0o755)
    write_program(world, "path/bwrap", DENIED)
    for name in ("sudo", "apt", "install", "apparmor_parser"):
        write_program(world, f"path/{name}", f'#!/bin/sh\necho {name} "$@" >>{world.path("run")}\n')

    def offer(answer: str, is_terminal: bool = True) -> list[str]:
        ours, theirs = pty.openpty() if is_terminal else os.pipe()[::-1]
        os.write(ours, f"{answer}\n".encode())
        world.file("run", "")
        said = subprocess.check_output(["bash", "-euc", ". build/setup.sh; offer_apparmor_profile"], cwd=ROOT,
                                       env=world.env | {"PATH": f"{world.path('path')}:{os.environ['PATH']}"},
                                       text=True, stdin=theirs, stderr=subprocess.STDOUT, timeout=GUARD)
        os.close(ours)
        os.close(theirs)
        expect(all(command in said for command in read_cure()), said)
        return [line.removeprefix("sudo ") for line in pathlib.Path(world.path("run")).read_text().splitlines()]

    equal(offer(""), [], "the commands after Enter")
    equal(offer("y", is_terminal=False), [], "the commands without a terminal")
    equal(offer("y"), [command.removeprefix("sudo ") for command in read_cure()], "the commands after a yes")
