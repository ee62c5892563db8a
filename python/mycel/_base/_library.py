"""libmycel by ctypes: finds it, declares its functions, and lets Ctrl-C end their waits.

Python runs signal handlers in the main thread between two of its own instructions, so a main thread that waits inside the library would
ignore Ctrl-C. `call` therefore lets a second thread wait, and cancels its call if the main thread is interrupted.
"""
import contextlib
import ctypes
import ctypes.util
import os
import pathlib
import queue
import threading
from collections.abc import Callable, Iterator
from typing import Any

from mycel._base._errors import UsageError, error_of

Pointer = ctypes.c_void_p
SIZE, INT, U32, U64 = ctypes.c_size_t, ctypes.c_int, ctypes.c_uint32, ctypes.c_uint64


class CMember(ctypes.Structure):
    _fields_ = [("id", ctypes.c_uint8 * 32), ("name", ctypes.c_char_p), ("alive", U32), ("self", U32), ("level", U32),
                ("round_trip_us", U32)]


class CMessage(ctypes.Structure):
    _fields_ = [("request", U64), ("from_", ctypes.c_uint8 * 32), ("topic", ctypes.c_char_p), ("data", Pointer), ("bytes", SIZE)]


LINE = ctypes.CFUNCTYPE(None, Pointer, ctypes.c_char_p)
EACH = ctypes.CFUNCTYPE(None, Pointer, ctypes.POINTER(CMember))
MESSAGE = ctypes.POINTER(ctypes.POINTER(CMessage))

_SIGNATURES: dict[str, tuple[Any, list[Any]]] = {
    "mycel_open": (INT, [ctypes.POINTER(Pointer), ctypes.c_char_p]),
    "mycel_close": (None, [Pointer]),
    "mycel_cancel": (None, [Pointer]),
    "mycel_explain": (ctypes.c_char_p, []),
    "mycel_alloc": (Pointer, [Pointer, SIZE]),
    "mycel_free": (None, [Pointer]),
    "mycel_command": (INT, [Pointer, ctypes.c_char_p, INT, LINE, Pointer]),
    "mycel_members": (INT, [Pointer, EACH, Pointer]),
    "mycel_publish": (INT, [Pointer, ctypes.c_char_p, Pointer, SIZE]),
    "mycel_subscribe": (INT, [Pointer, ctypes.c_char_p, INT]),
    "mycel_receive": (INT, [Pointer, INT, MESSAGE]),
    "mycel_request": (INT, [Pointer, ctypes.c_char_p, ctypes.c_char_p, Pointer, SIZE, INT, MESSAGE]),
    "mycel_reply": (INT, [Pointer, ctypes.POINTER(CMessage), Pointer, SIZE]),
    "mycel_put": (INT, [Pointer, ctypes.c_char_p, Pointer, SIZE, U32, ctypes.c_char_p]),
    "mycel_get": (INT, [Pointer, ctypes.c_char_p, ctypes.POINTER(Pointer), ctypes.POINTER(SIZE)]),
}


def _places() -> Iterator[str]:
    """Where the library may lie: MYCEL_LIBRARY, this package, a build of the source, its installation, beside the program, the system."""
    if named := os.environ.get("MYCEL_LIBRARY"):
        yield named
        return
    here = pathlib.Path(__file__).resolve().parent.parent
    yield str(here / "libmycel.so.1")
    yield str(here.parent.parent / "zig-out" / "lib" / "libmycel.so.1")
    yield str(here.parent.parent.parent / "libmycel.so.1")  # an installation has this package in lib/mycel/python
    for folder in os.environ.get("PATH", "").split(os.pathsep):
        program = pathlib.Path(folder) / "mycel"
        if folder and program.is_file():
            yield str(program.resolve().parent.parent / "lib" / "libmycel.so.1")
    yield "libmycel.so.1"


