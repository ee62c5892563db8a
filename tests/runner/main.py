"""The runner behind ./run-tests, which has checked the options: main.py MODE [STEP [K/N]]

steps.py has the table of steps, and PARTS below has the modes. With STEP, only the suites whose names begin with it
run. K/N chooses one shard of the tests.
"""
import dataclasses
import os
import pathlib
import signal
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[1:1] = [str(TESTS), str(TESTS / "e2e")]

import report  # noqa: E402
from journal import Journal  # noqa: E402
from process import LOGS, Process, Result  # noqa: E402
from schedule import Part, Schedule, Step  # noqa: E402
from shards import shard_of  # noqa: E402
from steps import STEPS  # noqa: E402

PARTS = {"quick": {Part.QUICK}, "main": {Part.MAIN}, "gate": {Part.MAIN, Part.GATE}, "deep": {Part.DEEP},
         "full": {Part.MAIN, Part.GATE, Part.DEEP, Part.FULL}}
INTERRUPTS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
POLL_S = 0.02
SILENCE_S = 20


def choose_steps(mode: str, only: str) -> list[Step]:
    parts = PARTS[mode]
    if only == "long":
        parts = PARTS["full"]
    elif only and mode == "main":
        parts = PARTS["gate"] | PARTS["deep"]
    return [step for step in STEPS
            if step.part == Part.PREPARATION or (step.part in parts and step.name.startswith(only))]


class Run:
    def __init__(self, mode: str, only: str, shard: str) -> None:
        is_resumable = mode in ("deep", "full") and not only and shard == "1/1"
        self.journal = Journal(mode) if is_resumable else None
        self.results: list[Result] = list(self.journal.earlier) if self.journal else []
        if self.results:
            print(f"Going on after {len(self.results)} tests. To begin anew, delete {self.journal.path}.")
        self.done = {result.name for result in self.results}
        self.shard, self.shard_count = map(int, shard.split("/"))
        self.schedule = Schedule(choose_steps(mode, only), len(os.sched_getaffinity(0)), self.is_chosen)
        self.began = time.monotonic()
        self.preparations: list[Result] = []  # They have passed, and count only with their times.
        self.processes: list[Process] = []
        self.interrupt = 0

    def is_chosen(self, test: Step) -> bool:
        return test.name not in self.done and shard_of(test, self.shard_count) == self.shard

    def note_interrupt(self, number: int, _: object) -> None:
        self.interrupt = number

    def begin_steps(self) -> None:
        while step := self.schedule.begin_next():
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
        elif result.failed or result.notes:
            self.results.append(dataclasses.replace(result, passed=0))
        else:
            self.preparations.append(result)
        report.print_result(result)
        self.schedule.end(process.step, has_passed=not result.failed)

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
        assert not left_out or self.schedule.has_failed_need(), f"{left_out[0].name} never began"
        if self.journal and not left_out:
            self.journal.path.unlink()
        report.print_left_out(left_out)
        seconds = time.monotonic() - self.began
        return 0 if report.summarize(self.results, self.preparations, left_out, seconds) else 1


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
