"""The archives of tests/fixtures/stored: their dates, their commands, and the way to open them."""
import json
import os
import pathlib
import shutil
import tarfile
import time
from collections.abc import Iterator
from contextlib import contextmanager

from harness import ROOT, World, shifted
from support.kept_homes import alone
from support.mounts import allow_mounts
from support.reach_world import USER, give

FOLDER = pathlib.Path(ROOT, "tests", "fixtures", "stored")
# Archives are KIND-VERSION.tar.xz.
VERSIONS = {"tasks": ("1.1", "1.8", "2.0"), "queue": ("1.3", "1.8", "2.0"), "together": ("1.5", "1.8", "2.0"),
            "sweep": ("1.8", "2.0"), "run_record": ("1.1", "1.8", "2.0"), "kernel_records": ("1.5", "1.8"),
            "admission": ("1.1", "1.8", "2.0"), "spool": ("2.0",), "public_run": ("2.0",)}
# Results and invitations expire, so the peers' clock shows 1 January 2025 in make.py, and an hour later in the cases.
MADE_S = 1_735_689_600
OPENED_S = MADE_S + 3600

PARTS = 16  # of each unfinished task, and of the queue
TEXTS = {"a.txt": "spores\n", "b.txt": "hyphae\n"}
SWEEP_FOLDER = pathlib.Path("/tmp/mycel-stored-sweep")  # --resume knows a sweep by its working folder.
SWEEP = "--list", "a,b,c,d", "--jobs", "1", "--", "sh", "train.sh", "{}"
TOGETHER_ROWS = 400
KERNEL_THREADS = 1000
SPOOL_FOLDER = "/var/tmp/mycel-stored-spool"  # A spool has its files at the starter's paths.
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
STEWARDS = {f"s{k}": f"127.77.1.{k}:17061" for k in range(1, 5)}  # Their cards have their addresses.
PUBLIC_ROUNDS = 8


def set_clock(world: World, unix_s: int) -> None:
    """Sets the wall clock of all commands and peers that the world starts from here on."""
    world.env |= shifted(world, unix_s - int(time.time()))


def unpack(world: World, kind: str, version: str) -> dict:
    """Puts an archive's files into the world's folder. Returns its facts.json, which has what the release said."""
    if not world.locks:
        alone(world)
    with tarfile.open(FOLDER / f"{kind}-{version}.tar.xz") as tar:
        tar.extractall(world.folder)
    for key in pathlib.Path(world.folder).glob("*/key"):
        key.parent.chmod(0o700)  # Newer Pythons drop a folder's mode.
    set_clock(world, OPENED_S)
    return json.loads(pathlib.Path(world.path("facts.json")).read_text())


@contextmanager
def sweep_project(world: World) -> Iterator[list[str]]:
    """Moves the folder `project` to SWEEP_FOLDER for a while. Yields the words that begin `mycel job run` there."""
    os.mkdir(world.path("bin"))
    allow_mounts(world, for_jobs=True)  # for frozen code
    shutil.rmtree(SWEEP_FOLDER, ignore_errors=True)
    shutil.move(world.path("project"), SWEEP_FOLDER)
    try:
        yield ["env", "-C", str(SWEEP_FOLDER), f"PATH={SYSTEM_PATH}", world.binary,
               "--home", world.path("p1"), "job", "run"]
    finally:
        shutil.move(SWEEP_FOLDER, world.path("project"))


def move_to_spool_folder(world: World, tree: str) -> None:
    """Moves the empty world to SPOOL_FOLDER, and installs its program there with the package of that tree of sources.

    Root runs it as a user, who owns the spool's files. Call `give` after you have made files."""
    alone(world)
    shutil.rmtree(world.folder)
    shutil.rmtree(SPOOL_FOLDER, ignore_errors=True)
    world.folder = SPOOL_FOLDER
    for name in ("bin", "run", "user"):
        os.makedirs(world.path(name))
    world.env.update(HOME=world.path("user"), XDG_RUNTIME_DIR=world.path("run"), MYCEL_SYSTEM=world.path("system"),
                     PATH=SYSTEM_PATH)

    version = world.run("version", "--json").json["version"]
    shutil.copytree(f"{tree}/python/mycel", world.path("lib/mycel/python/mycel"))
    world.file("lib/mycel/python/mycel/VERSION", version)
    shutil.copy(f"{tree}/zig-out/lib/libmycel.so.1", world.path("lib"))
    program = shutil.copy(world.binary, world.path("bin/mycel"))
    user = f"setpriv --reuid {USER} --regid {USER} --clear-groups" if os.geteuid() == 0 else ""
    world.binary = world.file("bin/as-user", f'#!/bin/sh\nexec {user} {program} "$@"\n')
    os.chmod(world.binary, 0o755)
    allow_mounts(world, for_jobs=True)
    give(world.folder)


def together_command(world: World, tree: str) -> list[str]:
    """Runs the archive's script with real PyTorch, and with the package and the library of that tree of sources."""
    return ["env", "-u", "LD_PRELOAD", "-C", world.folder, f"MYCEL_HOME={world.path('p1')}", "OMP_NUM_THREADS=1",
            "CUDA_VISIBLE_DEVICES=", f"PYTHONPATH={tree}/python", f"MYCEL_LIBRARY={tree}/zig-out/lib/libmycel.so.1",
            f"{ROOT}/.cache/torch/bin/python", "fit.py"]


def read_steps(world: World) -> list[dict]:
    """The notes of fit.py, one for each step."""
    return [json.loads(line) for line in pathlib.Path(world.path("steps.jsonl")).read_text().splitlines()]
