"""Binding of mycel_collective (client/collective.h). It needs no PyTorch."""

from __future__ import annotations

import ctypes
import enum
from collections.abc import Sequence
from typing import TYPE_CHECKING

from mycel._base._errors import error_of
from mycel._base._library import INT, U32, U64, Pointer, declare, library

if TYPE_CHECKING:
    from mycel import Group

PATIENCE_MS = 20  # for which Ctrl-C may have to wait
Piece = tuple[int, int]  # An address and a size. With the address 0, a piece isn't given or taken.


class Kind(enum.IntEnum):
    ALL_REDUCE = 0
    REDUCE = 1
    REDUCE_SCATTER = 2
    BROADCAST = 3
    ALL_GATHER = 4
    ALL_TO_ALL = 5


class Collective(ctypes.Structure):
    """A collective over memory that the caller keeps alive. `form` is a sum's type and op, as mycel.h numbers them."""

    _fields_ = [("kind", U32), ("type", U32), ("op", U32), ("root", U32), ("sent", Pointer), ("received", Pointer),
                ("next", Pointer), ("patience_ms", U32), ("has_begun", U32), ("done", U32)]

    def __init__(self, kind: Kind, sent: Sequence[Piece], received: Sequence[Piece], form: tuple[int, int] = (0, 0),
                 root: int = 0) -> None:
        # One array has the sent pieces and then the received ones, with two numbers for each.
        numbers = [number for piece in (*sent, *received) for number in piece]
        self._pieces = (U64 * len(numbers))(*numbers)
        address = ctypes.addressof(self._pieces)
        super().__init__(kind, *form, root, address, address + 2 * ctypes.sizeof(U64) * len(sent))

    def run(self, group: Group, following: Sequence[Collective]) -> bool:
        """Runs it, and begins the all-reduces that will follow. False: nothing was received, on any rank."""
        if not hasattr(library, "mycel_collective"):
            return False
        last = self
        for later in following:
            last.next = ctypes.addressof(later)
            last = later
        last.next = None
        self.patience_ms = 0
        group._operate("mycel_collective", ctypes.byref(self))
        return bool(self.done)

    def try_briefly(self, group: Group) -> bool:
        """Runs a small all-reduce in this thread. False: it may have begun, and `run` must follow."""
        if not hasattr(library, "mycel_collective"):
            return False
        self.patience_ms = PATIENCE_MS
        with group._in_use():
            code = library.mycel_collective(group._handle, self)
        if code:
            raise error_of(code, library.mycel_explain().decode(errors="replace"))
        return bool(self.done)


declare("mycel_collective", INT, Pointer, ctypes.POINTER(Collective))
