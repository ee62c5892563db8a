"""Queued launches of kernels over arrays that stay (mycel/_hip/_arrays.py). The library compiles and caches the kernel; this module binds its arguments."""
import contextlib
import ctypes
import json
import math
import numbers
import operator
import struct
import time
import weakref
from typing import TYPE_CHECKING, Any

from mycel._base import _program
from mycel._base._errors import KernelError, UsageError
from mycel._base._library import INT, U32, Pointer, call, declare, library
from mycel._hip import _conversions, _kernels
from mycel._hip._arrays import ARRAY, DeviceArray, Queue, array_on, origin_of, plain
from mycel._shards._steps import Collection, numpy

if TYPE_CHECKING:
    from mycel._mesh import Mesh

NUMBER, BYTES, SUM = 0, 2, 3  # enum mycel_value_kind
TOTALS = {name: SUM + k for k, name in enumerate(("Sum", "Min", "Max", "FSum", "Hits"))}
FORMATS = {kind: f"{code}{8 - int(kind[1])}x" for kind, code in _conversions.FORMATS.items()}  # each fills a word of 8 bytes
MISSING = object()
CODES_MOST = 16
INTERIM_SECONDS = 0.2  # after which a launch asks whether the final code has replaced an interim one

declare("mycel_kernel_open", INT, Pointer, ctypes.c_char_p, ctypes.c_char_p, ctypes.POINTER(Pointer))
declare("mycel_kernel_option", INT, Pointer, ctypes.c_char_p)
declare("mycel_kernel_tools", INT, Pointer, ctypes.c_char_p, ctypes.c_char_p)
declare("mycel_kernel_close", None, Pointer)
declare("mycel_kernel_code", INT, Pointer, Pointer, U32 * 5, ctypes.POINTER(Pointer))
declare("mycel_code_describe", Pointer, Pointer)
declare("mycel_code_close", None, Pointer)
declare("mycel_queue_call", INT, Pointer, ctypes.c_char_p)

_copies: "weakref.WeakKeyDictionary[Collection, DeviceArray]" = weakref.WeakKeyDictionary()  # collections never change


def _numbers_of(dtype: Any, offset: int = 0) -> set[tuple[int, str]]:
    """The offset and type of each number in an element."""
    if dtype.names:
        return {one for name in dtype.names for one in _numbers_of(dtype.fields[name][0], offset + dtype.fields[name][1])}
    if dtype.shape:
        return {one for k in range(math.prod(dtype.shape)) for one in _numbers_of(dtype.base, offset + k * dtype.base.itemsize)}
    half = dtype.itemsize // 2
    return {(offset, f"f{half}"), (offset + half, f"f{half}")} if dtype.kind == "c" else {(offset, f"{dtype.kind}{dtype.itemsize}")}


class Bound:
    """All that one launch needs beside its numbers and arrays."""

    def __init__(self, mesh: "Mesh | None") -> None:
        self.mesh = mesh
        self.memory: list[Any] = []
        self.totals: list[tuple[Parameter, Any, Any]] = []
        self.written_slices: list[tuple[Any, DeviceArray]] = []  # each with its rows


