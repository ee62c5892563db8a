"""What a contributor relies on: the choice of --quick, pytest, the linters' files, and editors' commands."""
import json
import os
import sys

from harness import ROOT, Skipped, World, case, equal, expect
from support.checkout import copied, run

COVERS = (".ci", "run-tests", "build.zig", "build/style", "build/compile_commands.zig", "tests/quick.py", "tests/skips.py", "tests/e2e/conftest.py",
          "tests/released_cases.py", "tests/case_comparison.py")
MAIN_CASES = ("cases_run_under_pytest",)


@case
def quick_finds_fitting_cases(world: World) -> None:
    """A change picks the cases of its module; a module without one, and a file of cases that names no folder, are errors."""
    for file, fitting in {"llm/api/x.c": "anthropic_package_asks_for_messages", "llm/search/x.c": "documents_answer_questions",
                          "node/sandbox/x.c": "task_runs_a_program_over_files",
                          "runs/task/x.c": "task_runs_a_program_over_files",
                          "python/mycel/x.py": "arrays_of_all_kinds_come_back_whole"}.items():
        chosen = run(sys.executable, "tests/quick.py", "cases", file).good().out.split()
        expect(fitting in chosen and "whole_mesh_restarts" not in chosen, f"for {file}: {chosen}")
    chosen = run(sys.executable, "tests/quick.py", "cases", "tools/job/x.c").good().out.split()
    expect({"a_cluster_sees_all_jobs", "killed_jobs_are_recorded"} <= set(chosen), f"gate and deep cases: {chosen}")
    copied(world, "tests/quick.py", "tests/e2e/catalog.py", "tests/e2e/harness.py", "build/layers.zig")
    os.mkdir(world.path("jobs"))
    one = "from harness import case\n{}\n@case\ndef {}(world): 'A case.'\n"
    os.mkdir(world.path("tests/e2e/area"))
    world.file("tests/e2e/area/cases_a.py", one.format('COVERS = ("jobs",)', "a"))
    world.file("tests/e2e/area/cases_b.py", one.format("", "b"))
    blamed = [line.split(":")[0] for line in run(sys.executable, world.path("tests/quick.py"), "check").good(1).out.splitlines()]
    names = ("tests/e2e/area/cases_a.py", "tests/e2e/area/cases_b.py", "jobs/", "runs/task/")
    equal([name in blamed for name in names], [False, True] * 2, blamed)
    edited = run(sys.executable, world.path("tests/quick.py"), "changed", names[0]).good().out
    equal(edited.split(), ["a"], "the cases of a new file")


@case
def the_layout_of_cases_is_checked(world: World) -> None:
    """Imports of cases or of another area, misplaced files, equal names and crowded folders are errors."""
    copied(world, "tests/quick.py", "tests/e2e/catalog.py", "tests/e2e/harness.py", "build/layers.zig")
    good = {"two/cases_a.py": "from support import shared\nfrom two import own",
            "two/own.py": "", "support/shared.py": ""}
    bad = {"two/cases_b.py": "from two.cases_a import COVERS", "two/cases_c.py": "def f(): from . import cases_a",
           "one/cases_d.py": "import two.own", "support/upward.py": "from two import own",
           "one/cases_a.py": "", "cases_e.py": "", "support/cases_f.py": ""}
    filling = {f"support/{count}/{number}.cu": "" for count in (40, 41) for number in range(count)}
    for name, text in (good | bad | filling).items():
        os.makedirs(os.path.dirname(world.path("tests/e2e", name)), exist_ok=True)
        world.file(f"tests/e2e/{name}", f"{text}\nCOVERS = ('build',)\n")
    lines = run(sys.executable, world.path("tests/quick.py"), "check").good(1).out.splitlines()
    blamed = {line.split(":")[0].removeprefix("tests/e2e/") for line in lines if line.startswith("tests/e2e/")}
    equal(blamed, {*bad, "support/41/"}, "the files with findings")


