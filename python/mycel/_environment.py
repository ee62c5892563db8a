"""Environments of workers: the packages that a connection's calls need, kept up to date as new calls come and your modules change."""
import pathlib
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from mycel import _cuda, _packages, _scratch, _tasks
from mycel._channel import greeting
from mycel._sources import Sources

if TYPE_CHECKING:
    from mycel._mesh import Mesh

MARKS_MOST = 20_000
KEPT_MOST = 1 << 20  # bytes of a pickle that is kept, to look for packages again when a module has changed


class Environment(NamedTuple):
    """The packages of workers: hashes of those in the store, and the first message, which has the others. `for_gpus` are further
    hashes, for members with a GPU."""

    packages: dict[str, list[pathlib.Path]]
    stored: list[str]
    for_gpus: list[str]
    greeting: bytes


class Environments:
    """`environment` is None while it must be made anew. One thread at a time, except for the first function that `begin` returns."""

    def __init__(self, mesh: "Mesh") -> None:
        self._mesh = mesh
        self.sources = Sources()
        self.environment: Environment | None = None
        self.latest: Environment | None = None
        self._marks: set[Any] = set()
        self._pickles: list[bytes] = []  # of the calls that brought the marks, ..
        self._searched = 0  # .. and how many of them `latest` covers
        self._named: tuple[str, ...] = ()
        self._for_all: set[str] = set()  # packages that members without a GPU get, too
        self._changes, self._changes_sent = 0, 0
        self._wishes = 0  # counts the events that outdate the environment

    def note(self, marks: set[Any], code: Callable[[], list[bytes]], packages: tuple[str, ...]) -> None:
        """A call's marks and pickles (mycel/_calls.py), and the packages that its caller named."""
        if marks <= self._marks and all(name in self._named for name in packages):
            return
        if len(self._marks) > MARKS_MOST:
            self._marks.clear()
        self._marks |= marks
        self._pickles += code()
        self._named = tuple(dict.fromkeys(self._named + packages))
        self._outdate()

    def note_change(self) -> None:
        self.sources.forget()
        self._changes += 1
        self._outdate()

    def _outdate(self) -> None:
        self.environment = None
        self._wishes += 1

    def _make(self, pickles: list[bytes], named: tuple[str, ...], changed: bool) -> Environment:
        """Its packages only grow, so that calls of several functions can take turns in one worker."""
        before = self.latest.packages if self.latest else {}
        packages = {name: tops for name, tops in before.items() if tops[0].exists()} | _packages.needed(*pickles, packages=named)
        for_all = self._for_all | (packages.keys() - _cuda.only_for_gpus(packages, pickles, named))
        if self.latest and packages == before and for_all == self._for_all and not changed:
            return self.latest
        for tops in packages.values():
            self.sources.watch(tops)
        if self._mesh._roster.is_own_machine():  # its workers import what this process would, so only a change outdates them
            kept = self.latest if self.latest and not changed else Environment({}, [], [], greeting({}, [], [], True))
            kept.packages.update(packages)
            self._for_all = for_all
            return kept
        with _scratch.folder("mycel-packages-") as folder:
            stored = _packages.send(self._mesh, _tasks.command_line(self._mesh), packages, pathlib.Path(folder, "packages"))
            files = {f"call/{path.relative_to(folder)}": (path.read_bytes(), path.stat().st_mode & 0o777 | 0o644)
                     for path in sorted(pathlib.Path(folder).rglob("*")) if path.is_file()}
        self._for_all = for_all
        for_gpus = [found for name, found in stored.items() if name not in for_all]
        made = Environment(packages, [found for found in stored.values() if found not in for_gpus], for_gpus,
                           greeting(files, ["call/packages", *stored.values()], _packages.installed(packages), True))
        return self.latest if made == self.latest else made  # type: ignore[return-value, unused-ignore]

    def begin(self) -> tuple[Callable[[], Environment], Callable[[Environment], None]]:
        """The first function makes the environment, and waits for the disk and the peer. The second takes its result."""
        wishes, changes, count = self._wishes, self._changes, len(self._pickles)
        changed = changes != self._changes_sent
        pickles, named = self._pickles[self._searched:] + (self._pickles[:self._searched] if changed else []), self._named

        def take(made: Environment) -> None:
            kept = [one for one in self._pickles[:count] if len(one) < KEPT_MOST][-MARKS_MOST // 100:]
            self._pickles[:count], self._searched = kept, len(kept)
            self.latest, self._changes_sent = made, changes
            self.environment = made if wishes == self._wishes else None
        return lambda: self._make(pickles, named, changed), take

    def current(self) -> Environment:
        while not self.environment:
            make, take = self.begin()
            take(make())
        return self.environment
