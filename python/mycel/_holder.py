"""A worker that runs steps: it maps the shards that its peer holds, and calls a function for each. node/steps/python.c has the bytes of calls
and answers, mycel/_functions.py makes a step's `Plan`. It travels as a text, with mycel/_worker.py.

A *box* is a Python object as a shard: u64 count | u64 size of each piece | the pieces, aligned. These are its pickle and the memory of its
arrays, so that a worker reads arrays where they lie. A shard that is made again must have the same bytes, so equal values get equal boxes.

A *run* is a shard's call, or some calls over plain inputs. The data alone decides the runs, and each gets the function as the caller had it. So
what calls change in its closure or its global variables can't make a total depend on who holds which shards.
"""
import contextlib
import ctypes
import io
import mmap
import os
import pickle
import socket
import struct
import sys
import time
import weakref
import zlib
from collections.abc import Iterator
from typing import Any, NamedTuple

ALIGNMENT = 64
CALL_SECONDS = 0.1  # after which a worker answers, and gives its further shards back
ANSWER_MOST = 4 << 20  # bytes, likewise
RECORD_MOST = 1 << 30
FILES_MOST = 128
RESULT, ERROR = range(2)
TOTAL, EACH, KEEP, VALUES = range(4)  # what becomes of the results. VALUES: the caller adds them up
KEPT_BYTES = 64 << 10  # from this size on, a function is loaded again only if calls change it
USE_NOTE = b"\0use:"  # begins a note with a use that may be harmless (mycel/_watch.py), among a call's output
TOLD_MOST = 256  # such notes in a step
FILES = "/tmp/.files"  # noqa: S108 - in a sandbox
Pieces = list[bytes | memoryview]


class Plan(NamedTuple):
    """It travels as a plain tuple. A call is as in mycel/_worker.py."""

    mode: int
    op: str
    views: dict[int, tuple[int, Any]]  # of collections by their numbers: the input, and (form, its details)
    shared: dict[int, bytes | int | slice]  # by their numbers: the bytes, the input that has them, or their place behind the plan's pickle
    call: Any  # None: each shard of the first input is the first one's place, its own shared bytes, and calls
    rows: Any  # None, or the NumPy type of a row: a result is kept as such rows, without a box
    carried: int  # bytes of a value that a total can carry to the caller (mycel/_totals.py)


def box(pickled: bytes, buffers: list[pickle.PickleBuffer]) -> Pieces:
    pieces = [memoryview(pickled), *(buffer.raw() for buffer in buffers)]
    found: Pieces = [struct.pack(f"<{1 + len(pieces)}Q", len(pieces), *map(len, pieces))]
    at = len(found[0])
    for piece in pieces:
        found += bytes(-at % ALIGNMENT), piece
        at += -at % ALIGNMENT + len(piece)
    return found


def _unbox(data: memoryview) -> Any:
    count, = struct.unpack_from("<Q", data)
    at, pieces = 8 + 8 * count, []
    for size in struct.unpack_from(f"<{count}Q", data, 8):
        at += -at % ALIGNMENT + size
        pieces.append(data[at - size:at])
    return pickle.loads(pieces[0], buffers=pieces[1:])


def _pickler_class() -> Any:
    try:
        from cloudpickle import Pickler
    except ImportError:
        from pickle import Pickler  # type: ignore[assignment, unused-ignore]
    return Pickler


def _value_bytes(dtype: Any, at: int = 0) -> Iterator[int]:
    """The offsets in an element that hold its value. The others are padding."""
    if dtype.subdtype:
        for offset in range(at, at + dtype.itemsize, dtype.base.itemsize or 1):
            yield from _value_bytes(dtype.base, offset)
    elif dtype.names:
        for name in dtype.names:
            yield from _value_bytes(dtype.fields[name][0], at + dtype.fields[name][1])
    else:
        has_80_bits = dtype.char in "gG" and sys.modules["numpy"].finfo(dtype).nmant == 63
        yield from (at + offset for offset in range(dtype.itemsize) if not has_80_bits or offset % 16 < 10)


