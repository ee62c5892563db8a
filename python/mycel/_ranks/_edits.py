"""Fingerprints of a job's script and settings, by which each start names those that have changed since its submission.

They cover the small text files that the command line or --send names, and the scripts and settings in sent folders.
"""
import contextlib
import hashlib
import itertools
import json
import os
import shlex
from collections.abc import Iterator

from mycel._ranks._arguments import Options
from mycel._ranks._console import plain
from mycel._ranks._paths import shorten
from mycel._ranks._wording import list_some

SUBMITTED = "MYCEL_JOB_FINGERPRINTS"  # with the command's process ID, since a job inside of a job inherits it
MAX_FILES, MAX_FILE_BYTES = 100, 1 << 20
MAX_VISITED = 1000  # files of a sent folder, which may be a data set
SUFFIXES = (".py", ".sh", ".yaml", ".yml", ".json", ".toml", ".ini", ".cfg", ".conf", ".gin")


def _read_text(path: str) -> bytes | None:
    """Returns the content of a small text file, and None for any other path."""
    with contextlib.suppress(OSError, ValueError):
        if os.path.isfile(path) and os.path.getsize(path) <= MAX_FILE_BYTES:
            with open(path, "rb") as file:
                text = file.read(MAX_FILE_BYTES)
            if b"\0" not in text:
                return text
    return None


def _fingerprint(path: str) -> str:
    text = _read_text(path)
    if text is None:
        return ""
    return hashlib.blake2b(text, digest_size=8).hexdigest()


def _find_named(words: list[str]) -> Iterator[str]:
    """Yields each path that a command line may mean: a word, a flag's value, or the file of a module after -m."""
    for before, word in itertools.pairwise(["", *words]):
        yield word
        yield word.rpartition("=")[2]
        if before == "-m":
            yield word.replace(".", "/") + ".py"
            yield word.replace(".", "/") + "/__main__.py"


def _find_in_shell(line: str) -> Iterator[str]:
    """The scripts and settings that a shell's text names. Its other files may be the job's results."""
    with contextlib.suppress(ValueError):
        for path in _find_named(shlex.split(line, comments=True)):
            if path.endswith(SUFFIXES):
                yield path


def _walk_files(top: str) -> Iterator[str]:
    for folder, _, names in os.walk(top):
        for name in names:
            yield os.path.join(folder, name)


def _find_paths(options: Options) -> Iterator[str]:
    """Yields the candidates for a fingerprint. They needn't exist."""
    words = [options.script, *options.arguments]
    if options.module:
        words.insert(0, "-m")
    yield from _find_named(words)
    for before, word in itertools.pairwise(["", *words]):
        if before == "-c":
            yield from _find_in_shell(word)
        elif word.endswith(".sh"):
            yield from _find_in_shell(os.fsdecode(_read_text(word) or b""))
    for sent in map(os.path.expanduser, [*options.send, *options.prefetched]):
        yield sent
        for path in itertools.islice(_walk_files(sent), MAX_VISITED):
            if path.endswith(SUFFIXES):
                yield path


def note_submission(options: Options) -> None:
    """Takes the fingerprints. A command that starts again after its wait keeps the first ones."""
    if os.environ.get(SUBMITTED, "").startswith(f"{os.getpid()} "):
        return
    fingerprints: dict[str, str] = {}
    for path in map(os.path.abspath, _find_paths(options)):
        if len(fingerprints) == MAX_FILES:
            break
        fingerprint = _fingerprint(path)
        if fingerprint:
            fingerprints[path] = fingerprint
    os.environ[SUBMITTED] = f"{os.getpid()} {json.dumps(fingerprints)}"


def describe() -> str:
    """Returns a warning that names the changed files, or an empty text."""
    submitted = json.loads(os.environ[SUBMITTED].partition(" ")[2])
    changed = [plain(shorten(path)) for path, fingerprint in submitted.items() if _fingerprint(path) != fingerprint]
    if not changed:
        return ""
    names = list_some(changed)
    verb = "has" if len(changed) == 1 else "have"
    return f"warning: {names} {verb} changed since the job was submitted, and it starts with these edits"
