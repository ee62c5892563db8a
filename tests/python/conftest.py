"""Unit tests of the Python package: .venv/bin/pytest tests/python. They need libmycel, but no peer and no PyTorch."""
import os
import pathlib
from unittest import mock

import pytest


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    """Each test works in ~/project of an empty home, without the variables of whoever runs it."""
    folder = tmp_path / "home/project"
    folder.mkdir(parents=True)
    monkeypatch.chdir(folder)
    with mock.patch.dict(os.environ, {"HOME": str(folder.parent), "PATH": os.defpath}, clear=True):
        yield folder


def pytest_addoption(parser):
    parser.addoption("--counts", type=pathlib.Path, metavar="STEM", help="write STEM.count and STEM.log for run-tests")


def pytest_terminal_summary(terminalreporter, config):
    stem = config.getoption("counts")
    if not stem:
        return
    passed, failed, errors, skipped = (terminalreporter.stats.get(outcome, [])
                                       for outcome in ("passed", "failed", "error", "skipped"))
    stem.with_suffix(".count").write_text(f"{len(passed)} {len(failed + errors)} {len(skipped)}\n")
    lines = [f"FAIL {test.nodeid}\n" for test in failed + errors] + [f"SKIPPED: {test.nodeid}\n" for test in skipped]
    stem.with_suffix(".log").write_text("".join(lines))
