"""`Mesh.map_reduce`. Short calls with small results run in warm workers, each of which totals many of them (mycel/_fold.py). Others are a
reduced task (docs/tasks.md): each call is a part, and the members add up the results. The first call decides, and both ways give the same bits."""
import concurrent.futures
import contextlib
import re
from collections.abc import Callable
from typing import Any

from mycel._calls import Call, Future, settle
from mycel._errors import UsageError
from mycel._executor import Executor
from mycel._fold import Total, Unusual
from mycel._labels import restore
from mycel._recruiter import LEVEL
from mycel._tasks import Task, TaskError, ending, lines, log

INPUTS_MOST = 100_000
BEST_MOST = 10_000
FIRST_SECONDS = 3.0  # for the first call, with its imports; a longer one is worth a part
BATCH_SECONDS = 0.1, 2.0  # of the calls that one worker totals at a time: at least, at most
BATCH_BYTES = 8 << 20
NUMBERS_MOST = 2 << 20  # in the totals of all members together
LOOK_SECONDS = 0.1


class Reduction(Task):
    """All calls share the future `total`, so the first one that fails settles it. It is its own listener."""

    def __init__(self, executor: Executor, function: Callable[[Any], Any], inputs: list[Any], op: str) -> None:
        self.inputs, self.ranks, self.flags = inputs, ":" in op, ("--reduce", op)
        self.worker, self.total = (*Task.worker, "value", op), Future()
        packed = executor.pickle(function)
        parts = [[executor.pack(self.total, (function, (one,), {}), packed)] for one in inputs]
        if executor.job.private:  # every member can read a task's files
            raise TaskError(f"{executor.job.why_private()}True")
        super().__init__(executor.mesh, parts, self)

    def timed(self, call: Call, seconds: float, loading: float) -> None:
        """Its parts have no results of their own."""

    def crashed(self, calls: list[Call]) -> None:
        """Its parts have one call each."""

    def waiting(self, text: str) -> None:
        log.warning("waiting: %s", text)

    def ended(self, why: BaseException) -> None:
        if self.total.done():
            self.unanswered.clear()
        settle(self.total, error=why)

    def _take(self, answer: dict[str, Any]) -> None:
        words = "\n".join(lines(answer.get("why") or answer.get("last_words", "").strip())) or f"Python {ending(answer.get('status'))}"
        settle(self.total, error=TaskError(f"the call for input {answer['part']} failed on {answer.get('peer') or '?'}: {words}"))

    def _take_total(self, answer: dict[str, Any]) -> None:
        total = answer["total"]
        if odd := answer["odd_key"]:
            settle(self.total, error=TaskError(f"under the key {odd['key']!r}, the result for input {int(odd['first']) - 1} has another shape than most"))
        elif self.ranks:
            settle(self.total, {key: self._ranking(best) for key, best in total.items()} if isinstance(total, dict) else self._ranking(total))
        else:
            settle(self.total, _array(total) if answer["array"] else total)

    def _ranking(self, best: list[dict[str, Any]]) -> list[tuple[Any, Any]]:
        return [(one["value"], self.inputs[one["part"] - 1]) for one in best]


def _array(numbers: Any) -> Any:
    """Of float64 or int64, or of Python's integers if one doesn't fit."""
    import numpy  # type: ignore[import-not-found, unused-ignore]
    exact = numpy.array(numbers, dtype=object)
    try:
        return exact.astype("float64" if any(isinstance(x, float) for x in exact.flat) else "int64")
    except OverflowError:
        return exact


def by_task(executor: Executor, function: Callable[[Any], Any], inputs: list[Any], op: str) -> Any:
    task = Reduction(executor, function, inputs, op)
    try:
        total = task.total.result()
    except BaseException:
        task.cancel()
        raise
    task.thread.join()  # the command still ends the task
    return total


def _merge(total: Total, future: Future) -> None:
    result = future.result()
    try:
        failed, text = result
        if failed is not None:
            raise TaskError("\n".join([f"the call for input {int(failed)} failed:", *lines(text)]))
        if text is None:
            raise Unusual
        total.merge(text)
    except (ValueError, TypeError, AttributeError, LookupError, RecursionError) as error:
        raise TaskError(f"a member gave no valid total: {error}") from None


def _is_short(future: Future) -> bool:
    """Waits for the call; its time counts while a worker has it."""
    seconds = 0.0
    while not future.done() and seconds < FIRST_SECONDS:
        with contextlib.suppress(concurrent.futures.TimeoutError):
            future.exception(LOOK_SECONDS)
        seconds += LOOK_SECONDS * future.running()
    return future.done()


def _by_workers(executor: Executor, function: Callable[[Any], Any], inputs: list[Any], op: str, members: int) -> Any:
    """Batches shrink towards the end, so that all workers finish together. Unusual: it needs a task."""
    total, packed, unused = Total(op), executor.pickle(function), Future()
    going: dict[Future, int] = {}  # with the number of their calls
    at, seconds, calls = 0, 0.0, 0  # the next input; the time of so many calls

    def send(count: int) -> None:
        nonlocal at
        batch, size = list[Call](), 0
        for one in inputs[at:at + count]:
            batch.append(executor.pack(unused, (function, (one,), {}), packed))
            size += sum(len(data if isinstance(data, bytes) else data.data) for data in (*batch[-1].pickles, *batch[-1].buffers))
            if size > BATCH_BYTES:
                break
        going[executor.submit_fold(op, at, batch)] = len(batch)
        at += len(batch)

    send(1)
    if not _is_short(*going):
        raise Unusual
    while going:
        for future in concurrent.futures.wait(going, return_when=concurrent.futures.FIRST_COMPLETED).done:
            _merge(total, future)
            seconds, calls = seconds / 2 + (executor.seconds or 0), calls // 2 + going.pop(future)
        if total.size() * members > NUMBERS_MOST and at == 1:
            raise Unusual
        workers, each = max(executor.pool.serving, 1), max(seconds / calls, 1e-6)
        while at < len(inputs) and len(going) <= 2 * workers:
            share = min(max(each * (len(inputs) - at) / (2 * workers), BATCH_SECONDS[0]), BATCH_SECONDS[1])
            send(max(1, min(round(share / each), 4 * at)))
    try:
        return total.result(inputs)
    except (TypeError, LookupError, ZeroDivisionError) as error:
        raise TaskError(f"a member gave no valid total: {error}") from None


def _total(executor: Executor, function: Callable[[Any], Any], inputs: list[Any], op: str) -> Any:
    known = re.fullmatch(r"sum|mean|min|max|(?:top|bottom):([1-9][0-9]*)", op)  # the task says what is wrong with others
    members = executor.mesh.members()
    if known and int(known[1] or 0) <= BEST_MOST and members[0].level >= LEVEL:
        try:
            return _by_workers(executor, function, inputs, op, sum(member.alive for member in members))
        except Unusual:
            pass
        finally:
            if executor.unfinished():
                executor.abort()
    return by_task(executor, function, inputs, op)


def run(executor: Executor, function: Callable[[Any], Any], inputs: list[Any], op: str) -> Any:
    if not 0 < len(inputs) <= INPUTS_MOST:
        raise UsageError(f"map_reduce takes 1 to {INPUTS_MOST} inputs, not {len(inputs)}")
    total = _total(executor, function, inputs, op)
    try:
        return restore(total)
    except (ValueError, TypeError, LookupError, OverflowError, RecursionError) as error:
        raise TaskError(f"the results can't be merged: {error}") from None
