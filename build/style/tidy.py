#!/usr/bin/env python3
"""Style as a test.

    build/style/tidy.py             the rules below over every tracked or new file
    build/style/tidy.py --format    clang-format agrees with every C file
    build/style/tidy.py --format --fix    writes what clang-format wants

The rules of expressions.py apply only to lines that are new since the last release.
Exit status 0 when everything holds, otherwise 1 with one line a finding: FILE:LINE: what, and what to do.
"""
import hashlib
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import circles
import expressions
import lint
import terms

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
FOLDERS = ("core", "client", "gossip", "mesh", "sched", "hip", "runs", "llm", "node", "tools", "bench", "tests")
INNER_FOLDERS = ("bench/sim", "hip/arrays", "hip/toolkit", "mesh/store", "node/atlas", "node/job", "node/job/mount",
                 "node/sandbox", "runs/ledger", "runs/train")  # that need a README, too
SOURCES = (".c", ".h", ".inc", ".cpp", ".py", ".sh", ".js", ".css", ".html", ".go", ".zig")
FREE_OF_NAMES = ("CHANGELOG.md",)  # tells of what was
FREE_OF_TERMS = (*FREE_OF_NAMES, "build/style/terms.md")
MAX_LINES = 600
ONE_FILE = "llm/audit/audit.c"  # of any length: a stranger reads and compiles it alone
MAX_FUNCTION = 70  # lines, from its name to its closing brace
MAX_COLUMNS = 120
INSTALLED = "client/mycel.h"  # other programs include it as mycel.h
PURE = ("gossip/", "runs/", "sched/steps/", "llm/jobs/")
MAY_EXIT = ("tools/", "node/", "llm/tools/", "llm/node/")
NEVER_EXITS = ("node/atlas/", "node/job/mount/", "node/sandbox/")  # libraries within those
FORBIDDEN_IN_PURE = {"clock_gettime", "gettimeofday", "time", "rand", "random", "getenv", "printf", "fprintf", "fopen", "socket",
                     "randombytes_buf", "random_bytes"}
UNSAFE = {"gets", "strcpy", "strcat", "sprintf", "vsprintf", "strtok", "atoi", "atol", "atof"}
# LLVM's text holds users' strings and names, so the files that read it ask its tokens (hip/user/ir/ir.h).
IR_LEXER = "hip/user/ir/ir.c"
READS_IR = re.compile(r"\b(ir_(find|behind|next_name|has_word|definition|function|instruction|rewrite)|flow_is)\(")
RAW_SEARCH = re.compile(r"""\b(strstr|strcasestr|memmem|memchr|sscanf|strchr|strrchr|strcspn|strpbrk)\((?!")(?!.*// not LLVM's text$)""", re.M)
CALL = re.compile(r"\b(\w+) *\(")
ASSERT = re.compile(r"^ *assert *\(|#include <assert.h>", re.M)
LONG_LINE = re.compile(rf"^.{{{MAX_COLUMNS + 1}}}", re.M)
INCLUDE_UP = re.compile(r'# *include +"[^"\n]*\.\./')
TYPEDEF = re.compile(r"typedef.*_t *;")
# A header begins with the noun that the thing is, in the field's term: never with a clause about it.
NO_NOUNS = {"What", "Who", "Whom", "Whose", "Where", "Whether", "How", "Those", "When", "Which", "Inside", "Between", "Among"}
NAMED = re.compile(r"(?<![\w/.~$}-])((?:[a-z_0-9]+/)+[a-z_0-9-]+\.(?:c|h|inc|def|md|py|sh|zig|hip))\b")
HERE = re.compile(r"(?<!\w)/" + "work/")  # from the root: a folder of ours may be called so
REGISTRY = re.compile(r"https?://[^\s)\"']*(pypi\.org|npmjs|crates\.io|debian\.org|proxy\.golang)", re.I)


def files() -> list[pathlib.Path]:
    out = subprocess.run(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, capture_output=True, text=True)
    names = out.stdout.split("\n") if out.returncode == 0 else []
    return [ROOT / n for n in names if n and (ROOT / n).is_file()]


def is_c(path: pathlib.Path) -> bool:
    parts = path.relative_to(ROOT).parts
    is_vendors = parts[:2] == ("hip", "toolkit") and len(parts) > 3  # these have the vendors' names, and C++
    has_own_style = path.parent.name == "audit" or is_vendors
    return path.suffix in (".c", ".h", ".inc") and parts[0] in FOLDERS and not has_own_style