@case
def cases_run_under_pytest(world: World) -> None:
    """-k chooses, a failure has its message, --lf runs that one again, and --durations tells its time."""
    pytest = os.path.join(ROOT, ".venv", "bin", "pytest")
    if not os.access(pytest, os.X_OK):
        raise Skipped("NO pytest HERE: ./run-tests --only e2e fetches it from PyPI")
    copied(world, "tests/skips.py", *(f"tests/e2e/{name}" for name in ("pytest.ini", "conftest.py", "catalog.py", "harness.py", "run.py")))
    os.mkdir(world.path("tests/e2e/area"))
    world.file("tests/e2e/area/cases_a.py", "from harness import case, equal\nLONG_CASES = ('slow',)\n" + "".join(
        f"@case\ndef {name}(world): equal(world.run('version').status, {status}, 'exit')\n" for name, status in (("good", 0), ("bad", 9), ("slow", 9))))

    def said(status: int, *words: str) -> str:
        return run(pytest, "tests/e2e", f"--binary={world.binary}", *words, cwd=world.folder).good(status).out

    expect("1 passed, 2 deselected" in said(0, "-k", "good"), "-k chooses others")
    whole = said(1)
    expect("1 failed, 1 passed" in whole and "exit: 0, not 9" in whole, whole)
    again = said(1, "--lf", "--durations=0", "--durations-min=0")
    expect("1 failed" in again and "passed" not in again and "s call" in again, again)


@case
def linters_read_what_changed(world: World) -> None:
    """Of the files that are newer than the first release those changed since the last; a move alone is no change."""
    def commit(**files: str) -> str:
        for name, text in files.items():
            world.file(f"{name}.c", text)
        run("git", "add", "*.c", cwd=world.folder).good()
        run("git", "-c", "user.name=a", "-c", "user.email=a@invalid", "commit", "-qm", "a", cwd=world.folder).good()
        return run("git", "rev-parse", "HEAD", cwd=world.folder).out.strip()

    def source(name: str, header: str = "a.h", more: str = "") -> str:
        return f'#include "{header}"\n' + "".join(f"int {name}{n};\n" for n in range(20)) + more

    copied(world, "build/style/lint.py")
    world.file(".gitignore", "/build\n.gitignore\n")
    run("git", "init", "-q", cwd=world.folder).good()
    first = commit(old=source("old"))
    last = commit(**{name: source(name) for name in ("same", "edited", "moves", "both")})
    for name in ("old", "moves", "both"):
        os.remove(world.path(f"{name}.c"))
    commit(old_moved=source("old", more="int x;\n"), edited=source("edited", more="int x;\n"), moved=source("moves", "room/a.h"),
           both_moved=source("both", "room/a.h", "int x;\n"), new=source("new"))
    ask = f"import lint; lint.FIRST_RELEASE, lint.LAST_RELEASE = '{first}', '{last}'; print(*lint.to_check(False)); print(*lint.to_check(True))"
    equal(run(sys.executable, "-c", ask, cwd=world.path("build/style")).good().out.splitlines(),
          ["both_moved.c edited.c new.c", "both_moved.c edited.c moved.c new.c same.c"], "files to check, and with --all")


