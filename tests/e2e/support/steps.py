"""Programs of tests/e2e/python_steps, run with fetched packages."""
import os
import shutil
import subprocess

from harness import GUARD, ROOT, Peer, World, equal, expect
from support.apps import environment
from support.interpreter import PYTHON


def run(world: World, peer: Peer, name: str, *others: Peer, status: int = 0, packages: str = "numpy",
        program: str = "steps_program.py") -> "subprocess.CompletedProcess[str]":
    folders = [os.path.join(ROOT, ".cache", one) for one in (packages, "cloudpickle")]
    expect(all(map(os.path.isdir, folders)), f"{packages} or cloudpickle is missing: ./run-tests --deep fetches them from PyPI")
    os.symlink(folders[0], world.path("site-packages"))  # only an installed package takes its libraries along
    shutil.copy(os.path.join(ROOT, "tests/e2e/python_steps", program), world.folder)
    env = environment(world, peer)
    env.pop("OPENBLAS_CORETYPE", None)  # workers don't get it, and the programs compare their bits with the workers'
    path = [world.path("site-packages"), folders[1], os.path.join(ROOT, "examples", "steps"), env["PYTHONPATH"]]
    ran = subprocess.run([PYTHON, program, name, *(other.home for other in others)],
                         env={**env, "PYTHONPATH": ":".join(path), "MYCEL_PROGRAM": world.binary}, cwd=world.folder,
                         capture_output=True, text=True, timeout=6 * GUARD, check=False)
    equal(ran.returncode, status, f"exit status ({ran.stderr[-2500:]})")
    return ran
