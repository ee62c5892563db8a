"""A job's code at its submission. A frozen job keeps it, and any other names later edits at each start.

The code is the project's (_project.py). The small text files that the command line or --send names are compared, too.
"""
import contextlib
import itertools
import os
import pathlib
import shlex
from collections.abc import Iterator

from mycel._base._errors import Error, LimitReached, Refused
from mycel._ranks import _environment, _git_state, _project, _snapshot
from mycel._ranks._arguments import Options
from mycel._ranks._console import plain
from mycel._ranks._paths import shorten
from mycel._ranks._snapshot import REMEDY, Snapshot
from mycel._ranks._wording import MAX_NAMED, list_some

CHANGED = "changed"  # in a record, as in tools/job/snapshot.c
WORKING_FOLDER = "folder"  # beside a frozen job's manifest
THAWED = "thawed"  # beside a manifest, as in node/job/mount/snapshot.h
MAX_NAMED_FILES = 100
MAX_VISITED = 1000  # files of a sent folder, which may be a data set
MAX_WALKED, MAX_WALKED_TO_FREEZE = 20_000, 2_000_000  # names in the project
SUFFIXES = (".py", ".sh", ".yaml", ".yml", ".json", ".toml", ".ini", ".cfg", ".conf", ".gin")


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
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    with contextlib.suppress(ValueError):
        for path in _find_named(list(lexer)):
            if path.endswith(SUFFIXES):
                yield path


def _walk_files(top: str) -> Iterator[str]:
    for folder, _, names in os.walk(top):
        for name in names:
            yield os.path.join(folder, name)


def _find_paths(options: Options) -> Iterator[str]:
    """Yields the paths that the command line or --send names. They needn't exist."""
    words = [options.script, *options.arguments]
    if options.module:
        words.insert(0, "-m")
    yield from _find_named(words)
    for before, word in itertools.pairwise(["", *words]):
        if before == "-c":
            yield from _find_in_shell(word)
        elif word.endswith(".sh"):
            yield from _find_in_shell(os.fsdecode(_snapshot.read_small(word) or b""))
    for sent in map(os.path.expanduser, [*options.send, *options.prefetched]):
        yield sent
        for path in itertools.islice(_walk_files(sent), MAX_VISITED):
            if path.endswith(SUFFIXES):
                yield path


def _list_named(options: Options, project: str) -> list[str]:
    """Returns the named text files, with their paths as a manifest has them."""
    named: dict[str, None] = {}
    for path in map(os.path.abspath, _find_paths(options)):
        if len(named) == MAX_NAMED_FILES:
            break
        content = _snapshot.read_small(path)
        if content is not None and b"\0" not in content:
            named[path.removeprefix(f"{project}/") if project else path] = None
    return list(named)


def _find_code(project: str, must_be_complete: bool) -> tuple[list[str], dict[str, object]]:
    """Returns the paths of the project's code and settings, and the facts about its commit."""
    walk = _project.Walk(project, MAX_WALKED_TO_FREEZE if must_be_complete else MAX_WALKED)
    with contextlib.closing(_project.Repository(project)) as repository:
        scripts = list(walk.find_scripts())
        if must_be_complete and not walk.is_complete:
            (largest, _), = walk.names.most_common(1)
            raise LimitReached(f"the project has more than {MAX_WALKED_TO_FREEZE:,} names, most of them in "
                               f"{plain(largest)}. Move that data out, and --mount it; or {REMEDY}")
        tracked = []
        try:
            tracked = repository.list_tracked()
        except _project.GitFailed as error:
            if must_be_complete:
                raise Refused(f"the tracked files can't be frozen ({plain(error)}); {REMEDY}") from None
        return list(dict.fromkeys(scripts + tracked)), repository.describe(set(scripts).difference(tracked))


def _freeze(options: Options, project: str, code: list[str], named: list[str]) -> None:
    """Saves a snapshot with copies. Its live files are the named ones, and the scripts that can't be frozen."""
    with _snapshot.Copies(options.snapshot, project) as copies:
        files = copies.freeze(code)
        frozen = {file.path for file in files}
        live = [path for path in dict.fromkeys(named + code) if path not in frozen]
        live = [path for path in live
                if os.path.realpath(os.path.join(project, path)).removeprefix(f"{project}/") not in frozen]
        pathlib.Path(options.snapshot, WORKING_FOLDER).write_bytes(os.getcwdb())
        _snapshot.save(options.snapshot, Snapshot(project, files + _snapshot.note_live(project, live)))
    _git_state.save(options.snapshot, options.git.repository)


