"""Slices of arrays that kernels change (mycel/_hip/_arrays.py). This module needs NumPy.

`a[i]` is a read-only NumPy array with a copy of the elements, which later launches don't change. In NumPy it would be a
view, so a write to it may be meant for `a`. The place of the write decides:

    in the statement that takes the slice, as in `a[1][2] = 99`    it has no other use, so it goes to `a`, too
    anywhere else                                                  it raises UsageError
    by C code that NumPy doesn't report                            that code refuses a read-only array
"""
import dis
import sys
import weakref
from collections.abc import Callable
from types import FrameType
from typing import Any, SupportsIndex

import numpy as np

from mycel._base._errors import Error, UsageError
from mycel._hip._arrays import BINARY_OPERATORS, DeviceArray

WRITING_FUNCTIONS = (np.copyto, np.place, np.putmask, np.fill_diagonal)  # they change their first argument, and not by its methods
WRITING_METHODS = ("__setitem__", "fill", "partition", "put", "setfield", "sort")
COPYING_METHODS = ("astype", "copy", "flatten")
IS_A_COPY = ("this slice of a mycel array is a read-only copy: write a[i, j] = x to change the array, or take "
             "np.array(a[i]) to work on a copy")
Index = str | list[str] | tuple[object, ...]
Converter = Callable[[Any], Any]
STATEMENT_ENDS = frozenset(code for name, code in dis.opmap.items() if name.startswith(("STORE_", "POP_TOP", "RETURN_", "YIELD_")))


def _calling_frame() -> FrameType:
    """The innermost one outside of mycel and NumPy."""
    frame = sys._getframe(1)
    while frame.f_back and str(frame.f_globals.get("__name__")).partition(".")[0] in ("mycel", "numpy"):
        frame = frame.f_back
    return frame


class Origin:
    """The place in a mycel array that a copy was taken from. All views of the slice keep it, since it owns their memory. It doesn't keep the mycel array open."""

    def __init__(self, rows: DeviceArray, index: Index, copy: np.ndarray) -> None:
        frame = _calling_frame()
        self._memory, self._layout, self._index = weakref.ref(rows._bytes), (rows.dtype, rows.shape, rows._offset), index
        self._frame, self._code, self._instruction = id(frame), frame.f_code, frame.f_lasti
        self.copy, self._bytes = copy, copy.reshape(-1).view("u1")
        self.__array_interface__ = self._bytes.__array_interface__ | {"data": (self._bytes.ctypes.data, True)}

    def _rows(self) -> DeviceArray | None:
        memory = self._memory()
        return DeviceArray(memory, *self._layout) if memory and memory.handle else None

    def rows_of(self, view: Any) -> DeviceArray | None:
        """The memory of the mycel array that a view of the copy stands for. None: it is closed, or the elements have gaps there."""
        rows = self._rows()
        if rows is None or not view.flags.c_contiguous or not self._selects_all(rows):
            return None
        return DeviceArray(rows._bytes, view.dtype, view.shape, rows._offset + view.ctypes.data - self.copy.ctypes.data)

    def _selects_all(self, rows: DeviceArray) -> bool:
        """Whether the index takes all of the rows, in their order."""
        is_forward = all(one is None or one is Ellipsis or (isinstance(one, slice) and one.step in (None, 1)) for one in self._index)
        return is_forward and self.copy.nbytes == rows.nbytes

    def _is_in_first_statement(self) -> bool:
        """Whether the caller is still in the statement that took the slice, and so has given it no name."""
        frame = _calling_frame()
        if id(frame) != self._frame or frame.f_code is not self._code or frame.f_lasti < self._instruction:
            return False
        return STATEMENT_ENDS.isdisjoint(self._code.co_code[self._instruction:frame.f_lasti:2])

    def writable(self, view: np.ndarray) -> np.ndarray:
        """The same elements of the copy as a view's, in an ordinary array that may be written."""
        if not view.size:
            return np.empty(view.shape, view.dtype)
        return np.ndarray(view.shape, view.dtype, self._bytes, view.ctypes.data - self._bytes.ctypes.data, view.strides)

    def refresh(self, view: Any, rows: DeviceArray) -> None:
        """Gives a view of the copy what a launch has written to its rows."""
        self.writable(view)[...] = rows.__array__()

    def check_write(self) -> None:
        """Raises an error unless the caller's write is surely meant for the mycel array."""
        if not self._is_in_first_statement():
            raise UsageError(IS_A_COPY)

    def pass_on_write(self) -> None:
        rows = self._rows()
        if rows is not None:
            rows[self._index] = self.copy


