"""FUSE for the peers of a case. Without udev, the machine's /dev/fuse is root's alone, and it stays so."""
import os
import pathlib

from harness import Skipped, World, system_has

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
