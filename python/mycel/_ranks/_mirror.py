"""A job's files in a lender's sandbox. The *mirror* has each under its absolute path at the starter.

The folder `kept` has a hard link to each received file, and the peer gives it to the same member's next job
(node/task/ranks/kept_files.c). So a second start, or a restart, gets only the files that have changed.
"""
import contextlib
import dataclasses
import hashlib
import json
import os
import pathlib
import shutil
import stat
from collections.abc import Iterator

from mycel._ranks import _transfer
from mycel._ranks._replica import Replica
from mycel._ranks._transfer import FILE, Entries, Entry
from mycel._scripts import _launch_libraries, _launch_member, _launch_paths
from mycel._workers._world import is_within

MIN_KEPT_BYTES = 4096


@dataclasses.dataclass
class Surroundings:
    """All paths are absolute ones of the starter."""

    working_folder: str
    import_folders: list[str]
    lent_folders: list[str]
    mounts: dict[str, str]  # their real paths, by each path that leads there at the starter
    outputs: list[str]  # without those that lie on a shared disk
    umask: int
    has_network: bool
    path_variables: dict[str, str]
    variables: dict[str, str]
    stand_ins: dict[str, str]  # for tokens
    unsent_variables: list[str]
    runs_once: bool = False


def _is_unchanged(path: str, entry: Entry | None) -> bool:
    with contextlib.suppress(OSError):
        state = os.lstat(path)
        return entry is not None and (state.st_size, state.st_mtime_ns) == (entry.size, entry.modified_ns)
    return False


def _is_reusable(path: str, entry: Entry) -> bool:
    """The last job's ranks may have changed a kept file's bytes or its mode, through its other link."""
    return _is_unchanged(path, entry) and os.lstat(path).st_mode == stat.S_IFREG | entry.mode


def _list_root_files() -> Iterator[str]:
    """The sandbox's own root is writable, and takes the absolute paths that lead neither to a mount nor the mirror."""
    if _launch_paths.PRIVATE_ROOT not in os.environ or not os.path.exists("/proc/self/mounts"):
        return
    points = (row.split()[1] for row in pathlib.Path("/proc/self/mounts").read_bytes().splitlines())
    skipped = {os.fsdecode(point.decode("unicode_escape").encode("latin-1")) for point in points}
    skipped.add("/var/cache")  # It has no results, and fontconfig fills it for each plot.
    for folder, folders, leaves in os.walk("/"):
        folders[:] = [name for name in folders if os.path.join(folder, name) not in skipped]
        yield from (path for leaf in leaves if not os.path.islink(path := os.path.join(folder, leaf)))


