"""Peers of earlier releases, and cases that run once for each of several releases."""
import copy
from collections.abc import Callable, Iterable

from harness import Skipped, World, case
from released import FIRST, Missing, released


def as_released(world: World, version: str = FIRST) -> World:
    """The same folder, where commands and peers are that release's."""
    old = copy.copy(world)
    try:
        old.binary = released(version)
    except Missing as why:
        raise Skipped(f"NO RELEASED PROGRAM HERE, NOTHING IS TESTED BESIDE IT: {why}") from why
    return old


def named(name: str, versions: Iterable[str]) -> list[str]:
    return [f"{name}_{version.replace('.', '_')}" for version in versions]


def case_for(versions: Iterable[str]) -> Callable[[Callable[[World, str], None]], None]:
    """Makes a case of the function for each version: NAME_1_0."""
    def register(function: Callable[[World, str], None]) -> None:
        for version, name in zip(versions, named(function.__name__, versions), strict=True):
            def one(world: World, version: str = version) -> None:
                function(world, version)
            one.__name__, one.__doc__, one.__module__ = name, function.__doc__, function.__module__
            case(one)
    return register
