"""The functions that warm_program.py sends to workers."""
import collections
import ctypes
import decimal
import importlib
import os
import threading
import time
from typing import Any

LOADED = os.urandom(8).hex()  # tells one import from another
SCALE = 1


def whoami(_: Any = None) -> tuple[str, str]:
    return LOADED, os.getcwd()


def call_me(name: str) -> None:
    """Names the process, so that the test finds it from outside."""
    ctypes.CDLL(None).prctl(15, name.encode())


def spin(name: str = "") -> None:
    call_me(name)
    while True:
        pass


def leave_a_thread(name: str) -> None:
    call_me(name)
    threading.Thread(target=spin, daemon=True).start()


def crash_at(number: int, bad: int) -> int:
    print(f"ran {number}")
    if number == bad:
        ctypes.string_at(0)
    return number


def nap(seconds: float, name: str = "") -> float:
    if name:
        call_me(name)
    time.sleep(seconds)
    return seconds


def wait_for(file: str) -> str:
    while not os.path.exists(file):
        time.sleep(0.01)
    return file


def grow(items: list[Any], *_: Any) -> int:
    items.append(1)
    return len(items)


def look_up(table: dict[int, list[int]], key: int, row: list[int]) -> tuple[int, bool]:
    return table[key][0], table[key] is row


def echo(value: Any) -> Any:
    return value


def first_byte(data: Any, *_: Any) -> int:
    """Also changes it, which no other call may see."""
    data[1] += 1
    return int(data[0]) + int(data[1])


def scaled(number: int) -> tuple[int, int]:
    return SCALE * number, os.getpid()


def value_of(module: str) -> Any:
    return importlib.import_module(module).VALUE


def make_lock(_: Any) -> Any:
    return threading.Lock()


def words(text: str) -> collections.Counter[str]:
    return collections.Counter(text.split())


def cents(text: str, _unsendable: object = None) -> decimal.Decimal:
    return decimal.Decimal(text).quantize(decimal.Decimal("0.01"))


def depth(levels: int) -> int:
    return 1 + depth(levels - 1) if levels else 0