class Parameter:
    """As mycel_code_describe has it."""

    def __init__(self, described: dict[str, Any]) -> None:
        self.name: str = described["name"]
        self.type: str = described["type"]
        self.described, self.is_pointer = described, described["pointer"]
        self.is_number = bool(self.type) and not self.is_pointer and not described["symbol"]
        self.format = FORMATS[self.type] if self.is_number else "Q"
        self.default = struct.unpack("<" + self.format, struct.pack("<Q", described["default"]))[0] if "default" in described else MISSING
        # Values that need no further look: Python's type of a number, and the last type of an array.
        self.plain_type = None if not self.is_number else {"f": float, "b": bool}.get(self.type[0], int)
        self.dtype = None

    def refuse(self, why: str) -> UsageError:
        return UsageError(f"invalid argument {self.name}: {why}")

    def check_type(self, dtype: Any) -> None:
        """Bytes fit every struct, and each type fits `void *` and structs that aren't only numbers."""
        fields, size, given = self.described["fields"], self.described["size"], _numbers_of(dtype)
        wanted = {(offset + k * int(kind[1:]), kind) for offset, count, kind, _ in fields for k in range(count)}
        kinds = {self.type} if self.type else {kind for _, kind in wanted}
        is_uniform = len(kinds) == 1 and {kind for _, kind in given} == kinds and len(given) * int(min(kinds)[1:]) == dtype.itemsize
        if self.type:
            fits = is_uniform or self.type[1] == "1" and bool(dtype.names)
        else:
            is_open = not fields or any(is_loose for *_, is_loose in fields) or dtype == "u1"
            fits = is_open or (is_uniform and not dtype.names) or (given == wanted and dtype.itemsize == size)
        if not fits:
            advice = f"make it with astype('{self.type}')" if self.type else f"it has {size} bytes, and numpy.dtype(.., align=True) pads as C does"
            raise self.refuse(f"the array's type is {dtype}, but the kernel takes {self.described['c']}: {advice}")

    def number(self, value: Any) -> Any:
        if self.type == "f8" and isinstance(value, float):  # NumPy's doubles, such as an earlier launch's totals
            return value
        number = _conversions.fit_number(self.type, value)
        if number is None:
            raise self.refuse(f"expected a number that fits {self.described['c']}, not {value!r:.80}")
        return number

    def _copied(self, value: Any, bound: Bound) -> tuple[int, int, int]:
        """A struct by value, or a __constant__."""
        np = numpy()
        given = np.frombuffer(bytes(value), "u1") if isinstance(value, bytes | bytearray | memoryview) else value
        if not isinstance(given, np.ndarray | np.generic) and self.type:
            given = np.array([self.number(one) for one in np.array(given, object).flat], self.type)
        given = plain(f"argument {self.name}", given)
        if given.dtype != "u1":
            self.check_type(given.dtype)
        bound.memory.append(given)
        return BYTES, given.nbytes, given.ctypes.data

    def _input(self, value: Any, bound: Bound) -> DeviceArray:
        """A copy of what the kernel only reads."""
        if isinstance(value, _kernels.Out | _kernels.Array | _kernels.InOut) or self.described["written"]:
            raise self.refuse("beside arrays that stay, a kernel writes only such arrays and totals: make it by `array` or `zeros`")
        if isinstance(value, Collection):
            if value.offers or value.shape is None:
                raise self.refuse("beside arrays that stay, a collection must be made of an array, and not of offers")
            value.handle()  # it may have been closed
            if value not in _copies or _copies[value]._bytes.mesh is not bound.mesh:
                _copies[value] = array_on(bound.mesh, value, None)
            return _copies[value]
        is_raw = isinstance(value, bytes | bytearray | memoryview)
        if isinstance(value, numbers.Number):
            raise self.refuse("expected an array, a total or None, not a number")
        copy = array_on(bound.mesh, numpy().frombuffer(bytes(value), "u1") if is_raw else plain(f"argument {self.name}", value), None)
        bound.memory.append(copy)
        if is_raw and self.type:
            copy._dtype = numpy().dtype(self.type)
        return copy

    def _slice(self, value: Any, bound: Bound) -> Any:
        """The kernel writes the rows that a slice was taken from, and reads the slice itself."""
        rows = origin_of(value).rows_of(value)
        if self.described["written"]:
            if rows is None:
                raise self.refuse("the kernel writes it, and a slice for that must have whole rows of an open array, as a[2:5] has")
            bound.written_slices.append((value, rows))
            return rows
        if rows is None:
            return value
        rows.wait()  # raises an earlier launch's fault, which is reported only once
        with contextlib.suppress(KernelError):  # the array may have become invalid since
            if bytes(rows) != value.tobytes():
                raise self.refuse("it is a slice, which is a copy, and its array has changed since: take the slice "
                                  "again for the new values, or pass np.array(slice) for the old ones")
        return value

    def bind(self, value: Any, bound: Bound) -> tuple[int, Any, int]:
        """Its struct mycel_value."""
        if value is MISSING:
            raise UsageError(f"missing argument {self.name}")
        if self.is_number:
            return NUMBER, self.number(value), 0
        if isinstance(value, _kernels._Totals):
            kind = TOTALS.get(type(value).__name__) or next(TOTALS[one.__name__] for one in type(value).__mro__ if one.__name__ in TOTALS)
            count = value.count
            if not (type(count) is int or isinstance(count, numbers.Integral)) or not 0 < count <= 1 << 20:
                raise self.refuse(f"a total has 1 to {1 << 20} numbers")
            results = numpy().empty(count + 1, "u8")
            bound.totals.append((self, value, results))
            return kind, count, ctypes.addressof(ctypes.c_char.from_buffer(results))  # `results.ctypes` takes longer
        if value is None:
            return ARRAY, 0, 0
        if origin_of(value) and self.is_pointer:
            value = self._slice(value, bound)
        if not isinstance(value, DeviceArray):
            value = _conversions.convert(self.described, value)
            if not self.is_pointer:
                return self._copied(value, bound)
            value = self._input(value, bound)
        if value.dtype is not self.dtype:
            self.check_type(value.dtype)
            self.dtype = value.dtype
        return ARRAY, value._offset, value._handle()

    def result(self, asked: Any, words: Any) -> Any:
        np = numpy()
        if isinstance(asked, _kernels.Hits):
            return _kernels.Found(int(words[0]), words[1:1 + min(int(words[0]), asked.count)])
        if isinstance(asked, _kernels.FSum):
            return words[:-1].view(np.float64)
        return words[:-1].view(np.int64) if self.type != "u8" or words[:-1].max() < 2**63 else words[:-1]


