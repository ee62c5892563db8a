"""A Git project and its author, for the cases of frozen code."""
import pathlib
import re
import subprocess

from harness import Peer, World, expect
from support.mounts import allow_mounts
from support.rank_jobs import Job, hand_over, mesh, stand_in, write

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
SUBMITTED = repr([12, "first", 64, 7, "rate: 0.1", True, False])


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