@case
def new_python_is_narrow_and_typed(world: World) -> None:
    """The rules hold for new lines, also in old files. They spare a line that moves, or that names a moved module."""
    if not os.path.exists(f"{ROOT}/.venv/bin/ruff"):
        raise Skipped("NO ruff HERE: ./run-tests --only tidy fetches it from PyPI")
    copied(world, "build/style/lint.py", ".ruff.toml")
    os.symlink(f"{ROOT}/.venv", world.path(".venv"))
    os.mkdir(world.path("tests"))
    world.file(".gitignore", "/build\n.*\n")
    old = f"from typing import Any\ndef old(value: Any): ...\n# mycel/_pool.py{' word' * 30}\n"
    world.file("tests/old.py", old)
    for words in (("init", "-q"), ("add", "."), ("commit", "-qm", "a")):
        run("git", "-c", "user.name=a", "-c", "user.email=a@invalid", *words, cwd=world.folder).good()
    widest = "# an" + " new" * 29
    world.file("tests/old.py", f"{old}def new(value: Any): ...\n")
    world.file("tests/moved.py", old.replace("mycel/", "mycel/_scheduler/") + f"{widest}\n{widest}s\n")
    ask = "import lint, sys; lint.FIRST_RELEASE = lint.LAST_RELEASE = 'HEAD'; sys.exit(lint.main())"
    said = run(sys.executable, "-c", ask, cwd=world.path("build/style")).good(1).out
    equal([line.split()[:2] for line in said.splitlines()[:-1]],
          [["tests/moved.py:5:", "E501"], ["tests/old.py:4:", "ANN401"]], "findings")


@case
def editors_follow_the_code(world: World) -> None:
    """`zig build compile-commands` has a command for every C source, and sources with flags of their own compile by it."""
    run("./zig.sh", "build", "compile-commands").good()
    with open(os.path.join(ROOT, "compile_commands.json")) as file:
        commands = {entry["file"]: entry for entry in json.load(file)}
    sources = run("git", "ls-files", "*.c", ":!docs", ":!examples").out.split()
    equal([name for name in sources if name not in commands and os.path.exists(os.path.join(ROOT, name))], [], "sources without a command")
    wide = "_avx512.c" if os.uname().machine == "x86_64" else "_dotprod.c"
    for name in ("core/bytes.c", "tests/unit/core/bytes.c", "tests/hostile/main.c", next(n for n in commands if n.endswith(wide))):
        run("clang", *commands[name]["arguments"][1:], "-fsyntax-only", cwd=commands[name]["directory"]).good()


@case
def unlisted_skips_are_failures(world: World) -> None:
    """A skip needs a row for its suite. A sandbox that mycel can't make is excused only if the system's own bwrap fails, too."""
    def unlisted(suite: str, log: str) -> int:
        done = run(sys.executable, "tests/skips.py", suite, world.file("hip-gpu.log", log))
        equal(done.status, int(bool(done.out)), f"exit after {done.out!r}")
        return len(done.out.splitlines())

    no_gpu = "SKIPPED: no emulated GPU under a sanitizer or qemu\n[  SKIPPED ] one\n[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] one\n"
    no_gpu += "[  SKIPPED ] group: 1 test(s), listed below:\n"
    equal((unlisted("asan", no_gpu), unlisted("unit", no_gpu)), (0, 2), "skips of the emulated GPU")
    equal(unlisted("e2e-main", "SKIP a_case: NO numpy PACKAGE HERE\nFAIL another: why\n"), 1, "skips for a package that ./run-tests fetches")
    os.mkdir(world.path("bin"))
    for status, wanted in ((0, 1), (1, 0)):
        for name in ("bwrap", "unshare"):
            os.chmod(world.file(f"bin/{name}", f"#!/bin/sh\nexit {status}\n"), 0o755)
        done = run("env", f"PATH={world.path('bin')}", sys.executable, "tests/skips.py", "e2e-main", world.file("e2e.log", "SKIP a: NO SANDBOX HERE\n"))
        equal(done.status, wanted, f"exit where bwrap exits with {status}")