class Code:
    """A compiled kernel of a queue."""

    def __init__(self, queue: Queue, kernel: Pointer, axes: int, block: Any, shared: int) -> None:
        sizes = () if block is None else block if isinstance(block, tuple) else (block,)
        if len(sizes) > 3 or not all(isinstance(size, numbers.Integral) and 0 < int(size) <= 1024 for size in sizes) or not 0 <= shared < 1 << 32:
            raise UsageError(f"invalid block {block!r} or shared memory: a block has up to 1024 threads along up to three axes")
        opened = Pointer()
        queue.call("mycel_kernel_code", queue.handle, kernel, (U32 * 5)(axes, *(*sizes, 0, 0, 0)[:3], shared), ctypes.byref(opened))
        self.handle = opened.value
        weakref.finalize(self, library.mycel_code_close, self.handle).atexit = False
        text = library.mycel_code_describe(self.handle)
        if not text:
            raise MemoryError
        described = json.loads(ctypes.string_at(text))
        library.mycel_free(text)
        self.name, self.block = described["name"], described["block"]
        self.expires: float = time.monotonic() + INTERIM_SECONDS if described["interim"] else 0
        self.block_threads: int = math.prod(self.block)
        self.parameters = [Parameter(one) for one in described["parameters"]]
        self.names = frozenset(one.name for one in self.parameters)
        self.pack = struct.Struct("<4Q2I" + "".join(f"Q{one.format}Q" for one in self.parameters)).pack

    def threads(self, over: Any) -> list[int]:
        """Along x, y and z."""
        if type(over) is _kernels.Grid and len(over) == 1 and type(over[0]) is int and 0 < over[0] < 1 << 32:
            return [over[0] * self.block_threads, 1, 1]
        sizes = over if isinstance(over, tuple) else (over,)
        try:
            threads = [int(size) if isinstance(size, float) and size.is_integer() else operator.index(size) for size in sizes]
        except TypeError:
            threads = []
        if isinstance(over, _kernels.Grid):
            threads = list(map(operator.mul, [*threads, 1], self.block)) if len(threads) > 1 else [size * self.block_threads for size in threads]
        if not threads or not all(0 < size < 1 << 64 for size in threads):
            raise UsageError(f"invalid grid {over!r}: expected the number of threads, such as 10**9 or (1920, 1080)")
        return [*threads, 1, 1][:3]