def note_submission(options: Options) -> dict[str, object]:
    """Writes the manifest into `options.snapshot`, and returns fields for the job's row.

    A job that isn't frozen does without a record, or room in it: `options.noted` then has its snapshot.
    Raises an Error that names --no-freeze.
    """
    project = _environment.find_project()
    project = project and os.path.realpath(project)
    if options.freeze and not options.snapshot:
        raise Refused(f"frozen code needs a record of the job; {REMEDY}")
    if options.freeze and not project:
        raise Refused(f"your home and the system's folders can't be frozen. Start in a project's folder, or {REMEDY}")
    code: list[str] = []
    facts: dict[str, object] = {"commit": None, "dirty": None}
    if project:
        code, facts = _find_code(project, must_be_complete=options.freeze)
    named = _list_named(options, project)
    if options.freeze:
        try:
            _freeze(options, project, code, named)
        except OSError as error:
            raise Error(f"the code can't be frozen in {options.snapshot}: {error.strerror}; {REMEDY}") from None
    else:
        options.noted = Snapshot(project, _snapshot.note_live(project, list(dict.fromkeys(named + code))))
        if options.snapshot:
            with contextlib.suppress(OSError):
                _snapshot.save(options.snapshot, options.noted)
    if options.snapshot:
        pathlib.Path(options.snapshot, THAWED).unlink(missing_ok=True)  # A resumed sweep has taken new code.
    return facts | {"frozen": options.freeze}


def enter_working_folder(snapshot_folder: str) -> None:
    """Returns a frozen job to the path of its submission. Call it in each later process, before the options are parsed.

    A renamed working folder would have live code, and a switch of branches may have removed it.
    """
    try:
        path = os.fsdecode(pathlib.Path(snapshot_folder, WORKING_FOLDER).read_bytes())
    except FileNotFoundError:
        return  # The job isn't frozen.
    snapshot = _snapshot.load(snapshot_folder)
    if not snapshot:
        raise Error(f"the manifest of the job's frozen code in {snapshot_folder} is damaged")
    if not os.path.isdir(snapshot.project) or os.path.realpath(path) != path:
        raise Error(f"the job's code was frozen in {plain(path)}, which has moved or gone. Submit the job again")
    os.makedirs(path, exist_ok=True)
    os.chdir(path)


def _record_changes(record: str, paths: list[str]) -> None:
    """Adds the paths that no earlier start has recorded."""
    with contextlib.suppress(OSError), open(f"{record}/{CHANGED}", "a+b") as file:
        file.seek(0)
        known = set(file.read().split(b"\0"))
        file.write(b"".join(path + b"\0" for path in map(os.fsencode, paths) if path not in known))


def note_start(options: Options) -> str:
    """Records the live files that have changed since the submission. Returns a warning that names them, or nothing."""
    snapshot = options.noted or (options.snapshot and _snapshot.load(options.snapshot))
    if not snapshot:
        return ""
    changed = [file for file in snapshot.files
               if file.kind != _snapshot.FROZEN and _snapshot.has_changed(snapshot, file)]
    if not changed:
        return ""
    names = list_some([plain(shorten(snapshot.locate(file))) for file in changed])
    verb = "has" if len(changed) == 1 else "have"
    warning = f"warning: {names} {verb} changed since the job was submitted, and it starts with these edits"
    if not options.record:
        return warning
    _record_changes(options.record, [file.path for file in changed])
    if len(changed) > MAX_NAMED:
        warning += f". 'mycel job ls {options.shown_id}' names them all"
    return warning


def name_outdated_copies(options: Options) -> str:
    """Returns a warning if a frozen job has waited for another, whose results may be among its frozen files."""
    snapshot = _snapshot.load(options.snapshot) if options.freeze and options.after else None
    if not snapshot:
        return ""
    thawed = set()
    with contextlib.suppress(OSError):
        thawed = {text[1:] for text in os.fsdecode(pathlib.Path(options.snapshot, THAWED).read_bytes()).split("\0")}
    outdated = [plain(shorten(snapshot.locate(file))) for file in snapshot.files
                if file.kind == _snapshot.FROZEN and file.path not in thawed and _snapshot.has_changed(snapshot, file)]
    if not outdated:
        return ""
    return (f"warning: the job reads {list_some(outdated)} as at its submission, and not as changed since. For results "
            "of the job that it has waited for, submit it with --no-freeze, or keep them out of Git")
