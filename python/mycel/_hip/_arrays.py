"""Arrays that kernels change (docs/arrays.md), by the library's queues (hip/arrays/common/calls.h)."""
import atexit
import contextlib
import ctypes
import functools
import importlib
import json
import math
import operator
import os
import sys
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from mycel._base._errors import Error, UsageError, error_of
from mycel._base._library import INT, SIZE, U32, U64, Pointer, call, declare, library
from mycel._shards._steps import Collection, numpy

if TYPE_CHECKING:
    from mycel._mesh import Mesh

PENDING = -1
PATIENCE_MS = 50  # until Python gets control back, and can handle Ctrl-C
CANCEL_SECONDS = 2  # for which Ctrl-C waits without a peer, since nothing stops a kernel on a GPU without time slices
ARRAY = 1  # enum mycel_value_kind
BINARY_OPERATORS = ("add", "sub", "mul", "matmul", "truediv", "floordiv", "mod", "pow", "lshift", "rshift", "and", "xor", "or")
READING_METHODS = ("lt", "le", "gt", "ge", "neg", "pos", "abs", "invert", "divmod", "rdivmod", "contains", "int", "float", "complex",
                   *BINARY_OPERATORS, *(f"r{name}" for name in BINARY_OPERATORS))

declare("mycel_queue_open", INT, Pointer, ctypes.POINTER(Pointer))
declare("mycel_queue_patience", None, Pointer, U32)
declare("mycel_queue_ticket", U64)
declare("mycel_queue_await", INT, Pointer, U64)
declare("mycel_queue_wait", INT, Pointer)
declare("mycel_queue_finish_audits", INT, Pointer)
declare("mycel_queue_cancel", None, Pointer)
declare("mycel_queue_close", None, Pointer)
declare("mycel_queue_places", None, Pointer, ctypes.c_char_p, SIZE)
declare("mycel_array_open", INT, Pointer, SIZE, SIZE, ctypes.POINTER(Pointer))
declare("mycel_array_write", INT, Pointer, SIZE, Pointer, SIZE)
declare("mycel_array_read", INT, Pointer, SIZE, Pointer, SIZE)
declare("mycel_array_fill", INT, Pointer, SIZE, INT, SIZE)
declare("mycel_array_copy", INT, Pointer, SIZE, Pointer, SIZE, SIZE)
declare("mycel_array_hash", INT, Pointer, U32, ctypes.c_char_p)
declare("mycel_array_close", None, Pointer)


class Queue:
    """The queue of a connection, or of this process's own cores. The library keeps it as long as it has arrays."""

    def __init__(self, connection: Pointer | None) -> None:
        self.pid, self.is_closed, self.handle = os.getpid(), False, Pointer()
        self.cancel_seconds = math.inf if connection else CANCEL_SECONDS
        self.abandoned: list[Any] = []  # memory of operations that a cancellation hasn't ended in that time
        self.in_use: dict[int, Any] = {}  # memory of operations that may still be queued
        call(None, "mycel_queue_open", connection, ctypes.byref(self.handle))
        library.mycel_queue_patience(self.handle, PATIENCE_MS)
        self.has_audits = bool(connection and os.environ.get("MYCEL_AUDITS", "").strip("0."))
        if self.has_audits:
            _audited_queues.add(self)
            _finish_audits_in_child()

    def finish_audits(self) -> None:
        """Waits for the audit of the last operations, if one is due, and raises an error if a value that was read has changed."""
        if self.has_audits and not self.is_closed and self.pid == os.getpid():
            self.has_audits = False
            self.finish(library.mycel_queue_finish_audits(self.handle))

    def finish_audits_unasked(self) -> None:
        """The same where Python would ignore an exception: the program then exits with status 1."""
        try:
            self.finish_audits()
        except (Error, KeyboardInterrupt) as error:
            print(f"mycel: {str(error) or 'the last audit was interrupted'}", file=sys.stderr)
            _failed_processes.add(self.pid)

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            _audited_queues.discard(self)
            library.mycel_queue_close(self.handle)

    def finish(self, code: int) -> None:
        """Waits for a call that has returned `code`, and raises its error. Ctrl-C drops all that is queued."""
        try:
            ticket = library.mycel_queue_ticket()
            while code == PENDING:
                code = library.mycel_queue_await(self.handle, ticket)
        except BaseException:
            library.mycel_queue_cancel(self.handle)
            kept, until = len(self.abandoned), time.monotonic() + self.cancel_seconds
            self.abandoned += self.in_use.values()
            while library.mycel_queue_wait(self.handle) == PENDING:
                if time.monotonic() > until:
                    raise
            del self.abandoned[kept:]
            raise
        if code:
            raise error_of(code, library.mycel_explain().decode(errors="replace"))

    def run(self, memory: Any, function: Callable[..., int], *arguments: Any) -> None:
        """The same for a call that uses `memory`."""
        self.in_use[id(memory)] = memory
        code = function(*arguments)
        try:
            if code:
                self.finish(code)
        finally:
            self.in_use.pop(id(memory), None)

    def call(self, name: str, *arguments: Any) -> None:
        """A function that waits without a limit."""
        call(None, name, *arguments, cancel=lambda: library.mycel_queue_cancel(self.handle))


