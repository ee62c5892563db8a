"""Change detection for the packages that warm workers have loaded: their code, their data files, and the search path that led to them.

`Sources` keeps the state of each such file from before a worker read it. After a change all workers start anew, so all states are dropped.
Of an installed package it keeps only the topmost files and folders, which an installer replaces.
"""
import os
import pathlib
import sys
import sysconfig
import time
from collections.abc import Hashable, Iterable

from mycel._shipping import _packages


def _state(path: str, installed: bool) -> Hashable:
    """The time of the last change also shows a copy that kept size and time. Installed files lack it, since storing links them."""
    try:
        if path.endswith(os.sep):
            return frozenset(os.listdir(path)) - {"__pycache__"}
        found = os.stat(path)
    except OSError:
        return None
    return found.st_ino, found.st_size, found.st_mtime_ns, installed or found.st_ctime_ns


def _search_path() -> list[str]:
    try:
        return [*sys.path, os.getcwd()]
    except OSError:
        return [*sys.path]


class Sources:
    """`watch` is for any thread, the rest for the pool's."""

    def __init__(self) -> None:
        self._states: dict[tuple[str, bool], Hashable] = {}  # by path, and whether it is installed
        self._path = _search_path()
        self._due = 0.0
        package = os.path.dirname(os.path.dirname(__file__))
        self._unchanging = tuple(os.path.join(one, "") for one in (sysconfig.get_path("stdlib"), package))

    def _keep(self, paths: Iterable[str], installed: bool) -> None:
        for path in paths:
            self._states.setdefault((path, installed), _state(path, installed))

    def watch(self, tops: list[pathlib.Path]) -> None:
        """A module's file or a package's folders, with all that goes along."""
        if _packages.is_installed(tops[0]):
            self._keep([str(top / "__init__.py" if (top / "__init__.py").exists() else top) for top in tops], True)
            return
        sent = _packages.files_of(tops, is_strict=False)
        files = [path for path in sent.values() if path.parent.name != "__pycache__"]
        folders = {os.path.join(path.parent, "") for path in files if path not in tops}  # they show new files
        self._keep([*map(str, files), *folders], False)

    def watch_imported(self, path: str, since_ns: int) -> bool:
        """A file or folder from which a child has imported after that time. True: it has changed since, so the child may have the old one."""
        if not os.path.isfile(path):
            if os.path.isdir(path) and (not os.path.join(path, "").startswith(self._unchanging) or _packages.INSTALLED & set(path.split(os.sep))):
                self.watch([pathlib.Path(path)])
            return False
        if path.startswith(self._unchanging) or _packages.INSTALLED & set(path.split(os.sep)):
            return False
        self._keep([path], False)
        state = self._states.get((path, False))
        return isinstance(state, tuple) and state[2] > since_ns and state[3] > since_ns

    def forget(self) -> None:
        self._states.clear()
        self._path = _search_path()

    def changed(self, thorough: bool) -> bool:
        """Unless `thorough`, looking takes a twentieth of the time at most."""
        if not thorough and time.monotonic() < self._due:
            return False
        began = time.thread_time()
        changed = self._path != _search_path() or any(_state(*name) != state for name, state in self._states.copy().items())
        self._due = time.monotonic() + 20 * (time.thread_time() - began)
        return changed
