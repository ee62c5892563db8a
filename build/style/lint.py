#!/usr/bin/env python3
"""Linters for files that changed since the last release. Those of the first release aren't edited only to please them.

    build/style/lint.py             all such files; one that only moved is not changed
    build/style/lint.py FILE...     those of them that are named
    build/style/lint.py --all       also those that did not change

clang-tidy reads C, ruff Python, mypy Python outside tests/, shellcheck shell scripts, Biome JavaScript. Their settings lie in
the root, where editors find them: .clang-tidy, .ruff.toml, .mypy.ini and biome.jsonc. Exit status 0 when they find nothing,
otherwise 1; 77 where the clone is too shallow to tell what changed.

New lines of Python, in any file, have at most 120 columns, and no `Any` as the type of an argument or a result.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
LINTERS = ROOT / ".cache/linters/bin"  # build/setup.sh
FIRST_RELEASE, LAST_RELEASE = "7c1afd8", "b1882bbe"  # tests/e2e/released.py
# What a move changes in C: includes, the guard, and comments that name files.
BY_A_MOVE = re.compile(r"^#include .*|\b[A-Z0-9_]+_H\b|(?<!\S)//(?! NOLINT).*|\s", re.M)
HUNK = re.compile(r"@@ \S+ \+(\d+)(?:,(\d+))? @@")
SKIPPED = 77

C_FLAGS = ("-std=gnu11", "-D_GNU_SOURCE", "-fno-strict-aliasing", "-I.", "-Itests")
WIDE = ("-mavx2", "-mfma", "-mf16c")
WIDEST = (*WIDE, "-mavx512f", "-mavx512bw", "-mavx512dq", "-mavx512vl", "-mavx512vnni")
INSTRUCTIONS = {"_avx2.c": WIDE, "_avx512.c": WIDEST, "_vnni.c": WIDEST}  # build/layers.zig
FOREIGN = ("_neon.c", "_dotprod.c", "_i8mm.c", "_mpi_program.c")  # clang-tidy lacks aarch64's and MPI's headers here
RUFF = ("check", "--quiet", "--output-format", "concise")
RUFF_FOR_NEW_LINES = ("check", "--exit-zero", "--output-format=json", "--select=E501,ANN401", "--line-length=120")
# A move changes a Python line's indentation, and the packages and folders in front of its names.
BY_A_PYTHON_MOVE = re.compile(r"\b\w+[./]|\s")


def git(*arguments: str) -> list[str] | None:
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, errors="replace", check=False)
    return done.stdout.splitlines() if done.returncode == 0 else None


def origins(*how: str) -> dict[str, str | None]:
    """Each file that differs -> its name before, None for a new one."""
    rows = [line.split("\t") for line in git("diff", "-l0", "--diff-filter=AMR", "--name-status", *how) or []]
    return {row[-1]: None if row[0] == "A" else row[1] for row in rows}


def only_moved(name: str, origin: str) -> bool:
    if not name.endswith((".c", ".py", ".sh", ".js")) and not is_shell(name):
        return True  # no linter reads it
    before, after = git("show", f"{LAST_RELEASE}:{origin}") or [], (ROOT / name).read_text().splitlines()
    if name.endswith(".c"):
        return BY_A_MOVE.sub("", "\n".join(before)) == BY_A_MOVE.sub("", "\n".join(after))
    return before == after


def to_check(unchanged_too: bool) -> list[str] | None:
    if any(git("cat-file", "-e", f"{commit}^{{commit}}") is None for commit in (FIRST_RELEASE, LAST_RELEASE)):
        return None
    checked = {name for name, origin in origins("-M", FIRST_RELEASE, LAST_RELEASE).items() if origin is None}
    names = {*(git("ls-files", "-o", "--exclude-standard") or []), *(checked if unchanged_too else ())}
    names.update(name for name, origin in origins("-M30%", LAST_RELEASE).items()
                 if origin is None or (origin in checked and (unchanged_too or not only_moved(name, origin))))
    return sorted(n for n in names if (ROOT / n).is_file())


def new_lines(suffixes: tuple[str, ...]) -> dict[str, set[int]] | None:
    """The numbers of the lines that are new since the last release, by file; None if the clone lacks that release.
    A line stays old if its file moves or its indentation changes."""
    patterns = [f"*{suffix}" for suffix in suffixes]
    diff = git("diff-index", "-U0", "-l0", "-M30%", "--ignore-space-change", "--no-prefix", "--output-indicator-new=>",
               LAST_RELEASE, "--", *patterns)
    if diff is None:
        return None
    lines: dict[str, set[int]] = {}
    name = ""
    for line in diff:
        if line.startswith("+++ "):
            name = line[4:].rstrip("\t")
        elif hunk := HUNK.match(line):
            first, count = int(hunk[1]), int(hunk[2] or 1)
            lines.setdefault(name, set()).update(range(first, first + count))
    for name in git("ls-files", "-o", "--exclude-standard", "--", *patterns) or []:
        if (ROOT / name).is_file():
            lines[name] = set(range(1, (ROOT / name).read_bytes().count(b"\n") + 2))
    return lines


def is_shell(name: str) -> bool:
    with open(ROOT / name, "rb") as file:
        first = file.readline(80)
    return first.startswith(b"#!") and first.split()[-1].rpartition(b"/")[2] in (b"sh", b"bash", b"dash")


def run(command: list[str]) -> tuple[bool, str]:
    """Whether it found nothing, and what it said."""
    try:
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return False, f"{command[0]} is missing; ./run-tests --only tidy installs it\n"
    return done.returncode == 0, done.stdout + (done.stderr if done.returncode else "")


def check_c(name: str) -> tuple[bool, str]:
    more = next((flags for end, flags in INSTRUCTIONS.items() if name.endswith(end)), ())
    return run([f"{LINTERS}/clang-tidy", "--quiet", name, "--", *C_FLAGS, *more])


def check_new_python(names: list[str]) -> tuple[bool, str]:
    """A line is old if any Python file of the last release has it, so code may move between files."""
    if not names:
        return True, ""
    has_run, said = run([f"{ROOT}/.venv/bin/ruff", *RUFF_FOR_NEW_LINES, *names])
    if not has_run:
        return False, said
    old = {BY_A_PYTHON_MOVE.sub("", line) for line in git("grep", "-h", "-e", "", LAST_RELEASE, "--", "*.py") or []}
    findings = []
    for finding in json.loads(said):
        path, row = pathlib.Path(finding["filename"]), finding["location"]["row"]
        line = path.read_text(encoding="utf-8").split("\n")[row - 1]
        if BY_A_PYTHON_MOVE.sub("", line) not in old:
            findings.append(f"{path}:{row}: {finding['code']} {finding['message']}\n")
    return not findings, "".join(findings)


def main() -> int:
    everything = sys.argv[1:] == ["--all"]
    names = to_check(everything)
    if names is None:
        print("SKIPPED: this clone lacks the releases' commits, so the linters can't tell which files changed"
              " (git fetch --unshallow)")
        return SKIPPED
    edited_python = sorted(name for name, rows in (new_lines((".py",)) or {}).items() if rows)
    if len(sys.argv) > 1 and not everything:
        wanted = {os.path.relpath(a, ROOT) for a in sys.argv[1:]}
        names = [n for n in names if n in wanted]
        edited_python = [n for n in edited_python if n in wanted]
    c = [n for n in names if n.endswith(".c") and not n.endswith(FOREIGN)]
    python = [n for n in names if n.endswith(".py")]
    typed = [n for n in python if not n.startswith("tests/")]
    shell = [n for n in names if is_shell(n)]
    scripts = [n for n in names if n.endswith(".js")]
    tools = str(ROOT / ".venv/bin")
    jobs = []
    if python:
        jobs.append([f"{tools}/ruff", *RUFF, *python])
    if typed:
        jobs.append([f"{tools}/mypy", "--no-error-summary", *typed])
    if shell:
        jobs.append([f"{LINTERS}/shellcheck", "--external-sources", *shell])
    if scripts:
        jobs.append([f"{ROOT}/.cache/biome/bin/biome", "lint", "--error-on-warnings", "--colors=off", *scripts])
    started = time.monotonic()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = [*pool.map(run, jobs), *pool.map(check_c, c), check_new_python(edited_python)]
    for clean, said in results:
        if not clean:
            print(said.replace(f"{ROOT}/", ""), end="")
    bad = sum(not clean for clean, _ in results)
    print(f"lint: {len(c)} C files, {len(python)} Python, {len(shell)} shell, {len(scripts)} JavaScript; {bad} with findings"
          f" ({time.monotonic() - started:.0f} s)")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
