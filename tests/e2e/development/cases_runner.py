"""The runner of ./run-tests, on tables of made-up steps; the cache of tools; and the build's limit on jobs."""
import os
import pathlib
import random
import re
import runpy
import shutil
import signal
import subprocess
import sys

from harness import GUARD, ROOT, World, case, equal, expect, until
from support.checkout import copied

COVERS = (".ci", "run-tests", "tests/runner", "build/cache", "build/jobs.zig", "zig.sh")
MAIN_CASES = ("ci_runs_the_same_tests_every_time", "a_clone_never_depends_on_the_cache")
GATE_CASES = ("the_schedule_keeps_its_invariants", "deep_tests_go_on_after_an_interrupt",
              "no_broken_step_counts_as_passed", "tests_of_sockets_keep_their_priority",
              "shards_run_each_test_once", "a_case_gets_the_steps_it_needs", "each_step_has_its_times")
DEEP = (sys.executable, "tests/runner/main.py", "deep")
HANGS = "sleep 1000 & echo $! >.cache/draft; mv .cache/draft .cache/child; wait"


class Clone:
    """A repository with the real runner. Each step notes its name when it begins."""

    def __init__(self, world: World, *rows: str) -> None:
        self.world, self.root = world, pathlib.Path(world.folder)
        shutil.copytree(f"{ROOT}/tests/runner", self.root / "tests/runner",
                        ignore=shutil.ignore_patterns("__pycache__"))
        (self.root / "tests/e2e").mkdir()
        for name in (".gitignore", "tests/skips.py", "tests/skips.txt", "tests/quick.py", "tests/e2e/released.py"):
            shutil.copy(f"{ROOT}/{name}", self.root / name)
        world.file("tests/runner/steps.py", f"""from schedule import Lane, Part, Step
def step(name, command="true", part="DEEP", limit=10, **more):
    return Step(name, Part[part], Lane.ALONE, limit, f"echo {{name}} >>.cache/begun; {{command}}", **more)
STEPS = [{", ".join(rows)}]
""")
        subprocess.run(["git", "init", "-q"], cwd=self.root, check=True)
        self.commit("2020-01-01T00:00")

    def commit(self, date: str) -> None:
        env = self.world.env | {"GIT_COMMITTER_DATE": f"{date}:00Z"}
        subprocess.run("git add . && git -c user.name=a -c user.email=a@invalid commit --allow-empty -qm a", shell=True,
                       cwd=self.root, env=env, check=True)

    def start(self, command: tuple[str, ...] = DEEP) -> "subprocess.Popen[str]":
        (self.root / ".cache/begun").unlink(missing_ok=True)
        runner = subprocess.Popen(command, cwd=self.root, text=True, env=self.world.env, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT)
        self.world.processes.append(runner)
        return runner

    def run(self, last_line: str, command: tuple[str, ...] = DEEP) -> str:
        runner = self.start(command)
        said = runner.communicate(timeout=GUARD)[0]
        equal((said.splitlines()[-1], runner.returncode), (last_line, int(" 0 failed" not in last_line)), said)
        return said

    def begun(self) -> list[str]:
        return (self.root / ".cache/begun").read_text().split()

    def await_end_of_child(self) -> None:
        def is_running() -> bool:
            return "sleep 1000" in subprocess.run(["ps", "-o", "args=", pid], capture_output=True, text=True).stdout

        pid = (self.root / ".cache/child").read_text().strip()
        until(lambda: not is_running(), "the step's child ends")
        (self.root / ".cache/child").unlink()


@case
def ci_runs_the_same_tests_every_time(world: World) -> None:
    """The main tests and the gate, whole and in one order, at any commit and after a failure. --deep has the others."""
    gate = [f"gate{n}" for n in range(8)]
    clone = Clone(world, "step('deep')", *(f"step('{name}', part='GATE', limit=1000)" for name in gate),
                  "step('main', '[ ! -e broken ]', part='MAIN')", "step('long', part='FULL')")
    copied(world, ".ci/run", "run-tests", "build/setup.sh")
    with open(world.path("build/setup.sh"), "a") as setup:
        for name in ("missing_packages", "setup_packages", "setup_zig", "setup_test_python"):
            print(f"{name}() {{ :; }}", file=setup)
    clone.run("9 passed, 0 failed", (".ci/run",))
    equal(clone.begun(), ["main", *gate], "CI's steps")
    world.file("broken", "")
    clone.commit("2031-01-01T00:00")
    clone.run("8 passed, 1 failed", (".ci/run",))
    equal(clone.begun(), ["main", *gate], "CI's steps at another commit")
    clone.run("1 passed, 0 failed", ("./run-tests", "--deep"))
    equal(clone.begun(), ["deep"], "the steps of --deep")


