"""Refusals that this package acts on, by the numbers of client/refusal.h. The library has the one table of their words."""
import ctypes

from mycel._base._library import INT, declare, library

LENDS_NOTHING, LENDS_TO_OTHERS = 1, 2
STARTING = 6
LACKS_PYTHON, BROKEN_PYTHON, TOTAL_TOO_LARGE, NO_VECTOR, CANCELLED_JOB, OWNERS_TASKS = range(10, 16)
GPU_WITHDRAWN, APPARMOR = 16, 17

declare("mycel_has_refusal", INT, ctypes.c_char_p, INT)


def has(reason: object, refusal: int) -> bool:
    """`reason` is an error, or a member's words."""
    return bool(library.mycel_has_refusal(str(reason).encode(errors="replace"), refusal))
