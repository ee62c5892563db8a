"""Collections, and steps of any kind over them, by the library's functions of client/steps.h. mycel/_shards/_functions.py makes the steps of Python
functions, and mycel/_hip/_kernels.py those of kernels.

The library asks for a shard's bytes whenever a holder lacks them, by calling the collection's *writer* on the thread that waits for a step.
"""
import contextlib
import copy
import ctypes
import dataclasses
import functools
import importlib
import itertools
import math
import operator
import os
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from types import TracebackType
from typing import TYPE_CHECKING, Any

from mycel._base import _refusals
from mycel._base._advice import install_command
from mycel._base._errors import Error, Refused, UsageError
from mycel._base._library import INT, SIZE, U32, U64, Pointer, call, declare, library
from mycel._scheduler._tasks import lines, log

if TYPE_CHECKING:
    from mycel._mesh import Mesh

# client/frame.h
ROWS, ITEMS, WHOLE = range(1, 4)
PLACE, PYTHON, KERNEL = range(3)
EACH = 2
OUTPUT, WARNING, KIND_NOTE, MISSING = range(1, 5)
STARTING_SECONDS = 30.0
Writer = Callable[[int, int, int], None]  # writes so many rows or items, from the first on, to a file
Listener = Callable[[bytes, int, bytes], None]  # gets a member's key, a note's kind or a value's shard, and the bytes

WRITER = ctypes.CFUNCTYPE(ctypes.c_bool, Pointer, U64, U64, INT)
READER = ctypes.CFUNCTYPE(None, Pointer, U32, Pointer, Pointer, SIZE)
NOTER = ctypes.CFUNCTYPE(None, Pointer, Pointer, U32, Pointer, SIZE)


class CStep(ctypes.Structure):
    _fields_ = [("kind", U32), ("flags", U32), ("program", U64), ("shards", U32), ("rows", U64), ("input_count", U32), ("output_count", U32),
                ("member_count", U32), ("inputs", Pointer), ("output_row_bytes", Pointer), ("outputs", Pointer), ("members", ctypes.c_char_p),
                ("arguments", ctypes.c_char_p), ("argument_bytes", SIZE), ("note", NOTER), ("each", READER), ("context", Pointer),
                ("data", Pointer), ("bytes", SIZE), ("faulted", U32), ("shard", U32), ("member", ctypes.c_uint8 * 32)]


declare("mycel_collection_open", INT, Pointer, U32, U64, U64, WRITER, Pointer, ctypes.POINTER(Pointer))
declare("mycel_collection_close", None, Pointer)
declare("mycel_collection_rows", U64, Pointer)
declare("mycel_gather", INT, Pointer, Pointer, SIZE)
declare("mycel_step", INT, Pointer, ctypes.POINTER(CStep))


class Fault(Error):
    """A shard's code has failed. Its kind knows how to read `data`."""

    def __init__(self, member: str, shard: int, data: bytes) -> None:
        super().__init__(f"shard {shard} failed on {member}")
        self.member, self.shard, self.data = member, shard, data


# ---- callbacks: each finds its Python object by the number that is its context ----

_numbers = itertools.count(1)
_writers: dict[int, Writer] = {}
_listeners: dict[int, tuple[Listener | None, Listener | None]] = {}  # of notes, and of values
_raised: dict[int, BaseException] = {}  # in a callback, by its step's number; 0: by a writer


def _write(number: int, first: int, count: int, file: int, writers: dict[int, Writer] = _writers) -> bool:
    try:
        if file < 0:
            del writers[number]
        else:
            writers[number](first, count, file)
    except BaseException as error:  # a callback can't raise through C
        _raised[0] = error
        return False
    return True


def _tell(number: int, which: int, member: int, what: int, data: int | None, size: int) -> None:
    try:
        got = ctypes.string_at(data, size) if data else b""
        if (which, what) == (0, WARNING) and not any(ctypes.string_at(member, 32)):  # this machine's peer says it
            log.warning("%s", " ".join(lines(got.decode(errors="replace"))))
        elif listener := _listeners[number][which]:
            listener(ctypes.string_at(member, 32), what, got)
    except BaseException as error:  # the same
        _raised.setdefault(number, error)