@case
def no_broken_step_counts_as_passed(world: World) -> None:
    """A hang, an unlisted skip, counts of an earlier run, a crash after the counts, and a failed build."""
    clone = Clone(world, "step('hangs', 'trap \"exit 0\" TERM; sleep 1000 & wait', limit=0.01)",
                  "step('skips', 'echo SKIPPED: no reason; exit 77')", "step('silent', 'exit 77')",
                  "step('stale', counts='old')",
                  "step('crashes', 'echo 4 0 0 >.cache/tests/new.count; exit 1', counts='new')",
                  "step('build', 'false', part='PREPARATION')", "step('unbuilt', needs=('build',))",
                  "step('unneeded', 'false', part='PREPARATION')")
    os.makedirs(world.path(".cache/tests"))
    world.file(".cache/tests/old.count", "100 0 0\n")
    said = clone.run("4 passed, 6 failed")
    for line in ("FAILED: hangs: it didn't end", "FAILED: skips: a skip", "FAILED: stale:", "LEFT OUT of unbuilt"):
        expect(line in said, f"no '{line}' in:\n{said}")


@case
def each_step_has_its_times(world: World) -> None:
    """Also a preparation. A suite's row adds up its tests, with the processor time of their detached processes."""
    world.file("compute.py", "import time\nwhile time.process_time() < 0.6: pass\n")
    detached = f"(setsid {sys.executable} compute.py & echo $! >$0); while kill -0 $(cat $0); do sleep 0.05; done"
    clone = Clone(world, "step('build', part='PREPARATION')",
                  *(f"step('suite/{n}', 'sh -c \\'{detached}\\' .cache/pid', needs=('build',))" for n in range(2)))
    said = clone.run("2 passed, 0 failed")
    rows = {name: (int(processor), int(count))
            for processor, count, name in re.findall(r"(?m)^ +\d+ s +(\d+) s +(\d+)  (\S+)$", said)}
    equal({name: count for name, (_, count) in rows.items()}, {"build": 1, "suite": 2}, f"the table of:\n{said}")
    lines = [float(time) for time in re.findall(r"OK +suite/\d \([\d.]+ s, processor ([\d.]+) s\)", said)]
    expect(len(lines) == 2 and min(lines) >= 0.5 and rows["suite"][0] >= 1, f"the detached processes' time:\n{said}")


@case
def deep_tests_go_on_after_an_interrupt(world: World) -> None:
    """Ctrl-C ends the step's children. Earlier failures still count. After an edit it begins anew."""
    clone = Clone(world, "step('good')", "step('bad', 'false')",
                  f"step('slow', 'rm .cache/hang || exit 0; {HANGS}')")

    def interrupt() -> None:
        os.makedirs(world.path(".cache"), exist_ok=True)
        world.file(".cache/hang", "")
        runner = clone.start()
        until(lambda: os.path.exists(world.path(".cache/child")), "the slow step begins")
        runner.send_signal(signal.SIGINT)
        said = runner.communicate(timeout=GUARD)[0]
        expect(runner.returncode == 130 and "passed" not in said, said)
        equal(clone.begun(), ["good", "bad", "slow"], "steps of a new run")
        clone.await_end_of_child()

    interrupt()
    clone.run("2 passed, 1 failed")
    equal(clone.begun(), ["slow"], "steps in the same tree")
    interrupt()
    world.file("new.c", "")
    clone.run("2 passed, 1 failed")
    equal(clone.begun(), ["good", "bad", "slow"], "steps after an edit")


