"""The process of one step: its start, its time limit, and its result."""
import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import time

import skips
from schedule import Lane, Step

LOGS = pathlib.Path(".cache/tests")
SKIPPED = 77
GRACE_S = 20  # After SIGTERM, a case has this long to stop its peers.
FAILURE = re.compile(r"^\[  FAILED  \] ([a-z0-9_]+)$|^FAIL (.*)", re.M)
NOTE = re.compile(r"^FOR THE SUMMARY: (.*)", re.M)


@dataclasses.dataclass
class Result:
    name: str
    seconds: float
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    causes: list[str] = dataclasses.field(default_factory=list)
    skips: list[str] = dataclasses.field(default_factory=list)
    notes: list[str] = dataclasses.field(default_factory=list)

    def fail(self, cause: str) -> None:
        self.failed = max(self.failed, 1)
        self.causes.append(cause)


def log_of(name: str) -> pathlib.Path:
    return LOGS / f"{name}.out"


class Process:
    """A running step. It has a process group, so that its children end with it."""

    def __init__(self, step: Step) -> None:
        self.step, self.log = step, log_of(step.name)
        self.began = time.monotonic()
        self.stopped_at: float | None = None
        for stale in self._counts():
            stale.unlink()
        self.log.parent.mkdir(parents=True, exist_ok=True)
        priority = ("nice", "-n", "19") if step.lane == Lane.CORE else ()
        with self.log.open("wb") as log:
            self.child = subprocess.Popen([*priority, "bash", "-c", step.command], stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, preexec_fn=os.setpgrp)

    def _counts(self) -> list[pathlib.Path]:
        return sorted(LOGS.glob(f"{self.step.counts}.count")) if self.step.counts else []

    def _signal(self, number: int) -> bool:
        """Returns whether a process of the group is left."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.child.pid, number)
            return True
        return False

    def stop(self) -> None:
        if self.stopped_at is None:
            self.stopped_at = time.monotonic()
            self._signal(signal.SIGTERM)

    def has_ended(self) -> bool:
        """Also stops a step that has reached its limit."""
        has_exited = self.child.poll() is not None
        if not has_exited and time.monotonic() - self.began > 60 * self.step.limit_minutes:
            self.stop()
        if self.stopped_at is None:
            return has_exited
        if time.monotonic() - self.stopped_at < GRACE_S:
            return has_exited and not self._signal(0)
        self._signal(signal.SIGKILL)
        return True

    def result(self) -> Result:
        result = Result(self.step.name, time.monotonic() - self.began)
        logs = [file.with_suffix(".log") for file in self._counts()] or [self.log]
        result.skips = sorted({skip for log in logs if log.exists() for skip in skips.skips_in(log)})
        result.notes = NOTE.findall(self.log.read_text(errors="replace"))
        status = self.child.returncode
        if self.stopped_at is not None:
            result.fail(f"it didn't end within its limit of {self.step.limit_minutes:g} minutes")
        elif self.step.counts:
            self._add_counts(result)
        elif status == 0:
            result.passed = 1
        elif status == SKIPPED and result.skips:
            result.skipped, status = 1, 0
        if status and not result.causes:
            result.fail(f"exit status {status}")
        for skip in result.skips:
            if not skips.is_allowed(self.step.suite, skip):
                result.fail(f"a skip that tests/skips.txt doesn't allow here: {skip}")
        return result

    def _add_counts(self, result: Result) -> None:
        if not self._counts():
            result.fail(f"it ended with exit status {self.child.returncode} before it counted its tests")
        for file in self._counts():
            passed, failed, skipped = map(int, file.read_text().split() or (0, 1, 0))  # A full disk leaves it empty.
            result.passed += passed
            result.failed += failed
            result.skipped += skipped
            if failed:
                log = file.with_suffix(".log").read_text(errors="replace")
                result.causes += sorted({"".join(found) for found in FAILURE.findall(log)})
