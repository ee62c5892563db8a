"""A rank's calls of its host's agent. Each has a connection of its own, so any thread or child may call."""
import collections
import contextlib
import functools
import json
import math
import os
import socket
import sys
import time
from collections.abc import Iterator
from typing import NoReturn, cast

from mycel._ranks import _fences
from mycel._workers._world import is_within

# Scripts may change their variables.
AGENT, HOME, JOB, MIRROR, FOLDERS, LOCAL_RANK = (os.environ.get(f"MYCEL_RANKS_{name}", "")
                                                 for name in ("AGENT", "HOME", "JOB", "MIRROR", "FOLDERS", "LOCAL"))
RANK, SIZE, HOSTS = (int(os.environ.get(name, 0)) if JOB else 0 for name in ("RANK", "WORLD_SIZE", "GROUP_WORLD_SIZE"))
IS_VERBOSE = "MYCEL_RANKS_VERBOSE" in os.environ
MAX_ADDRESS_BYTES = 107
_publications: collections.deque[list[float]] = collections.deque(maxlen=1024)  # the start and end of the latest ones


@contextlib.contextmanager
def short_address(path: str) -> Iterator[str]:
    """An address for a socket's path, which may be too long for one."""
    folder = os.open(os.path.dirname(path), os.O_PATH)
    try:
        fits = len(os.fsencode(path)) <= MAX_ADDRESS_BYTES
        yield path if fits else f"/proc/self/fd/{folder}/{os.path.basename(path)}"
    finally:
        os.close(folder)


@contextlib.contextmanager
def call(verb: str, timeout: float | None, fields: dict[str, object]) -> Iterator[socket.socket]:
    with socket.socket(socket.AF_UNIX) as line, short_address(AGENT) as address:
        line.connect(address)
        line.settimeout(timeout)
        line.sendall(json.dumps([verb, {"local_rank": int(LOCAL_RANK), **fields}]).encode() + b"\n")
        yield line


def tell(verb: str, **fields: object) -> None:
    """As `ask`, but it waits for no answer."""
    with call(verb, None, fields):
        pass


def ask(verb: str, timeout: float | None = None, **fields: object) -> object:
    """OSError: the job has ended, or the time is over."""
    with call(verb, timeout, fields) as line, line.makefile("rb") as answers:
        if answer := answers.readline():
            return json.loads(answer)
    raise ConnectionError("the job of mycel torchrun has ended")


def warn(text: str) -> None:
    """The command shows it once for all ranks."""
    ask("warn", text=text)


def log(text: str) -> None:
    """A line for -v. A rank doesn't use `logging`, which belongs to its script."""
    if IS_VERBOSE:
        with contextlib.suppress(OSError):
            tell("log", text=text)


@functools.cache
def folders() -> dict[str, list[str]]:
    """The paths that all hosts have: the "mounted", the "output", and those to be "written" or "read"."""
    return dict(json.loads(FOLDERS))


def is_common(path: str, *kinds: str) -> bool:
    return any(is_within(os.path.realpath(path), folder) for kind in kinds for folder in folders()[kind])


def publish() -> int:
    """Returns when all hosts have this host's changes to the folder of --output, with that round's number."""
    if not folders()["output"]:
        return 0
    span = [time.monotonic(), math.inf]
    _publications.append(span)
    try:
        return cast(int, ask("publish"))
    finally:
        span[1] = time.monotonic()


def pass_fence(is_for_all_ranks: bool = False) -> None:
    """Before this rank tells another anything. All hosts then see the mounted files that it has closed."""
    if HOSTS < 2 or not folders()["mounted"]:
        return
    span = [time.monotonic(), math.inf]
    _publications.append(span)
    try:
        _fences.pass_fence(HOME, _fences.ALL_RANKS if is_for_all_ranks else _fences.SOME_RANKS, int(LOCAL_RANK))
    finally:
        span[1] = time.monotonic()


def count_publishing_seconds(last_seconds: float) -> float:
    """The time in `publish` and at fences within so many seconds before now. Any thread."""
    now = time.monotonic()
    return sum(max(min(end, now) - max(start, now - last_seconds), 0) for start, end in _publications.copy())


def pass_barrier(number: int) -> None:
    """`number` is the highest that `publish` has given to a rank of the barrier."""
    if number and MIRROR:
        ask("passed", number=number)


def as_at_starter(text: str) -> str:
    return text.replace(MIRROR, "") if MIRROR else text


def refuse(text: str) -> NoReturn:
    """Ends the job, without a restart. An exception might be caught."""
    sys.stdout.flush()
    ask("raised", text=as_at_starter(text), is_refusal=True)
    os._exit(2)