@case
def tests_of_sockets_keep_their_priority(world: World) -> None:
    """A unit test that only computes gives way to the cases."""
    clone = Clone(world)
    for name in ("catalog.py", "harness.py"):
        shutil.copy(f"{ROOT}/tests/e2e/{name}", clone.root / "tests/e2e")
    shutil.copy(f"{ROOT}/tests/run-unit", clone.root / "tests")
    world.file("tests/runner/steps.py", """import suites
from schedule import Lane, Part, Step
STEPS = [Step("tsan", Part.DEEP, Lane.CORE, 10, expand=suites.programs)]
""")
    world.file("program", "nice >.cache/$MYCEL_TEST; echo '[       OK ] it'\n")
    commands = clone.root / ".cache/tests/commands/tsan"
    commands.mkdir(parents=True)
    for module, name in (("mesh", "links"), ("core", "hash")):
        (commands / f"{module}-{name}").write_text(f"tests/run-unit tsan {module} {name} program fake sh")
    output, _ = clone.start().communicate(timeout=GUARD)
    expect("2 passed, 0 failed" in output, output)
    niceness = [int((clone.root / ".cache" / name).read_text()) for name in ("links", "hash")]
    equal(niceness, [os.nice(0), min(os.nice(0) + 19, 19)], "the niceness of the two tests")


@case
def the_schedule_keeps_its_invariants(world: World) -> None:
    """Seeded tables on simulated time: lanes, groups and needs hold, and no test is lost."""
    module = runpy.run_path(f"{ROOT}/tests/runner/schedule.py")
    Lane, Part, Schedule, Step = (module[name] for name in ("Lane", "Part", "Schedule", "Step"))
    for seed in range(100):
        draw, broken = random.Random(seed), f"build{seed % 6}"
        builds = [Step(f"build{n}", Part.PREPARATION, draw.choice(list(Lane)), 5) for n in range(3)]
        tests = [Step(f"test{n}", Part.GATE if n < 4 else Part.DEEP, draw.choice(list(Lane)), draw.randint(1, 30),
                      needs=(draw.choice(builds).name,), group=draw.choice(("", "file"))) for n in range(30)]
        tests = [test for test in tests if test.lane != Lane.FETCH]
        schedule, now, ends, ended = Schedule(builds + tests, 2), 0.0, {}, []
        while True:
            while step := schedule.begin_next():
                ends[step] = now + 60 * step.limit_minutes * draw.choice((0.1, 1))
                lanes = [one.lane for one in ends if one.lane != Lane.FETCH]
                expect(set(step.needs) <= set(ended), f"seed {seed}: {step} begins before its build")
                expect(lanes.count(Lane.PEERS) <= 3 and lanes.count(Lane.CORE) <= 2, f"seed {seed}: {lanes}")
                expect(Lane.ALONE not in lanes or len(lanes) == 1, f"seed {seed}: {lanes}")
                expect(sum(bool(one.group) for one in ends) <= 1, f"seed {seed}: two of one group")
                equal({one.part for one in ends}, {step.part}, f"seed {seed}: parts that run")
            if not ends:
                break
            step = min(ends, key=ends.get)
            now = ends.pop(step)
            expect(step.name not in ended, f"seed {seed}: {step} ran twice")
            ended.append(step.name)
            schedule.end(step, has_passed=step.name != broken)
        left = schedule.left_out()
        equal(left, [test for test in tests if broken in test.needs], f"seed {seed}: tests that were left out")
        accounted = [name for name in ended if name.startswith("test")] + [step.name for step in left]
        equal(sorted(accounted), sorted(test.name for test in tests), f"seed {seed}: tests")


@case
def shards_run_each_test_once(world: World) -> None:
    """No shard fetches two older PyTorchs."""
    fetches = [f"fetch-torch-{version}" for version in ("2.4", "2.9", "2.15")]
    tests = {f"e2e/{n}": () for n in range(9)} | {f"e2e/torch{n}": (fetches[n % 3],) for n in range(9)}
    clone = Clone(world, *(f"step('{name}', part='PREPARATION')" for name in fetches), "step('e2e-single')",
                  f"step('e2e', expand=lambda _: [step(name, needs=needs) for name, needs in {tests}.items()])")
    begun = []
    for shard in ("1/3", "2/3", "3/3"):
        output, _ = clone.start((*DEEP, "", shard)).communicate(timeout=GUARD)
        equal(len(set(fetches) & set(clone.begun())), 1, f"downloads of shard {shard}:\n{output}")
        begun += clone.begun()
    equal(sorted(begun), sorted([*fetches, *tests, "e2e-single"]), "the steps of all shards")