def _without_padding(array: Any) -> Any:
    """The array, or a copy whose padding has zeros."""
    dtype = array.dtype
    may_be_padded = (dtype.names or dtype.char in "gG") and not dtype.hasobject
    padding = sorted(set(range(dtype.itemsize)) - set(_value_bytes(dtype))) if may_be_padded else []
    if padding:
        array = array.copy("C")
        array.view(sys.modules["numpy"].ndarray).reshape(-1).view("u1").reshape(-1, dtype.itemsize)[:, padding] = 0
    return array


def torch_storage(data: Any, dtype: Any) -> Any:
    import torch  # type: ignore[import-not-found, unused-ignore]
    untyped = torch.frombuffer(bytearray(data), dtype=torch.uint8).clone().untyped_storage() if len(data) else torch.UntypedStorage(0)
    return untyped if dtype is None else torch.storage.TypedStorage(wrap_storage=untyped, dtype=dtype, _internal=True)


def _boxed(value: Any) -> Pieces:
    numpy, torch = sys.modules.get("numpy"), sys.modules.get("torch")

    class Canonical(_pickler_class()):  # type: ignore[misc]
        def reducer_override(self, one: Any) -> Any:
            if numpy and type(one) in (numpy.ndarray, numpy.recarray) and (clean := _without_padding(one)) is not one:
                return clean.__reduce_ex__(5)
            if torch and torch.is_storage(one) and (untyped := getattr(one, "_untyped_storage", one)).device.type == "cpu":
                data = ctypes.string_at(untyped.data_ptr(), untyped.nbytes())  # its own pickle has its address
                return torch_storage, (pickle.PickleBuffer(data), getattr(one, "dtype", None))
            return getattr(super(), "reducer_override", lambda _: NotImplemented)(one)
    buffers: list[pickle.PickleBuffer] = []
    Canonical(file := io.BytesIO(), 5, buffer_callback=buffers.append).dump(value)
    return box(file.getvalue(), buffers)


def _fingerprint(function: Any) -> object:
    """Changes with its state."""
    buffers: list[pickle.PickleBuffer] = []
    try:
        _pickler_class()(file := io.BytesIO(), 5, buffer_callback=buffers.append).dump(function)
    except Exception:  # a call has left something in it, such as an open file
        return object()
    return [zlib.crc32(piece) for piece in (file.getbuffer(), *(buffer.raw() for buffer in buffers))]


def count_rows(shard: Any) -> int | None:
    shape = getattr(shard, "shape", None)
    return int(shape[0]) if isinstance(shape, tuple) and shape else len(shard) if isinstance(shard, list) else None


def _as_rows(value: Any, row: Any) -> bytes:
    import numpy  # type: ignore[import-not-found, unused-ignore]
    if isinstance(value, numpy.ma.MaskedArray):
        raise TypeError("rows have no mask, and the function has returned a masked array: fill or drop its masked values")
    array = numpy.asarray(value)
    if array.shape[:1] != (0,) and (array.ndim == 0 or array.dtype != row.base or array.shape[1:] != row.shape):
        raise TypeError(f"rows= says {row.base} in the shape {('n', *row.shape)}, but the function has returned {array.dtype} in the shape {array.shape}")
    return bytes(_without_padding(array).tobytes())


# ---- files that go along ----

def _has_bytes(path: str, data: memoryview) -> bool:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        pieces = (data[at:at + ANSWER_MOST] for at in range(0, len(data), ANSWER_MOST))
        return os.fstat(file.fileno()).st_size == len(data) and all(file.read(len(piece)) == bytes(piece) for piece in pieces)
    return False


def _remove(path: str) -> None:
    import shutil
    with contextlib.suppress(OSError):
        (shutil.rmtree if os.path.isdir(path) and not os.path.islink(path) else os.unlink)(path)


