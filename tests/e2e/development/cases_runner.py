"""The runner of ./run-tests, on tables of made-up steps; the cache of tools; and the build's limit on jobs."""
import collections
import os
import pathlib
import random
import runpy
import shutil
import signal
import subprocess
import sys
import time

from harness import GUARD, ROOT, World, case, equal, expect, until

COVERS = ("run-tests", "tests/runner", "build/cache", "build/jobs.zig", "zig.sh")
MAIN_CASES = ("ci_leaves_out_what_would_end_late", "a_clone_never_depends_on_the_cache")
GATE_CASES = ("the_schedule_keeps_its_invariants", "deep_tests_go_on_after_an_interrupt",
              "no_broken_step_counts_as_passed", "edited_tests_go_first", "tests_of_sockets_keep_their_priority",
              "the_queue_divides_its_time_by_shares", "shards_run_each_test_once", "a_case_gets_the_steps_it_needs")
HANGS = "sleep 1000 & echo $! >.cache/draft; mv .cache/draft .cache/child; wait"


class Clone:
    """A repository with the real runner. Each step notes its name when it begins."""

    def __init__(self, world: World, *rows: str) -> None:
        self.world, self.root = world, pathlib.Path(world.folder)
        shutil.copytree(f"{ROOT}/tests/runner", self.root / "tests/runner",
                        ignore=shutil.ignore_patterns("__pycache__"))
        (self.root / "tests/e2e").mkdir()
        for name in (".gitignore", "tests/skips.py", "tests/skips.txt", "tests/e2e/released.py"):
            shutil.copy(f"{ROOT}/{name}", self.root / name)
        world.file("tests/runner/steps.py", f"""from schedule import Lane, Part, Step
def step(name, command="true", part="QUEUE", limit=10, **more):
    return Step(name, Part[part], Lane.ALONE, limit, f"echo {{name}} >>.cache/begun; {{command}}", **more)
STEPS = [{", ".join(rows)}]
""")
        subprocess.run(["git", "init", "-q"], cwd=self.root, check=True)
        self.commit("2020-01-01T00:00")

    def commit(self, date: str) -> None:
        env = self.world.env | {"GIT_COMMITTER_DATE": f"{date}:00Z"}
        subprocess.run("git add . && git -c user.name=a -c user.email=a@invalid commit --allow-empty -qm a", shell=True,
                       cwd=self.root, env=env, check=True)

    def start(self, ci_minute: int | None = None, words: tuple[str, ...] = ()) -> "subprocess.Popen[str]":
        (self.root / ".cache/begun").unlink(missing_ok=True)
        ci = {} if ci_minute is None else {"MYCEL_CI_BEGAN": str(time.time() - 60 * ci_minute)}
        runner = subprocess.Popen([sys.executable, "tests/runner/main.py", "deep", *words], cwd=self.root, text=True,
                                  env=self.world.env | ci, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.world.processes.append(runner)
        return runner

    def run(self, last_line: str, ci_minute: int | None = None) -> str:
        runner = self.start(ci_minute)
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
def ci_leaves_out_what_would_end_late(world: World) -> None:
    """The gate always runs. The queue ends at minute 60, and begins nothing that may pass minute 80."""
    clone = Clone(world, "step('a/short')", "step('a/long', limit=31)", "step('gate', part='GATE', limit=50)")
    said = clone.run("2 passed, 0 failed", ci_minute=50)
    equal(clone.begun(), ["gate", "a/short"], "steps at minute 50")
    expect("LEFT OUT of a: long\n" in said, said)
    said = clone.run("1 passed, 0 failed", ci_minute=60)
    equal(clone.begun(), ["gate"], "steps at minute 60")
    expect("LEFT OUT of a: long, short\n" in said and "2 tests were left out" in said, said)
    clone.run("3 passed, 0 failed")
    equal(sorted(clone.begun()), ["a/long", "a/short"], "steps without a deadline")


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
    said = clone.run("4 passed, 6 failed, 1 skipped")
    for line in ("FAILED: hangs: it didn't end", "FAILED: skips: a skip", "FAILED: stale:", "LEFT OUT of unbuilt"):
        expect(line in said, f"no '{line}' in:\n{said}")


@case
def deep_tests_go_on_after_an_interrupt(world: World) -> None:
    """Ctrl-C ends the step's children. Earlier failures still count. After an edit it begins anew."""
    clone = Clone(world, "step('good', part='GATE')", "step('bad', 'false', part='GATE')",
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
STEPS = [Step("tsan", Part.QUEUE, Lane.CORE, 10, expand=suites.programs)]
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
def edited_tests_go_first(world: World) -> None:
    """The newest edit leads. The order of the others is the same for one commit, and differs for the next."""
    clone = Clone(world, *(f"step('{name}', sources=('tests/{name}.c',))" for name in "abcdefghijklmnopqrst"))
    for name, date in (("k", "2020-02-01T01:00"), ("d", "2020-02-01T02:00")):
        world.file(f"tests/{name}.c", name)
        clone.commit(date)
    world.file("tests/p.c", "")

    def order() -> list[str]:
        clone.run("20 passed, 0 failed")
        equal(clone.begun()[:3], ["p", "d", "k"], "the first steps")
        return clone.begun()

    first = order()
    equal(order(), first, "the order for the same commit")
    clone.commit("2020-02-01T03:00")
    expect(order() != first, "another commit has the same order")


@case
def the_schedule_keeps_its_invariants(world: World) -> None:
    """Seeded tables on simulated time: lanes, groups, needs and the deadline hold, and no test is lost."""
    module = runpy.run_path(f"{ROOT}/tests/runner/schedule.py")
    Lane, Part, Schedule, Step = (module[name] for name in ("Lane", "Part", "Schedule", "Step"))
    shares = [module["Share"](f"share{n}", 10 * n) for n in (1, 2, 3)]
    for seed in range(100):
        draw, has_deadline = random.Random(seed), seed % 2
        builds = [Step(f"build{n}", Part.PREPARATION, draw.choice(list(Lane)), 5) for n in range(3)]
        tests = [Step(f"test{n}", Part.GATE if n < 4 else Part.QUEUE, draw.choice(list(Lane)), draw.randint(1, 30),
                      needs=(draw.choice(builds).name,), group=draw.choice(("", "file")), share=draw.choice(shares))
                 for n in range(30)]
        tests = [test for test in tests if test.lane != Lane.FETCH]
        schedule, now, ends, ended = Schedule(builds + tests, 2, str(seed), {}), 0.0, {}, []
        while True:
            while step := schedule.begin_next(now if has_deadline else None):
                ends[step] = now + 60 * step.limit_minutes * draw.choice((0.1, 1))
                lanes = [one.lane for one in ends if one.lane != Lane.FETCH]
                expect(set(step.needs) <= set(ended), f"seed {seed}: {step} begins before its build")
                expect(lanes.count(Lane.PEERS) <= 3 and lanes.count(Lane.CORE) <= 2, f"seed {seed}: {lanes}")
                expect(Lane.ALONE not in lanes or len(lanes) == 1, f"seed {seed}: {lanes}")
                expect(sum(bool(one.group) for one in ends) <= 1, f"seed {seed}: two of one group")
                if has_deadline and step.part == Part.QUEUE:
                    expect(now < 3600 and ends[step] <= 4800, f"seed {seed}: {step} begins at {now} s")
            if not ends:
                break
            step = min(ends, key=ends.get)
            now = ends.pop(step)
            expect(step.name not in ended, f"seed {seed}: {step} ran twice")
            ended.append(step.name)
            schedule.end(step, has_passed=True, seconds=draw.uniform(1, 600))
        left = schedule.left_out()
        expect(all(has_deadline and step.part == Part.QUEUE for step in left), f"seed {seed}: left out: {left}")
        accounted = [name for name in ended if name.startswith("test")] + [step.name for step in left]
        equal(sorted(accounted), sorted(test.name for test in tests), f"seed {seed}: tests")


@case
def the_queue_divides_its_time_by_shares(world: World) -> None:
    """Many edited tests don't displace another suite. A build counts as its suite's time, and isn't made in vain."""
    module = runpy.run_path(f"{ROOT}/tests/runner/schedule.py")
    Lane, Part, Schedule, Share, Step = (module[name] for name in ("Lane", "Part", "Schedule", "Share", "Step"))

    def suite(name: str, count: int, percent: int, **more: tuple[str, ...]) -> list[object]:
        return [Step(f"{name}/{n}", Part.QUEUE, Lane.PEERS, 20, share=Share(name, percent), **more)
                for n in range(count)]

    def count_tests(build_minutes: int) -> dict[str, int]:
        """In the last 30 minutes, which hold 90 tests of a minute."""
        schedule, now, ends = Schedule(steps, 2, "commit", {"edited": 1}), 30 * 60, {}
        counts = collections.Counter()
        while True:
            while step := schedule.begin_next(now):
                seconds = 60 * build_minutes if step.name == "build" else 60
                ends[step] = now + seconds, seconds
            if not ends:
                return counts
            step = min(ends, key=ends.get)
            now, seconds = ends.pop(step)
            schedule.end(step, has_passed=True, seconds=seconds)
            counts[step.suite] += 1

    steps = [Step("build", Part.PREPARATION, Lane.ALONE, 20), *suite("many", 700, 20, sources=("edited",)),
             *suite("few", 60, 40), *suite("built", 60, 40, needs=("build",))]
    counts = count_tests(build_minutes=5)
    for name, wanted in {"many": 18, "few": 36, "built": 36 - 3 * 5}.items():
        expect(abs(counts[name] - wanted) <= 3, f"about {wanted} tests of '{name}' must run: {counts}")
    equal(count_tests(build_minutes=18)["built"], 1, "tests after a build that took more than their share")


@case
def shards_run_each_test_once(world: World) -> None:
    """No shard fetches two older PyTorchs."""
    fetches = [f"fetch-torch-{version}" for version in ("2.4", "2.9", "2.15")]
    tests = {f"e2e/{n}": () for n in range(9)} | {f"e2e/torch{n}": (fetches[n % 3],) for n in range(9)}
    clone = Clone(world, *(f"step('{name}', part='PREPARATION')" for name in fetches), "step('e2e-single')",
                  f"step('e2e', expand=lambda _: [step(name, needs=needs) for name, needs in {tests}.items()])")
    begun = []
    for shard in ("1/3", "2/3", "3/3"):
        output, _ = clone.start(words=("e2e", shard)).communicate(timeout=GUARD)
        equal(len(set(fetches) & set(clone.begun())), 1, f"downloads of shard {shard}:\n{output}")
        begun += clone.begun()
    equal(sorted(begun), sorted([*fetches, *tests, "e2e-single"]), "the steps of all shards")


@case
def a_case_gets_the_steps_it_needs(world: World) -> None:
    """Only those run. A deep case that needs an older PyTorch belongs to the suite of these."""
    preparations = ("fetch-torch-2.4", "fetch-torch-2.9", "build-release-1.6")
    clone = Clone(world, *(f"step('{name}', part='PREPARATION')" for name in preparations),
                  "step('deep', expand=suites.deep_cases)", "step('older', expand=suites.older_torch_cases)")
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
    expect("older/trains" in output and "deep/joins" in output, output)
    equal(sorted(clone.begun()), ["build-release-1.6", "fetch-torch-2.9"], "the preparations")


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
