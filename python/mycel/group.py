"""Groups: programs on several machines that sum vectors and exchange values. `mesh.group(name)` opens one.

    team = mesh.group("flowers", min_ranks=2)       # waits until two programs are there
    total = team.sum([1, 2, 3])                     # everybody's, element by element: all get the same bits
    mean = team.mean(gradient)                      # a numpy array, also in place: team.mean(gradient, out=gradient)
    names = team.gather("rose")                     # everybody's values, by rank
    plan = team.broadcast(plan if team.rank == 0 else None)

All programs of a group call the same operations in the same order.
"""
import contextlib
import ctypes
import io
import json
import logging
import sys
import threading
import time
import weakref
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from mycel._base._errors import Error, UsageError, error_of
from mycel._base._library import INT, SIZE, U32, U64, Pointer, address_of, call, declare, library
from mycel._base._waits import watched

if TYPE_CHECKING:
    from mycel._mesh import Member, Mesh

TYPES = {"i32": 1, "i64": 2, "f16": 3, "bf16": 4, "f32": 5, "f64": 6}
OPERATIONS = {"sum": 1, "mean": 2, "min": 3, "max": 4}
WIDE, EIGHT_BITS, NAN, CHECKED, PRIVATE = 1, 2, 4, 8, 16  # flags of mycel.h
_SIZES = {"i32": 4, "i64": 8, "f16": 2, "bf16": 2, "f32": 4, "f64": 8}
_OF_NUMPY = {"int32": "i32", "int64": "i64", "float16": "f16", "float32": "f32", "float64": "f64"}
_MOST = 1 << 30  # bytes of a vector


class _Options(ctypes.Structure):
    _fields_ = [("size", U32), ("ranks", U32), ("rank", ctypes.c_int32), ("min_ranks", U32), ("timeout_ms", U32)]


class _Info(ctypes.Structure):
    _fields_ = [("size", U32), ("rank", U32), ("programs", U32), ("joined", U32), ("epoch", U64), ("operation", U64)]


SAID_EVERY = 60.0  # seconds between two warnings of a group that waits
log = logging.getLogger("mycel")


class _Operation(ctypes.Structure):
    _fields_ = [("size", U32), ("type", U32), ("op", U32), ("flags", U32), ("count", U64), ("label", U64), ("given", Pointer),
                ("out", Pointer), ("counted", U32), ("in_time", U32)]


class _Member(ctypes.Structure):
    _fields_ = [("rank", U32), ("self", U32), ("id", ctypes.c_uint8 * 32), ("name", ctypes.c_char_p)]


class _Exchange(ctypes.Structure):
    _fields_ = [("ranks", U32), ("is_personal", U32), ("sent", Pointer), ("received", Pointer), ("done", U32)]


_EACH = ctypes.CFUNCTYPE(None, Pointer, U32, Pointer, SIZE)
_EACH_MEMBER = ctypes.CFUNCTYPE(None, Pointer, ctypes.POINTER(_Member))
declare("mycel_group_open", INT, Pointer, ctypes.c_char_p, ctypes.POINTER(_Options), ctypes.POINTER(Pointer))
declare("mycel_group_info", INT, Pointer, ctypes.POINTER(_Info))
declare("mycel_group_exact", INT, Pointer, ctypes.POINTER(INT))
declare("mycel_group_members", INT, Pointer, _EACH_MEMBER, Pointer)
declare("mycel_group_close", None, Pointer)
declare("mycel_all_reduce", INT, Pointer, ctypes.POINTER(_Operation))
declare("mycel_host_exchange", INT, Pointer, ctypes.POINTER(_Exchange))
declare("mycel_all_gather", INT, Pointer, Pointer, SIZE, _EACH, Pointer)


@dataclass(frozen=True)
class GroupInfo:
    """A group as it is now. `joined`: programs that came with this epoch, which lasts until somebody comes or goes. `operation`: the
    number of your next one."""

    rank: int
    programs: int
    joined: int
    epoch: int
    operation: int


@dataclass(frozen=True)
class Reduced:
    """What a result holds: the vectors of `counted` programs. `in_time`: yours is among them."""

    counted: int
    in_time: bool


