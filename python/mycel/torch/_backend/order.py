"""The order of a process group's collectives, which must be the same in all ranks. It needs no PyTorch.

A future's callback may call further collectives. It runs at once if its future is complete, and otherwise later, in the
group's thread, so ranks differ in that. The order is therefore NCCL's, whose callbacks always run at once: a callback's
collectives stand where the script has attached it.

Each call and each attached callback gets a *position*, a tuple that sorts in that order. The script's own are (1,),
(2,) and so on. Those within the callback (2,) are (2, 7), (2, 8) and so on.

Invariants
  1. The group's thread runs the queued calls by their positions, except that a begun one stays ahead.
  2. A callback that waits in this thread runs the calls up to its own end meanwhile, and no later ones.
  3. The earlier calls among those complete after the callback's own calls, since they have callbacks, too.
  4. A call begins before its turn only if no callback was attached since the running one was queued.
"""

from __future__ import annotations

import bisect
import dataclasses
import itertools
import math
import threading
from collections import deque
from collections.abc import Callable, Iterator
from typing import Generic, TypeVar

from .workers import Workers

Position = tuple[float, ...]
Early = TypeVar("Early")  # the means to begin a call before its turn
Argument = TypeVar("Argument")
Result = TypeVar("Result")


class _ThreadState(threading.local):
    queue: CallQueue[object] | None = None  # the one that this thread serves
    callback: Position = ()  # the one that it is running


_thread = _ThreadState()
_numbers = itertools.count(1)
_last_attached: Position = ()


def next_position() -> Position:
    """Returns a new position, within the callback that this thread is running, if any."""
    return (*_thread.callback, next(_numbers))


def attach(callback: Callable[[Argument], Result]) -> Callable[[Argument], Result]:
    """Gives a callback its position, and returns the function to run in its place."""
    global _last_attached
    position = _last_attached = next_position()

    def run(future: Argument) -> Result:
        outer = _thread.callback
        if _thread.queue:
            _thread.callback = position
        try:
            return callback(future)
        finally:
            _thread.callback = outer

    return run


def serve_until(is_done: Callable[[], bool]) -> None:
    """Runs queued calls until `is_done`, if the caller is a callback in a group's thread.

    Call it before any wait, since such a callback would wait for itself.
    """
    while _thread.queue and _thread.callback and not is_done():
        if not _thread.queue.run_next(before=(*_thread.callback, math.inf, math.inf)):  # 2
            return


def complete_in_turn(position: Position, complete: Callable[[], None]) -> None:
    """Calls `complete`, which tells the waiters of the ended call at `position`, now or when invariant 3 allows."""
    if _thread.queue and position < _thread.callback:
        _thread.queue.add(complete, (*_thread.callback, math.inf, next(_numbers)))  # 3
    else:
        complete()


@dataclasses.dataclass
class _Call(Generic[Early]):
    position: Position
    run: Callable[[], None]
    early: Early | None
    last_attached: Position | None  # when the script queued it; None: a callback did


class CallQueue(Generic[Early]):
    """One group's calls that haven't run yet.

    It has no lock, since a signal's handler may wait for a collective at any point of the script.
    """

    def __init__(self, workers: Workers) -> None:
        self._workers = workers
        self._added: deque[_Call[Early]] = deque()
        self._is_serving = False
        # The rest belongs to the group's thread.
        self._sorted: list[_Call[Early]] = []
        self._begun = 0  # the first so many of them may have begun
        self._last_attached: Position | None = None  # of the running call

    @property
    def is_idle(self) -> bool:
        """All calls and their callbacks have ended."""
        return not self._added and not self._is_serving

    def add(self, run: Callable[[], None], position: Position, early: Early | None = None) -> None:
        """Queues a call for the group's thread. `run` must raise nothing."""
        if _thread.queue is self:
            self._added.append(_Call(position, run, None, None))
            return
        # Another group's callback doesn't hold this thread up, so its calls can't overtake any.
        self._added.append(_Call(position[-1:], run, early, _last_attached))
        self._workers.submit("collectives", self._serve)

    def _serve(self) -> None:
        _thread.queue = self  # type: ignore[assignment]
        self._is_serving = True
        while self.run_next(before=(math.inf,)):
            pass
        self._is_serving = False
        _thread.queue = None

    def _sort_added(self) -> None:
        while self._added:
            bisect.insort(self._sorted, self._added.popleft(), lo=self._begun, key=lambda call: call.position)  # 1

    def run_next(self, before: Position) -> bool:
        """Runs the first queued call. False: no call stands before that position."""
        self._sort_added()
        if not self._sorted or (not self._begun and self._sorted[0].position > before):
            return False
        call = self._sorted.pop(0)
        self._begun, self._last_attached = max(self._begun - 1, 0), call.last_attached
        call.run()
        return True

    def offer_following(self) -> Iterator[Early]:
        """Yields the calls that the running one may begin. Each counts as begun once the caller asks for the next."""
        self._sort_added()
        for count, call in enumerate(self._sorted, 1):
            if call.early is None or self._last_attached != call.last_attached:  # 4
                return
            yield call.early
            self._begun = max(self._begun, count)