class Mirror:
    def __init__(self, surroundings: Surroundings, entries: Entries) -> None:
        self.surroundings, self._entries = surroundings, entries
        self.root, self._kept = os.path.abspath("starter"), os.path.abspath("kept")
        self._root_files: set[str] = set()  # before the ranks began

    def _kept_path(self, name: str) -> str:
        return f"{self._kept}/{hashlib.sha256(json.dumps([name, self._entries[name]]).encode()).hexdigest()}"

    def reuse_kept(self) -> list[str]:
        """Returns the names that have to be sent."""
        os.makedirs(self._kept, exist_ok=True)
        unused, missing = {entry.path for entry in os.scandir(self._kept)}, []
        for name, entry in self._entries.items():
            if not _is_reusable(kept := self._kept_path(name), entry):
                missing.append(name)
                continue
            os.makedirs(os.path.dirname(f"{self.root}/{name}"), exist_ok=True)
            os.link(kept, f"{self.root}/{name}")
            unused.remove(kept)
        for path in unused:
            with contextlib.suppress(OSError):
                os.remove(path)
        return missing

    def _link_lent(self, path: str) -> None:
        """A copy of --output inside of a lent folder covers the lender's own."""
        place, outputs = pathlib.Path(self.root + path), self.surroundings.outputs
        if not os.path.lexists(place):
            place.parent.mkdir(parents=True, exist_ok=True)
            place.symlink_to(path)
        elif path not in outputs and any(is_within(output, path) for output in outputs) and os.path.isdir(path):
            for name in os.listdir(path):
                self._link_lent(f"{path}/{name}")

    def _link_mount(self, path: str, real: str) -> None:
        place = pathlib.Path(self.root + path)
        if not os.path.lexists(place) and place.parent.resolve().is_relative_to(self.root):
            place.parent.mkdir(parents=True, exist_ok=True)
            place.symlink_to(real)

    def settle(self, names: list[str], inbox: _transfer.Inbox) -> None:
        """Places the received entries, and completes the mirror."""
        around = self.surroundings
        os.umask(around.umask)  # so new files have the same modes on all hosts
        for name in names:
            inbox.place(name, self._entries[name], f"{self.root}/{name}")
            if self._entries[name].kind == FILE and self._entries[name].size >= MIN_KEPT_BYTES:
                with contextlib.suppress(OSError):  # a disk without hard links
                    os.link(f"{self.root}/{name}", self._kept_path(name))
        for folder in around.outputs:
            os.makedirs(self.root + folder, exist_ok=True)
        for folder in sorted(around.lent_folders):
            self._link_lent(folder)
        for path, real in sorted(around.mounts.items()):
            self._link_mount(path, real)
        for folder in (around.working_folder, around.path_variables["HOME"]):
            os.makedirs(self.root + folder, exist_ok=True)
        _launch_paths.link_into_root(self.root)
        self._root_files = set(_list_root_files())

    def make_replicas(self) -> dict[str, Replica]:
        """By the folders of --output. One lies inside another only if a link leads to it at the starter."""
        roots = {folder: os.path.realpath(self.root + folder) for folder in self.surroundings.outputs}
        return {folder: Replica(root, lambda path: path in roots.values()) for folder, root in roots.items()}

    def is_wiped(self) -> bool:
        """Whether the lender's owner has deleted the job's files. No path of the script leads to the mirror's root."""
        return not os.path.isdir(self.root)

    def locate(self, word: str) -> str:
        """An argument that is an absolute path leads into the mirror. It stays as it is if it does so already, since
        ranks compare their arguments and save them."""
        located = _launch_member._locate_argument(self.root, word)
        path, place = (text if text.startswith("/") else text.partition("=")[2] for text in (word, located))
        return word if os.path.realpath(path) == os.path.realpath(place) else located

    def variables(self) -> dict[str, str]:
        around = self.surroundings
        offline = {name: value for name, value in _launch_libraries.VARIABLES.items() if name.endswith("_OFFLINE")}
        paths = {name: self.locate(path) for name, path in around.path_variables.items()}
        own = {"MYCEL_RANKS_MIRROR": self.root, "MYCEL_RANKS_UNSENT": " ".join(around.unsent_variables),
               "PWD": self.locate(around.working_folder), "TMPDIR": os.environ.get("TMPDIR", "/tmp")}
        if around.mounts:  # All hosts would write the same files, each after a round trip.
            own["PYTHONDONTWRITEBYTECODE"] = "1"
        without_network = {} if around.has_network else offline | around.stand_ins | {"WANDB_MODE": "offline"}
        return without_network | paths | own | around.variables

    def find_strays(self) -> Entries:
        """The files that ranks have written outside of --output and of the libraries' caches."""
        for path in set(_list_root_files()) - self._root_files:
            os.makedirs(os.path.dirname(self.root + path), exist_ok=True)
            shutil.move(path, self.root + path)
        around, found = self.surroundings, {}
        caches = dict(around.path_variables)
        hidden = f"{self.root}{caches.pop('HOME')}/."  # such as ~/.triton
        outputs = {self.root + path for path in around.outputs}
        skipped = {self.root + path for path in [*around.outputs, *caches.values()]}

        def is_searched(path: str) -> bool:
            is_cache = path in skipped or path.rpartition("/")[0] + "/" + os.path.basename(path)[0] == hidden
            holds_script = is_within(self.root + around.working_folder, path) and path not in outputs
            return (holds_script or not is_cache) and not path.endswith("__pycache__") and os.access(path, os.X_OK)

        for folder, folders, leaves in os.walk(self.root):
            folders[:] = [name for name in folders if is_searched(f"{folder}/{name}")]
            for path in (f"{folder}/{leaf}" for leaf in leaves if not leaf.endswith(".lock")):
                name, state = os.path.relpath(path, self.root), os.lstat(path)
                if stat.S_ISREG(state.st_mode) and not _is_unchanged(path, self._entries.get(name)):
                    found[name] = _transfer.file_entry(state)
        return found
