"""A Git project and its author, for the cases of frozen code."""
import pathlib
import re

from harness import Peer, World
from support.mounts import allow_mounts, shell
from support.rank_jobs import Job, mesh, stand_in, write

HOSTS = ("anna", "ben")
WAIT = "echo is up; until [ -e {} ]; do sleep 0.1; done"
TRAIN = """
    import colorsys, os, pathlib, sys
    import helper, model, untracked
    from layers.deep import block
    seen = [model.LAYERS, helper.NAME, block.WIDTH, untracked.SEED, pathlib.Path("config").read_text(),
            hasattr(colorsys, "rgb_to_hsv"), os.path.exists(".git/HEAD")]
    pathlib.Path("results", sys.argv[1]).write_text(repr(seen))
    """
SUBMITTED = repr([12, "first", 64, 7, "rate: 0.1", True, True])


def read(world: World, name: str) -> str:
    return pathlib.Path(world.path("project", name)).read_text()


def make_project(world: World) -> str:
    """Returns its commit."""
    files = {"train.py": TRAIN, "model.py": "LAYERS = 12", "helper.py": "NAME = 'first'", "results/.gitkeep": "",
             "layers/deep/block.py": "WIDTH = 64", "settings/a.yaml": "rate: 0.1", ".gitignore": "untracked.py"}
    for name, text in files.items():
        write(world, name, text)
    write(world, "untracked.py", "SEED = 7")
    return shell(world, "ln -s settings/a.yaml config; git init -q; git add .; git commit -qm one; git rev-parse HEAD")


def begin(world: World):
    python = stand_in(world)
    allow_mounts(world, for_jobs=True)
    anna, _ = mesh(world, 2, python)

    def start(*words: str) -> Job:
        return Job(world, anna, python, "--trust", "ben", *words, verb="job run")
    return anna, start


def id_of(job: Job) -> str:
    return re.findall(r"mycel top (\w+)", job.text)[0]


def row_of(peer: Peer, job: str) -> dict:
    return peer.json("job", "ls", job)["jobs"][0]
