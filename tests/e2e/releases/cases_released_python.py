"""Python programs that earlier releases published, or ran rightly, with today's package. The programs are in released_program.py."""
import ast
import json
import os
import pathlib
import re
import shutil
import subprocess

from harness import GUARD, ROOT, Peer, Skipped, World, await_lending, case, equal, expect, until
from released import RELEASES
from support.apps import environment
from support.python_calls import CLOUDPICKLE
from support.tasks import lenders

COVERS = ("python", "examples")
MAIN_CASES = ()
WITH_PYTHON = list(RELEASES)[list(RELEASES).index("1.0"):]
PAGES = ("docs/python.md", "docs/steps.md")


def git(*words: str) -> str:
    done = subprocess.run(["git", "-C", ROOT, *words], capture_output=True, text=True, check=False)
    if done.returncode:
        raise Skipped(f"this clone lacks the releases: {done.stderr.strip()}")
    return done.stdout


def files_of(version: str, *paths: str) -> dict[str, str]:
    commit = RELEASES[version]
    return {name: git("show", f"{commit}:{name}") for name in git("ls-tree", "-r", "--name-only", commit, *paths).split() if name.endswith((".py", ".md", ".hip"))}


def code_of(text: str) -> list[str]:
    """Without its comments and its own description."""
    return [ast.dump(statement) for statement in ast.parse(text).body if not isinstance(getattr(statement, "value", None), ast.Constant)
            or not isinstance(statement, ast.Expr)]


def run(world: World, peer: Peer, *words: str) -> str:
    folders = [os.path.join(ROOT, ".cache", name) for name in ("numpy", "joblib")]
    expect(all(map(os.path.isdir, [*folders, CLOUDPICKLE])), "numpy, joblib or cloudpickle is missing: ./run-tests --deep fetches them from PyPI")
    env = environment(world, peer)
    env |= {"PYTHONPATH": ":".join([*folders, CLOUDPICKLE, env["PYTHONPATH"]]), "MYCEL_PROGRAM": world.binary, "LOGLEVEL": "INFO", "MODE": "fast",
            "XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache")}
    os.makedirs(world.path("project"), exist_ok=True)
    program = shutil.copy(os.path.join(ROOT, "tests/e2e/releases/released_program.py"), world.path("project"))
    ran = subprocess.run([os.path.join(ROOT, ".venv", "bin", "python"), program, *words], env=env, cwd=world.path("project"), capture_output=True,
                         text=True, timeout=6 * GUARD, check=False)
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-2500:]})")
    return ran.stdout


@case
def released_python_examples_run(world: World) -> None:
    """Each block of each release's manual runs. Its example programs are still today's, which other cases run."""
    blocks: list[str] = []
    for version in WITH_PYTHON:
        blocks += [block for page in files_of(version, *PAGES).values() for block in re.findall(r"```python\n(.*?)```", page, re.S) if block not in blocks]
        for name, text in files_of(version, "examples").items():
            if name.endswith(".hip"):
                os.makedirs(os.path.dirname(world.path("project", name)), exist_ok=True)
                world.file(f"project/{name}", text)
            elif name.endswith(".py") and "import mycel" in text:
                expect(code_of(text) == code_of(pathlib.Path(ROOT, name).read_text()), f"{name} has changed since {version}: run that one here, too")
    anna = world.founder("anna")
    peers = [anna, world.member("desk", anna, "--lend", "tasks"), world.member("pump", anna)]
    await_lending(peers[1])
    for peer in peers:
        until(lambda p=peer: list(p.states().values()) == ["alive"] * 3, "all see all")
    said = run(world, anna, "manuals", world.file("blocks.json", json.dumps(blocks)), *(peer.home for peer in peers))
    expect({f"{99 * 100 * 199 // 6}", "desk up", "anna garden/soil {'moisture': 0.31}", "1"} <= set(said.splitlines()), f"what the blocks print: {said}")


@case
def scripts_of_1_1_still_run(world: World) -> None:
    """On the members where the result is the same, and else here with one warning. Trust and a call's needs still bind."""
    first, (lender,) = lenders(world, 2)
    run(world, first, "scripts", lender.home)
