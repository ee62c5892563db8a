"""The starter's variables don't travel. A script that reads one would take its default on a member, and might train something else."""
import hashlib
import os
import pathlib
import sys
from collections.abc import Callable
from typing import NoReturn

from mycel._scripts import _launch_secrets

_OF_THE_MACHINE = ("_VISIBLE_DEVICES", "_NUM_THREADS", "_ALLOC_CONF")  # ends of names
HASH_SEED = "PYTHONHASHSEED"
_GO_BETWEENS = (os.getenv.__code__.co_filename, os.environ.get.__code__.co_filename)


def _hash(name: str) -> str:
    return hashlib.sha256(os.fsencode(name)).hexdigest()[:16]


def _read_first() -> dict[str, str]:
    """The variables with which this process began. What the script has set since, it will set on a member, too."""
    entries = os.fsdecode(pathlib.Path("/proc/self/environ").read_bytes()).split("\0")
    return {name: value for name, _, value in (entry.partition("=") for entry in entries)}


def list_sent() -> dict[str, str]:
    """The exception: with the starter's seed, a member's sets have the same order."""
    return {name: value for name, value in _read_first().items() if name == HASH_SEED}


def name_unsent() -> list[str]:
    return [name for name in _read_first()
            if not name.endswith(_OF_THE_MACHINE) and not _launch_secrets.VARIABLE.fullmatch(name)]


def list_unsent() -> list[str]:
    """Hashes of those names."""
    return sorted(map(_hash, name_unsent()))


def _lies_in(file: str, folder: str | tuple[str, ...]) -> bool:
    """The starter's absolute paths are links into the folder."""
    return file.startswith(folder) or (os.path.isabs(file) and os.path.realpath(file).startswith(folder))


def guard(unsent: list[str], folder: str, leave: Callable[[int], NoReturn]) -> None:
    """Ends this process when code in `folder` misses an unsent variable. An exception might be caught."""
    def explain(name: str) -> None:
        sys.stderr.write(f"The script reads the variable {name}, which the starter has set, but variables don't travel."
                         "\nPass its value as an argument, or unset it, and start a run with a new name.\n")
        leave(1)

    watch(unsent, folder, explain)


def watch(unsent: list[str], folder: str | tuple[str, ...], missed: Callable[[str], None]) -> None:
    """Calls `missed` with each unsent variable that code in `folder` looks for."""
    read = type(os.environ).__getitem__

    def read_or_leave(variables: "os._Environ[str]", name: str) -> str:
        try:
            return read(variables, name)
        except KeyError:
            reader = sys._getframe(1)
            while reader.f_back and reader.f_code.co_filename in _GO_BETWEENS:
                reader = reader.f_back
            if _hash(name) in unsent and _lies_in(reader.f_code.co_filename, folder):
                missed(name)
            raise

    os.environ.__class__ = type("Environment", (type(os.environ),), {"__getitem__": read_or_leave})