_WRITE = WRITER(_write)
NOTE = NOTER(lambda number, member, what, data, size: _tell(number, 0, member, what, data, size))
_READ = READER(lambda number, shard, member, data, size: _tell(number, 1, member, shard, data, size))
ctypes.pythonapi.Py_IncRef(ctypes.py_object(_WRITE))  # a connection may be closed while Python ends


def write_all(file: int, pieces: Iterable[Any]) -> None:
    for piece in pieces:
        rest = memoryview(piece)
        while rest:
            rest = rest[os.write(file, rest):]


# ---- collections ----

class _Holder:
    """Is unpickled as the module mycel/_workers/_holder.py of a worker."""

    def __reduce__(self) -> Any:
        return importlib.import_module, ("mycel_holder",)


class HolderFunction:
    """Is unpickled as a function of that module."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __call__(self, *_: Any) -> Any:
        raise UsageError("only a worker can call this")

    def __reduce__(self) -> Any:
        return getattr, (_Holder(), self.name)


_pickling = threading.local()


@contextlib.contextmanager
def pickled_collections() -> Iterator[dict[int, "Collection"]]:
    """Collects those that this thread pickles meanwhile, by their numbers."""
    before, _pickling.found = getattr(_pickling, "found", None), {}
    try:
        yield _pickling.found
    finally:
        _pickling.found = before


class Holders:
    """The holders of a collection of offers, and of all that is made from it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.keys: list[bytes] = []  # of the shards
        self.names: dict[bytes, str] = {}  # also of those without a shard
        self.missing: dict[bytes, str] = {}  # why each didn't count in the latest step
        self._absent: dict[bytes, str] = {}  # from the start

    def add(self, key: bytes, name: str, missing: str) -> None:
        self.names[key] = key.hex()[:16] if name in self.names.values() else name
        if missing:
            self._absent[key] = missing
        else:
            self.keys.append(key)

    def note_step(self, skipped: dict[bytes, str]) -> None:
        before, self.missing = self.missing, self._absent | skipped
        if before.keys() != self.missing.keys():
            log.warning("'%s' counts %s%s", self.name, ", ".join(name for key, name in self.names.items() if key not in self.missing),
                        "".join(f"; {self.names[key]} {why}" for key, why in self.missing.items()))


@dataclasses.dataclass(frozen=True, repr=False)
class OwnRows:
    """`Collection.rows` and `shape[0]` of offers: each holder puts in its own number."""

    def __repr__(self) -> str:
        return "<each holder's number of rows>"


