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

FOLDER = pathlib.Path(ROOT, "tests", "fixtures", "stored")
# Archives are KIND-VERSION.tar.xz.
VERSIONS = {"tasks": ("1.1", "1.8"), "queue": ("1.3", "1.8"), "together": ("1.5", "1.8"), "sweep": ("1.8",),
            "run_record": ("1.1", "1.8"), "kernel_records": ("1.5", "1.8"), "admission": ("1.1", "1.8")}
# Results and invitations expire, so the peers' clock shows 1 January 2025 in make.py, and an hour later in the cases.
MADE_S = 1_735_689_600
OPENED_S = MADE_S + 3600

PARTS = 16  # of each unfinished task, and of the queue
TEXTS = {"a.txt": "spores\n", "b.txt": "hyphae\n"}
SWEEP_FOLDER = pathlib.Path("/tmp/mycel-stored-sweep")  # --resume knows a sweep by its working folder.
SWEEP = "--list", "a,b,c,d", "--jobs", "1", "--", "sh", "train.sh", "{}"
TOGETHER_ROWS = 400
KERNEL_THREADS = 1000


def set_clock(world: World, unix_s: int) -> None:
    """Sets the wall clock of all commands and peers that the world starts from here on."""
    world.env |= shifted(world, unix_s - int(time.time()))


def unpack(world: World, kind: str, version: str) -> dict:
    """Puts an archive's files into the world's folder. Returns its facts.json, which has what the release said."""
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
        yield ["env", "-C", str(SWEEP_FOLDER), "PATH=/usr/sbin:/usr/bin:/sbin:/bin", world.binary,
               "--home", world.path("p1"), "job", "run"]
    finally:
        shutil.move(SWEEP_FOLDER, world.path("project"))


def together_command(world: World, tree: str) -> list[str]:
    """Runs the archive's script with real PyTorch, and with the package and the library of that tree of sources."""
    return ["env", "-u", "LD_PRELOAD", "-C", world.folder, f"MYCEL_HOME={world.path('p1')}", "OMP_NUM_THREADS=1",
            "CUDA_VISIBLE_DEVICES=", f"PYTHONPATH={tree}/python", f"MYCEL_LIBRARY={tree}/zig-out/lib/libmycel.so.1",
            f"{ROOT}/.cache/torch/bin/python", "fit.py"]


def read_steps(world: World) -> list[dict]:
    """The notes of fit.py, one for each step."""
    return [json.loads(line) for line in pathlib.Path(world.path("steps.jsonl")).read_text().splitlines()]
