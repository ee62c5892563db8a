"""A sandbox's mounts: those that come later, those below /tmp, and those of an old bubblewrap."""
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable

from harness import GUARD, Peer, Skipped, World, case, equal, expect, until
from support.reach_world import give, on_disk, ready
from support.tasks import make, part

COVERS = ("node/sandbox",)
MAIN_CASES = ("a_lent_folder_below_tmp_stays", "later_mounts_stay_outside")


def own_mounts(world: World) -> Callable[[str], object]:
    """A user's peers get a mount namespace whose mounts are shared, as under systemd. Returns a shell in it."""
    holder = subprocess.Popen(["unshare", "--mount", "sh", "-c", "mount --make-rshared / && echo && exec cat"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    world.processes.append(holder)
    if not holder.stdout or not holder.stdout.readline():
        raise Skipped("NO MOUNT NAMESPACES")
    inside = ("nsenter", f"--mount=/proc/{holder.pid}/ns/mnt")
    on_disk(world, inside=(*inside, '--wd="$PWD"'))
    return lambda script: subprocess.run([*inside, "sh", "-ec", f"cd {world.folder}; {script}"], check=True, timeout=GUARD)


def wrap_bubblewrap(world: World, shell: Callable[[str], object], script: str) -> None:
    """The script runs before each bubblewrap, with its words."""
    program = shutil.which("bwrap")
    if not program:
        raise Skipped("NO SANDBOX HERE")
    real = shutil.copy(program, world.path("bin/bwrap"))
    os.chmod(world.file("bin/wrapper", f'#!/bin/sh\n{script}\nexec {real} "$@"\n'), 0o755)
    shell(f"mount --bind bin/wrapper {program}")


def lender(world: World, *folders: str) -> Peer:
    give(world.folder)
    peer = world.founder()
    peer.run("lend", "tasks", *(word for folder in folders for word in ("--lend-folder", folder)))
    ready(peer)
    return peer


@case
def a_lent_folder_below_tmp_stays(world: World) -> None:
    """Each of the parts that follow each other sees it, also if only a link to it lies there."""
    with tempfile.TemporaryDirectory(dir="/tmp") as top, tempfile.TemporaryDirectory(dir="/var/tmp") as other:
        os.symlink(other, f"{top}/link")
        peer = world.founder()
        for folder in (top, f"{top}/link"):
            os.chmod(folder, 0o777)
            peer.run("lend", "tasks", "--lend-folder", f"{folder}:rw")
            ready(peer)
            peer.run("task", "run", "--each", "1-6", "--folder", f"{folder}:rw", "--", "sh", "-c", f"mkdir -p {folder}/out; touch {folder}/out/{{}}")
            equal(sorted(os.listdir(f"{folder}/out")), list("123456"), f"the files in {folder}")


@case
def later_mounts_stay_outside(world: World) -> None:
    """A running part can't write to a new disk in a read-only folder or in /usr, nor read a secret that is mounted there."""
    shell = own_mounts(world)
    make(world, "data/disk", "data/keys", "signs")
    world.file("lab/anna/.ssh/key", "secret\n")
    peer = lender(world, "data", "signs:rw")
    script = (f"cd {world.folder}; touch signs/runs; until test -e signs/go; do sleep 0.05; done; "
              "for d in data/disk /usr/local; do touch $d/new && echo wrote $d; done; cat data/keys/key data/disk/table; echo end")
    running = world.start("--home", peer.home, "task", "run", "--each", "1-1", "--folder", "signs:rw", "--", "sh", "-c", script, "{}")
    until(lambda: os.path.exists(world.path("signs/runs")), "the part runs")
    shell("mount -t tmpfs none data/disk; echo table >data/disk/table; mount -t tmpfs none /usr/local; "
          "mount --bind lab/anna/.ssh data/keys; touch signs/go")
    equal(running.communicate(timeout=GUARD)[0], "end\n", "what the part could do")
    equal(part(peer, script).out, "table\nend\n", "what a later part can do")


@case
def a_mount_during_the_start_renews_the_sandbox(world: World) -> None:
    """A secret that is mounted between a sandbox's plan and its program is hidden, and the part doesn't fail."""
    shell = own_mounts(world)
    make(world, "data/keys")
    world.file("lab/anna/.ssh/key", "secret\n")
    waits = f"touch {world.path('starts')}; until test -e {world.path('go')}; do sleep 0.05; done"
    wrap_bubblewrap(world, shell, f'case "$*" in *{world.path("data")}*) {waits} ;; esac')
    peer = lender(world, "data")
    running = world.start("--home", peer.home, "task", "run", "--each", "1-1", "--retries", "0", "--",
                          "sh", "-c", f"cat {world.path('data/keys/key')}; echo end", "{}")
    until(lambda: os.path.exists(world.path("starts")), "bubblewrap starts")
    shell("mount --bind lab/anna/.ssh data/keys; touch go")
    equal(running.communicate(timeout=GUARD)[0], "end\n", "what the part could read")


@case
def an_old_bubblewrap_keeps_the_guards(world: World) -> None:
    """Without the options that came after 0.4, a part still gets no variable of the peer, no hidden folder and no namespace."""
    shell = own_mounts(world)
    world.env["PRIVATE"] = "variable"
    world.file("lab/anna/.ssh/key", "secret\n")
    peer = lender(world, "lab")
    peer.run("down")
    later = "--clearenv|--perms|--chmod|--size|--disable-userns|--assert-userns-disabled|--argv0|--bind-fd|--ro-bind-fd"
    wrap_bubblewrap(world, shell, f'for word; do case $word in {later}) echo "bwrap: Unknown option $word" >&2; exit 1 ;; esac; done')
    peer.up("--cpus", "1", "--lend", "tasks", "--lend-folder", world.path("lab"))
    until(lambda: peer.log().count("task.lends") > 1 or "problem.sandbox" in peer.log(), "the sandbox is tried again")
    expect("problem.sandbox" not in peer.log(), peer.log()[-300:])
    script = f"cd {world.path('lab/anna')} && chmod 700 .ssh; ls .ssh 2>&1 | grep -o denied; unshare --user echo namespace; echo end$PRIVATE"
    equal(part(peer, script).out, "denied\nend\n", "what a part could do")
