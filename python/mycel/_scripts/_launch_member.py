"""A training script on a member that has started it: the worker's end of node/task/scripts/scripts.h.

The sent folders are read-only, and hold each file under its absolute path at the starter. The script works in a writable *mirror* of them.
"""
import contextlib
import dataclasses
import functools
import io
import json
import os
import pathlib
import platform
import runpy
import shutil
import socket
import sys
import traceback
from typing import Any, NoReturn

from mycel._base._errors import Mismatch, UsageError
from mycel._scripts import _launch_cards, _launch_libraries, _launch_missed, _launch_paths, _launch_variables
from mycel._scripts._launch_calls import Call, Matcher, Plan
from mycel._scripts._launch_pipes import MISSES, WARNS, Pipes

COMMAND = "command.json"
TREE = "tree"  # in each sent folder: the starter's root
COPIED_MOST = 64 << 20  # bytes of the smallest files, which a script may change; the others are links
STAYS_OUT = "stays out: "  # begins the last line of such a script if its peer hasn't ended it
LIBRARIES = ("torch", "transformers", "trl", "peft", "datasets")


@dataclasses.dataclass
class Command:
    """The starter's command. All paths are absolute ones of its machine."""

    script: str
    module: str | None  # of `python -m`
    arguments: list[str]
    working_folder: str
    import_folders: list[str]
    path_variables: dict[str, str]
    variables: dict[str, str]
    unsent_variables: list[str]  # hashes of their names
    folders: list[str]  # hashes of the further sent folders
    sent_folders: list[str] = dataclasses.field(default_factory=list)  # all within `send`, since some have no files
    plan: dict[str, Any] | None = None  # the fields of a Plan
    revision: str = ""  # tells this script's notes from those of earlier revisions; empty for a run's first script


@dataclasses.dataclass
class _Worker:
    pipes: Pipes | None = None  # None: the script was started by hand
    matcher: Matcher | None = None
    has_line: bool = False


_worker = _Worker()


def describe() -> tuple[str, str]:
    """This script's device, and its versions."""
    torch, count = sys.modules.get("torch"), len(os.sched_getaffinity(0))
    device = f"{count} processor{'s' if count > 1 else ''}"
    if unused := _launch_cards.explain_unused():
        device += f"; {unused}"
    elif torch and torch.cuda.is_initialized():
        card = torch.cuda.get_device_properties(torch.cuda.current_device())
        device = f"{card.name} with {card.total_memory / (1 << 30):.0f} GiB"
    versions = [f"{name} {sys.modules[name].__version__}" for name in LIBRARIES if hasattr(sys.modules.get(name), "__version__")]
    return device, ", ".join([f"Python {platform.python_version()}", *versions])


def match_call(name: str) -> Call | None:
    """The starter's call of `together` that this one stands for. None: the script was started by hand."""
    if not _worker.matcher:
        return None
    try:
        call = _worker.matcher.match(name)
    except Mismatch as error:
        stay_out(str(error))
    if call.name != name:
        warn(f"its first call of together has the name '{name}', and is taken for your '{call.name}'")
    return call


def read_plan() -> Plan:
    assert _worker.matcher
    return _worker.matcher.plan


def member_line(finished: str | None = None) -> socket.socket | None:
    """The socket to a `finished` run, or to the one that this script was started for. None: it was started by hand."""
    if not _worker.pipes:
        return None
    if _worker.has_line:
        raise UsageError("a script that the mesh has started trains in one run only")
    _worker.has_line = not finished
    return _worker.pipes.answer(*describe(), *([f"result {finished}"] if finished else []))


def warn(text: str) -> None:
    """Has the starter print a warning about this member."""
    assert _worker.pipes
    _worker.pipes.note(WARNS + text)


def stay_out(cause: str) -> NoReturn:
    """Ends a started script that can't train what the starter trains. An exception might be caught."""
    assert _worker.pipes
    with contextlib.suppress(OSError, IndexError):
        _worker.pipes.answer(*describe(), f"out {cause}")  # The peer ends this process.
    sys.stderr.write(f"\n{STAYS_OUT}{cause}\n")
    leave(1)


def leave(status: int = 0) -> NoReturn:
    """Ends a started script at once, so that none of its handlers saves or uploads, and no thread keeps it alive."""
    with contextlib.suppress(OSError, ValueError):
        sys.stdout.flush()
        sys.stderr.flush()
    os._exit(status)


def _fill_mirror(mirror: pathlib.Path, trees: list[pathlib.Path]) -> None:
    files = {mirror / path.relative_to(tree): path for tree in trees for path in tree.rglob("*") if path.is_file()}
    copied = 0
    for size, place, path in sorted((path.stat().st_size, place, path) for place, path in files.items()):
        place.parent.mkdir(parents=True, exist_ok=True)
        copied += size
        if copied <= COPIED_MOST:
            shutil.copy(path, place)
        else:
            place.symlink_to(path)


def _locate(mirror: str, path: str) -> str:
    """The place of one of the starter's paths. One that wasn't sent stays as it is if the sandbox has it, as in a lent folder."""
    if not path.startswith("/") or path.startswith(mirror):
        return path
    return path if os.path.exists(path) and not os.path.exists(mirror + path) else mirror + path


def _locate_argument(mirror: str, word: str) -> str:
    if word.startswith("/"):
        return _locate(mirror, word)
    name, sign, value = word.partition("=")
    return name + sign + _locate(mirror, value)


def run(folder: str, pipes: str) -> None:
    """Runs the script of the sent `folder`."""
    command = Command(**json.loads(pathlib.Path(folder, COMMAND).read_bytes()))
    mirror = os.path.abspath("starter")
    peer = _worker.pipes = Pipes(pipes)
    if plan := command.plan:
        plan["earlier"] = [Call(**call) for call in plan["earlier"]]
        _worker.matcher = Matcher(Plan(**plan))
    _fill_mirror(pathlib.Path(mirror), [pathlib.Path(one, TREE).absolute() for one in [folder, *command.folders]])
    os.environ.update(command.variables | {name: mirror + path for name, path in command.path_variables.items()})
    for path in (command.working_folder, command.path_variables["HOME"], *command.sent_folders):
        os.makedirs(mirror + path, exist_ok=True)
    _launch_paths.link_into_root(mirror)
    os.chdir(mirror + command.working_folder)
    # The folder with mycel comes last, since it has no other modules.
    sys.path[:] = [*(mirror + path for path in command.import_folders), *sys.path[1:], folder]
    for_children = [mirror + path for path in command.import_folders[1:]]  # Each child puts its own folder first.
    os.environ["PYTHONPATH"] = os.pathsep.join([*for_children, os.environ["PYTHONPATH"]])
    sys.argv[:] = [mirror + command.script, *(_locate_argument(mirror, word) for word in command.arguments)]
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # The starter may follow it.
    _launch_libraries.adapt(functools.partial(_locate, mirror))
    _launch_variables.guard(command.unsent_variables, mirror, leave)
    caches = [path for name, path in command.path_variables.items() if name.startswith(("HF_", "HUGGINGFACE_"))]
    _launch_missed.watch(mirror, caches, lambda path: peer.note(MISSES + command.revision + path))
    try:
        if command.module:
            runpy.run_module(command.module, run_name="__main__", alter_sys=True)
        else:
            runpy.run_path(sys.argv[0], run_name="__main__")
    except Exception:
        sys.stderr.write(traceback.format_exc().replace(mirror, ""))
        leave(1)
