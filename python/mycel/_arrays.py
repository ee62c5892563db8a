"""Arrays that kernels change (docs/arrays.md), by the library's queues (arrays/calls.h)."""
import ctypes
import json
import math
import operator
import os
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from mycel._errors import UsageError, error_of
from mycel._library import INT, SIZE, U32, U64, Pointer, call, declare, library
from mycel._steps import Collection, numpy

if TYPE_CHECKING:
    from mycel._mesh import Mesh

PENDING = -1
PATIENCE_MS = 50  # until Python gets control back, and can handle Ctrl-C
ARRAY = 1  # enum mycel_value_kind

declare("mycel_queue_open", INT, Pointer, ctypes.POINTER(Pointer))
declare("mycel_queue_patience", None, Pointer, U32)
declare("mycel_queue_ticket", U64)
declare("mycel_queue_await", INT, Pointer, U64)
declare("mycel_queue_wait", INT, Pointer)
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
        self.in_use: dict[int, Any] = {}  # memory of operations that may still be queued
        call(None, "mycel_queue_open", connection, ctypes.byref(self.handle))
        library.mycel_queue_patience(self.handle, PATIENCE_MS)

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            library.mycel_queue_close(self.handle)

    def finish(self, code: int) -> None:
        """Waits for a call that has returned `code`, and raises its error. Ctrl-C drops all that is queued."""
        try:
            ticket = library.mycel_queue_ticket()
            while code == PENDING:
                code = library.mycel_queue_await(self.handle, ticket)
        except BaseException:
            library.mycel_queue_cancel(self.handle)
            while library.mycel_queue_wait(self.handle) == PENDING:
                pass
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


class DeviceArray:
    """An array that kernels change in place, and that stays where they run. `mesh.array`, `mesh.zeros`, `mycel.array` and `mycel.zeros` make one.

    A launch that gets one is queued, and returns at once unless it has totals. `numpy.asarray(a)` and `a[..]` wait for the launches before them,
    and return a copy; `a[..] = values` writes. An error of a launch is raised by a later call, at the latest by one that waits. The arrays that the
    launch and those behind it would have written are then invalid, until you write them whole.
    """

    __slots__ = ("__weakref__", "_bytes", "_offset", "dtype", "shape")

    def __init__(self, memory: _Bytes, dtype: Any, shape: tuple[int, ...], offset: int = 0) -> None:
        self._bytes, self._offset, self.dtype, self.shape = memory, offset, dtype, shape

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
        """The same memory from this row on, as `pointer + offset` in C. A kernel may still reach the rows in front."""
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
            raise ValueError("a mycel array can't become a NumPy array without a copy")
        values = numpy().empty(self.shape, self.dtype)
        self._bytes.queue.run(values, library.mycel_array_read, self._handle(), self._offset, values.ctypes.data, values.nbytes)
        return values if dtype is None else values.astype(dtype, copy=False)

    def __getitem__(self, index: Any) -> Any:
        view, rest = self._narrowed(index)
        return view.__array__()[rest]

    def __setitem__(self, index: Any, values: Any) -> None:
        view, rest = self._narrowed(index)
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
        text = ctypes.create_string_buffer(1 << 14)
        library.mycel_queue_places(self._bytes.queue.handle, text, len(text))
        return dict(json.loads(text.value))

    def close(self) -> None:
        """Frees its memory, as the garbage collector does. Queued launches still have it."""
        self._bytes.close()

    def __reduce__(self) -> Any:
        raise UsageError("a mycel array stays on its devices: pass numpy.asarray(a) instead")

    def __repr__(self) -> str:
        return f"<mycel array {'x'.join(map(str, self.shape))} {self.dtype}{'' if self._bytes.handle else ', closed'}>"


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