def _remove_namesakes(name: str, known: set[str]) -> None:
    """A file of the working folder, and those that its loader has made of it, such as an index."""
    for entry in set(os.listdir()) - known:
        if entry.partition(".")[0] == name.partition(".")[0]:
            _remove(entry)


def place_file(given: str, data: memoryview, watch: Any, cleanup: contextlib.ExitStack) -> str:
    """Makes the path lead to the data, and returns it. Nothing is created outside of the worker's own folders: so an absolute path gets such a
    folder before it, and for a relative one the working folder may move."""
    if _has_bytes(given, data):  # the file itself, on this machine or in a lent folder
        return given
    parts = [part for part in given.split("/") if part not in ("", ".")]
    is_below = not os.path.isabs(given) and ".." not in parts
    if is_below and os.getcwd() == watch.sandbox and not os.path.lexists(parts[0]):
        cleanup.callback(_remove_namesakes, parts[0], set(os.listdir()))
        cleanup.callback(os.chdir, watch.sandbox)
    else:
        import tempfile
        top = FILES if watch.sandbox else tempfile.mkdtemp(prefix="mycel-files-")
        cleanup.callback(_remove, top)
        watch.exempt(top)
        if os.path.isabs(given):
            given = top + os.path.normpath(given)
        else:
            os.makedirs(folder := os.path.join(top, *"_" * parts.count("..")), exist_ok=True)
            cleanup.callback(os.chdir, os.getcwd())
            os.chdir(folder)
    os.makedirs(os.path.dirname(given) or ".", exist_ok=True)
    with open(given, "xb") as file:
        file.write(data)
    return given


# ---- steps ----


class Memory:
    """The shards that this worker has, by their serials. Python's mmap would keep a descriptor for each, of which a sandbox has 1,024."""

    def __init__(self) -> None:
        self.shards: dict[int, memoryview] = {}
        self._libc = ctypes.CDLL(None, use_errno=True)
        self._libc.mmap.restype = ctypes.c_ssize_t
        self._libc.mmap.argtypes = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_int64
        self._libc.munmap.argtypes = ctypes.c_void_p, ctypes.c_size_t
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        folder = os.getcwd()
        os.chdir(os.environ.get("TMPDIR", "/tmp"))  # the whole path may be too long for an address
        self.socket.connect("memory")
        os.chdir(folder)

    def add(self, serial: int, file: int, size: int) -> None:
        """It stays mapped while anything views it."""
        address = self._libc.mmap(None, size or 1, mmap.PROT_READ, mmap.MAP_PRIVATE | mmap.MAP_POPULATE, file, 0)
        os.close(file)
        if address == -1:
            raise MemoryError(f"cannot map a shard: {os.strerror(ctypes.get_errno())}")
        data = (ctypes.c_char * size).from_address(address)
        weakref.finalize(data, self._libc.munmap, address, size or 1)
        self.shards[serial] = memoryview(data).cast("B").toreadonly() if size else memoryview(b"")

    def take(self, message: bytes) -> tuple[list[tuple[int, list[memoryview]]], bytes]:
        """A call's shards with their inputs, and the plan of a new step."""
        file_count, dropped = struct.unpack_from("<II", message)
        for serial in struct.unpack_from(f"<{dropped}Q", message, 8):
            del self.shards[serial]
        inputs, count = struct.unpack_from("<II", message, at := 8 + 8 * dropped)
        files = iter(socket.recv_fds(self.socket, 1, FILES_MOST)[1] if file_count else ())
        row, shards = struct.Struct(f"<I{2 * inputs}Q"), []
        for number, *pairs in row.iter_unpack(message[at + 8:(end := at + 8 + count * row.size)]):
            for serial, length in zip(pairs[::2], pairs[1::2], strict=True):
                if serial not in self.shards:
                    self.add(serial, next(files), length)
            shards.append((number, [self.shards[serial] for serial in pairs[::2]]))
        return shards, message[end:]