def without_comments(text: str) -> str:
    text = re.sub(r"/\*.*?\*/", lambda m: "\n" * m.group(0).count("\n"), text, flags=re.S)
    return re.sub(r"//[^\n]*", "", text)


def functions(code: str) -> Iterator[tuple[str, int, int]]:
    """(name, first line, lines) of each function of formatted C: its braces stand in the first column."""
    lines = code.split("\n")
    begin = 0  # of the lines that belong together before a brace
    for number, line in enumerate(lines):
        if line == "{":
            name = re.search(r"(\w+)\s*\(", "\n".join(lines[begin:number]))
            end = lines.index("}", number)
            yield name.group(1) if name else "?", begin + 1, end - begin + 1
        if not line.strip() or line.startswith(("#", "}")) or line.endswith(";"):
            begin = number + 1


def check_functions(code: str, say: Callable[[int, str], None]) -> None:
    for function, begin, lines in functions(code):
        if lines > MAX_FUNCTION:
            say(begin, f"{function} has {lines} lines: split it (at most {MAX_FUNCTION})")


def report(pattern: re.Pattern[str], text: str, say: Callable[[int, str], None], what: str) -> None:
    """Says `what` for each match, with its line."""
    for found in pattern.finditer(text):
        say(text.count("\n", 0, found.start()) + 1, what)


def check_c(name: str, text: str, say: Callable[[int, str], None]) -> None:
    code = without_comments(text)
    check_functions(code, say)
    report(LONG_LINE, text, say, f"has more than {MAX_COLUMNS} columns")
    report(INCLUDE_UP, text, say, "an include goes up by '../': name it from its module's folder")
    report(TYPEDEF, code, say, "no _t typedefs: name the struct")
    if name != IR_LEXER and not name.startswith("tests/") and READS_IR.search(code):
        report(RAW_SEARCH, text, say, "a user's string or name could match: use ir_find, or end the line with // not LLVM's text")
    calls = set(CALL.findall(code))
    forbidden = {call: "an unbounded or unchecked C function: use the bounded one" for call in calls & UNSAFE}
    if not name.startswith("tests/"):
        if "assert" in code:
            report(ASSERT, code, say, "assert vanishes in release builds: use check()")
        if "exit" in calls and (name.startswith(NEVER_EXITS) or not name.startswith(MAY_EXIT)):
            forbidden["exit"] = "library code never exits: return an error"
    if name.startswith(PURE):
        forbidden |= {call: "pure code has no clock, randomness, threads or output: take it as an argument"
                      for call in calls if call in FORBIDDEN_IN_PURE or call.startswith("pthread_")}
    for call, what in forbidden.items():
        report(re.compile(rf"\b{call} *\("), code, say, what)
    if name.endswith(".h"):
        guard = re.sub(r"\W", "_", name.removeprefix("client/") if name == INSTALLED else name).upper()
        if name.startswith(FOLDERS) and f"#ifndef {guard}\n" not in text:
            say(1, f"include guard {guard} is missing")


def check_any(name: str, text: str, say: Callable[[int, str], None]) -> None:
    lines = text.count("\n")
    if name.endswith(SOURCES) and lines > MAX_LINES and name != ONE_FILE:
        say(1, f"{lines} lines: split it (one idea a file, at most {MAX_LINES})")
    if "work/" in text:
        report(HERE, text, say, "names a path of one machine")
    if "://" in text:
        report(REGISTRY, text, say, "names a package registry's host")
    if not name.endswith(".md"):
        for number, line in enumerate(text.split("\n"), 1):
            if line[-1:].isspace():
                say(number, "ends with white space")
    if not name.endswith((".txt", "Makefile", ".go", "go.mod")):
        report(re.compile("\t.*"), text, say, "has a tab")
    if text and not text.endswith("\n"):
        say(text.count("\n") + 1, "has no newline at its end")


def check_header(text: str, say: Callable[[int, str], None]) -> None:
    first = text.removeprefix("//").split(maxsplit=1)
    if text.startswith("//") and first and first[0].rstrip(",:") in NO_NOUNS:
        say(1, f"begins with '{first[0]}': say first what it is, by the field's term for it")


def check_names(name: str, text: str, names: set[str], folders: set[str], say: Callable[[int, str], None]) -> None:
    """Comments and pages name only files that there are: from the root, from their own folder, or among the unit tests."""
    near = (name.rpartition("/")[0] + "/", "tests/unit/")
    for number, line in enumerate(text.split("\n"), 1):
        if "/" not in line:
            continue
        for found in NAMED.findall(re.sub(r"hip/hip_\w+\.h", "", line)):  # headers that users' kernels include
            if found.split("/", 1)[0] in folders and names.isdisjoint((found, *(place + found for place in near))):
                say(number, f"names {found}, which isn't there")


