"""The table of steps of ./run-tests. schedule.py explains parts and lanes; suites.py lists tests.

A row has a name, a part, a lane, a time limit in minutes, and a command. The limit holds for each test of a row that
expands, and is several times what two slow cores need: it finds hangs, and judges no speed. Within a part, the rows
that need the whole machine come first, so that no lane drains for them.
`./run-tests --only STEP` goes by the names' beginnings.
"""
from dataclasses import replace

import released
import suites
from process import LOGS
from schedule import Lane, Part, Step
from shards import OLDER_TORCH_STEPS
from suites import CALL, IS_FULL

QUICK, MAIN, GATE, DEEP, FULL, PREPARATION = Part
PEERS, CORE, ALONE, FETCH = Lane
FULL_LIMITS = 6  # --full has larger sizes, and runs each case three times.


def size(usual: object, full: object) -> object:
    return full if IS_FULL else usual


FEW_SEEDS, ALL_SEEDS = 10, 1500 if IS_FULL else 150
SIM = "zig-out/bin/mycel sim"
BUILT = ("build",)
MAIN_CASES, GATE_CASES, DEEP_CASES = (suites.TIER_NEEDS[tier] for tier in ("main", "gate", "deep"))
LINTERS = ("fetch-linters",)
RELEASED_TIERS = size("--tier main --tier gate --tier deep", "")


def seeds(prefix: str, part: Part, first: int, count: int) -> list[Step]:
    """So many histories with faults of each kind of world."""
    some = f"--seed {first} --seeds {count} --jobs 1"
    worlds = {"rounds": f"--vary {some}", "copies": f"--nodes 2 --rounds 24 --yields --nights {some}",
              "cheats": f"--cheats {some}",
              "groups": f"--groups --vary {some}", "mesh": f"mesh --vary {some}",
              "steps": f"steps --seed {first} --seeds {count * 3 // 2}"}
    return [Step(f"{prefix}/{name}", part, CORE, 20, f"{SIM} {words}", BUILT) for name, words in worlds.items()]


def style(prefix: str, part: Part) -> list[Step]:
    return [Step(f"{prefix}-style", part, CORE, 20, "python3 build/style/tidy.py"),
            Step(f"{prefix}-promises", part, CORE, 20, "python3 tests/promised.py"),
            Step(f"{prefix}-constants", part, CORE, 20, "python3 build/python_constants.py"),
            Step(f"{prefix}-covers", part, CORE, 20, "python3 tests/quick.py check")]


def python_units(name: str, part: Part) -> Step:
    command = f".venv/bin/pytest -q tests/python --counts={LOGS / name}"
    return Step(name, part, PEERS, 30 if IS_FULL else 10, command, MAIN_CASES, counts=name)


def sanitized_peers(sanitizer: str, work: str) -> Step:
    name = f"{sanitizer}-peers/{work}"
    return Step(name, DEEP, ALONE, 20, f"python3 tests/sanitized_peers.py {sanitizer} {work}",
                (*GATE_CASES, f"build-{sanitizer}-peer"), counts=f"{name}/e2e")


