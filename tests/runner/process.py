"""The process of one step: its start, its time limit, and its result."""
import contextlib
import ctypes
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
PR_SET_CHILD_SUBREAPER = 36
LIBC = ctypes.CDLL(None)
# The outer shell stays, and waits for the orphans that it adopts. The kernel then adds their processor time to its own.
SHELL = "bash", "-c", 'bash -c "$0"; exit'
FAILURE = re.compile(r"^\[  FAILED  \] ([a-z0-9_]+)$|^FAIL (.*)", re.M)
NOTE = re.compile(r"^FOR THE SUMMARY: (.*)", re.M)


@dataclasses.dataclass
class Result:
    name: str
    seconds: float
    processor_seconds: float = 0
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


def become_leader() -> None:
    """Gives a new process its own group, and lets it adopt its orphaned descendants, such as detached peers."""
    os.setpgrp()
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


class Process:
    """A running step. It has a process group, so that its children end with it."""

    def __init__(self, step: Step) -> None:
        self.step, self.log = step, log_of(step.name)
        self.began = time.monotonic()
        self.stopped_at: float | None = None
        self.processor_seconds = 0.0
        for stale in self._counts():
            stale.unlink()
        self.log.parent.mkdir(parents=True, exist_ok=True)
        priority = ("nice", "-n", "19") if step.lane == Lane.CORE else ()
        with self.log.open("wb") as log:
            self.child = subprocess.Popen([*priority, *SHELL, step.command], stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, preexec_fn=become_leader)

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

    def _has_exited(self) -> bool:
        if self.child.returncode is None:
            pid, status, usage = os.wait4(self.child.pid, os.WNOHANG)  # Popen.poll would drop the usage.
            if pid:
                self.child.returncode = os.waitstatus_to_exitcode(status)
                self.processor_seconds = usage.ru_utime + usage.ru_stime
        return self.child.returncode is not None

    def has_ended(self) -> bool:
        """Also stops a step that has reached its limit."""
        has_exited = self._has_exited()
        if not has_exited and time.monotonic() - self.began > 60 * self.step.limit_minutes:
            self.stop()
        if self.stopped_at is None:
            return has_exited
        if time.monotonic() - self.stopped_at < GRACE_S:
            return has_exited and not self._signal(0)
        self._signal(signal.SIGKILL)
        return True

    def result(self) -> Result:
        result = Result(self.step.name, time.monotonic() - self.began, self.processor_seconds)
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
