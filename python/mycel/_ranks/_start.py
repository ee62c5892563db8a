"""Starts a job's Python, or this machine's agent, by this file's path: the user's Python needn't have mycel.

    python _start.py planner|agent|batch ARGUMENT..
"""
import gc
import importlib
import importlib.machinery
import importlib.util
import pathlib
import sys

MODULES = {"planner": "_command", "agent": "_agent", "batch": "_batch._programs"}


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
    if sys.argv[1] not in MODULES:
        sys.exit("mycel: this mycel is older than its Python package: install both from one release, and start the "
                 "job again")
    if not getattr(sys.flags, "safe_path", False):
        del sys.path[0]
    gc.disable()  # What imports make stays until the end, so looking for garbage in it only delays the job.
    if "mycel" not in sys.modules:
        _import_package()
    program = importlib.import_module(f"mycel._ranks.{MODULES[sys.argv[1]]}")
    gc.freeze()
    gc.enable()
    sys.exit(program.main(sys.argv[2:]))
