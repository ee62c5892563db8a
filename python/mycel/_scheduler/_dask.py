"""Dask's tasks on an executor: `compute(scheduler=mesh.executor())`. Dask schedules them in the caller, and takes the executor for a pool
of one machine. Two kinds of its tasks depend on that, so they run in the caller:

    shuffles   append rows to a temporary folder (partd). A worker would append to its own, and twice if its call ran twice.
    `store`    writes chunks into an array or a file, under a lock of one process. A worker would write into its copy.

That adds no traffic, since Dask passes every task's result through the caller anyway. mycel imports Dask only if the caller has.
"""
import contextlib
import functools
import os
import socket
import threading
import time
import types
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from mycel._base._errors import Error
from mycel._scheduler._calls import Future, Original, run_here
from mycel._scheduler._channel import STATE, WAITS
from mycel._scheduler._pool import SLOTS_MOST
from mycel._workers._worker import HEAD, NOTICE

if TYPE_CHECKING:
    from mycel._mesh import Mesh

SHUFFLES = {"maybe_buffered_partd"}  # makes the folder of a data frame's shuffle
STORES = {"load_store_chunk", "store_chunk"}
FIELDS = "func", "args", "kwargs", "value", "dsk"  # of Dask's tasks, and of functools.partial
CPUS_ASSUMED = 64  # at least, for a member that hides its load
ANSWER_SECONDS = 5.0
ASKED_MOST = 32  # members whose processors are counted
Submit = Callable[..., Future]


def _ask_slots(mesh: "Mesh", members: list[str]) -> dict[str, int]:
    """A member that hides its load still tells its number of slots to whoever asks it for a worker. Those that refuse or are late have none."""
    slots, due = dict.fromkeys(members, 0), time.monotonic() + ANSWER_SECONDS
    with contextlib.ExitStack() as channels:
        ends = {}
        for member in members:
            own, other = map(channels.enter_context, socket.socketpair())
            with contextlib.suppress(Error):
                mesh.command("worker_open", file=other.fileno(), member=member, connection=os.urandom(32).hex(), program=["true"])
                ends[member] = own
        for member, end in ends.items():
            with contextlib.suppress(OSError), end:
                end.settimeout(max(due - time.monotonic(), 0.001))
                notice = end.recv(HEAD.size + STATE.size, socket.MSG_WAITALL).ljust(HEAD.size + STATE.size, b"\0")
                state, count = STATE.unpack_from(notice, HEAD.size)
                slots[member] = count * (HEAD.unpack_from(notice)[1] == NOTICE and state == WAITS)
    return slots


def tasks_at_a_time(mesh: "Mesh") -> int:
    """Two for each processor of the members, so that no worker waits for a round trip. With more, Dask would hold more chunks in memory."""
    members = [member.id for member in mesh.members() if member.alive]
    rows = mesh.command("load", peers=members[:ASKED_MOST])["rows"]
    mesh.slots_told |= _ask_slots(mesh, [row["id"] for row in rows if "cpus" not in row and row["id"] not in mesh.slots_told])
    cpus = [row["cpus"] if "cpus" in row else max(CPUS_ASSUMED, mesh.slots_told[row["id"]]) for row in rows]
    cpus += [CPUS_ASSUMED] * (min(len(members), ASKED_MOST) - len(cpus))  # these don't answer
    return max(1, 2 * sum(min(one, SLOTS_MOST) for one in cpus) * len(members) // len(cpus))


def _origin(value: Any) -> tuple[str, str]:
    """The package and the name of a function or class, or of another value's class."""
    named = value if isinstance(value, type | types.FunctionType) else type(value)
    return str(named.__module__).partition(".")[0], named.__name__


def _origins_in(task: Any) -> set[tuple[str, str]]:
    found, seen, left = set(), {}, [task]
    while left:
        value = left.pop()
        if isinstance(value, str | int | float) or id(value) in seen:
            continue
        seen[id(value)] = value  # so that no other value gets its id
        if isinstance(value, list | tuple | dict):
            left += value.values() if isinstance(value, dict) else value
            continue
        found.add(_origin(value))
        if _origin(type(value))[0] in ("dask", "functools"):
            left += (object.__getattribute__(value, name) for name in FIELDS if hasattr(type(value), name))
    return found


def _tasks_of(original: Original) -> Iterator[tuple[Any, dict[Any, Any]]]:
    """Each with its inputs."""
    for _key, packed, _dumps, loads, *_ in original[1][0]:
        yield loads(packed)


def _stores(origins: set[tuple[str, str]]) -> bool:
    return any(package == "dask" and name in STORES for package, name in origins)


def needs_caller(original: Original) -> bool:
    """True for a call of Dask's scheduler with a task of these two kinds."""
    function = original[0]
    if not isinstance(function, types.FunctionType) or (function.__module__, function.__name__) != ("dask.local", "batch_execute_tasks"):
        return False
    origins = set[tuple[str, str]]().union(*(_origins_in(task) | set(map(_origin, inputs.values())) for task, inputs in _tasks_of(original)))
    return _stores(origins) or any(package == "partd" or (package == "dask" and name in SHUFFLES) for package, name in origins)


def _run_unfused(submit: Submit, graph: dict[Any, Any], last: Any, names: tuple[Any, ...], *inputs: Any) -> Any:
    from dask.local import get_async  # type: ignore[import-not-found, unused-ignore]
    from dask.task_spec import DataNode  # type: ignore[import-not-found, unused-ignore]
    given = {name: DataNode(name, value) for name, value in zip(names, inputs, strict=True)}
    return get_async(submit, len(graph), graph | given, last, callbacks=[])


def _unfuse(submit: Submit, key: Any, packed: Any, dumps: Any, loads: Any, *rest: Any) -> tuple[Any, ...]:
    """Dask fuses a chunk's whole computation with its `store`. Taken apart, only the writing stays in the caller."""
    task, inputs = loads(packed)
    if getattr(task, "has_subgraph", bool)() and _stores(_origins_in(task)):
        task = type(task)(task.key, functools.partial(_run_unfused, submit), *task.args)
    return key, (task, inputs), dumps, lambda same: same, *rest


def run_in_caller(submit: Submit, original: Original, future: Future) -> None:
    """On a thread of its own; `tasks_at_a_time` limits their number."""
    function, (tasks,), named = original
    unfused = function, ([_unfuse(submit, *task) for task in tasks],), named
    threading.Thread(target=run_here, args=(unfused, future), name="mycel-dask", daemon=True).start()