def _plain(value: Any) -> Any:
    return value.view(np.ndarray) if isinstance(value, Slice) else value


def _write(targets: tuple[object, ...], function: Callable[[Converter], object],
           is_assigned_later: bool = False) -> object:
    """Calls a function that writes to the targets.

    Args:
        targets: any values, of which only slices need care.
        function: it gets a function that turns each of its arguments into the value to use.
        is_assigned_later: as in `a[0] += 1`, which ends with `a[0] = ..`.
    """
    written = [(target, target.origin) for target in targets if isinstance(target, Slice) and target.origin]
    for _, origin in written:
        origin.check_write()
    stand_ins = {id(target): origin.writable(target) for target, origin in written}

    def usable(value: object) -> object:
        if isinstance(value, tuple) and any(id(one) in stand_ins for one in value):
            return tuple(map(usable, value))
        return stand_ins.get(id(value), value)

    result = function(usable)
    for target, origin in written:
        if not is_assigned_later:
            origin.pass_on_write()
        if result is stand_ins[id(target)]:
            result = target
    return result


def _as_tuple(value: Any) -> tuple[Any, ...]:
    return value if isinstance(value, tuple) else (value,)


class Slice(np.ndarray):  # type: ignore[misc]
    """A copy of elements of a mycel array, or a view of such a copy."""

    origin: Origin | None = None  # None: it is an ordinary array, which a method of a slice has made
    _baseclass = np.ndarray  # for numpy.ma, whose pickles would otherwise need mycel

    def __array_finalize__(self, source: Any) -> None:
        origin = source.origin if isinstance(source, Slice) else None
        self.origin = origin if origin and np.may_share_memory(_plain(self), origin.copy) else None

    def __array_ufunc__(self, ufunc: Any, method: str, *inputs: Any, **options: Any) -> Any:
        given = options.get("out", ())

        def call(usable: Converter) -> object:
            named = {name: _plain(one) for name, one in options.items()}
            if given:
                named["out"] = tuple(map(_plain, usable(given)))
            return getattr(ufunc, method)(*map(_plain, usable(inputs)), **named)

        result = _write(inputs[:1] if method == "at" else given, call)
        return given[0] if len(given) == 1 else result

    def __array_function__(self, function: Any, types: Any, arguments: Any, options: Any) -> Any:
        call = super().__array_function__
        if options.get("overwrite_input"):  # that only saves a copy, and is no write that the caller wants
            options = options | {"overwrite_input": False}
        targets = (*(arguments[:1] if function in WRITING_FUNCTIONS else ()), *_as_tuple(options.get("out")))

        def call_with(usable: Converter) -> object:
            return call(function, types, usable(arguments), {name: usable(one) for name, one in options.items()})

        result = _write(targets, call_with)
        return result if isinstance(result, Slice) and result.origin else _plain(result)

    def __reduce_ex__(self, protocol: Any) -> Any:
        return _plain(self).__reduce_ex__(protocol)

    def __repr__(self) -> str:
        return repr(_plain(self))


def _writing_method(name: str) -> Callable[..., Any]:
    def method(self: Slice, *arguments: Any, **options: Any) -> Any:
        return _write((self,), lambda usable: getattr(_plain(usable(self)), name)(*arguments, **options))
    return method


