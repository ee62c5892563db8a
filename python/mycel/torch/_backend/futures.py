"""Changes to PyTorch's futures, by which a callback may call collectives and wait for them (order.py).

A subclass wouldn't do: C++ wraps each future anew on its way to the script. Other backends' futures behave as before.
"""

from __future__ import annotations

import functools
from collections.abc import Callable

import torch

from . import order


def _note_callbacks(name: str) -> None:
    """Makes this method of futures give each callback its position."""
    original = getattr(torch._C.Future, name)

    def attach(future: torch._C.Future, callback: Callable[[torch._C.Future], object]) -> object:
        return original(future, order.attach(callback))

    setattr(torch._C.Future, name, attach)


@functools.cache
def install() -> None:
    """Changes the futures' `wait`, `then` and `add_done_callback`, once in a process."""
    original = torch._C.Future.wait

    def wait(future: torch._C.Future) -> object:
        order.serve_until(future.done)
        return original(future)

    torch._C.Future.wait = wait
    _note_callbacks("then")
    _note_callbacks("add_done_callback")