def check_expressions(text: str, new_lines: set[int], say: Callable[[int, str], None]) -> None:
    for lines, what in expressions.findings(text):
        if not new_lines.isdisjoint(lines):
            say(lines.start, what)


def check_metrics() -> Iterator[str]:
    """Whatever peers count stands in the manual and on the dashboard."""
    counted = {found for folder in ("node", "llm/node") for path in (ROOT / folder).rglob("*.c")
               for found in re.findall(r'"(mycel_[a-z0-9_]+)"', path.read_text())}
    for names in (["docs/reference/json.md"], ["tools/grafana.json", "tools/grafana-mesh.json"]):
        told = {found for name in names for found in re.findall(r"mycel_[a-z0-9_]+", (ROOT / name).read_text())}
        yield from (f"{names[0]}:1: doesn't tell of the metric {missing}" for missing in sorted(counted - told))


def check_format(sources: list[pathlib.Path], fix: bool) -> list[str]:
    """Runs clang-format over the sources whose contents it hasn't accepted in its last runs."""
    formatter, memory = ROOT / ".cache/linters/bin/clang-format", ROOT / ".cache/linters/formatted"
    if not formatter.exists():
        sys.exit("clang-format is missing; ./run-tests --only tidy installs it")
    style = (ROOT / ".clang-format").read_bytes()

    def key(path: pathlib.Path) -> str:
        return hashlib.blake2b(style + path.read_bytes(), digest_size=12).hexdigest()

    def run(some: list[pathlib.Path]) -> list[str]:
        result = subprocess.run([formatter, *(["-i"] if fix else ["--dry-run", "-Werror"]), *some], capture_output=True, text=True)
        errors = [line for line in result.stderr.split("\n") if "error:" in line]
        return errors or ([f"{some[0]}:1: clang-format failed with status {result.returncode}"] if result.returncode else [])

    accepted = memory.read_text().split() if memory.exists() else []
    known = set(accepted)
    new = [path for path in sources if key(path) not in known]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        findings = [line for lines in pool.map(run, [new[at:at + 40] for at in range(0, len(new), 40)]) for line in lines]
    if new and not findings and not fix:  # clang-format may want to change its own output again
        memory.write_text("\n".join([*accepted, *map(key, new)][-4 * len(sources):]))
    return findings


def main() -> int:
    findings = []
    checked = 0
    if "--format" in sys.argv:
        sources = [p for p in files() if is_c(p) and p.suffix != ".inc"]
        findings, checked = check_format(sources, "--fix" in sys.argv), len(sources)
    else:
        every = files()
        names = {str(path.relative_to(ROOT)) for path in every}
        folders = {name.split("/", 1)[0] for name in names}
        table = terms.read(ROOT / "build/style/terms.md")
        new_lines = lint.new_lines(expressions.SUFFIXES)
        if new_lines is None:
            print("SKIPPED: this clone lacks the releases' commits, so the rules for new lines don't apply (git fetch --unshallow)")
        for path in every:
            name = str(path.relative_to(ROOT))
            try:
                text = path.read_text(encoding="utf-8")
            except UnicodeDecodeError:
                continue

            def say(line: int, what: str, file: str = name) -> None:
                findings.append(f"{file}:{line}: {what}")

            checked += 1
            check_any(name, text, say)
            if is_c(path):
                check_c(name, text, say)
            if new_lines and name in new_lines:
                check_expressions(text, new_lines[name], say)
            if name.endswith(".h") and not name.startswith("tests/"):
                check_header(text, say)
            if name.endswith((".c", ".h", ".md")) and not name.startswith("tests/") and name not in FREE_OF_TERMS:
                for line, what in terms.findings(table, name, text):
                    say(line, what)
            if (is_c(path) or name.endswith((".md", ".zig"))) and name not in FREE_OF_NAMES:
                check_names(name, text, names, folders, say)
        for folder in (*FOLDERS, *INNER_FOLDERS):
            if (ROOT / folder).is_dir() and not (ROOT / folder / "README.md").is_file():
                findings.append(f"{folder}/:1: has no README.md: what it is, what it must never do, where to start")
        findings += check_metrics()
        for circle in circles.circles(circles.includes(ROOT, [str(p.relative_to(ROOT)) for p in files()])):
            findings.append(f"{circle[0]}.h:1: {len(circle)} units include each other (at most {circles.MAX_CIRCLE}): "
                            f"{', '.join(circle)}")
    for finding in findings[:200]:
        print(finding)
    print(f"tidy: {checked} files, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