STEPS = [
    Step("fetch-main", PREPARATION, FETCH, 60, f"{CALL} fetch_for_main_cases"),
    Step("fetch-linters", PREPARATION, FETCH, 30, f"{CALL} fetch_linters"),
    Step("fetch-site", PREPARATION, FETCH, 20, f"{CALL} setup_mkdocs"),
    Step("fetch-gate", PREPARATION, FETCH, 60, f"{CALL} fetch_for_gate_cases", ("fetch-main",)),
    *(Step(name, PREPARATION, FETCH, 20, f"{CALL} setup_older_torch {name.removeprefix('fetch-torch-')}")
      for name in OLDER_TORCH_STEPS),
    Step("fetch-deep", PREPARATION, FETCH, 120, f"{CALL} fetch_for_deep_cases", ("fetch-gate", *LINTERS)),
    Step("fetch-gpu", PREPARATION, FETCH, 20, f"{CALL} fetch_for_images"),
    Step("fetch-aarch64", PREPARATION, FETCH, 20, f"{CALL} setup_aarch64 || true"),
    Step("fetch-glibcs", PREPARATION, FETCH, 30, f"{CALL} setup_glibcs"),
    Step("fetch-long", PREPARATION, FETCH, 120, f"{CALL} fetch_for_long_cases", ("fetch-deep",)),
    Step("build", PREPARATION, ALONE, 60, "./zig.sh build install fake hostile"),
    Step("build-unit", PREPARATION, CORE, 60, f"MYCEL_JOBS=1 {CALL} build_programs unit test -Dtier=main", BUILT),
    Step("build-unit-gate", PREPARATION, ALONE, 20, f"{CALL} build_programs unit-gate test -Dtier=gate", BUILT),
    Step("build-unit-deep", PREPARATION, ALONE, 20, f"{CALL} build_programs unit-deep test -Dtier=deep", BUILT),
    Step("build-asan", PREPARATION, ALONE, 60, f"{CALL} build_programs asan asan"),
    Step("build-asan-peer", PREPARATION, ALONE, 20, "./zig.sh build asan-program"),
    Step("build-corpus", PREPARATION, ALONE, 20, "./zig.sh build corpus", BUILT),
    Step("build-fuzz", PREPARATION, ALONE, 40, "./zig.sh build fuzz"),
    Step("build-tsan", PREPARATION, ALONE, 20, f"{CALL} build_programs tsan tsan"),
    Step("build-tsan-peer", PREPARATION, ALONE, 20, "./zig.sh build tsan-program"),
    Step("build-aarch64", PREPARATION, ALONE, 20, f"{CALL} build_aarch64", ("fetch-aarch64",)),
    Step("build-portable", PREPARATION, ALONE, 60, "./zig.sh build portable:$(uname -m)"),
    Step("build-device", PREPARATION, ALONE, 60, "./zig.sh build device", ("build-portable",)),
    *(Step(f"build-release-{version}", PREPARATION, ALONE, 20, f"python3 tests/e2e/released.py {version}")
      for version in released.RELEASES),
    Step("list-released", PREPARATION, PEERS, 10,
         f"python3 tests/released_cases.py {released.LAST} --list --differing {RELEASED_TIERS}"),

    Step("e2e-main", MAIN, PEERS, 15, needs=MAIN_CASES, expand=suites.cases),
    python_units("python", MAIN),
    Step("unit", MAIN, CORE, 20, needs=("build-unit",), expand=suites.programs),
    *seeds("sim-few", MAIN, 1, FEW_SEEDS),

    Step("tidy-format", GATE, ALONE, 15, "python3 build/style/tidy.py --format", LINTERS),
    Step("tidy-linters", GATE, ALONE, 30, f"python3 build/style/lint.py {size('', '--all')}", LINTERS),
    Step("unit-gate", GATE, CORE, 20, needs=("build-unit-gate",), expand=suites.programs),
    Step("fuzz-corpus", GATE, CORE, 10, needs=("build-corpus",), expand=suites.corpora),
    *style("tidy", GATE),
    Step("tidy-imports", GATE, CORE, 10, "cd python && ../.venv/bin/lint-imports --no-cache --no-logo", LINTERS),
    Step("tidy-workflow", GATE, CORE, 10, f"{CALL} lint_workflow", LINTERS),
    Step("tidy-go", GATE, CORE, 20, f"{CALL} lint_go", LINTERS),
    *(Step(f"headers-{age}", GATE, CORE, 10, f"MYCEL_JOBS=1 tests/other-headers {age}", BUILT)
      for age in ("oldest", "newest")),
    Step("site", GATE, CORE, 10, f"{CALL} build_site", ("fetch-site",)),
    Step("e2e-gate", GATE, PEERS, 15, expand=suites.cases),

    sanitized_peers("asan", "tasks"),
    sanitized_peers("asan", "jobs"),
    sanitized_peers("tsan", "tasks"),
    sanitized_peers("tsan", "jobs"),
    Step("e2e-conda", DEEP, ALONE, 20, "tests/conda-python", DEEP_CASES, counts="conda-python/e2e"),
    Step("e2e-suites", DEEP, ALONE, 20, f"{CALL} foreign_suites", DEEP_CASES),
    Step("e2e-runtime", DEEP, ALONE, 15, f"{CALL} runtime_alone", MAIN_CASES),
    Step("sim-fidelity", DEEP, ALONE, 15, "python3 tests/sim/fidelity.py", BUILT),
    Step("unit-deep", DEEP, CORE, 20, needs=("build-unit-deep",), expand=suites.programs),
    Step("asan", DEEP, CORE, 20, needs=("build-asan",), expand=suites.programs),
    Step("tsan", DEEP, CORE, 20, needs=("build-tsan",), expand=suites.programs),
    Step("aarch64", DEEP, CORE, 20, needs=("build-aarch64",), expand=suites.aarch64_programs),
    Step("fuzz", DEEP, CORE, 10, needs=("build-fuzz",), expand=suites.fuzzers),
    Step("images-check", DEEP, CORE, 20, f"{CALL} check_images", ("fetch-gpu",)),
    Step("images-declarations", DEEP, CORE, 20, f"{CALL} check_declarations", ("fetch-gpu",)),
    Step("images-device", DEEP, CORE, 20, f"{CALL} device_tests"),
    Step("images-counts", DEEP, CORE, 20, "./zig.sh build gpu-counts"),
    *seeds("sim-many", DEEP, FEW_SEEDS + 1, ALL_SEEDS - FEW_SEEDS),
    Step("sim-known", DEEP, CORE, 20, f"{CALL} known_seeds", BUILT),
    Step("sim-same-rounds", DEEP, CORE, 10, f"{CALL} same_trace --vary --seeds 10", BUILT),
    Step("sim-same-mesh", DEEP, CORE, 10, f"{CALL} same_trace mesh --vary --seeds 10", BUILT),
    *(Step(f"sim-public/{first}", DEEP, CORE, 20,
           f"{SIM} public --guests 100 --cheats 300 --seed {first} --seeds 100", BUILT)
      for first in (1, 101)),
    *(Step(f"sim-public-{name}", DEEP, CORE, 4, f"{SIM} public --scenario {name} --seeds 200", BUILT)
      for name in ("slow", "stall", "vouched")),
    Step("sim-public-large", DEEP, CORE, 20, f"{SIM} public --seeds 3", BUILT),
    Step("sim-life", DEEP, CORE, 20, f"{SIM} life --count {size(2000, 100000)}", BUILT),
    Step("sim-audits", DEEP, CORE, 20, f"{SIM} audits {size('--jobs 1', '--jobs 2 --full')}", BUILT),
    Step("sim-store", DEEP, CORE, 20, f"{SIM} store --seeds {ALL_SEEDS // 30} --jobs 1", BUILT),
    Step("sim-steps-large", DEEP, CORE, 20, f"{SIM} steps --nodes 1000 --steps {size(4, 20)}", BUILT),
    Step("sim-large", DEEP, CORE, 20,
         f"{SIM} mesh --nodes {size(2500, 10000)} --scenario broadcast --seconds 10", BUILT),
    Step("e2e-audit", DEEP, PEERS, 20, f"python3 tests/audit.py --cc clang {size('', '--flips 60')}", BUILT),
    Step("e2e-audit-public", DEEP, CORE, 20,
         f"python3 tests/audit_public.py --cc 'clang -O1' {size('--histories 12', '--histories 100 --large')}", BUILT),
    Step("e2e-torch-suite", DEEP, PEERS, 20, needs=GATE_CASES, expand=suites.torch_suite),
    Step("e2e-deep", DEEP, PEERS, 20, expand=suites.cases),
    Step("e2e-released", DEEP, PEERS, 20, needs=("list-released",), expand=suites.released_cases, may_be_empty=True),

    Step("sim-store-large", FULL, CORE, 20, f"{SIM} store --nodes 1000 --objects 1000 --days 3", BUILT),
    Step("e2e-frozen", FULL, PEERS, 15, expand=suites.cases),
    Step("long", FULL, ALONE, 180, expand=suites.cases),

    Step("unit-quick", QUICK, CORE, 60, f"{CALL} quick_units", BUILT, counts="unit/*"),
    *style("tidy-quick", QUICK),
    Step("tidy-quick-format", QUICK, CORE, 20, "[ ! -e .cache/linters/ready ] || python3 build/style/tidy.py --format"),
    *seeds("sim-quick", QUICK, 1, 2 * FEW_SEEDS),
    python_units("python-quick", QUICK),
    Step("e2e-quick", QUICK, PEERS, 20, expand=suites.covering_cases),
    Step("e2e-load", QUICK, ALONE, 120, expand=suites.edited_cases, may_be_empty=True),
]
if IS_FULL:
    STEPS = [replace(step, limit_minutes=FULL_LIMITS * step.limit_minutes) for step in STEPS]
