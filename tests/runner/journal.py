"""The journal by which an interrupted run goes on."""
import contextlib
import dataclasses
import hashlib
import json
import os
import pathlib
import subprocess

from process import LOGS, Result


def git(*words: str) -> str:
    """Its output, which is empty where it fails, as in an archive of the sources."""
    with contextlib.suppress(OSError, subprocess.CalledProcessError):
        return os.fsdecode(subprocess.run(["git", *words], capture_output=True, check=True).stdout)
    return ""


def tree_hash() -> str:
    """A hash of the files that git doesn't ignore, whether or not they are committed. Without git, no two are equal."""
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    digest = hashlib.blake2b(b"" if names else os.urandom(16))
    for path in sorted(map(pathlib.Path, names.split("\0"))):
        if path.is_file():
            content = path.read_bytes()
            digest.update(os.fsencode(f"{path}\0{os.access(path, os.X_OK)} {len(content)}\0") + content)
    return digest.hexdigest()


class Journal:
    """The tree's hash on a line, and a line for each finished test. A run that leaves nothing out deletes it."""

    def __init__(self, name: str) -> None:
        self.path, tree = LOGS / f"{name}.journal", tree_hash()
        lines = self.path.read_text().split("\n")[:-1] if self.path.exists() else []
        if lines[:1] != [tree]:
            lines = [tree]
        self.earlier = [Result(**json.loads(line)) for line in lines[1:]]
        self.path.write_text("".join(f"{line}\n" for line in lines))  # without a last line that a crash has cut

    def add(self, result: Result) -> None:
        with self.path.open("a") as file:
            print(json.dumps(dataclasses.asdict(result)), file=file)
