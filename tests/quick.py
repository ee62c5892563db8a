#!/usr/bin/env python3
"""What a change most likely broke, for ./run-tests --quick.

    tests/quick.py units    modules to test: those that the change touches, then those that see them (build/layers.zig)
    tests/quick.py cases    end-to-end cases: a journey from init to generate, and those that cover the change
    tests/quick.py changed  end-to-end cases that the change adds or edits, which --quick repeats under load
    tests/quick.py          both, and the files that decided
    tests/quick.py check    every file of cases names what it covers (tests/e2e/catalog.py), every module has a main
                            case, and the rules of tests/e2e/README.md hold

Files named after `units` or `cases` are taken as the change. Otherwise it is what isn't committed and what was since the
branch left origin/main, or main. Where there is none, or git cannot tell, everything counts as changed.
"""
import functools
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

import catalog  # noqa: E402

ALWAYS = ["first_day"]
BESIDE_MODULES = ("python", "docs", "build/package")  # what needs a case as a module does


def git(*words: str) -> list[str] | None:
    """Lines of its answer; None where it fails."""
    try:
        done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True)
    except OSError:
        return None
    return done.stdout.splitlines() if done.returncode == 0 else None


def branch_point() -> str | None:
    found = git("merge-base", "HEAD", "origin/main") or git("merge-base", "HEAD", "main")
    return found[0] if found else None


def changed() -> list[str]:
    """Files that differ from where the branch began: those that aren't committed first. None where it is not known."""
    base = branch_point()
    if not base:
        return []
    files = (git("diff", "--name-only", "HEAD") or []) + (git("ls-files", "--others", "--exclude-standard") or [])
    files += git("diff", "--name-only", base) or []
    return list(dict.fromkeys(files))


@functools.cache
def layers() -> dict[str, list[str]]:
    """Module -> the modules whose headers it sees, in the order of build/layers.zig."""
    text = (ROOT / "build" / "layers.zig").read_text()
    found = {}
    for name, rest in re.findall(r'\.name = "([^"]+)"(.*?)(?=\.name = "|\n\};)', text, re.S):
        sees = re.search(r"\.sees = &\.\{(.*?)\}", rest, re.S)
        found[name] = re.findall(r'"([^"]+)"', sees.group(1)) if sees else []
    return found


def home_of(file: str, modules: dict[str, list[str]]) -> str | None:
    """The module that a source lies in."""
    return max((m for m in modules if file.startswith(m + "/")), key=len, default=None)


def units(files: list[str]) -> list[str]:
    """What the newest changes touch comes first: where the time is over, the rest is left out."""
    modules = layers()
    touched, tested = [], []
    for file in files:
        module = home_of(file, modules)
        if module and not file.endswith((".py", ".sh")):
            touched.append(module)
            tested.append(module)
        elif file.startswith("tests/unit/"):
            tested.append(home_of(file.removeprefix("tests/unit/"), modules))
        elif not file.startswith("build"):  # a document or a fixture that tests read; the build proves itself
            readers = git("grep", "-l", "-F", file, "--", "tests/unit") or []
            tested += [home_of(reader.removeprefix("tests/unit/"), modules) for reader in readers]
    if all(f.startswith("build") and f.endswith(".zig") for f in files):
        return list(modules)
    above = [m for t in dict.fromkeys(touched) for m in modules if t in modules[m]]
    return [m for m in dict.fromkeys(tested + above) if m]


def inside(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder}/")


def covering(path: str, among: list[catalog.Case]) -> list[str]:
    """Those cases whose files name the nearest folder around the path. A module inside a module doesn't count as its part."""
    module = home_of(f"{path}/", layers()) or ""
    named = {folder for case in among for folder in catalog.covers(case.file)
             if inside(path, folder) and len(folder) >= len(module)}
    nearest = max(named, key=len, default=None)
    return [case.name for case in among if nearest in catalog.covers(case.file)]


def main_cases() -> list[catalog.Case]:
    return [case for case in catalog.every_case() if case.tier == "main"]


def has_cases(file: str) -> bool:
    return bool(re.fullmatch(r"tests/e2e/\w+/cases_\w+\.py", file)) and (ROOT / file).exists()


def cases(files: list[str]) -> list[str]:
    main = main_cases()
    slower = [case for case in catalog.every_case() if case.tier in ("gate", "deep")]
    chosen = list(ALWAYS) if files else [case.name for case in main]
    for file in files:
        chosen += cases_changed(file) if has_cases(file) else covering(file, main) + covering(file, slower)
    return list(dict.fromkeys(chosen))


def check() -> int:
    main = main_cases()
    findings = [*catalog.layout_mistakes(), *catalog.mistakes()]
    findings += [f"{module}/:1: no file with a main case names it in COVERS (tests/e2e/catalog.py)"
                 for module in (*layers(), *BESIDE_MODULES) if not covering(module, main)]
    print(*findings, f"covers: {len(catalog.files())} files of cases, {len(findings)} findings", sep="\n")
    return 1 if findings else 0


def cases_changed(file: str) -> list[str]:
    """Cases of a file that the change adds or touches; all of a file that git doesn't know."""
    known = [case.name for case in catalog.cases_of(pathlib.Path(file).stem) if case.tier != "long"]
    diff = git("diff", "-U0", branch_point() or "HEAD", "--", file)
    if not diff:
        return known
    # A hunk's heading names the function that it lies in.
    named = [m.group(1) for line in diff if (m := re.match(r"(?:@@ .* @@ |\+)def (\w+)", line))]
    return [name for name in known if name in named]


def edited_cases(files: list[str]) -> list[str]:
    return [name for file in files if has_cases(file) for name in cases_changed(file)]


def main() -> int:
    if sys.argv[1:] == ["check"]:
        return check()
    files = sys.argv[2:] or changed()
    if sys.argv[1:2] == ["units"]:
        print(*units(files))
    elif sys.argv[1:2] == ["cases"]:
        print(*cases(files))
    elif sys.argv[1:2] == ["changed"]:
        print(*edited_cases(files))
    elif not sys.argv[1:]:
        print(f"changed: {' '.join(files) if files else 'git names no change, so everything'}")
        print(f"units:   {' '.join(units(files))}\ncases:   {' '.join(cases(files))}")
    else:
        print(__doc__, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
