"""Replacement of other modules' functions."""
import functools
import inspect
from collections.abc import Callable
from types import ModuleType
from typing import Any

Call = Callable[[], Any]  # runs the original function
Given = dict[str, Any]  # its arguments, by their names


def replace(owner: object, name: str, function: Callable[..., object]) -> None:
    functools.update_wrapper(function, getattr(owner, name))
    if isinstance(owner, ModuleType):
        function.__module__ = owner.__name__  # pickle looks for it there
    setattr(owner, name, function)


def intercept(owner: object, name: str, change: Callable[[Call, Given], object]) -> None:
    """`change` gets the call, and its arguments, which it may alter first."""
    original = getattr(owner, name)
    signature = inspect.signature(original)

    def intercepted(*arguments: object, **named: object) -> object:
        bound = signature.bind(*arguments, **named)
        bound.apply_defaults()
        return change(lambda: original(*bound.args, **bound.kwargs), bound.arguments)
    replace(owner, name, intercepted)
