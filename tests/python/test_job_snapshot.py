"""The files that a submission freezes or notes, by "Frozen code" in docs/files.md."""
import os
import subprocess

import pytest
from files import write
from job_flags import parse_job

from mycel import Error, LimitReached
from mycel._ranks import _edits, _snapshot


def git(*words):
    return subprocess.check_output(["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *words], text=True)


def commit():
    git("init", "-q")
    git("add", ".")
    git("commit", "-qm", "all")
    return git("rev-parse", "HEAD").strip()


@pytest.fixture
def submit(tmp_path):
    def submit_job(*words):
        options = parse_job([*words] if "--" in words else [*words, "--", "true"])
        record = tmp_path / "job-logs" / os.urandom(8).hex()
        record.mkdir(parents=True)
        options.record = options.snapshot = str(record)
        options.facts = _edits.note_submission(options)
        options.noted = None  # as in a later process
        return options
    return submit_job


def frozen(options):
    return {file.path for file in _snapshot.load(options.snapshot).files if file.kind == _snapshot.FROZEN}


def test_tracked_files_and_other_scripts_are_frozen(submit, tmp_path):
    odd = os.fsdecode(b"odd \xff\n.yaml")
    for name in ("a.yaml", "twin.yaml", odd, ".env", "keys/token", ".aws/setup.sh", "__pycache__/a.pyc"):
        write(name, "same")
    write("limit.bin", "x" * (1 << 20))
    write("large.bin", "x" * ((1 << 20) + 1))
    os.symlink("a.yaml", "link")
    commit()
    for name in ("new.py", "deep/er/run.sh", "notes.txt", "env/pyvenv.cfg", "env/a.py", "c/conda-meta/a", "c/a.py"):
        write(name, "same")
    first, second = submit("--freeze"), submit("--freeze")
    assert frozen(first) == frozen(second)
    assert frozen(first) == {"a.yaml", "twin.yaml", odd, "limit.bin", "link", "new.py", "deep/er/run.sh"}
    assert sorted(path.stat().st_size for path in (tmp_path / "job-logs/copies").iterdir()) == [0, 4, 6, 1 << 20]


def test_a_damaged_copy_is_replaced(submit, tmp_path):
    write("a.py", "right")
    submit("--freeze")
    copy, = (path for path in (tmp_path / "job-logs/copies").iterdir() if path.name != "lock")
    copy.write_text("wrong")
    submit("--freeze")
    assert copy.read_text() == "right"


def test_the_row_has_the_commit_and_whether_files_differ(submit):
    assert submit().facts == {"commit": None, "dirty": None, "frozen": False}
    write(".gitignore", "ignored.py")
    head = commit()
    write("ignored.py")
    write("result.csv")
    assert submit().facts == {"commit": head, "dirty": False, "frozen": False}
    write("new.py")
    assert submit().facts["dirty"]
    os.remove("new.py")
    write(".gitignore", "ignored.py\nmore")
    assert submit("--freeze").facts == {"commit": head, "dirty": True, "frozen": True}


@pytest.mark.parametrize(("module", "limit"), [(_snapshot, "MAX_FILES"), (_snapshot, "MAX_BYTES"),
                                               (_edits, "MAX_WALKED_TO_FREEZE")])
def test_limits_refuse_before_any_copy(submit, tmp_path, monkeypatch, module, limit):
    write("a.py", "a")
    write("b.py", "b")
    monkeypatch.setattr(module, limit, 1)
    with pytest.raises(LimitReached, match="--no-freeze"):
        submit("--freeze")
    assert [path.name for path in tmp_path.glob("job-logs/*/*")] in ([], ["lock"])
    monkeypatch.setattr(module, limit, 2)
    assert frozen(submit("--freeze")) == {"a.py", "b.py"}


def test_freezing_needs_a_readable_repository_a_record_and_a_project(submit, project):
    write(".git/HEAD", "damaged")
    with pytest.raises(Error, match=r"not a git repository.*--no-freeze"):
        submit("--freeze")
    assert submit().facts["commit"] is None
    with pytest.raises(Error, match=r"record.*--no-freeze"):
        _edits.note_submission(parse_job(["--freeze", "--", "true"]))
    os.chdir(project.parent)
    with pytest.raises(Error, match=r"home.*--no-freeze"):
        submit("--freeze")


def test_a_start_names_the_live_files_that_have_changed(submit, project):
    outside = write(project.parent / "outside.yaml", "1")
    for name in ("module.py", "touched.py", "named.yaml", "other.yaml"):
        write(name, "1")
    command = "--", "true", "named.yaml", str(outside)
    live, kept = submit(*command), submit("--freeze", *command)
    assert _edits.note_start(live) == ""
    for name in ("module.py", "named.yaml", "other.yaml", outside):
        write(name, "2")
    os.utime("touched.py", (1, 1))
    assert _edits.note_start(live).startswith(f"warning: named.yaml, {outside}, module.py have changed")
    assert _edits.note_start(kept).startswith(f"warning: named.yaml, {outside} have changed")


def test_a_shells_operators_end_a_files_name(submit, project):
    for name in "abc":
        write(f"{name}.yaml", "rate: 1")
    options = submit("--", "sh", "-c", "cat a.yaml; cat <b.yaml&&cat c.yaml|wc")
    assert [file.path for file in _snapshot.load(options.snapshot).files] == ["a.yaml", "b.yaml", "c.yaml"]


def test_a_frozen_successor_names_the_copies_that_are_outdated(submit, project):
    for name in ("stats.json", "touched.json", "thawed.json"):
        write(name, "old")
    commit()
    alone, successor = submit("--freeze"), submit("--freeze")
    successor.after = ["12345678"]
    assert not _edits.name_outdated_copies(successor)
    write("stats.json", "newer")
    write("thawed.json", "newer")
    os.utime("touched.json", (1, 1))
    write(f"{successor.snapshot}/thawed", "Fthawed.json\0")
    assert "reads stats.json as at its submission" in _edits.name_outdated_copies(successor)
    assert not _edits.name_outdated_copies(alone)


def test_a_frozen_job_doesnt_follow_its_project_to_live_code(submit, project):
    options = submit("--freeze")
    project.rename(project.with_name("moved"))
    with pytest.raises(Error, match="has moved or gone"):
        _edits.enter_working_folder(options.snapshot)


def test_files_beyond_the_hashed_ones_are_compared_by_their_times(submit, monkeypatch):
    monkeypatch.setattr(_snapshot, "MAX_HASHED_FILES", 0)
    write("a.py", "1")
    options = submit()
    assert _edits.note_start(options) == ""
    os.utime("a.py", (1, 1))
    assert "a.py has changed" in _edits.note_start(options)