def _copying_method(name: str) -> Callable[..., Any]:
    def method(self: Slice, *arguments: Any, **options: Any) -> Any:
        return getattr(_plain(self), name)(*arguments, **options)
    return method


def _in_place_operator(name: str) -> Callable[..., Any]:
    def method(self: Slice, other: Any) -> Any:
        result = _write((self,), lambda usable: getattr(_plain(usable(self)), name)(other), is_assigned_later=True)
        return result if result is NotImplemented else self
    return method


for _name in WRITING_METHODS:
    setattr(Slice, _name, _writing_method(_name))
for _name in COPYING_METHODS:
    setattr(Slice, _name, _copying_method(_name))
for _name in BINARY_OPERATORS:
    setattr(Slice, f"__i{_name}__", _in_place_operator(f"__i{_name}__"))


class Record(np.void):  # type: ignore[misc]
    """An element of an array of structs. Its `base` is a Slice without axes, through which its members are written."""

    def __getitem__(self, key: str | int) -> object:
        value = super().__getitem__(key)
        return self.base[self._name(key)] if isinstance(value, np.ndarray) else value

    def __setitem__(self, key: str | int, value: object) -> None:
        self.base[self._name(key)] = value

    def _name(self, key: str | int) -> str:
        return str(self.dtype.names[key]) if isinstance(key, int) else key

    def _as_void(self) -> np.void:
        return np.frombuffer(bytearray(self.tobytes()), np.dtype((np.void, self.dtype)))[0]

    def __reduce_ex__(self, protocol: SupportsIndex) -> str | tuple[Any, ...]:
        reduced: str | tuple[Any, ...] = self._as_void().__reduce_ex__(protocol)
        return reduced

    def __repr__(self) -> str:
        return repr(self._as_void())


class Comparison(Slice):
    """The elements of an `a == b` that a container has computed, as for `b in (a, b)`. Its truth says whether both
    are one array."""

    identity: bool | None = None  # None: it is an ordinary array, which a method of a comparison has made

    def __bool__(self) -> bool:
        return bool(_plain(self)) if self.identity is None else self.identity


def compare(array: DeviceArray, method: str, other: Any) -> Any:
    """`array == other` or `!=`. Python also calls these to search a container. If the script itself compares, it gets
    NumPy's result and errors."""
    caller, is_array = _calling_frame(), isinstance(other, DeviceArray)
    if isinstance(other, str | None):  # a test for a default, such as `a != None`
        return NotImplemented
    if caller.f_code.co_code[caller.f_lasti] == dis.opmap["COMPARE_OP"]:
        return getattr(array.__array__(), method)(other.__array__() if is_array else other)
    try:
        is_closed = not array._bytes.handle or (is_array and not other._bytes.handle)
        elements = NotImplemented if is_closed else getattr(array.__array__(), method)(other.__array__() if is_array else other)
    except (TypeError, ValueError) as error:  # their shapes or types don't fit each other
        if isinstance(error, Error):
            raise
        elements = NotImplemented
    if getattr(elements, "size", 1) == 1:
        return elements
    made = elements.view(Comparison)
    made.identity = (array is other) == (method == "__eq__")
    return made


def take(rows: DeviceArray, index: Any) -> Any:
    """`rows[index]`. It is a Slice wherever NumPy would give a view."""
    values = rows.__array__()
    taken = values[index]
    is_record = isinstance(taken, np.void) and bool(taken.dtype.names)
    if not (is_record or (isinstance(taken, np.ndarray) and np.may_share_memory(taken, values))):
        return taken
    copy = np.asarray(taken, order="C")
    origin = Origin(rows, index, copy)
    made = Slice(copy.shape, np.dtype((Record, copy.dtype)) if is_record else copy.dtype, np.asarray(origin))
    made.origin = origin
    return made[()] if is_record else made