class Group:
    """Programs that sum and exchange values with you; `mesh.group` opens it. Close it, or use `with`, to leave."""

    def __init__(self, mesh: "Mesh", name: str, ranks: int = 0, rank: int | None = None, min_ranks: int = 0,
                 timeout: float | None = None) -> None:
        self.mesh, self.name = mesh, name
        self.last = Reduced(0, False)  # of the last sum, mean, min or max
        self._lock = threading.RLock()  # of the next two: a group that is closed stays until the calls of other threads end
        self._calls, self._left = 0, False
        self._handle = Pointer()
        self._least, self._quiet_until = min_ranks, 0.0
        options = _Options(ctypes.sizeof(_Options), ranks, -1 if rank is None else rank, min_ranks, round((timeout or 0) * 1000))
        wanted = max(ranks, min_ranks)
        with watched(lambda: log.warning("the group '%s' waits for %s", name, f"{wanted} programs" if wanted else "its members")):
            mesh._call("mycel_group_open", name.encode(), ctypes.byref(options), ctypes.byref(self._handle))

    # ---- who is there ----

    @property
    def info(self) -> GroupInfo:
        found = _Info(ctypes.sizeof(_Info))
        self._call("mycel_group_info", ctypes.byref(found))
        return GroupInfo(found.rank, found.programs, found.joined, found.epoch, found.operation)

    @property
    def rank(self) -> int:
        """Your number in the group, from 0 on. It changes only when programs come or go."""
        return self.info.rank

    @property
    def size(self) -> int:
        """Programs in the group."""
        return self.info.programs

    @property
    def exact(self) -> bool:
        """Each element of a sum of floats is the exact sum, rounded once."""
        found = INT()
        self._call("mycel_group_exact", ctypes.byref(found))
        return bool(found.value)

    @property
    def members(self) -> "list[Member]":
        """The members whose programs take part, by rank. In a group with `ranks` nobody joins later: look before a private sum."""
        keys: list[bytes] = []
        self._call("mycel_group_members", _EACH_MEMBER(lambda _, found: keys.append(bytes(found.contents.id))), None)
        return [self.mesh.member(key) for key in keys]

    # ---- sums ----

    def sum(self, values: Any, *, out: Any = None, private: bool = False, flags: int = 0, label: int = 0) -> Any:
        """Everybody's values, added up element by element: a numpy array, a list or a number, and the result is one, too. `out` is an
        array for the result, which may be `values`. With `private` nobody learns another member's numbers: for integers, in groups with
        `ranks` on three members or more. Flags and errors: docs/specs/numerics.md."""
        return self._reduce(values, "sum", out, flags | (PRIVATE if private else 0), label)

    def mean(self, values: Any, *, out: Any = None, flags: int = 0, label: int = 0) -> Any:
        """The mean of everybody's values; of integers it is a float."""
        return self._reduce(values, "mean", out, flags, label)

    def min(self, values: Any, *, out: Any = None, flags: int = 0, label: int = 0) -> Any:
        """The least of everybody's values, element by element."""
        return self._reduce(values, "min", out, flags, label)

    def max(self, values: Any, *, out: Any = None, flags: int = 0, label: int = 0) -> Any:
        """The largest of everybody's values, element by element."""
        return self._reduce(values, "max", out, flags, label)

    def all_reduce(self, data: Any, type: str, op: str = "sum", *, out: Any = None, flags: int = 0, label: int = 0,
                   gives: bool = True) -> Reduced:
        """mycel_all_reduce on a writable buffer of elements of `type` ("i32", "i64", "f16", "bf16", "f32" or "f64"), in place unless `out`
        is another one. With `gives=False` you take the others' result."""
        if type not in TYPES or op not in OPERATIONS:
            raise UsageError(f"invalid type or operation: types are {', '.join(TYPES)}; operations are {', '.join(OPERATIONS)}")
        source, size = _writable(data)
        target, room = _writable(data if out is None else out)
        _check_arrays(data, data if out is None else out)
        if size != room or size % _SIZES[type] or not size:
            raise UsageError("the result needs a buffer of the vector's size, which holds one element or more")
        reduced = Reduced(0, True)
        for at in range(0, size, _MOST):  # larger vectors in several operations
            o = _Operation(ctypes.sizeof(_Operation), TYPES[type], OPERATIONS[op], flags, min(_MOST, size - at) // _SIZES[type], label,
                           source + at if gives else None, target + at)
            self._operate("mycel_all_reduce", ctypes.byref(o))
            reduced = Reduced(o.counted, bool(o.in_time) and reduced.in_time)
        self.last = reduced
        return reduced

    def _reduce(self, values: Any, op: str, out: Any, flags: int, label: int) -> Any:
        if _is_array(values):
            return self._reduce_array(values, op, out, flags, label)
        if out is not None:
            raise UsageError("`out` is for numpy arrays")
        numbers = list(values) if isinstance(values, Sequence) else [values]
        if not numbers or not all(isinstance(n, int | float) for n in numbers):
            raise UsageError("give a numpy array, a number, or a list of numbers")
        if flags & PRIVATE and not all(isinstance(n, int) for n in numbers):
            raise UsageError("a private sum takes integers: cents, not euros")
        whole = op != "mean" and all(isinstance(n, int) for n in numbers)
        if whole and any(not -1 << 63 <= n < 1 << 63 for n in numbers):
            raise UsageError("integer out of range: expected -2**63 to 2**63 - 1")
        buffer = ((ctypes.c_int64 if whole else ctypes.c_double) * len(numbers))(*numbers)
        self.all_reduce(buffer, "i64" if whole else "f64", op, flags=flags, label=label)
        return list(buffer) if isinstance(values, Sequence) else buffer[0]

    def _reduce_array(self, values: Any, op: str, out: Any, flags: int, label: int) -> Any:
        np = sys.modules["numpy"]
        _check_plain(values)
        if op == "mean" and values.dtype.kind in "biu":
            values = values.astype(np.float64)
        kind = _OF_NUMPY.get(values.dtype.name)
        if kind is None or not values.dtype.isnative:
            raise UsageError(f"arrays of {values.dtype} can't be summed: take one of {', '.join(_OF_NUMPY)}")
        if flags & PRIVATE and kind != "i64":
            raise UsageError("a private sum takes integers of 64 bits: values.astype('int64')")
        result = np.empty(values.shape, values.dtype) if out is None else out
        if result.dtype != values.dtype or result.shape != values.shape or not result.flags.c_contiguous:
            raise UsageError(f"`out` must be a contiguous array of {values.dtype} with the shape {values.shape}")
        given = np.ascontiguousarray(values)
        self.all_reduce(given if given.flags.writeable else given.copy(), kind, op, out=result, flags=flags, label=label)
        return result

    def memory(self, size: int) -> memoryview:
        """Memory that the peer shares: a group without `ranks` never copies vectors and results in it."""
        place = library.mycel_alloc(self.mesh._handle, size)
        if not place:
            raise error_of(9, library.mycel_explain().decode(errors="replace"))
        buffer = (ctypes.c_char * size).from_address(place)
        weakref.finalize(buffer, library.mycel_free, place)
        return memoryview(buffer).cast("B")

    def empty(self, shape: int | tuple[int, ...], dtype: Any = "float32") -> Any:
        """A numpy array in such memory."""
        import numpy as np
        kind, count = np.dtype(dtype), int(np.prod(shape))
        return np.frombuffer(self.memory(max(count, 1) * kind.itemsize), kind, count).reshape(shape)

    # ---- values ----

    def gather(self, value: Any = None) -> list[Any]:
        """Everybody's values, by rank: bytes, numpy arrays, or anything that JSON can say. None gives nothing."""
        return [_decode(data) for data in self.all_gather(_encode(value))]

    def broadcast(self, value: Any = None) -> Any:
        """The value of the one program that gives one; all others give None."""
        return next((_decode(data) for data in self.all_gather(_encode(value)) if data), None)

    def all_gather(self, data: "bytes | bytearray | memoryview" = b"") -> list[bytes]:
        """mycel_all_gather: everybody's bytes, by rank."""
        parts: list[bytes] = []
        pointer, size = address_of(data)
        each = _EACH(lambda _, rank, found, length: parts.append(ctypes.string_at(found, length) if length else b""))
        self._operate("mycel_all_gather", pointer, size, each, None)
        return parts

    def _exchange_on_host(self, sent: Sequence[memoryview], received: Sequence[memoryview | None]) -> bool:
        """mycel_host_exchange of client/exchange.h. `sent` has one piece for all ranks, or one for each. False: go on with `all_gather`."""
        if not hasattr(library, "mycel_host_exchange"):
            return False
        own, others = ((U64 * (2 * len(pieces)))(*[number for piece in pieces for number in (_writable(piece) if piece else (piece is not None, 0))])
                       for pieces in (sent, received))  # an empty piece needs any address but 0
        exchange = _Exchange(len(received), len(sent) > 1, ctypes.addressof(own), ctypes.addressof(others))
        self._operate("mycel_host_exchange", ctypes.byref(exchange))
        return bool(exchange.done)

    # ---- leaving ----

    def close(self) -> None:
        """Leaves the group."""
        self._left = True
        self._release()

    def _release(self) -> None:
        with self._lock:
            if self._calls or not self._left:
                return
            handle, self._handle = self._handle, Pointer()
        if handle and self.mesh._handle:
            library.mycel_group_close(handle)

    def __enter__(self) -> "Group":
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def __del__(self) -> None:
        if getattr(self, "_handle", None):
            self.close()

    def _operate(self, name: str, *arguments: Any) -> None:
        with watched(self._warn):
            self._call(name, *arguments)

    def _warn(self) -> None:
        if time.monotonic() < self._quiet_until:
            return
        self._quiet_until = time.monotonic() + SAID_EVERY
        try:
            programs = self.size if self._least else 0
        except Error:
            return  # the open call fails, too
        if programs < self._least:
            log.warning("the group '%s' has %d of %d programs (min_ranks), and waits for more", self.name, programs, self._least)
        else:
            log.warning("the group '%s' waits for the other programs' calls or data; the peer's log names late members (group.waits)", self.name)

    def _call(self, name: str, *arguments: Any) -> None:
        with self._in_use():
            call(self.mesh._handle, name, self._handle, *arguments)

    @contextlib.contextmanager
    def _in_use(self) -> Iterator[None]:
        with self._lock:
            if self._left or not self._handle or not self.mesh._handle:
                raise UsageError("this group is closed: open it again by mesh.group(name)")
            self._calls += 1
        try:
            yield
        finally:
            with self._lock:
                self._calls -= 1
            self._release()

    def __repr__(self) -> str:
        return f"<mycel.Group {self.name!r}{', closed' if self._left else ''}>"


