"""Totals of `map_reduce` in warm workers, with the bits of a reduced task (jobs/task/aggregate.h). A worker folds the results of many inputs,
and the caller merges such totals. It covers numbers, and lists and dicts of them; all else is `Unusual`, and left to a task, which also knows
what is wrong with a result. It travels as a text, like mycel/_worker.py.

A total is a JSON list of the attributes of `Total`. Sums of floats are integers, in units of the smallest double.
"""
import array
import heapq
import itertools
import json
import math
import operator
from collections.abc import Callable, Collection
from typing import Any

UNIT = 1 << 1074
KEY_MOST = 256  # characters, which have 1,024 bytes at most
KEYS_MOST = 1 << 20


class Unusual(Exception):
    """The results need a reduced task."""


def _number(value: Any) -> Any:
    value = value.tolist() if getattr(value, "ndim", None) == 0 else value
    return int(value) if isinstance(value, int) else float(value) if isinstance(value, float) else None


def _flat(value: Any) -> tuple[Any, Collection[str], Collection[Any]]:
    """A result's shape, keys and numbers; these are an array if all are integers."""
    flat: tuple[Any, Collection[str], Collection[Any]] = "number", [""], [value]
    if isinstance(value, dict):
        flat = "dict", list(value), list(value.values())
    elif isinstance(value, list | tuple) and value:
        flat = len(value), list(map(str, range(len(value)))), value
    shape, keys, numbers = flat
    if not (kinds := set(map(type, numbers))) <= {int, float}:
        numbers = list(map(_number, numbers))
        kinds = set(map(type, numbers))
    try:
        integers = array.array("q", numbers if float not in kinds else [one for one in numbers if type(one) is not float])
    except (TypeError, OverflowError):
        raise Unusual from None
    if float in kinds and not all(map(math.isfinite, numbers)):
        raise Unusual
    return shape, keys, numbers if float in kinds else integers


def _rank(number: float) -> tuple[float, bool]:
    """Of equal numbers the float is the greater."""
    return number, isinstance(number, float)


def _add(total: dict[str, int], keys: Collection[str], numbers: Collection[int]) -> None:
    total.update(zip(keys, map(operator.add, map(total.get, keys, itertools.repeat(0)), numbers), strict=True))


class Total:
    def __init__(self, op: str) -> None:
        self.op, _, count = op.partition(":")
        self.count = int(count or 0)
        self.shape: Any = None
        self.integers: dict[str, int] = {}
        self.floats: dict[str, int] = {}
        self.counts: dict[str, int] = {}
        self.best: Any = [] if self.count else {}  # [number, place of the input], the best first; else numbers by key

    def _check(self, shape: Any) -> None:
        if self.shape not in (None, shape) or (self.count and shape != "number") or self.size() > KEYS_MOST:
            raise Unusual
        self.shape = shape

    def size(self) -> int:
        return len(self.integers) + len(self.floats) + len(self.best)

    def _keep_best(self, more: Any) -> None:
        if not self.count:
            choose = min if self.op == "min" else max
            self.best.update({key: choose(self.best.get(key, number), number, key=_rank) for key, number in more.items()})
            return
        self.best += more
        if len(self.best) > 2 * self.count:
            self.best = self._ranking()

    def _ranking(self) -> list[Any]:
        sign = 1 if self.op == "bottom" else -1
        return heapq.nsmallest(self.count, self.best, key=lambda one: (sign * one[0], one[1]))

    def add(self, result: Any, place: int) -> None:
        shape, keys, numbers = _flat(result)
        self._check(shape)
        if self.op not in ("sum", "mean"):
            self._keep_best([[*numbers, place]] if self.count else dict(zip(keys, numbers, strict=True)))
        elif isinstance(numbers, array.array):
            _add(self.integers, keys, numbers)
        else:
            for key, number in zip(keys, numbers, strict=True):
                above, below = number.as_integer_ratio()
                sums, shift = (self.floats, 1075 - below.bit_length()) if type(number) is float else (self.integers, 0)
                sums[key] = sums.get(key, 0) + (above << shift)
        if self.op == "mean":
            _add(self.counts, keys, [1] * len(keys))

    def text(self) -> str:
        """Keys are checked here, once for all results."""
        keys = [*self.integers, *self.floats, *(() if self.count else self.best)]
        if not set(map(type, keys)) <= {str} or max(map(len, keys), default=0) > KEY_MOST:
            raise Unusual
        return json.dumps([self.shape, self.integers, self.floats, self.counts, self.best], separators=(",", ":"))

    def merge(self, text: str) -> None:
        """ValueError, TypeError and others for a text that is no total."""
        shape, integers, floats, counts, best = json.loads(text)
        self._check(shape)
        for own, more in ((self.integers, integers), (self.floats, floats), (self.counts, counts)):
            _add(own, more.keys(), more.values())
        self._keep_best(best)

    def _sum(self, key: str) -> float:
        if key not in self.floats and self.op == "sum":
            return self.integers[key]
        exact = self.integers.get(key, 0) * UNIT + self.floats.get(key, 0)
        try:
            return exact / UNIT / (self.counts[key] if self.op == "mean" else 1)
        except OverflowError:
            if self.op == "mean":  # as exact_read_mean in gossip/reduce/exact.c
                return exact / (UNIT << 64) / self.counts[key] * 2.0**64
            return math.inf if exact > 0 else -math.inf

    def result(self, inputs: list[Any]) -> Any:
        """Adding 0 makes 0.0 of -0.0, since an exact zero has no sign."""
        if self.count:
            return [(number + 0, inputs[place]) for number, place in self._ranking()]
        if self.op in ("min", "max"):
            numbers = {key: number + 0 for key, number in self.best.items()}
        elif self.op == "sum" and not self.floats:
            numbers = self.integers
        else:
            numbers = {key: self._sum(key) for key in self.integers.keys() | self.floats.keys()}
        if self.shape == "dict":
            return {key: numbers[key] for key in sorted(numbers)}
        return numbers[""] if self.shape == "number" else [numbers[str(at)] for at in range(self.shape)]


def fold(load: Callable[..., Any], flatten: Callable[[Any, str, bool], Any], op: str, first: int, calls: list[Any]) -> tuple[int | None, str | None]:
    """Returns the place of an input whose call failed, and its traceback; or None and the total, which is None for unusual results."""
    total = Total(op)
    try:
        for place, call in enumerate(calls, first):
            try:
                function, arguments, _ = load(*call)
                result = flatten(function(*arguments), op, place == 0)
            except BaseException as error:
                import traceback
                return place, "".join(traceback.format_exception(type(error), error, error.__traceback__ and error.__traceback__.tb_next))
            total.add(result, place)
        return None, total.text()
    except Unusual:
        return None, None
