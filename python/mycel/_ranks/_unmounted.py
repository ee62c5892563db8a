"""The starter's notices about paths outside of a job's mounts: those that a lender misses, and those that it writes.

    the command --unmounted--> an agent: the missed paths (_missed.py), and one stray of each folder (_strays.py)

Invariants
  1. A lender learns nothing from its report. The notices go only to the user, and change neither status nor cause.
  2. A job names each missed path once, and each folder of strays once for each host.
"""
import contextlib
import os
import shlex
import stat
from collections.abc import Iterable

from mycel._base import _secret_files
from mycel._ranks import _caches
from mycel._ranks._console import plain
from mycel._ranks._mounts import is_system
from mycel._ranks._payload import Payload
from mycel._ranks._wording import list_some
from mycel._scripts import _launch_hub
from mycel._scripts._launch import say
from mycel._workers._world import is_within

MAX_MISSED, MAX_FOLDERS = 100, 20  # that a job names
MAX_REPORTED = 1 << 17  # paths of one report; a lender's log holds fewer


def is_login_file(path: str) -> bool:
    """Tells whether a path has the name of a file or folder with credentials, such as .netrc."""
    name = os.path.basename(path)
    is_hubs = os.path.dirname(path) == _launch_hub.variables()["HF_HOME"]
    return _secret_files.is_name(name) and (name.startswith(".") or is_hubs)


def _is_empty_folder(path: str) -> bool:
    with contextlib.suppress(OSError), os.scandir(path) as listed:
        return not any(listed)
    return False


def _quote(path: str) -> str:
    return plain(shlex.quote(path))


class Unmounted:
    """The notices of one job."""

    def __init__(self, payload: Payload, missed: list[str]) -> None:
        self._payload = payload
        self._home = os.path.realpath(os.path.expanduser("~"))
        self._caches = _caches.list_folders(_launch_hub.variables())
        self._missed = missed  # that earlier attempts have named, too
        self._unwatched: set[str] = set()  # hosts
        self._written: dict[str, dict[str, str]] = {}  # by host and folder: the first stray

    # ---- missed paths ----

    def _is_worth_naming(self, path: str) -> bool:
        is_in_home = path == os.path.normpath(path) and is_within(path, self._home)
        if not is_in_home or path in self._missed or any(is_within(path, cache) for cache in self._caches):
            return False
        try:
            mode = os.stat(path).st_mode
        except (OSError, ValueError):
            return False
        if not (stat.S_ISREG(mode) or stat.S_ISDIR(mode)) or _is_empty_folder(path):
            return False
        return self._payload.lacks(path) and not is_login_file(path) and not _secret_files.describe(path)

    def tell_missed(self, host: str, paths: list[str]) -> None:
        """Names the paths that this machine has, among those that a host has looked for in vain."""
        for path in paths[:MAX_REPORTED]:
            if len(self._missed) == MAX_MISSED:
                return
            if not self._is_worth_naming(path):
                continue
            self._missed.append(path)
            flag = f"--mount {_quote(path)}"
            if not os.path.isdir(path):
                flag = f"--send {_quote(path)}, or --mount {_quote(os.path.dirname(path))}"
            say(f"warning: {host} has looked for {plain(path)}, which only this machine has: add {flag}")
            if len(self._missed) == MAX_MISSED:
                say("further missed paths aren't named")

    def tell_unwatched(self, host: str) -> None:
        """Says that a host doesn't report misses, although the plan has counted on it."""
        if host not in self._unwatched:
            self._unwatched.add(host)
            say(f"note: {host} doesn't report all paths in your home that the job looks for in vain")

    # ---- strays ----

    def _find_folder(self, path: str) -> str:
        """Returns the outermost folder around a stray that is the job's own; empty in a shared or secret one."""
        shared = [f"{self._home}/{name}" for name in (".cache", ".config", ".local/share", ".local/state")]
        shared += [os.path.expanduser("~"), _launch_hub.variables()["HF_HOME"], "/var/tmp", "/run"]
        shared += self._payload.mounts.points
        folder = ""
        for name in path.split("/")[1:-1]:
            folder += f"/{name}"
            if is_login_file(folder):  # Nobody is advised to mount ~/.ssh.
                return ""
            is_above_work = folder != os.getcwd() and is_within(os.getcwd(), folder)
            if not is_system(folder) and not is_above_work and not any(is_within(one, folder) for one in shared):
                return folder
        return ""

    def advise(self, paths: Iterable[str]) -> str:
        """Returns the remedy that would have put these strays at their paths."""
        folders = sorted(set(map(self._find_folder, paths)) - {""})[:MAX_FOLDERS]
        if not folders:
            return "save into a folder of its own, and name that by --mount"
        advice = "add " + " ".join(f"--mount {_quote(folder)}" for folder in folders)
        new = [_quote(folder) for folder in folders if not os.path.isdir(folder)]
        if new:
            return f"run `mkdir -p {' '.join(new)}` here, and {advice}"
        return advice

    def tell_written(self, host: str, paths: list[str]) -> None:
        """Names a running job's strays, one for each folder."""
        told = self._written.setdefault(host, {})
        for path in paths[:MAX_REPORTED]:
            folder = self._find_folder(path) or os.path.dirname(path)
            if folder in told or len(told) == MAX_FOLDERS:
                continue
            told[folder] = path
            say(f"warning: {plain(path)} is only on {host}. It comes back at the job's end, unless {host} is lost or "
                f"paused. To keep it at once, {self.advise([path])}")

    def settle(self, host: str) -> None:
        """Notes that a host's strays have come back."""
        self._written.pop(host, None)

    def tell_lost(self) -> None:
        """Names the known strays that haven't come back, at an attempt's end."""
        for host, first in self._written.items():
            paths = list(first.values())
            if paths:
                say(f"the files that only {host} had are lost, such as {plain(list_some(paths))}: {self.advise(paths)}")
        self._written.clear()