def _load() -> ctypes.CDLL:
    tried = []
    for place in _places():
        if "/" in place and not os.path.exists(place):
            continue
        try:
            found = ctypes.CDLL(place)
        except OSError as error:
            tried.append(str(error))
            continue
        for name, (result, arguments) in _SIGNATURES.items():
            if function := getattr(found, name, None):
                function.restype, function.argtypes = result, arguments
        return found
    raise ImportError("libmycel.so.1 not found: install mycel, or name the file in MYCEL_LIBRARY"
                      + "".join(f"\n  {line}" for line in tried))


class _Missing:
    """Stands for the library on a member, where the modules of calls may import mycel."""

    def __getattr__(self, name: str) -> Any:
        if name not in _SIGNATURES:  # `declare` asks
            raise AttributeError(name)
        raise UsageError("a call on a member can't reach the mesh: use mycel only in the program that maps")


_is_in_call = "MYCEL_WORKER" in os.environ and "MYCEL_JOB_ID" not in os.environ  # A job has both.
library: Any = _Missing() if _is_in_call else _load()


def declare(name: str, result: Any, *arguments: Any) -> None:
    """The types of a further function. An older library may lack it: `call` says so."""
    if function := getattr(library, name, None):
        function.restype, function.argtypes = result, list(arguments)


Job = tuple[Callable[[], None], "queue.SimpleQueue[BaseException | None]"]


class _Waiter:
    """The thread that waits for the main thread. A forked child makes its own, and so does a signal handler while that one is busy."""

    def __init__(self) -> None:
        self.jobs: queue.SimpleQueue[Job | None] | None = None  # of the thread, while it is free

    def run(self, work: Callable[[], None], cancel: Callable[[], None]) -> None:
        jobs, self.jobs = self.jobs, None
        if jobs is None:
            jobs = queue.SimpleQueue()
            threading.Thread(target=self._serve, args=(jobs,), name="mycel", daemon=True).start()
        done: queue.SimpleQueue[BaseException | None] = queue.SimpleQueue()
        free = False
        jobs.put((work, done))
        try:
            error = self._wait(done, cancel)
            free = True
        finally:
            if free and self.jobs is None:
                self.jobs = jobs
            else:
                jobs.put(None)
        if error is not None:
            raise error

    @staticmethod
    def _wait(done: "queue.SimpleQueue[BaseException | None]", cancel: Callable[[], None]) -> BaseException | None:
        try:
            return done.get()
        except BaseException:
            while True:  # the call may not have begun yet, and only one that waits is cancelled
                cancel()
                with contextlib.suppress(queue.Empty):
                    done.get(timeout=0.05)
                    break
            raise

    @staticmethod
    def _serve(jobs: "queue.SimpleQueue[Job | None]") -> None:
        while job := jobs.get():
            work, done = job
            try:
                work()
                done.put(None)
            except BaseException as error:  # it belongs to the thread that asked
                done.put(error)


_waiter = _Waiter()
os.register_at_fork(after_in_child=lambda: setattr(_waiter, "jobs", None))


def call(connection: Pointer | None, name: str, *arguments: Any, cancel: Callable[[], None] | None = None) -> None:
    """Calls a function that returns an error code, and raises what it explains. `cancel` ends its wait, if mycel_cancel doesn't."""
    function = getattr(library, name, None)
    if function is None:
        raise error_of(11, f"this libmycel has no {name}: install the mycel that this package came with")

    def work() -> None:
        code = function(*arguments)
        if code:
            raise error_of(code, library.mycel_explain().decode(errors="replace"))

    if threading.current_thread() is threading.main_thread():
        _waiter.run(work, cancel or (lambda: library.mycel_cancel(connection) if connection else None))
    else:
        work()


def address_of(data: "bytes | bytearray | memoryview") -> tuple[Any, int]:
    """A pointer to the bytes without a copy, which keeps them alive, and their number."""
    if isinstance(data, bytes):
        return ctypes.cast(ctypes.c_char_p(data), Pointer), len(data)
    view = memoryview(data).cast("B") if memoryview(data).c_contiguous else memoryview(bytes(data))
    if view.readonly:
        return address_of(bytes(view))
    return (ctypes.c_char * len(view)).from_buffer(view) if len(view) else None, len(view)
