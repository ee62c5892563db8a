"""The output of ./run-tests: a line for each test as it ends, and the summary."""
import collections
import shutil
import textwrap
from collections.abc import Iterable

from process import Result, log_of
from schedule import Step

LINES_OF_A_FAILURE = 60
FULL_DISK_MB = 500


def print_result(result: Result) -> None:
    times = f"{result.seconds:.1f} s, processor {result.processor_seconds:.1f} s"
    if result.failed:
        print(*log_of(result.name).read_text(errors="replace").splitlines()[-LINES_OF_A_FAILURE:], sep="\n")
        print(f"FAIL {result.name} ({times}); its log: {log_of(result.name)}")
        return
    verdict = "SKIP" if result.skipped and not result.passed else "OK"
    print(f"{verdict:4} {result.name} ({times})")
    for skip in result.skips:
        print(f"     skipped: {skip}")


def print_list(title: str, items: Iterable[str]) -> None:
    print(textwrap.fill(f"{title}: {', '.join(items)}", 80, subsequent_indent="     ", break_long_words=False,
                        break_on_hyphens=False))


def print_left_out(steps: list[Step]) -> None:
    by_suite = collections.defaultdict(list)
    for step in steps:
        by_suite[step.suite].append(step.name.partition("/")[2] or "all")
    for suite, names in sorted(by_suite.items()):
        print_list(f"LEFT OUT of {suite}", sorted(names))


def print_times(results: list[Result]) -> None:
    """A row for each suite, the costliest first. Tests run side by side, so the wall times exceed the run's."""
    by_suite = collections.defaultdict(list)
    for result in results:
        by_suite[result.name.partition("/")[0]].append(result)
    rows = [(sum(one.processor_seconds for one in own), sum(one.seconds for one in own), len(own), suite)
            for suite, own in by_suite.items()]
    print(f"\n{'wall':>8} {'processor':>10} {'commands':>9}  step")
    for processor_seconds, seconds, count, suite in sorted(rows, reverse=True):
        print(f"{seconds:6.0f} s {processor_seconds:8.0f} s {count:9}  {suite}")


def summarize(results: list[Result], preparations: list[Result], left_out: list[Step], seconds: float) -> bool:
    """Prints the last lines. `preparations` are those that `results` lacks. Returns whether nothing failed."""
    passed, failed, skipped = (sum(getattr(one, kind) for one in results) for kind in ("passed", "failed", "skipped"))
    notes = [note for result in results for note in result.notes]
    notes += [f"FAILED: {result.name}: {'; '.join(result.causes)}" for result in results if result.failed]
    free_mb = shutil.disk_usage(".").free >> 20
    if failed and free_mb < FULL_DISK_MB:
        notes.append(f"The disk is full ({free_mb} MB are free), which may be the cause.")
    if left_out:
        notes.append(f"{len(left_out)} tests were left out, since a step that they need has failed.")
    slowest = sorted(results, key=lambda result: -result.seconds)[:10]
    print("\nThe slowest:", *(f"{result.seconds:5.0f} s  {result.name}" for result in slowest), sep="\n")
    timed = [*preparations, *results]
    print_times(timed)
    processor_seconds = sum(result.processor_seconds for result in timed)
    print(f"\nThe steps took {seconds:.0f} s, and {processor_seconds:.0f} s of processor time.")
    print(f"Skipped tests, each named above: {skipped}.")
    print(*notes, f"{passed} passed, {failed} failed", sep="\n")
    return passed + skipped > 0 and failed == 0
