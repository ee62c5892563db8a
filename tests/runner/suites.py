"""Lists of the tests in a suite. Each function turns one row of steps.py into a step for each of its tests."""
import collections
import glob
import os
import shlex
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace

import catalog
import quick
import released
from process import LOGS, log_of
from schedule import Lane, Step

IS_FULL = bool(os.environ.get("MYCEL_FULL"))
PYTHON = shlex.quote(sys.executable)
CALL = "tests/runner/commands.sh"
# Unit tests in these folders drive real sockets and processes. At the lowest priority, their threads miss the product's
# deadlines, such as the 200 ms in which libzmq must send a refusal.
FOLDERS_WITH_DEADLINES = ("mesh", "client", "node")
TIER_NEEDS = {"main": ("build", "fetch-main"), "gate": ("build", "fetch-gate"), "deep": ("build", "fetch-deep"),
              "frozen": ("build", "fetch-deep"), "long": ("build", "fetch-long")}
TORCH_SUITE_SHARDS = 3
# Each step of released cases first makes a clone, but a long step keeps those waiting that need the whole machine.
RELEASED_CASES_IN_A_STEP = 4


def steps_of_cases(row: Step, chosen: Callable[[catalog.Case], bool]) -> Iterator[Step]:
    """End-to-end cases. Those of one file run one at a time."""
    full = "--full" if IS_FULL or row.name == "long" else ""
    for file in sorted(catalog.files(), key=catalog.turn):
        module = catalog.module_of(file)
        own = list(filter(chosen, catalog.cases_of(file)))
        tests = {case.name: [case] for case in own}
        if own and getattr(module, "SHARES_A_MESH", False):
            tests = {file: own}
        for test, together in tests.items():
            name, words = f"{row.name}/{test}", " ".join(case.name for case in together)
            needs = row.needs
            for case in together:
                needs += TIER_NEEDS[case.tier] + released.steps_needed(module, case.name)
            lane = Lane.ALONE if test in getattr(module, "ALONE_CASES", ()) else row.lane
            yield replace(row, name=name, lane=lane, group=file, counts=f"{name}/e2e", needs=needs,
                          command=f"{PYTHON} tests/e2e/run.py {full} --file {file} --out {LOGS / name} {words}")


def cases(row: Step) -> Iterator[Step]:
    """The cases of the tier that ends the row's name."""
    return steps_of_cases(row, lambda case: case.tier == row.name.rpartition("-")[2])


def covering_cases(row: Step) -> Iterator[Step]:
    """The cases that cover the change. The main ones go first, so that most faults show early."""
    names = set(quick.cases(quick.changed()))
    for tier in catalog.TIERS:
        suite = replace(row, name=f"{row.name}-{tier}")
        yield from steps_of_cases(suite, lambda case: case.tier == tier and case.name in names)


def edited_cases(row: Step) -> Iterator[Step]:
    """The cases that the change adds or edits, three times under load."""
    names = quick.edited_cases(quick.changed())
    for test in steps_of_cases(row, lambda case: case.name in names):
        yield replace(test, command=f"{test.command} --repeat 3 --load")


def torch_suite(row: Step) -> Iterator[Step]:
    """PyTorch's own tests. A shard has three ranks and three peers, so one runs at a time."""
    for shard in range(1, TORCH_SUITE_SHARDS + 1):
        name = f"{row.name}/{shard}"
        options = f"--shard {shard}/{TORCH_SUITE_SHARDS} --out {LOGS / name}"
        yield replace(row, name=name, group=row.name, counts=f"{name}/torch",
                      command=f".cache/torch/bin/python tests/torch_distributed.py {options}")


def released_cases(row: Step) -> Iterator[Step]:
    """The last release's cases that differ from today's, as the row's last need has listed them."""
    listed = collections.defaultdict(list)
    for line in log_of(row.needs[-1]).read_text().splitlines():
        if line.startswith("cases_"):
            file, case, *needs = line.split()
            listed[file, tuple(needs)].append(case)
    for (file, needs), names in listed.items():
        for first in range(0, len(names), RELEASED_CASES_IN_A_STEP):
            name, words = f"{row.name}/{names[first]}", " ".join(names[first:first + RELEASED_CASES_IN_A_STEP])
            command = f"{PYTHON} tests/released_cases.py {released.LAST} --jobs 1 --out {LOGS / name} {words}"
            yield replace(row, name=name, group=file, needs=TIER_NEEDS["deep"] + needs, counts=f"{name}/released",
                          command=command)


def programs(row: Step) -> Iterator[Step]:
    """The unit programs whose commands the build of this row has noted (tests/run-unit)."""
    for script in sorted((LOGS / "commands" / row.name).iterdir()):
        suite, module = script.read_text().split()[1:3]
        name = f"{suite}/{script.name}"
        lane = Lane.PEERS if module.partition("/")[0] in FOLDERS_WITH_DEADLINES else row.lane
        yield replace(row, name=name, lane=lane, command=f"bash {script}", counts=name)


def aarch64_programs(row: Step) -> Iterator[Step]:
    if os.path.exists(".cache/aarch64/ready"):
        yield from programs(row)
    else:
        yield replace(row, command=f"{CALL} no_arm64")


def fuzzers(row: Step) -> Iterator[Step]:
    """Each fuzzer, on its corpus and then for a fixed time."""
    for file in sorted(glob.glob("*.c", root_dir="tests/fuzz")):
        name = file.removesuffix(".c")
        yield replace(row, name=f"{row.name}/{name}", command=f"{CALL} fuzz {name}")


def corpora(row: Step) -> Iterator[Step]:
    """Each fuzzer that has a corpus, on those inputs alone and without sanitizers."""
    for name in sorted(os.listdir("tests/fuzz/corpus")):
        yield replace(row, name=f"{row.name}/{name}", command=f"zig-out/corpus/{name} tests/fuzz/corpus/{name}/*")
