"""The clone's state, as git gives it, and the journal by which an interrupted run goes on."""
import contextlib
import dataclasses
import hashlib
import json
import math
import os
import pathlib
import subprocess

from process import LOGS, Result

RECENT_S = 24 * 3600  # before the last commit


def git(*words: str) -> str:
    """Its output, which is empty where it fails, as in an archive of the sources."""
    with contextlib.suppress(OSError, subprocess.CalledProcessError):
        return os.fsdecode(subprocess.run(["git", *words], capture_output=True, check=True).stdout)
    return ""


def commit() -> str:
    return git("rev-parse", "HEAD").strip()


def recent_edits(last_release: str) -> dict[str, float]:
    """The times of the recent edits below tests/ that are newer than the release. Uncommitted ones are the newest."""
    since = int(git("log", "-1", "--format=%ct") or RECENT_S) - RECENT_S
    log = git("log", "--reverse", f"--max-age={since}", "--format=%x00%ct", "--name-only", "-M100%",
              "--diff-filter=AM", "--ignore-missing", "HEAD", f"^{last_release}", "--", "tests")
    edits: dict[str, float] = {}
    for entry in log.split("\0")[1:]:
        time, *paths = filter(None, entry.splitlines())
        edits |= dict.fromkeys(paths, float(time))
    uncommitted = git("diff", "--name-only", "HEAD", "--", "tests")
    uncommitted += git("ls-files", "-o", "--exclude-standard", "tests")
    return edits | dict.fromkeys(uncommitted.splitlines(), math.inf)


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

    def __init__(self, name: str, may_resume: bool) -> None:
        self.path, tree = LOGS / f"{name}.journal", tree_hash()
        lines = self.path.read_text().split("\n")[:-1] if may_resume and self.path.exists() else []
        if lines[:1] != [tree]:
            lines = [tree]
        self.earlier = [Result(**json.loads(line)) for line in lines[1:]]
        self.path.write_text("".join(f"{line}\n" for line in lines))  # without a last line that a crash has cut

    def add(self, result: Result) -> None:
        with self.path.open("a") as file:
            print(json.dumps(dataclasses.asdict(result)), file=file)
