"""A process group's time limit for late ranks. It needs no PyTorch.

Each rank keeps the limit itself, since a script may change it, and a mesh's group has a fixed one. A rank whose
operation has lasted that long asks the others how many operations they have begun:

    all have begun this one   the data is under way, so it waits on
    one hasn't, or is silent  it cancels the operation, which ends the group for all

The time in which mycel held a rank up, as it does to copy files, is *excused*, and doesn't count.
"""

from __future__ import annotations

import contextlib
import math
import threading
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple, TypeVar

import mycel

LOOK_SECONDS = 0.25
MAX_SECONDS = 1e9  # 31 years; Python's locks refuse more than 292
MAX_NAMED = 8
Result = TypeVar("Result")


class MemberLost(mycel.MemberLost, RuntimeError):
    """A rank is lost or late. It is also a RuntimeError, which scripts for Gloo and NCCL catch."""

    is_echo = True  # Another rank has ended the group, and knows why.


class TimedOut(mycel.TimedOut, RuntimeError):
    """A rank or a message hasn't come in time. It is a RuntimeError for the same reason."""


class Status(NamedTuple):
    """A rank's answer."""

    begun: int  # operations; -1: it is silent
    excused_seconds: float  # within the asking rank's wait


def bounded(seconds: float) -> float:
    """A limit that any wait accepts. PyTorch means no limit by 0."""
    return min(seconds, MAX_SECONDS) if seconds > 0 else MAX_SECONDS


class TimeLimit:
    """One link's limit, which a thread watches.

    `ask` gets the seconds of a wait, and returns the ranks' answers. `cancel` ends the running operation.
    """

    def __init__(self, seconds: float, ask: Callable[[float], dict[int, Status]], cancel: Callable[[], None]) -> None:
        self.seconds = seconds
        self.begun = 0
        self._ask, self._cancel = ask, cancel
        self._special_seconds: float | None = None
        self._since = math.inf  # of the running operation
        self._failure = ""
        self.is_closed = False
        threading.Thread(target=self._watch, name="mycel time limit", daemon=True).start()

    def close(self) -> None:
        self.is_closed = True

    @contextlib.contextmanager
    def replaced(self, seconds: float | None) -> Iterator[None]:
        """The operations within it have another limit, unless that is None."""
        self._special_seconds = seconds
        try:
            yield
        finally:
            self._special_seconds = None

    def run(self, operation: Callable[[], Result]) -> Result:
        """Runs an operation under the limit.

        One thread at a time. An operation that returns False was declined, and the one in its place counts.
        """
        self.begun += 1
        self._since = time.monotonic()
        try:
            result = operation()
        except mycel.Error as error:
            if self._failure or isinstance(error, mycel.MemberLost):
                lost = MemberLost(self._failure or str(error))
                lost.is_echo = not self._failure
                raise lost from None
            raise
        finally:
            self._since = math.inf
        if result is False:
            self.begun -= 1
        return result

    def find_excused(self, waited: float) -> float:
        """The part of a wait of so many seconds that doesn't count."""
        return max(status.excused_seconds for status in self._ask(waited).values())

    def _watch(self) -> None:
        asked = 0.0  # when all ranks last proved to be in time
        while not self.is_closed:
            time.sleep(LOOK_SECONDS)
            since, limit = self._since, self._special_seconds or self.seconds
            if time.monotonic() < max(since, asked) + limit:
                continue
            if not self._failure and self._are_all_in_time(since, limit):
                asked = time.monotonic()
            if self._failure:
                self._cancel()

    def _are_all_in_time(self, since: float, limit: float) -> bool:
        """Tells whether all ranks have begun this operation. If the late ones have no excuse, it notes the failure."""
        number, waited = self.begun, time.monotonic() - since
        answers = self._ask(waited)
        late = [str(rank) for rank, status in answers.items() if status.begun < number]
        excused = max(status.excused_seconds for status in answers.values())
        still_waits = self._since == since
        if late and still_waits and waited - excused >= limit:
            names = ", ".join(late[:MAX_NAMED])
            if len(late) > MAX_NAMED:
                names += " and more"
            self._failure = (f"timed out: a program was late, since rank {names} of this process group didn't call "
                             f"within the timeout of {limit:g} s")
        return not late
