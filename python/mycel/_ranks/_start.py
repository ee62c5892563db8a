"""Starts a job's Python, or this machine's agent, by this file's path: the user's Python needn't have mycel.

    python _start.py planner|agent ARGUMENT..
"""
import importlib
import importlib.machinery
import importlib.util
import os
import pathlib
import sys

MODULES = {"planner": "_command", "agent": "_agent"}


def _leave_to_supervisor() -> None:
    """A waiter of mycel 1.7 has started us, after an upgrade (tools/job/from_1_7.h)."""
    if "MYCEL_JOB_HISTORY" not in os.environ:
        sys.exit("mycel: this mycel is older than its Python package: install both from one release")
    program = os.environ["MYCEL_PROGRAM"]
    os.execv(program, [program, "job-waiter", "-", "-", sys.executable, *sys.argv])


def _import_package() -> None:
    """Imports the mycel that holds this file.

    The folder above it may have another Python's packages, so it stays off the path.
    """
    spec = importlib.machinery.PathFinder.find_spec("mycel", [str(pathlib.Path(__file__).resolve().parents[2])])
    assert spec and spec.loader
    sys.modules["mycel"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(sys.modules["mycel"])


if __name__ == "__main__":
    if sys.hexversion < 0x030A0000:
        sys.exit(f"mycel: torchrun needs Python 3.10 or newer, and {sys.executable} is older")
    if sys.argv[1] == "command":
        _leave_to_supervisor()
    if not getattr(sys.flags, "safe_path", False):
        del sys.path[0]
    if "mycel" not in sys.modules:
        _import_package()
    sys.exit(importlib.import_module(f"mycel._ranks.{MODULES[sys.argv[1]]}").main(sys.argv[2:]))