_own_queues: dict[int, Queue] = {}  # by process
_audited_queues: set[Queue] = set()  # that are open
_finalized_children: set[int] = set()
_failed_processes: set[int] = set()  # whose last audit has failed; a forked child isn't its parent


@atexit.register
def _finish_audits() -> None:
    if not hasattr(sys, "last_value"):  # otherwise an exception has ended the program
        for queue in list(_audited_queues):
            queue.finish_audits_unasked()
    if os.getpid() in _failed_processes:
        for stream in (sys.stdout, sys.stderr):
            with contextlib.suppress(OSError, ValueError, AttributeError):
                stream.flush()
        os._exit(1)  # an exit handler has no other way to set the status


def _finish_audits_in_child() -> None:
    """A forked child of multiprocessing runs no exit handlers, but that module's finalizers."""
    util = sys.modules.get("multiprocessing.util")
    if util and util.process.parent_process() and os.getpid() not in _finalized_children:
        _finalized_children.add(os.getpid())
        util.Finalize(None, _finish_audits, exitpriority=-sys.maxsize)  # the last, since it may end the process


def queue_of(mesh: "Mesh | None") -> Queue:
    """A forked process gets its own."""
    if mesh and not mesh._handle:
        raise UsageError("this connection is closed: call mycel.connect() again")
    queues = mesh._queues if mesh else _own_queues
    if os.getpid() not in queues:
        made = Queue(mesh._handle if mesh else None)
        if queues.setdefault(made.pid, made) is not made:
            made.close()
    return queues[os.getpid()]


class _Bytes:
    """An array of the library, which all views of it share."""

    def __init__(self, mesh: "Mesh | None", size: int) -> None:
        self.handle, self.mesh, self.size, self._close = 0, mesh, size, library.mycel_array_close
        self.queue, opened = queue_of(mesh), Pointer()
        if mesh:
            self.queue.call("mycel_array_open", self.queue.handle, size, 0, ctypes.byref(opened))
        else:
            self.queue.finish(library.mycel_array_open(self.queue.handle, size, 0, ctypes.byref(opened)))
        self.handle = opened.value or 0

    def close(self) -> None:
        handle, self.handle = self.handle, 0
        if handle:
            self._close(handle)

    __del__ = close


@functools.cache
def slices() -> Any:
    """The module mycel._hip._slices, which can't be imported without NumPy."""
    numpy()
    return importlib.import_module("mycel._hip._slices")


def origin_of(value: Any) -> Any:
    """The Origin of a slice of a mycel array; None for any other value."""
    return value.origin if type(value).__module__ == "mycel._hip._slices" else None


def plain(name: str, value: Any, dtype: Any = None) -> Any:
    """As a NumPy array of numbers in C order."""
    np = numpy()
    if hasattr(value, "filled") and np.ma.is_masked(value):
        raise UsageError(f"invalid {name}: a masked array would lose its mask; give its filled(0), or its data and its mask apart")
    if isinstance(value, Collection):
        value = value.gather() if value.given is None else value.given
    given = np.asarray(value, dtype, order="C")
    if given.dtype.hasobject or given.dtype.kind in "SU":
        raise UsageError(f"invalid {name}: expected an array of numbers")
    return given.astype(given.dtype.newbyteorder("<"), copy=False)


