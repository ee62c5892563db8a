"""The history of a project's shells. The starter keeps it in its peer's home, and each host gets a copy.

    the attempt --stream_open, with the history--> an agent, whose shells append to its copy
                <--history, with the new lines---  after each session
"""
import contextlib
import hashlib
import os
import pathlib
import re

FOLDER = "shell-history"  # as in client/secret_files.c
MAX_BYTES = 256 << 10  # of a project's latest lines
MAX_PROJECTS = 200
# zsh's file has an escape in place of each of its special bytes, which also occur in UTF-8.
ZSH_META, ZSH_FLIP = 0x83, 0x20
ZSH_SPECIAL, ZSH_ESCAPED = re.compile(rb"[\0\x83-\xa2]"), re.compile(rb"\x83(.)", re.DOTALL)


def _keep_latest(lines: bytes) -> bytes:
    return lines if len(lines) <= MAX_BYTES else lines[-MAX_BYTES:].partition(b"\n")[2]


class History:
    """The starter's file. A failure to read or write it only loses history."""

    def __init__(self, home: str, project: str) -> None:
        self._folder = pathlib.Path(home, FOLDER)
        self._path = self._folder / hashlib.sha256(os.fsencode(f"{os.geteuid()} {project}")).hexdigest()[:32]

    def _is_own(self) -> bool:
        """Root may use another user's home, who mustn't read root's commands."""
        return self._folder.parent.stat().st_uid == os.geteuid()

    def read(self) -> bytes:
        with contextlib.suppress(OSError):
            if self._is_own():
                return _keep_latest(self._path.read_bytes())
        return b""

    def append(self, lines: bytes) -> None:
        with contextlib.suppress(OSError):
            if not self._is_own():
                return
            self._folder.mkdir(mode=0o700, exist_ok=True)
            with self._path.open("ab") as file:
                file.write(_keep_latest(lines))
            if self._path.stat().st_size > 2 * MAX_BYTES:
                self._path.write_bytes(self.read())
            for path in sorted(self._folder.iterdir(), key=os.path.getmtime)[:-MAX_PROJECTS]:
                path.unlink()


class HistoryCopy:
    """A host's file for one kind of shell."""

    def __init__(self, path: str, lines: bytes, is_for_zsh: bool = False) -> None:
        self.path, self._known, self._is_for_zsh = path, lines, is_for_zsh
        if is_for_zsh:
            lines = ZSH_SPECIAL.sub(lambda found: bytes([ZSH_META, found[0][0] ^ ZSH_FLIP]), lines)
        pathlib.Path(path).write_bytes(lines)

    def take_new(self) -> bytes:
        """Returns the lines that shells have added since the last call, even if one has rewritten the file."""
        known = self._known
        with contextlib.suppress(OSError):
            self._known = pathlib.Path(self.path).read_bytes()
            if self._is_for_zsh:
                self._known = ZSH_ESCAPED.sub(lambda found: bytes([found[1][0] ^ ZSH_FLIP]), self._known)
        if self._known.startswith(known):
            return _keep_latest(self._known[len(known):])
        old = set(known.splitlines(keepends=True))
        return _keep_latest(b"".join(line for line in self._known.splitlines(keepends=True) if line not in old))
