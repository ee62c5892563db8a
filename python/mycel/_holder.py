"""A worker that runs steps: it maps the shards that its peer holds, and calls a function for each. node/steps/python.c has the bytes of calls
and answers, mycel/_functions.py makes a step's `Plan`. It travels as a text, with mycel/_worker.py.

A *box* is a Python object as a shard: u64 count | u64 size of each piece | the pieces, aligned. These are its pickle and the memory of its
arrays, so that a worker reads arrays where they lie.
"""
import contextlib
import ctypes
import mmap
import os
import pickle
import socket
import struct
import time
import weakref
from typing import Any, NamedTuple

ALIGNMENT = 64
CALL_SECONDS = 0.1  # after which a worker answers, and gives its further shards back
ANSWER_MOST = 4 << 20  # bytes, likewise
RECORD_MOST = 1 << 30
FILES_MOST = 128
RESULT, ERROR = range(2)
TOTAL, EACH, KEEP = range(3)  # what becomes of the results


class Plan(NamedTuple):
    """It travels as a plain tuple. A call is as in mycel/_worker.py."""

    mode: int
    op: str
    views: dict[int, tuple[int, Any]]  # of collections by their numbers: the input, and (form, its details)
    shared: dict[int, bytes | int | slice]  # by their numbers: the bytes, the input that has them, or their place behind the plan's pickle
    call: Any  # None: each shard of the first input is the first one's place, its own shared bytes, and calls
    rows: Any  # None, or the NumPy type of a row: a result is kept as such rows, without a box


def box(pickled: bytes, buffers: list[pickle.PickleBuffer]) -> list[bytes | memoryview]:
    pieces = [memoryview(pickled), *(buffer.raw() for buffer in buffers)]
    found: list[bytes | memoryview] = [struct.pack(f"<{1 + len(pieces)}Q", len(pieces), *map(len, pieces))]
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


def _boxed(value: Any) -> bytes:
    try:
        from cloudpickle import dumps
    except ImportError:
        from pickle import dumps  # type: ignore[assignment, unused-ignore]
    buffers: list[pickle.PickleBuffer] = []
    return b"".join(box(dumps(value, 5, buffer_callback=buffers.append), buffers))


def _as_rows(value: Any, row: Any) -> bytes:
    import numpy  # type: ignore[import-not-found, unused-ignore]
    if isinstance(value, numpy.ma.MaskedArray):
        raise TypeError("rows have no mask, and the function has returned a masked array: fill or drop its masked values")
    array = numpy.asarray(value)
    if array.shape[:1] != (0,) and (array.ndim == 0 or array.dtype != row.base or array.shape[1:] != row.shape):
        raise TypeError(f"rows= says {row.base} in the shape {('n', *row.shape)}, but the function has returned {array.dtype} in the shape {array.shape}")
    return bytes(array.tobytes())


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

    def __init__(self, worker: Any, modules: dict[str, Any]) -> None:
        self.worker, self.modules = worker, modules
        self.begin(b"")

    def begin(self, pickled: bytes) -> None:
        self._pickled = pickled
        self._plan: Plan | None = None
        self.rest()

    def rest(self) -> None:
        """Lets go of all shards, so that dropping one frees it."""
        self.number, self.inputs = 0, list[memoryview]()
        self._shared: dict[int, Any] = {}
        self._wholes: dict[int, bytes] = {}
        self._cleanup = contextlib.ExitStack()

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
        import tempfile
        name, is_text = details[self.number]
        path = pathlib.Path(self._cleanup.enter_context(tempfile.TemporaryDirectory()), name)
        path.write_bytes(data)
        return str(path) if is_text else path

    def _bytes(self, shared: bytes | int | slice) -> bytes | memoryview:
        return self.inputs[shared] if isinstance(shared, int) else self._pickled[shared] if isinstance(shared, slice) else shared

    def _calls(self) -> list[tuple[int, Any]]:
        """With their places."""
        plan = self._plan = self._plan or Plan(*pickle.loads(self._pickled))
        self._shared = self._shared or {name: self.worker.Blob(self._bytes(one)) for name, one in plan.shared.items()}
        if plan.call:
            return [(self.number, self.worker.resolve(plan.call, self._shared))]
        first, own, calls = pickle.loads(self.inputs[0])
        shared = self._shared | {name: self.worker.Blob(data) for name, data in own.items()}
        return [(place, self.worker.resolve(call, shared)) for place, call in enumerate(calls, first)]

    def _result(self, place: int, call: Any) -> bytes:
        assert self._plan
        watch, totals, op = self.modules["watch"], self.modules["totals"], self._plan.op
        if self._plan.mode == EACH:
            data: bytes = self.worker.run(self.modules, *call)[1]
        else:
            watch.begin()
            function, arguments, named = self.worker.load(*call)
            result = function(*arguments, **named)
            if self._plan.mode == KEEP:
                data = _boxed(result) if self._plan.rows is None else _as_rows(result, self._plan.rows)
            else:
                data = totals.write(totals.flatten(self.modules["labels"].flatten(result, op, place == 0), ":" in op), place)
            watch.end(data)
        watch.check()
        return data

    def run(self, number: int, inputs: list[memoryview]) -> tuple[int, bytes]:
        """The shard's record. That of an error is u32 the call's place | u32 0 | its traceback."""
        self.number, self.inputs, place, results = number, inputs, number, []
        try:
            with self._cleanup:
                for place, call in self._calls():
                    results.append(self._result(place, call))
            if (size := sum(map(len, results))) > RECORD_MOST:
                raise ValueError(f"the result takes {size} bytes, and a shard's may take {RECORD_MOST}: make more shards")
            return RESULT, b"".join(results)
        except BaseException as error:  # whoever waits for the step gets it
            return ERROR, struct.pack("<II", place, 0) + self.worker.failure(error)[2].encode(errors="replace")[-(1 << 16):]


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
    _step = Step(worker, modules)
    channel.answer(0, worker.RAN)
    while True:
        known = len(memory.shards)
        message = _receive(worker, channel.calls)
        shards, plan = memory.take(message)
        if plan:
            _step.begin(plan)
        elif not shards or len(memory.shards) < known:
            _step.rest()
        due, size, records, channel.said = time.monotonic() + CALL_SECONDS, 0, list[bytes](), 0
        for shard in shards:
            outcome, data = _step.run(*shard)
            after_call()
            records += struct.pack("<BI", outcome, len(data)), data
            size += len(data)
            if outcome == ERROR or size > ANSWER_MOST or time.monotonic() > due:
                break
        channel.write(worker.frames(b"".join(records)))
        message = data = b""
        shards, records, shard = [], [], (0, [])
