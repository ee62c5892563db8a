"""The runner behind ./run-tests, which has checked the options: main.py quick|main|deep|full [STEP [K/N]]

steps.py has the table of steps. With STEP, all parts run, but only the suites whose names begin with it.
K/N chooses one shard of their tests.
MYCEL_CI_BEGAN, which .ci/run sets to its start in seconds since 1970, puts the queue under CI's deadline.
"""
import os
import pathlib
import signal
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[1:1] = [str(TESTS), str(TESTS / "e2e")]

import history  # noqa: E402
import released  # noqa: E402
import report  # noqa: E402
from process import LOGS, Process, Result  # noqa: E402
from schedule import Part, Schedule, Step  # noqa: E402
from shards import shard_of  # noqa: E402
from steps import STEPS  # noqa: E402

PARTS = {"quick": {Part.QUICK}, "main": {Part.MAIN}, "deep": {Part.GATE, Part.QUEUE},
         "full": {Part.MAIN, Part.GATE, Part.QUEUE, Part.FULL}}
INTERRUPTS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
POLL_S = 0.02
SILENCE_S = 20


def choose_steps(mode: str, only: str) -> list[Step]:
    parts = PARTS[mode]
    if only:
        parts = PARTS["full"] if mode == "full" or only == "long" else PARTS["main"] | PARTS["deep"]
    return [step for step in STEPS
            if step.part == Part.PREPARATION or (step.part in parts and step.name.startswith(only))]


class Run:
    def __init__(self, mode: str, only: str, shard: str) -> None:
        self.ci_began = os.environ.pop("MYCEL_CI_BEGAN", "")
        is_resumable = mode in ("deep", "full") and not only
        self.journal = history.Journal(mode, may_resume=not self.ci_began) if is_resumable else None
        self.results: list[Result] = list(self.journal.earlier) if self.journal else []
        if self.results:
            print(f"Going on after {len(self.results)} tests. To begin anew, delete {self.journal.path}.")
        self.done = {result.name for result in self.results}
        self.shard, self.shard_count = map(int, shard.split("/"))
        edits = history.recent_edits(released.RELEASES[released.LAST])
        self.schedule = Schedule(choose_steps(mode, only), len(os.sched_getaffinity(0)), history.commit(), edits,
                                 self.is_chosen)
        self.processes: list[Process] = []
        self.interrupt = 0

    def is_chosen(self, test: Step) -> bool:
        return test.name not in self.done and shard_of(test, self.shard_count) == self.shard

    def note_interrupt(self, number: int, _: object) -> None:
        self.interrupt = number

    def begin_steps(self) -> None:
        ci_seconds = time.time() - float(self.ci_began) if self.ci_began else None
        while step := self.schedule.begin_next(ci_seconds):
            self.processes.append(Process(step))

    def await_process(self) -> Process | None:
        """The next that ends, or None after an interrupt."""
        printed = time.monotonic()
        while not self.interrupt:
            for process in self.processes:
                if process.has_ended():
                    return process
            time.sleep(POLL_S)
            if time.monotonic() - printed > SILENCE_S:
                printed = time.monotonic()
                running = (f"{process.step.name} ({printed - process.began:.0f} s)" for process in self.processes)
                report.print_list("     running", running)
        return None

    def record(self, process: Process) -> None:
        self.processes.remove(process)
        result = process.result()
        if self.schedule.is_test(process.step):
            self.results.append(result)
            if self.journal:
                self.journal.add(result)
        elif result.failed:
            self.results.append(result)
        report.print_result(result)
        self.schedule.end(process.step, has_passed=not result.failed, seconds=result.seconds)

    def run_steps(self) -> None:
        try:
            self.begin_steps()
            while self.processes and (process := self.await_process()):
                self.record(process)
                self.begin_steps()
        finally:
            for process in self.processes:
                process.stop()
            for process in self.processes:
                while not process.has_ended():
                    time.sleep(POLL_S)

    def finish(self) -> int:
        if self.interrupt:
            advice = " The same command goes on from here, unless you change a file." if self.journal else ""
            print(f"\nInterrupted after {len(self.results)} tests.{advice}")
            return 128 + self.interrupt
        left_out = self.schedule.left_out()
        is_blocked = self.schedule.has_failed_need()
        assert not left_out or is_blocked or self.ci_began, f"{left_out[0].name} never began"
        if self.journal and not left_out:
            self.journal.path.unlink()
        report.print_left_out(left_out)
        report.print_shares(self.schedule.used_seconds)
        reason = "a step that they need has failed" if is_blocked else "CI's time is over; --deep runs them"
        return 0 if report.summarize(self.results, left_out, reason) else 1


def main(mode: str, only: str = "", shard: str = "1/1") -> int:
    sys.stdout.reconfigure(line_buffering=True, errors="replace")
    LOGS.mkdir(parents=True, exist_ok=True)
    run = Run(mode, only, shard)
    for number in INTERRUPTS:
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup stays in force
            signal.signal(number, run.note_interrupt)
    run.run_steps()
    return run.finish()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
