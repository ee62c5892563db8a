"""FUSE for the peers of a case, and a shell in their mounted project.

Without udev, the machine's /dev/fuse is root's alone, and it stays so.
"""
import os
import pathlib
import subprocess

from harness import Skipped, World, expect, system_has
from support.rank_jobs import hand_over

# The node exists only in the mount namespace of one peer or holder.
WRAPPER = """#!/bin/sh
case "$3 $4" in up\\ * | join\\ * | "task hold"{further}) ;; *) exec {program} "$@" ;; esac
exec unshare --mount --propagation slave sh -ec '
    mount -t tmpfs none {folder}
    mknod -m {mode} {folder}/fuse c 10 229
    mount --bind {folder}/fuse /dev/fuse
    {more}
    umount {folder}
    exec {program} "$@"' sh "$@"
"""


def allow_mounts(world: World, mode: str = "666", for_jobs: bool = False, more: str = "") -> None:
    """Gives each peer that starts from now on a /dev/fuse of its own, and with `for_jobs` each `job run`, too.

    Call it after `stand_in` or `real_torch`. `more` is a further command for that mount namespace.
    """
    if not system_has("fuse"):
        raise Skipped("NO FUSE HERE: no device node can be made, or user namespaces may not mount")
    folder = world.path("fuse-node")
    os.mkdir(folder)
    wrapper = pathlib.Path(world.path("bin/with-fuse"))
    further = ' | "job run"' if for_jobs else ""
    wrapper.write_text(WRAPPER.format(program=world.binary, folder=folder, mode=mode, further=further, more=more))
    wrapper.chmod(0o755)
    world.binary = str(wrapper)


def shell(world: World, text: str) -> str:
    """As the project's author."""
    variables = {"GIT_CONFIG_COUNT": "3", "GIT_CONFIG_KEY_0": "safe.directory", "GIT_CONFIG_VALUE_0": "*",
                 "GIT_CONFIG_KEY_1": "user.name", "GIT_CONFIG_VALUE_1": "anna",
                 "GIT_CONFIG_KEY_2": "user.email", "GIT_CONFIG_VALUE_2": "anna@example.org"}
    done = subprocess.run(["sh", "-ec", text], cwd=world.path("project"), env=world.env | variables,
                          capture_output=True, text=True, check=False)
    expect(not done.returncode, f"{text}: {done.stderr}")
    hand_over(world, world.path("project"))
    return done.stdout.strip()
