"""Heat in a plate, for the tour of ./quickstart: examples/arrays/heat.py by libmycel's own functions, since the tour has no NumPy."""
import array
import ctypes
import json
import shutil
from ctypes import POINTER, byref, c_char_p, c_size_t, c_uint8, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any

SIZE = 128


class Argument(ctypes.Structure):
    """struct mycel_kernel_argument"""
    _fields_ = [("name", c_char_p), ("value", c_char_p), ("data", c_void_p), ("bytes", c_size_t), ("hits", c_uint64)]


class Launch(ctypes.Structure):
    """struct mycel_launch"""
    _fields_ = [("size", c_uint32), ("on", c_uint32), ("over", c_uint64), ("block_and_limits", c_uint32 * 4), ("arguments", POINTER(Argument)),
                ("argument_count", c_uint32), ("hash", c_uint8 * 32), ("over_y", c_uint64), ("over_z", c_uint64), ("block_z_and_shared", c_uint32 * 2)]


class Plate:
    """Two arrays on the mesh of the peer in `home`, or with None in this process. Errors are OSError."""

    def __init__(self, home: Path | None) -> None:
        self.library = ctypes.CDLL(str(Path(shutil.which("mycel") or "").resolve().parent.parent / "lib" / "libmycel.so.1"))
        self.library.mycel_explain.restype = c_char_p
        mesh, self.queue, self.kernel, self.arrays = c_void_p(), c_void_p(), c_void_p(), [c_void_p(), c_void_p()]
        if home:
            self.call("open", byref(mesh), bytes(home))
        self.call("queue_open", mesh, byref(self.queue))
        self.library.mycel_close(mesh)
        self.call("kernel_open", None, Path("examples/arrays/heat.hip").read_bytes(), None, byref(self.kernel))
        cells = array.array("f", (not y or (SIZE // 2 <= y < SIZE * 3 // 4 and SIZE // 4 <= x < SIZE // 2) for y in range(SIZE) for x in range(SIZE))).tobytes()
        for one in self.arrays:
            self.call("array_open", self.queue, c_size_t(len(cells)), c_size_t(0), byref(one))
            self.call("array_write", one, c_size_t(0), cells, c_size_t(len(cells)))

    def call(self, name: str, *arguments: Any) -> None:
        """A function of mycel.h that returns an error."""
        if getattr(self.library, f"mycel_{name}")(*arguments):
            raise OSError(self.library.mycel_explain().decode(errors="replace"))

    def queue_steps(self, steps: int) -> None:
        """Returns before they have run."""
        for _ in range(steps):
            arguments = (Argument * 3)(Argument(b"now", b"array", self.arrays[0]), Argument(b"next", b"array", self.arrays[1]), Argument(b"n", b"%d" % SIZE))
            self.call("queue_launch", self.queue, self.kernel, byref(Launch(size=ctypes.sizeof(Launch), over=SIZE, over_y=SIZE, arguments=arguments, argument_count=3)))
            self.arrays.reverse()

    def holders(self) -> list[str]:
        """The members that have the arrays after the queued steps."""
        text = ctypes.create_string_buffer(1 << 14)
        self.call("queue_wait", self.queue)
        self.library.mycel_queue_places(self.queue, text, c_size_t(len(text)))
        return sorted(holder["member"] for holder in json.loads(text.value)["holders"])

    def finish(self) -> tuple[list[str], str]:
        """Frees the arrays. Returns the lines of a picture, and the hash."""
        cells, found = (ctypes.c_float * SIZE**2)(), ctypes.create_string_buffer(32)
        self.call("array_read", self.arrays[0], c_size_t(0), cells, c_size_t(ctypes.sizeof(cells)))
        self.call("array_hash", self.arrays[0], 4, found)
        for one in self.arrays:
            self.library.mycel_array_close(one)
        self.library.mycel_kernel_close(self.kernel)
        self.library.mycel_queue_close(self.queue)
        return ["".join(" .:-=+*#%@"[int(9.99 * cells[y * SIZE + x])] for x in range(1, SIZE, 3)) for y in range(2, SIZE, 10)], found.raw.hex()