class Collection:
    """Data that stays in the members' memory, cut into shards: `Mesh.shard`, `Mesh.load`, `Mesh.share` and kernels make one. It ends with `close`
    or `with`, with its last reference, or with its connection. `len` counts its rows or items. One of rows has a `shape` and a `dtype`."""

    def __init__(self, mesh: "Mesh", handle: Pointer, form: int, count: int, dtype: Any = None, shape: tuple[Any, ...] | None = None) -> None:
        self.mesh, self.dtype, self.shape, self.whole = mesh, dtype, shape, form == WHOLE
        self.number = next(_numbers)
        self.boxed = dtype is None  # its shards are Python objects (mycel/_workers/_holder.py)
        self.names: list[tuple[str, bool] | None] | None = None  # the paths of items that are files, and whether they were texts
        self.slices: list[Any] = []  # of a DataFrame or Series: its items, which its writer keeps anyway
        self.shard_rows: set[int | None] | None = None  # the lengths that its shards have, once they are known
        self.code: tuple[set[Any], list[bytes]] = set(), []  # the marks and pickles in which to look for its packages
        self.written: Any = None  # of a shared array that a kernel has written: its elements (mycel/_hip/_kept.py) ..
        self.base: Collection | None = None  # .. and their base on the members
        self.given: Any = None  # of any shared array: the caller's
        self.offers: Holders | None = None  # of `Mesh.data`, and of what is loaded from it
        self.is_files = False  # .. and it is the former
        self.is_placed = False  # a lender has it, or will
        self._handle, self._count = handle, count

    @property
    def holders(self) -> list[str]:
        """Of offers: the members whose data has counted in the latest step, in the order of `map`'s results."""
        return [name for key, name in self.offers.names.items() if key not in self.offers.missing] if self.offers else []

    @property
    def missing(self) -> dict[str, str]:
        """Of offers with `allow_missing`: the other holders, and why each hasn't counted."""
        return {self.offers.names[key]: why for key, why in self.offers.missing.items()} if self.offers else {}

    @property
    def rows(self) -> int | OwnRows:
        """Its number of rows, for a kernel's `over` and arguments. Of offers it stands for each holder's own."""
        return OwnRows() if self.offers else len(self)

    @property
    def table_rows(self) -> int | None:
        return sum(map(len, self.slices)) if self.slices else None

    @property
    def shards_most(self) -> int:
        """At least its number of shards."""
        return max(1, self._count if self.shape is None or self.offers else min(-(-self._count // 1024), 256))

    def load(self, function: Callable[..., Any], **options: Any) -> "Collection":
        """As `mesh.load(function, self, **options)`."""
        return self.mesh.load(function, self, **options)

    def __len__(self) -> int:
        if self.offers and self.shape:
            raise UsageError("each holder has its own number of rows: give a kernel `.rows` instead, or count them by map_reduce(len, ..)")
        return self._count if self.table_rows is None else self.table_rows

    def __bool__(self) -> bool:
        return self._count > 0 and self.table_rows != 0

    def __iter__(self) -> Iterator[Any]:
        raise UsageError("a collection lies on the members: fetch it with gather(), or give it to map or map_reduce")

    def gather(self) -> Any:
        """Fetches it: an array, a table, or a list of the items. These arrive as results of `Mesh.map` do."""
        if self.written is not None:
            return numpy().asarray(self.written)
        if self.whole:
            raise UsageError("a shared value isn't gathered: you have it")
        if self.is_files:
            raise UsageError("an offer's files stay with their owner: give them to load, map or map_reduce")
        if self.slices and self.handle():  # from the members they would need trust
            return sys.modules["pandas"].concat(self.slices)
        if self.shape is None or self.offers:
            return list(self.mesh.map(copy.copy, self))
        rows = numpy().empty(self.shape, self.dtype)
        _patiently(lambda: call(self.mesh._handle, "mycel_gather", self.handle(), rows.ctypes.data, rows.nbytes))
        return rows

    def handle(self) -> Pointer:
        if not self._handle or not self.mesh._handle:
            raise UsageError("this collection is closed, or its connection is")
        return self._handle

    def close(self) -> None:
        """Frees the members' memory."""
        with self.mesh._closing:
            handle, self._handle, self.written, self.given, self.slices = self._handle, Pointer(), None, None, []
            self.base = None
            if handle and self.mesh._handle:
                library.mycel_collection_close(handle)

    def __enter__(self) -> "Collection":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if not is_finalizing():
            self.close()

    def __reduce__(self) -> Any:
        found = getattr(_pickling, "found", None)
        if found is None:
            raise UsageError("a collection can be an argument only of map_reduce, of a map over collections, and of kernels")
        found[self.number] = self
        return operator.methodcaller("argument", self.number), (_Holder(),)

    def __repr__(self) -> str:
        what = "shared" if self.whole else f"of {self._count} {'holders' if self.offers else 'rows' if self.shape else 'items'}"
        what = what if self.table_rows is None else f"of {self.table_rows} rows"
        return f"<collection {what}{'' if self._handle else ', closed'}>"


def shard_number() -> int:
    """Inside a function of `map_reduce`, `load`, or a `map` over collections: the number of its shard, or the position of its plain input, from 0
    on. `numpy.random.default_rng([seed, mycel.shard_number()])` gives each call its own random numbers, and the same ones on any mesh."""
    number: int | None = getattr(sys.modules.get("mycel_world"), "shard_number", None)
    if number is None:
        raise UsageError("only calls of map_reduce, of load, and of a map over collections have a shard's number")
    return number


@functools.cache
def numpy() -> Any:
    try:
        return importlib.import_module("numpy")
    except ImportError:
        raise UsageError(f"arrays need NumPy: {install_command('numpy')}") from None


def open_collection(mesh: "Mesh", form: int, count: int, size: int, write: Writer, dtype: Any = None, shape: tuple[int, ...] | None = None) -> Collection:
    """Nothing travels yet. `count`: of rows or items; `size`: bytes of all."""
    handle, number = Pointer(), next(_numbers)
    _writers[number] = write
    try:
        mesh._call("mycel_collection_open", form, 1 if form == WHOLE else count, size, _WRITE, number, ctypes.byref(handle))
    finally:
        if not handle:
            del _writers[number]
    return Collection(mesh, handle, form, count, dtype, shape)


def share_bytes(mesh: "Mesh", data: bytes) -> Collection:
    shared = open_collection(mesh, WHOLE, len(data), len(data), lambda _first, _count, file: write_all(file, [data]))
    shared.boxed = False
    return shared


# ---- steps ----

def _patiently(step: Callable[[], None]) -> None:
    """Waits for a member that has just begun to lend, and raises what a writer has raised."""
    due = time.monotonic() + STARTING_SECONDS
    while True:
        try:
            step()
            return
        except Refused as error:
            if not _refusals.has(error, _refusals.STARTING) or time.monotonic() > due:
                raise
        except Error as error:
            if cause := _raised.pop(0, None):
                raise type(error)(f"cannot read your data for a shard: {cause}") from cause
            raise
        time.sleep(0.1)


def output(mesh: "Mesh", handle: Pointer, dtype: Any, row_shape: tuple[int, ...], offers: Holders | None = None) -> Collection:
    """Takes over the library's collection. Without a `dtype` it has items. Each holder of `offers` has any number of rows."""
    count = library.mycel_collection_rows(handle)
    made = Collection(mesh, handle, ITEMS, count) if dtype is None else Collection(mesh, handle, ROWS, count, numpy().dtype(dtype),
                                                                                   (OwnRows() if offers else count, *row_shape))
    made.offers = offers
    return made


@contextlib.contextmanager
def listening(note: Listener | None, each: Listener | None = None) -> Iterator[int]:
    """The context of a step's callbacks. Raises what a listener has raised."""
    number = next(_numbers)
    _listeners[number] = note, each
    try:
        yield number
    finally:
        del _listeners[number]
        raised = _raised.pop(number, None)
    if raised:
        raise raised


def run(mesh: "Mesh", kind: int, inputs: Sequence[Collection], arguments: bytes, *, shards: int = 0, rows: int = 0, program: int = 0,
        outputs: Sequence[tuple[Any, tuple[int, ...]]] = (), members: Sequence[bytes] = (),
        note: Listener | None = None, each: Listener | None = None) -> tuple[bytes, list[Collection]]:
    """Returns the total, and a collection for each of `outputs`: (dtype, shape of a row), or for items (None, ()). The rest is as in
    struct mycel_step. Fault: a shard's code has failed."""
    handles, made = (Pointer * len(inputs))(*[one.handle() for one in inputs]), (Pointer * len(outputs))()
    sizes = (U64 * len(outputs))(*[0 if dtype is None else numpy().dtype(dtype).itemsize * math.prod(shape) for dtype, shape in outputs])
    step = CStep(kind, EACH * bool(each), program % 2**64, shards, rows, len(inputs), len(outputs), len(members),
                 ctypes.addressof(handles), ctypes.addressof(sizes), ctypes.addressof(made), b"".join(members), arguments, len(arguments),
                 NOTE, _READ)
    try:
        with listening(note, each) as step.context:
            _patiently(lambda: mesh._call("mycel_step", ctypes.byref(step)))
        data = ctypes.string_at(step.data, step.bytes)
    finally:
        library.mycel_free(step.data)
        kept = [output(mesh, Pointer(handle), *asked) for handle, asked in zip(made, outputs, strict=True) if handle]
    if step.faulted:
        raise Fault(name_of(mesh, bytes(step.member)), step.shard, data)
    return data, kept


def name_of(mesh: "Mesh", key: bytes) -> str:
    try:
        return mesh.member(key).name
    except Error:
        return key.hex()[:8]