@case
def a_releases_cases_find_its_breaks(world: World) -> None:
    """They run in a clone whose program has changed together with its test. Only a row for that very failure excuses it, and only while it fails."""
    def write(word: str) -> None:
        os.chmod(world.file("zig-out/bin/mycel", f"#!/bin/sh\necho {word}\n"), 0o755)
        world.file("docs/word", word)
        world.file("tests/e2e/cases_a.py", "from harness import ROOT, case, equal\nCOVERS = ('tools/cc',)\n@case\n"
                   f"def says(world): equal(world.run().out.strip(), '{word}', 'the word')\n@case\n"
                   "def manual(world): equal(world.run().out.strip(), open(f'{ROOT}/docs/word').read(), 'the page')\n@case\n"
                   "def source(world): equal(open(f'{ROOT}/python/word').read(), 'today', 'the package')\n@case\n"
                   "def mixed(world): world.run(env={'MYCEL_FAULT': 'level24'}).good(7)\n")

    def guard(status: int, rows: str, *words: str) -> str:
        world.file("tests/released_failures.txt", rows)
        ran = run("env", "MYCEL_BUILT=fake", sys.executable, "tests/released_cases.py", "1.4", *words, cwd=world.folder).good(status)
        return (ran.err if status == 2 else ran.out).splitlines()[-1]

    copied(world, "tests/case_comparison.py")
    copied(world, ".gitignore", "tests/released_cases.py", "tests/skips.py", *(f"tests/e2e/{name}" for name in ("catalog.py", "harness.py", "run.py")))
    for folder in ("zig-out/bin", "bench", "docs", "examples", "python", "tools/cc", ".cache", ".venv"):
        os.makedirs(world.path(folder))
    for name in ("README.md", "bench/a", "examples/a", "python/word", "tools/cc/a.c"):
        world.file(name, "released")
    write("old")
    for words in (("init", "-q"), ("add", "."), ("-c", "user.name=a", "-c", "user.email=a@invalid", "commit", "-qm", "a")):
        run("git", *words, cwd=world.folder).good()
    commit = run("git", "rev-parse", "HEAD", cwd=world.folder).out.strip()
    world.file("tests/e2e/released.py", f"RELEASES = {{'1.3': '', '1.4': '{commit}'}}\n")
    world.file("python/word", "today")
    row = "# A reason.\n1.4 | says | corrected | 'new', not 'old'\n"
    equal(guard(0, ""),
          "cases of 1.4: 3 passed, 0 failed as listed, 0 failed otherwise, 0 skipped, 1 ended at an older release",
          "without a change")
    expect("1 failed otherwise" in guard(1, row), "a row outlives its failure")
    by_chance = row.replace("corrected", "chance")
    expect("1 passed" in guard(0, by_chance, "says"), "a case that fails by chance may not pass")
    expect(": 0 passed" in guard(0, "", "--differing"), "equal cases run")
    write("new")
    expect(": 0 passed, 0 failed as listed, 2 failed" in guard(1, "", "--differing"), "the differing cases")
    expect("1 passed, 0 failed as listed, 2 failed otherwise" in guard(1, "", "--covering", "tools"), "the break isn't found")
    run("git", "mv", "tools/cc", "moved", cwd=world.folder).good()
    expect("2 failed otherwise" in guard(1, "", "--covering", "moved/new.c"), "a moved folder has lost its cases")
    expect("0 passed, 1 failed as listed, 0 failed otherwise" in guard(0, row, "says"), "its row doesn't count")
    expect("0 passed, 1 failed as listed" in guard(0, by_chance, "says"), "a failure by chance isn't listed")
    for other in (row.replace("'new'", "'newer'"), by_chance.replace("'new'", "'newer'")):
        expect("1 failed otherwise" in guard(1, other, "says"), f"this row excuses it: {other}")
    for rows, words, error in ((row.partition("\n")[2], (), "gives a reason"), (row.replace("corrected", "known"), (), "a kind of"),
                               (row.replace("1.4 |", "1.3 |"), (), "expected VERSIONS"),
                               ("", ("--covering", "mesh"), "no case for mesh")):
        expect(error in guard(2, rows, *words), f"no error with '{error}'")
    world.file("zig-out/bin/mycel", f"#!/bin/sh\nmkdir {world.path('tried')} && echo new || echo old\n")
    expect("1 passed" in guard(0, "", "says") and "AGAIN says" in open(world.path(".cache/tests/released-1.4/released.log")).read(), "a failure by chance")
    equal(os.listdir(world.path(".cache")), ["tests"], "what it leaves behind")
