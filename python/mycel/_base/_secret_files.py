"""Notices about secret files, such as peers' keys. libmycel recognises them (client/secret_files.h)."""
import ctypes
import os
import zlib
from collections.abc import Callable

from mycel._base import _bar
from mycel._base._library import INT, SIZE, Pointer, declare, library

GUNZIP = ctypes.CFUNCTYPE(SIZE, INT, Pointer, SIZE)
declare("mycel_secret_describe", ctypes.c_char_p, ctypes.c_char_p, GUNZIP)
_warnings = _bar.Warnings()


def _gunzip_head(file: int, out: int, capacity: int) -> int:
    try:
        head = zlib.decompressobj(16 + zlib.MAX_WBITS).decompress(os.pread(file, capacity, 0), capacity)
    except (OSError, zlib.error):
        return 0
    ctypes.memmove(out, head, len(head))
    return len(head)


_gunzip = GUNZIP(_gunzip_head)


def _warn_once(text: str) -> None:
    _warnings.warn("", text)


def describe(path: str | os.PathLike[str]) -> str:
    description: bytes = library.mycel_secret_describe(os.fsencode(path), _gunzip) or b""
    return description.decode()


def leave_out(path: str | os.PathLike[str], say: Callable[[str], None] = _warn_once) -> bool:
    """Checks a path that a walk has found. True: the caller must leave it out, and the user has been told."""
    if description := describe(path):
        say(f"{path} isn't sent, since it holds {description}")
    return bool(description)


def warn_of_named(path: str | os.PathLike[str], say: Callable[[str], None] = _warn_once) -> None:
    """Warns if a path that the user has named is a secret. The caller still sends it."""
    if description := describe(path):
        say(f"warning: {path} holds {description}. It is sent since you named it, so members may read it")
