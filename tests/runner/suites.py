"""Lists of the tests in a suite. Each function turns one row of steps.py into a step for each of its tests."""
import collections
import glob
import os
import shlex
import sys
from collections.abc import Iterator
from dataclasses import replace

import catalog
import released
from process import LOGS, log_of
from schedule import Lane, Step
from shards import OLDER_TORCH_STEPS

IS_FULL = bool(os.environ.get("MYCEL_FULL"))
PYTHON = shlex.quote(sys.executable)
CALL = "tests/runner/commands.sh"
# Unit tests in these folders drive real sockets and processes. At the lowest priority, their threads miss the product's
# deadlines, such as the 200 ms in which libzmq must send a refusal.
FOLDERS_WITH_DEADLINES = ("mesh", "sandbox", "client", "node")
TORCH_SUITE_SHARDS = 3
# Each step of released cases first makes a clone, but a long step keeps those waiting that need the whole machine.
RELEASED_CASES_IN_A_STEP = 4


def cases(row: Step, tier: str = "") -> Iterator[Step]:
    """The end-to-end cases of a tier, by default the end of the row's name. Those of one file run one at a time."""
    tier = tier or row.name.rpartition("-")[2]
    full = "--full" if IS_FULL or tier == "long" else ""
    for file in sorted(catalog.files(), key=catalog.turn):
        module = catalog.module_of(file)
        names = [case.name for case in catalog.cases_of(file) if case.tier == tier]
        tests = {name: name for name in names}
        if names and getattr(module, "SHARES_A_MESH", False):
            tests = {file: " ".join(names)}
        for test, words in tests.items():
            name = f"{row.name}/{test}"
            needs = tuple(need for case in words.split() for need in released.steps_needed(module, case))
            yield replace(row, name=name, group=file, counts=f"{name}/e2e", sources=(catalog.source_of(file),),
                          needs=row.needs + needs,
                          command=f"{PYTHON} tests/e2e/run.py {full} --file {file} --out {LOGS / name} {words}")


def needs_older_torch(test: Step) -> bool:
    return any(name in OLDER_TORCH_STEPS for name in test.needs)


def deep_cases(row: Step) -> Iterator[Step]:
    return (test for test in cases(row, "deep") if not needs_older_torch(test))


def older_torch_cases(row: Step) -> Iterator[Step]:
    return filter(needs_older_torch, cases(row, "deep"))


def torch_suite(row: Step) -> Iterator[Step]:
    """PyTorch's own tests. A shard has three ranks and three peers, so one runs at a time."""
    for shard in range(1, TORCH_SUITE_SHARDS + 1):
        name = f"{row.name}/{shard}"
        options = f"--shard {shard}/{TORCH_SUITE_SHARDS} --out {LOGS / name}"
        yield replace(row, name=name, group=row.name, counts=f"{name}/torch",
                      command=f".cache/torch/bin/python tests/torch_distributed.py {options}")


def released_cases(row: Step) -> Iterator[Step]:
    """The last release's own cases, a few of one file in each step, as the row's last need has listed them."""
    def step_of(test: str, names: list[str]) -> Step:
        name = f"{row.name}/{test}"
        command = f"{PYTHON} tests/released_cases.py {released.LAST} --jobs 1 --out {LOGS / name} {' '.join(names)}"
        return replace(row, name=name, counts=f"{name}/released", command=command)

    listed = collections.defaultdict(list)
    for line in log_of(row.needs[-1]).read_text().splitlines():
        if line.startswith("cases_"):
            file, case, *needs = line.split()
            listed[file, tuple(needs)].append(case)
    if not listed:  # A clone without the release lists none, and skips all.
        yield step_of("all", [])
    for (file, needs), names in listed.items():
        # An edit of today's file suggests a change of behaviour, so the release's file of that name goes first.
        sources = (catalog.source_of(file),) if file in catalog.PATH_OF else ()
        for first in range(0, len(names), RELEASED_CASES_IN_A_STEP):
            step = step_of(names[first], names[first:first + RELEASED_CASES_IN_A_STEP])
            yield replace(step, group=file, needs=row.needs + needs, sources=sources)


def programs(row: Step) -> Iterator[Step]:
    """The unit programs whose commands the build of this row has noted (tests/run-unit)."""
    for script in sorted((LOGS / "commands" / row.name).iterdir()):
        suite, module, program = script.read_text().split()[1:4]
        name = f"{suite}/{script.name}"
        lane = Lane.PEERS if module.partition("/")[0] in FOLDERS_WITH_DEADLINES else row.lane
        yield replace(row, name=name, lane=lane, command=f"bash {script}", counts=name,
                      sources=(f"tests/unit/{module}/{program}.c", f"tests/unit/{module}/{program}/"))


def aarch64_programs(row: Step) -> Iterator[Step]:
    if os.path.exists(".cache/aarch64/ready"):
        yield from programs(row)
    else:
        yield replace(row, command=f"{CALL} no_arm64")


def fuzzers(row: Step) -> Iterator[Step]:
    """Each fuzzer, for a fixed time."""
    for file in sorted(glob.glob("*.c", root_dir="tests/fuzz")):
        name = file.removesuffix(".c")
        yield replace(row, name=f"{row.name}/{name}", command=f"{CALL} fuzz {name}", sources=(f"tests/fuzz/{file}",))


def corpora(row: Step) -> Iterator[Step]:
    """Each fuzzer that has a corpus, on those inputs alone."""
    for name in sorted(os.listdir("tests/fuzz/corpus")):
        yield replace(row, name=f"{row.name}/{name}", command=f"{CALL} fuzz {name} -runs=0")