def _names_fields(index: Any) -> bool:
    return isinstance(index, str) or (isinstance(index, list) and bool(index) and isinstance(index[0], str))


class DeviceArray:
    """An array that kernels change in place, and that stays where they run. `mesh.array`, `mesh.zeros`, `mycel.array` and `mycel.zeros` make one.

    A launch that gets one is queued, and returns at once unless it has totals. `np.asarray(a)` and `a[..]` wait for the launches before them,
    and return a copy; `a[..] = values` writes. Operators and NumPy's functions compute in your process. An error of a launch is raised by a later call,
    at the latest by one that waits. The arrays that the launch and those behind it would have written are then invalid, until you write them whole.
    """

    __slots__ = ("__weakref__", "_bytes", "_dtype", "_offset", "_shape")
    __hash__ = object.__hash__

    def __init__(self, memory: _Bytes, dtype: Any, shape: tuple[int, ...], offset: int = 0) -> None:
        self._bytes, self._offset, self._dtype, self._shape = memory, offset, dtype, shape

    @property
    def shape(self) -> tuple[int, ...]:
        return self._shape

    @shape.setter
    def shape(self, shape: Any) -> None:
        self._shape = numpy().empty(self._shape, []).reshape(shape).shape  # elements without bytes cost nothing

    @property
    def dtype(self) -> Any:
        return self._dtype

    @dtype.setter
    def dtype(self, dtype: Any) -> None:
        row = plain("type", numpy().empty(self._shape[-1:], self._dtype).view(dtype)) if self._shape else numpy().empty((), self._dtype).view(dtype)
        self._dtype, self._shape = row.dtype, (*self._shape[:-1], *row.shape)

    @property
    def size(self) -> int:
        return math.prod(self.shape)

    @property
    def nbytes(self) -> int:
        return self.size * int(self.dtype.itemsize)

    @property
    def ndim(self) -> int:
        return len(self.shape)

    def __len__(self) -> int:
        if not self.shape:
            raise TypeError("an array without axes has no length")
        return self.shape[0]

    def _handle(self) -> int:
        if not self._bytes.handle:
            raise UsageError("this array is closed")
        return self._bytes.handle

    def _rows(self, first: int, count: int) -> "DeviceArray":
        row = math.prod(self.shape[1:]) * self.dtype.itemsize
        return DeviceArray(self._bytes, self.dtype, (count, *self.shape[1:]), self._offset + first * row)

    def at(self, row: int) -> "DeviceArray":
        """The same memory from this row on, as `pointer + offset` in C. A kernel may still access the rows in front."""
        if not 0 <= operator.index(row) <= len(self):
            raise IndexError(f"row {row} lies outside of an array of {len(self)} rows")
        return self._rows(row, len(self) - row)

    def _narrowed(self, index: Any) -> "tuple[DeviceArray, tuple[Any, ...]]":
        """The smallest range of memory that leading numbers and a slice name, and the index within that."""
        view, rest = self, index if isinstance(index, tuple) else (index,)
        while rest and view.shape and isinstance(rest[0], int | numpy().integer) and not isinstance(rest[0], bool):
            if not -len(view) <= rest[0] < len(view):
                raise IndexError(f"index {rest[0]} lies outside of an axis of size {len(view)}")
            if any(not isinstance(one, int | slice | numpy().integer) for one in rest):  # NumPy reorders the axes of index arrays
                return view, rest
            view, rest = DeviceArray(view._bytes, view.dtype, view.shape[1:], view._rows(int(rest[0]) % len(view), 1)._offset), rest[1:]
        if rest and view.shape and isinstance(rest[0], slice) and rest[0].step in (None, 1):
            rows = range(len(view))[rest[0]]
            view, rest = view._rows(rows.start, len(rows)), (slice(None), *rest[1:])
        return view, rest

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> Any:
        if copy is False:
            raise ValueError("a mycel array can't become a NumPy array without a copy: np.asarray(a) makes one")
        values = numpy().empty(self.shape, self.dtype)
        self._bytes.queue.run(values, library.mycel_array_read, self._handle(), self._offset, values.ctypes.data, values.nbytes)
        return values if dtype is None else values.astype(dtype, copy=False)

    def __getitem__(self, index: Any) -> Any:
        return slices().take(self, index) if _names_fields(index) else slices().take(*self._narrowed(index))

    def __setitem__(self, index: Any, values: Any) -> None:
        view, rest = (self, index) if _names_fields(index) else self._narrowed(index)
        if _names_fields(index):
            records = self.__array__()
            records[index] = values
            rest, values = (), records
        queue, is_whole = self._bytes.queue, all(one is Ellipsis or isinstance(one, slice) and one == slice(None) for one in rest)
        if is_whole and isinstance(values, DeviceArray) and (values._bytes.queue, values.dtype, values.shape) == (queue, view.dtype, view.shape):
            queue.finish(library.mycel_array_copy(view._handle(), view._offset, values._handle(), values._offset, view.nbytes))
            return
        given = plain("value", values, view.dtype)
        if is_whole and not given.ndim and len(set(given.tobytes())) == 1:
            queue.finish(library.mycel_array_fill(view._handle(), view._offset, given.tobytes()[0], view.nbytes))
            return
        if not is_whole or given.shape != view.shape:
            merged = numpy().empty(view.shape, view.dtype) if is_whole else view.__array__()
            merged[rest] = given
            given = merged
        queue.run(given, library.mycel_array_write, view._handle(), view._offset, given.ctypes.data, given.nbytes)

    def __iter__(self) -> Iterator[Any]:
        return (self[index] for index in range(len(self)))

    def __reversed__(self) -> Iterator[Any]:
        return (self[index] for index in reversed(range(len(self))))

    def __bool__(self) -> bool:
        if self.size == 1:
            return bool(self.__array__())
        raise ValueError("the truth of a mycel array with several elements, or none, is ambiguous: write "
                         "np.asarray(a).any(), np.asarray(a).all() or `a is not None`")

    def __eq__(self, other: object) -> Any:
        return slices().compare(self, "__eq__", other)

    def __ne__(self, other: object) -> Any:
        return slices().compare(self, "__ne__", other)

    def __index__(self) -> int:
        if self.shape:
            raise TypeError("only a mycel array without axes is an integer: take an element of a, or of np.asarray(a)")
        return operator.index(self.__array__())

    def __bytes__(self) -> bytes:
        return bytes(self.__array__().tobytes())

    def __format__(self, spec: str) -> str:
        return format(self.__array__(), spec) if spec else repr(self)

    def __array_ufunc__(self, ufunc: Any, method: str, *inputs: Any, **options: Any) -> Any:
        written = (*options.get("out", ()), *(inputs[:1] if method == "at" else ()))
        arrays = {id(one): one for one in (*inputs, *written, options.get("where")) if isinstance(one, DeviceArray)}
        copies = {key: one.__array__() for key, one in arrays.items()}
        given = {name: tuple(copies.get(id(out), out) for out in one) if name == "out" else copies.get(id(one), one) for name, one in options.items()}
        result = getattr(ufunc, method)(*(copies.get(id(one), one) for one in inputs), **given)
        for one in written:
            if isinstance(one, DeviceArray):
                one[...] = copies[id(one)]
        return options["out"][0] if len(options.get("out", ())) == 1 else result

    def __array_function__(self, function: Any, _types: Any, arguments: Any, options: dict[str, Any]) -> Any:
        """NumPy's function gets slices, which see to it that its writes arrive, and writes to a view that it returns."""
        np = numpy()
        call = np.empty(0).__array_function__  # runs NumPy's own code, without asking the arguments again
        if function in (np.shape, np.ndim, np.size):
            return call(function, (np.ndarray,), arguments, options)
        taken = tuple(one[...] if isinstance(one, DeviceArray) else one for one in arguments)
        named = {name: one[...] if isinstance(one, DeviceArray) else one for name, one in options.items()}
        return np.empty(0).view(slices().Slice).__array_function__(function, (np.ndarray,), taken, named)

    def __getattr__(self, name: str) -> Any:
        advice = "; np.asarray(a) is a copy that has it" if not name.startswith("_") and hasattr(numpy().ndarray, name) else ""
        raise AttributeError(f"a mycel array has no attribute '{name}'{advice}")

    def copy(self) -> "DeviceArray":
        """A new array with the same elements, which don't pass through your process."""
        made = zeros_on(self._bytes.mesh, self.shape, self.dtype)
        made[...] = self
        return made

    def hash(self) -> str:
        """BLAKE2b-256 of its bytes, in which all NaNs of a float or complex array count as one."""
        whole, found = self if self.nbytes == self._bytes.size else self.copy(), ctypes.create_string_buffer(32)
        floats = {"f": self.dtype.itemsize, "c": self.dtype.itemsize // 2}.get(self.dtype.kind, 0)
        self._bytes.queue.call("mycel_array_hash", whole._handle(), floats if floats in (4, 8) else 0, found)
        return found.raw.hex()

    def wait(self) -> None:
        """Waits for all that was queued on this connection, or without a peer."""
        self._handle()
        self._bytes.queue.finish(library.mycel_queue_wait(self._bytes.queue.handle))

    def places(self) -> dict[str, Any]:
        """Where the arrays of its connection lie after the queued launches, and what has been exchanged (docs/arrays.md)."""
        self.wait()
        text = ctypes.create_string_buffer(1 << 17)
        library.mycel_queue_places(self._bytes.queue.handle, text, len(text))
        return dict(json.loads(text.value))

    def close(self) -> None:
        """Frees its memory, as the garbage collector does. Queued launches still have it."""
        self._bytes.close()

    def __reduce__(self) -> Any:
        raise UsageError("a mycel array stays on its devices: pass np.asarray(a) instead")

    def __repr__(self) -> str:
        return f"<mycel array {'x'.join(map(str, self.shape))} {self.dtype}{'' if self._bytes.handle else ', closed'}>"


def _reading_method(name: str) -> Callable[..., Any]:
    def method(self: DeviceArray, *others: Any) -> Any:
        return getattr(self.__array__(), name)(*(one.__array__() if isinstance(one, DeviceArray) else one for one in others))
    return method


def _in_place_operator(name: str) -> Callable[..., Any]:
    def method(self: DeviceArray, other: Any) -> Any:
        values = getattr(self.__array__(), name)(other)
        if values is NotImplemented:
            return values
        self[...] = values
        return self
    return method


for _name in READING_METHODS:
    setattr(DeviceArray, f"__{_name}__", _reading_method(f"__{_name}__"))
for _name in BINARY_OPERATORS:
    setattr(DeviceArray, f"__i{_name}__", _in_place_operator(f"__i{_name}__"))


def zeros_on(mesh: "Mesh | None", shape: int | tuple[int, ...], dtype: Any) -> DeviceArray:
    element = plain("type", numpy().zeros(0, dtype))
    sizes = tuple(map(operator.index, shape if isinstance(shape, tuple | list) else (shape,))) + element.shape[1:]
    if min(sizes, default=0) < 0 or math.prod(sizes) * element.itemsize >= 1 << 62:
        raise UsageError(f"invalid shape of an array: {shape}")
    return DeviceArray(_Bytes(mesh, math.prod(sizes) * element.itemsize), element.dtype, sizes)


def array_on(mesh: "Mesh | None", values: Any, dtype: Any) -> DeviceArray:
    given = plain("array", values, dtype)
    made = zeros_on(mesh, given.shape, given.dtype)
    made[...] = given
    return made


def array(values: Any, dtype: Any = None) -> DeviceArray:
    """A copy of the values that kernels change in place, on this machine's cores and without a peer. See `help(mycel.DeviceArray)`."""
    return array_on(None, values, dtype)


def zeros(shape: int | tuple[int, ...], dtype: Any) -> DeviceArray:
    """As `array`, of zeros."""
    return zeros_on(None, shape, dtype)
