"""`Mesh.map_reduce`. It is a step (mycel/_functions.py). Plain inputs are a reduced task instead (docs/tasks.md), in which each call is a part,
while a member runs mycel 1.1 or older, or if they exceed the members' memory. Both add the same flat values (mycel/_totals.py) by the same code,
so they give the same bits."""
import itertools
import struct
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any

from mycel import _labels, _totals
from mycel._calls import Call, Future, settle
from mycel._errors import Unsupported, UsageError
from mycel._executor import Executor
from mycel._functions import Options, parse_op
from mycel._steps import Collection
from mycel._tasks import Task, TaskError, cleared, ending, lines, log

if TYPE_CHECKING:
    from mycel._mesh import Mesh

INPUTS_MOST = 100_000


class Reduction(Task):
    """All calls share the future `total`, so the first one that fails settles it. It is its own listener."""

    def __init__(self, executor: Executor, function: Callable[..., Any], inputs: list[Any], op: str, args: tuple[Any, ...]) -> None:
        self.ranks, self.flags = ":" in op, ("--reduce", op)
        self.worker, self.total = (*Task.worker, "value", op), Future()
        packed = executor.pickle(function)
        parts = [[executor.pack(self.total, (function, (one, *args), {}), packed)] for one in inputs]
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
            settle(self.total, _totals.array_of(total) if answer["array"] else total)

    def _ranking(self, best: list[dict[str, Any]]) -> list[tuple[Any, int]]:
        return [(one["value"], one["part"] - 1) for one in best]


def _shaped(flat: Callable[[], Any], inputs: Sequence[Any] | None, op: str) -> Any:
    """The flat total in the results' shape. A ranking gets the inputs instead of their places."""
    def ranking(best: list[tuple[Any, int]]) -> list[tuple[Any, Any]]:
        return best if inputs is None else [(value, inputs[place]) for value, place in best]
    try:
        total = flat()
        if ":" in op:
            total = {key: ranking(best) for key, best in total.items()} if isinstance(total, dict) else ranking(total)
        return _labels.restore(_totals.restore(total))
    except (ValueError, TypeError, LookupError, AttributeError, OverflowError, RecursionError, struct.error) as error:
        raise TaskError(f"the results can't be merged: {error}") from None


def by_task(executor: Executor, function: Callable[..., Any], inputs: list[Any], op: str, args: tuple[Any, ...] = ()) -> Any:
    for rounds in itertools.count(1):
        task = Reduction(executor, function, inputs, op, args)
        try:
            total = task.total.result()
            break
        except BaseException as error:
            task.cancel()
            if not isinstance(error, TaskError):
                raise
            executor.job.needs = executor.job.needs._replace(world=cleared(executor.job.needs.world, error, rounds))
    task.thread.join()  # the command still ends the task
    return _shaped(lambda: total, inputs, op)


def run(mesh: "Mesh", options: Options, function: Callable[..., Any], inputs: Collection | Iterable[Any], op: str, args: tuple[Any, ...]) -> Any:
    parse_op(op)
    if isinstance(inputs, Collection):
        total = mesh._python_steps().total(options, function, inputs, args, op)
        return _shaped(lambda: _totals.read(total, ":" in op), None, op)
    listed = list(inputs)
    if not 0 < len(listed) <= INPUTS_MOST:
        raise UsageError(f"map_reduce takes 1 to {INPUTS_MOST} inputs, not {len(listed)}")
    try:
        total = mesh._python_steps().total(options, function, listed, args, op)
    except Unsupported:
        return by_task(Executor(mesh, options.trust, options.needs, packages=options.packages), function, listed, op, args)
    return _shaped(lambda: _totals.read(total, ":" in op), listed, op)