class Step:
    """`number` and `inputs` are those of the shard that runs."""

    def __init__(self, worker: Any, modules: dict[str, Any], channel: Any, after_call: Any) -> None:
        self.worker, self.modules, self._channel, self._after_call = worker, modules, channel, after_call
        self.begin(b"")

    def begin(self, pickled: bytes) -> None:
        self._pickled = pickled
        self._plan: Plan | None = None
        self._is_stateful = False  # calls have changed a large function
        self._told: set[str] = set()  # uses
        self.rest()

    def rest(self) -> None:
        """Lets go of all shards, so that dropping one frees it."""
        self.number, self.inputs = 0, list[memoryview]()
        self._shared: dict[int, Any] = {}
        self._wholes: dict[int, bytes] = {}
        self._cleanup = contextlib.ExitStack()
        self._kept: tuple[Any, object] | None = None  # the blob of a large function that stays between runs, and its fingerprint
        self._runs = 0  # since that was compared
        self._comparing = 0.0  # seconds that it took

    def argument(self, collection: int) -> Any:
        assert self._plan
        index, (form, details) = self._plan.views[collection]
        if form == "offer":
            import pathlib
            return next(pathlib.Path("/offer").iterdir())
        data = self.inputs[index]
        if form == "array":
            import numpy
            return numpy.frombuffer(data, details[0]).reshape(details[1])
        if form == "whole" and details:
            return _unbox(data)  # for each call, or one that changes it would make the total depend on who holds which shards
        if form == "whole":
            if collection not in self._wholes:
                self._wholes[collection] = bytes(data)
            return self._wholes[collection]
        if not details or details[self.number] is None:
            return _unbox(data)
        import pathlib
        given, is_text = details[self.number]
        with self.modules["watch"].paused():
            path = place_file(given, data, self.modules["watch"], self._cleanup)
        return path if is_text else pathlib.Path(path)

    def _bytes(self, shared: bytes | int | slice) -> bytes | memoryview:
        return self.inputs[shared] if isinstance(shared, int) else self._pickled[shared] if isinstance(shared, slice) else shared

    def _calls(self) -> list[tuple[int, Any, bool]]:
        """With their places, and whether each begins a run."""
        plan = self._plan = self._plan or Plan(*pickle.loads(self._pickled))
        self._shared = self._shared or {name: self.worker.Blob(self._bytes(one)) for name, one in plan.shared.items()}
        if plan.call:
            return [(self.number, self.worker.resolve(plan.call, self._shared), True)]
        starts, own, calls = pickle.loads(self.inputs[0])
        shared = self._shared | {name: self.worker.Blob(data) for name, data in own.items()}
        return [(place, self.worker.resolve(call, shared), place in starts) for place, call in enumerate(calls, starts[0])]

    def _begin_run(self, function: Any) -> None:
        """`function` is a blob. A large one stays loaded, and `answer` checks that no call has changed it."""
        self._runs += 1
        if function and (len(function.data) < KEPT_BYTES or self._is_stateful):
            function.function = None
        elif function and not (self._kept and self._kept[0] is function):
            with contextlib.suppress(Exception):  # the call reports that
                function.function = pickle.loads(function.data)
            with self.modules["watch"].paused():
                self._kept = function, _fingerprint(function.function)

    def _value(self, place: int, call: Any) -> Pieces:
        assert self._plan
        plan, totals = self._plan, self.modules["totals"]
        function, arguments, named = self.worker.load(*call)
        self.modules["watch"].see_arguments(function, arguments, named)
        result = function(*arguments, **named)
        if plan.mode == KEEP:
            return [b"".join(_boxed(result)) if plan.rows is None else _as_rows(result, plan.rows)]
        flat = self.worker.flat_value(self.modules, result, plan.op, place)
        pieces: Pieces = totals.write_or_carry(flat, place, plan.carried) if plan.mode == TOTAL else totals.write(flat, place, False)
        return pieces

    def _result(self, place: int, call: Any, begins_run: bool) -> Pieces:
        assert self._plan
        watch, self.modules["world"].shard_number = self.modules["watch"], place
        watch.begin()
        try:
            if begins_run:
                self._begin_run(call[0])
            if self._plan.mode == EACH:
                loading = watch.uses
                pieces = [self.worker.run(self.modules, *call)[1]]
                watch.uses |= loading
            else:
                pieces = self._value(place, call)
        except Exception:
            watch.check()  # what the sandbox lacks may be the cause
            raise
        finally:
            with watch.paused():
                self._cleanup.close()
        if self._plan.mode != EACH:
            watch.end(pieces[0] if self._plan.mode == KEEP else b"")
        for use in set(watch.check()) - self._told if len(self._told) < TOLD_MOST else ():
            self._told.add(use)
            self._channel.note(1, [USE_NOTE.decode() + use])
        return pieces

    def _run(self, number: int, inputs: list[memoryview]) -> tuple[int, Pieces]:
        """The shard's record. That of an error is u32 the call's place | u32 0 | its traceback."""
        self.number, self.inputs, place, results = number, inputs, number, Pieces()
        try:
            for place, call, begins_run in self._calls():
                results += self._result(place, call, begins_run)
            if (size := sum(map(len, results))) > RECORD_MOST:
                raise ValueError(f"the result takes {size} bytes, and a shard's may take {RECORD_MOST}: make more shards")
            return RESULT, results
        except BaseException as error:  # whoever waits for the step gets it
            return ERROR, [struct.pack("<II", place, 0) + self.worker.failure(error)[2].encode(errors="replace")[-(1 << 16):]]

    def _run_some(self, shards: list[tuple[int, list[memoryview]]]) -> Pieces:
        due, size, records, self._channel.said = time.monotonic() + CALL_SECONDS + 4 * self._comparing, 0, Pieces(), 0
        for shard in shards:
            outcome, pieces = self._run(*shard)
            self._after_call()
            size += (own := sum(map(len, pieces)))
            records += struct.pack("<BI", outcome, own), *pieces
            if outcome == ERROR or size > ANSWER_MOST or time.monotonic() > due:
                break
        return records

    def answer(self, shards: list[tuple[int, list[memoryview]]]) -> bytes:
        """The records of the first shards. If a run may have seen another one's changes of a large function, they run again."""
        self._runs = 0
        records = self._run_some(shards)
        if self._kept and shards:
            began = time.monotonic()
            self._is_stateful = _fingerprint(self._kept[0].function) != self._kept[1]
            self._comparing = time.monotonic() - began
        if self._kept and self._is_stateful:
            self._kept, self._comparing = None, 0.0
            records = self._run_some(shards) if self._runs > 1 else records
        return b"".join(records)


_step: Step | None = None


def argument(collection: int) -> Any:
    """A pickled collection becomes its present shard (mycel/_steps.py)."""
    assert _step
    return _step.argument(collection)


def _receive(worker: Any, calls: Any) -> bytes:
    pieces, kind = [], worker.PIECE
    while kind != worker.LAST:
        size, kind = worker.HEAD.unpack(calls.read(worker.HEAD.size) or os._exit(1))
        pieces.append(calls.read(size))
    return b"".join(pieces)


def serve(worker: Any, modules: dict[str, Any], memory: Memory, channel: Any, after_call: Any) -> None:
    """`worker` has the names of mycel/_worker.py."""
    global _step  # noqa: PLW0603
    _step = Step(worker, modules, channel, after_call)
    channel.answer(0, worker.RAN)
    while True:
        known = len(memory.shards)
        message = _receive(worker, channel.calls)
        shards, plan = memory.take(message)
        if plan:
            _step.begin(plan)
        elif not shards or len(memory.shards) < known:
            _step.rest()
        channel.write(worker.frames(_step.answer(shards)))
        message, shards = b"", []
