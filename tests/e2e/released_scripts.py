#!/usr/bin/env python3
"""Runner of the scripts in tests/everyday. `released_scripts.py [NAME...]` records the last release's output."""
import glob
import os
import pathlib
import shutil
import subprocess
import sys

from harness import GUARD, ROOT, Skipped, World, expect
from released import LAST, released, tree_of

FOLDER = pathlib.Path(ROOT, "tests", "everyday")
PACKAGES = [os.path.join(ROOT, ".cache", name) for name in ("pandas", "cloudpickle")]  # the former has NumPy
FAILED = "failed"


def scripts() -> list[pathlib.Path]:
    return sorted(path for path in FOLDER.iterdir() if path.suffix in (".py", ".sh") and path.name != "checks.py")


def run(world: World, script: pathlib.Path, tree: str) -> subprocess.CompletedProcess[str]:
    """With the program of `world`, and the Python package of that tree of sources."""
    if not all(map(os.path.isdir, PACKAGES)):
        raise Skipped("NO pandas HERE: ./run-tests --deep fetches it from PyPI")
    program = os.path.realpath(world.binary)
    for name in ("bin", "folder"):
        os.mkdir(world.path(name))
    os.symlink(program, world.path("bin", "mycel"))
    os.symlink(os.path.realpath(f"{ROOT}/.venv/bin/python"), world.path("bin", "python3"))
    for name in (script.name, "checks.py"):
        shutil.copy(FOLDER / name, world.path("folder"))
    env = world.env | {
        "PATH": f"{world.path('bin')}:/usr/bin:/bin", "PYTHONPATH": ":".join([f"{tree}/python", *PACKAGES]), "PYTHONDONTWRITEBYTECODE": "1",
        "MYCEL_HOME": world.path("home"), "MYCEL_PROGRAM": program, "MYCEL_LIBRARY": f"{os.path.dirname(program)}/../lib/libmycel.so.1",
        "MYCEL_CLANG": glob.glob(f"{ROOT}/.venv/lib/*/site-packages/ziglang/zig")[0], "MYCEL_NO_LAN": "yes", "OMP_NUM_THREADS": "1",
        "XDG_CACHE_HOME": os.path.join(tree, "zig-out", "tests", "kernel-cache")}
    return subprocess.run(["python3" if script.suffix == ".py" else "bash", script.name], cwd=world.path("folder"), env=env, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=5 * GUARD, check=False)


def results(printed: str) -> dict[str, str]:
    """By label."""
    rows = [line.partition(": ") for line in printed.splitlines()]
    found = {label: result for label, _, result in rows}
    expect(len(found) == len(rows), f"a label is printed twice:\n{printed}")
    return found


def output_file(script: pathlib.Path) -> pathlib.Path:
    return FOLDER / "outputs" / f"{script.name}.txt"


def promised(script: pathlib.Path) -> dict[str, str]:
    """The results that today's program must give."""
    wanted = results(output_file(script).read_text())
    expect(FAILED not in wanted.values(), f"{script.name}: the release itself fails a check")
    return wanted


def record(script: pathlib.Path) -> None:
    world = World(script.stem, released(LAST))
    try:
        ran = run(world, script, tree_of(LAST))
    finally:
        world.close()
    output_file(script).write_text(ran.stdout)
    found = list(results(ran.stdout).values())
    print(f"{script.name}: {len(found)} checks, of which {found.count(FAILED)} failed; exit status {ran.returncode}",
          flush=True)


if __name__ == "__main__":
    for chosen in scripts():
        if len(sys.argv) == 1 or chosen.stem in sys.argv[1:]:
            record(chosen)