def _is_array(values: Any) -> bool:
    np = sys.modules.get("numpy")
    return np is not None and isinstance(values, np.ndarray | np.generic)


def _check_plain(values: Any) -> None:
    if (ma := sys.modules.get("numpy.ma")) and ma.is_masked(values):
        raise UsageError("a masked array would lose its mask: give values.filled(0), or its data and its mask apart")
    if _is_array(values) and (hasattr(values, "unit") or hasattr(values, "units")):
        raise UsageError(f"a {type(values).__name__} would lose its unit: give its numbers in the unit that all programs use")


def _check_arrays(source: Any, target: Any) -> None:
    """The library reads and writes an array's memory from its first element on, whatever its strides."""
    arrays = [one for one in (source, target) if _is_array(one)]
    if not all(one.flags.c_contiguous for one in arrays) and not all(one.flags.f_contiguous for one in arrays):
        raise UsageError("arrays must be contiguous, and in the same order: take numpy.ascontiguousarray(values)")
    if _is_array(target) and not target.flags.writeable:
        raise UsageError("the buffer must be writable")
    _check_plain(source)


def _writable(data: Any) -> tuple[int, int]:
    """The address and the size of a buffer, which the caller keeps alive."""
    if _is_array(data):
        return data.ctypes.data, data.nbytes
    view = memoryview(data).cast("B")
    if view.readonly:
        raise UsageError("the buffer must be writable")
    return ctypes.addressof(ctypes.c_char.from_buffer(view)) if len(view) else 0, len(view)


# Others' bytes are data alone: a pickle would run its maker's code in your process.

def _encode(value: Any) -> bytes:
    if value is None:
        return b""
    if isinstance(value, bytes | bytearray | memoryview):
        return b"b" + bytes(value)
    if _is_array(value):
        _check_plain(value)
        file = io.BytesIO()
        sys.modules["numpy"].save(file, value, allow_pickle=False)
        return b"a" + file.getvalue()
    return b"j" + json.dumps(value).encode()


def _decode(data: bytes) -> Any:
    kind, rest = data[:1], data[1:]
    if kind == b"a":
        import numpy as np
        return np.load(io.BytesIO(rest), allow_pickle=False)
    return None if not kind else rest if kind == b"b" else json.loads(rest)