@case
def a_case_gets_the_steps_it_needs(world: World) -> None:
    """Only those run, and those of its tier."""
    preparations = ("fetch-torch-2.4", "fetch-torch-2.9", "build-release-1.6", "build", "fetch-deep", "fetch-long")
    clone = Clone(world, *(f"step('{name}', part='PREPARATION')" for name in preparations),
                  "step('deep', expand=suites.cases)")
    world.file("tests/runner/steps.py", "import suites\n" + (clone.root / "tests/runner/steps.py").read_text())
    for name in ("catalog.py", "harness.py", "run.py"):
        shutil.copy(f"{ROOT}/tests/e2e/{name}", clone.root / "tests/e2e")
    os.symlink(f"{ROOT}/zig-out", world.path("zig-out"))
    world.file("tests/e2e/cases_a.py", """from harness import case
MAIN_CASES = ()
STEPS_NEEDED = {"trains": ("fetch-torch-2.9",)}
RELEASES_NEEDED = {"joins": "1.6"}
@case
def trains(world): assert "2.9" in open(".cache/begun").read()
@case
def joins(world): assert "1.6" in open(".cache/begun").read()
""")
    output = clone.run("2 passed, 0 failed")
    expect("deep/trains" in output and "deep/joins" in output, output)
    equal(sorted(clone.begun()), ["build", "build-release-1.6", "fetch-deep", "fetch-torch-2.9"], "the preparations")


@case
def a_clone_never_depends_on_the_cache(world: World) -> None:
    """A second clone fetches nothing, and keeps its files without the cache. A damaged cache only costs time."""
    def fetches(clone: str, key: str = "1.0") -> bool:
        os.makedirs(world.path(clone), exist_ok=True)
        script = f"""ln -sf '{ROOT}/build' '{ROOT}/.venv' . && . build/setup.sh
            cached tool {key} sh -c 'echo {key} >.cache/tool/file; echo fetched'"""
        done = subprocess.run(["bash", "-euc", script], cwd=world.path(clone), env=world.env, capture_output=True,
                              check=True)
        equal(pathlib.Path(world.path(clone, ".cache/tool/file")).read_text(), f"{key}\n", f"the file of {clone}")
        return b"fetched" in done.stdout

    equal([fetches("a"), fetches("b"), fetches("b", "2.0")], [True, False, True], "downloads")
    world.file("a/.cache/tool/file", "edited through a link")
    equal([fetches("c"), fetches("d")], [True, False], "downloads after damage")
    shutil.rmtree(world.path(".cache"))
    world.file(".cache", "no folder")
    equal([fetches("d"), fetches("e")], [False, True], "downloads without a cache")


@case
def a_build_keeps_its_limit_on_jobs(world: World) -> None:
    """On one core, a first build has two compile steps at a time."""
    def compilers() -> int:
        command = ["pgrep", "-c", "-g", str(build.pid), "-f", "zig (build-lib|build-obj)", "-P", f"{runner()}"]
        return int(subprocess.run(command, capture_output=True, check=False).stdout)

    def runner() -> int:  # A compile step's own children have its name until they call exec.
        found = subprocess.run(["pgrep", "-o", "-g", str(build.pid), "-x", "build"], capture_output=True, check=False)
        return int(found.stdout or 1)

    def has_compiled_some() -> bool:
        expect(build.poll() is None, "the build has ended")
        seen.append(compilers())
        return max(seen) > 3 or len(list(pathlib.Path(world.folder).glob("cache/o/*/*.a"))) >= 4

    seen = []
    command = ["taskset", "-c", str(max(os.sched_getaffinity(0))), "./zig.sh", "build", "tour",
               "--cache-dir", world.path("cache"), "--prefix", world.path("out")]
    with subprocess.Popen(command, cwd=ROOT, preexec_fn=os.setpgrp) as build:
        try:
            until(has_compiled_some, "four libraries", guard=4 * GUARD, every=0.5)
        finally:
            os.killpg(build.pid, signal.SIGKILL)
    # pgrep's list is no snapshot, so it may have a step that ends and its successor.
    expect(1 <= max(seen) <= 3, f"compile steps at a time: {seen}")