class Launcher:
    """The queued launches of one Kernel."""

    def __init__(self, kernel: "_kernels.Kernel") -> None:
        self._is_native = kernel.is_native
        self._kernels = [self._open_kernel(kernel, kernel.options)]
        self._codes: dict[Any, Code] = {}
        if kernel.is_native:  # without an FSum, its atomics add floats to arrays
            self._kernels.append(self._open_kernel(kernel, [*kernel.options, "--define=MYCEL_ROUNDED_SUMS"]))
        # Of the last launch that had only plain numbers and arrays: its queue and shape, its code, and its call's head.
        self._last: tuple[Any, Any, tuple[Any, ...]] = None, None, ()

    def _open_kernel(self, kernel: "_kernels.Kernel", options: list[str]) -> Pointer:
        opened, clang = Pointer(), _kernels.compiler()
        call(None, "mycel_kernel_open", None, kernel.source.encode(), kernel.name and kernel.name.encode(),
             ctypes.byref(opened))
        weakref.finalize(self, library.mycel_kernel_close, opened).atexit = False
        call(None, "mycel_kernel_tools", opened, _program.program().encode(), clang and clang.encode())
        for option in options:
            call(None, "mycel_kernel_option", opened,
                 option.replace("--define=", "-D", 1).replace("--include=", "-I", 1).encode())
        return opened

    def _open(self, key: tuple[Queue, int, Any, int, bool]) -> Code:
        if not 0 < key[1] <= 3:
            raise UsageError("a grid has one to three axes")
        code = Code(key[0], self._kernels[key[4]], *key[1:4])
        self._codes = {**dict(list(self._codes.items())[1 - CODES_MOST:]), key: code}
        return code

    def _code(self, first: DeviceArray, asked: dict[str, Any], over: Any, block: Any) -> tuple[Code, dict[str, Any]]:
        """Also returns the arguments without `Shared`."""
        shared = 0
        if _kernels.Shared in map(type, asked.values()):
            shared = max(one.size for one in asked.values() if type(one) is _kernels.Shared)
            asked = {name: one for name, one in asked.items() if type(one) is not _kernels.Shared}
        adds_in_place = self._is_native and _kernels.FSum not in map(type, asked.values())
        key = first._bytes.queue, len(over) if isinstance(over, tuple) else 1, block, shared, adds_in_place
        first._handle()  # it keeps the queue
        code = self._codes.get(key)
        if not code or (code.expires and code.expires < time.monotonic()):
            code = self._open(key)
        return code, asked

    def writes(self, name: str, rows: DeviceArray, asked: dict[str, Any], over: Any, block: Any) -> bool:
        """Whether the kernel may write that argument. False also if it can't be queued."""
        try:
            code, _ = self._code(rows, asked, over, block)
        except UsageError:
            return False
        return any(one.name == name and one.described["written"] for one in code.parameters)

    def launch(self, first: DeviceArray, asked: dict[str, Any], over: Any, block: Any) -> dict[str, Any]:
        """Returns the totals."""
        queue, given = first._bytes.queue, asked
        code, asked = self._code(first, asked, over, block)
        if not code.names.issuperset(asked):
            raise UsageError(f"unknown argument '{min(set(asked) - code.names)}' of kernel {code.name}; it has: {', '.join(one.name for one in code.parameters)}")
        values: list[Any] = []
        bound = None
        for one in code.parameters:
            value = asked.get(one.name, one.default)
            if type(value) is one.plain_type:
                values += NUMBER, value, 0
            elif type(value) is DeviceArray and value._dtype is one.dtype and value._bytes.handle:
                values += ARRAY, value._offset, value._bytes.handle
            else:
                bound = bound or Bound(first._bytes.mesh)
                values += one.bind(value, bound)
        threads = (over, 1, 1) if type(over) is int else (*over, 1) if type(over) is tuple and len(over) == 2 else code.threads(over)
        try:
            packed = code.pack(code.handle, *threads, 0, len(code.parameters), *values)
        except (struct.error, OverflowError):
            values[1::3] = [one.number(value) if one.is_number else value for one, value in zip(code.parameters, values[1::3], strict=True)]
            threads = code.threads(over)
            packed = code.pack(code.handle, *threads, 0, len(code.parameters), *values)
        if bound:
            queue.run(bound, library.mycel_queue_call, queue.handle, packed)
            for taken, rows in bound.written_slices:
                origin_of(taken).refresh(taken, rows)
            return {one.name: one.result(total, words) for one, total, words in bound.totals}
        if asked is given and not code.expires:
            self._last = (queue, type(over), over, block), code, (code.handle, *threads, 0, len(code.parameters))
        if status := library.mycel_queue_call(queue.handle, packed):
            queue.finish(status)
        return {}

    def repeat(self, first: DeviceArray, asked: dict[str, Any], over: object, block: object) -> bool:
        """Queues a launch with the last one's shape and kinds of numbers and arrays. False: it isn't such a one."""
        shape, code, head = self._last
        queue = first._bytes.queue
        values = [*head]
        try:
            if shape != (queue, type(over), over, block) or len(asked) != len(code.parameters):
                return False
            for one in code.parameters:
                value = asked[one.name]
                if type(value) is DeviceArray and value._dtype is one.dtype and (handle := value._bytes.handle):
                    values += ARRAY, value._offset, handle
                elif type(value) is one.plain_type:
                    values += NUMBER, value, 0
                else:
                    return False
            packed = code.pack(*values)
        except (KeyError, ValueError, struct.error, OverflowError):
            return False
        if status := library.mycel_queue_call(queue.handle, packed):
            queue.finish(status)
        return True
