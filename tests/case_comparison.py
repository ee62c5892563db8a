"""Comparison of a release's end-to-end cases with today's, so that tests/released_cases.py can leave out equal ones.

A case is equal if it and its helpers are. Its helpers are, transitively:
  1. the functions, classes and constants that it names, also through imports, within tests/ and bench/;
  2. the other top-level statements of their modules;
  3. the files that one of their strings names, by a file's or a folder's name: programs, fixtures and pages.
Python is compared as syntax, so comments and layout don't count. In doubt a case differs, which only costs time.
"""
import ast
import collections
import functools
import pathlib
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

IMPORT_FOLDERS = ("tests/e2e", "tests", "bench")
BROAD_FOLDER = re.compile(r"tests(/e2e(/\w+)?)?")
NO_HELPER = re.compile(r"tests/((unit|fuzz|python)/.*|.*README\.md)")  # other suites, and notes
STATEMENTS, WHOLE = "<statements>", "<whole>"


class Helper(NamedTuple):
    path: str
    name: str = WHOLE  # or STATEMENTS, or a top-level name of that module


def bindings(statement: ast.stmt) -> Iterator[tuple[str, ast.AST]]:
    """Yields each name that a top-level statement defines, with its code. An import is divided by its names."""
    match statement:
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            yield statement.name, statement
        case ast.Import(names=aliases):
            for alias in aliases:
                yield alias.asname or alias.name.partition(".")[0], ast.Import([alias])
        case ast.ImportFrom(names=aliases):
            for alias in aliases:
                yield alias.asname or alias.name, ast.ImportFrom(statement.module, [alias], statement.level)
        case ast.If(test=ast.Compare(left=ast.Name(id="__name__"))):
            yield "<main>", statement
        case _:
            targets = [node for node in ast.walk(statement) if isinstance(getattr(node, "ctx", None), ast.Store)]
            yield from ((target.id, statement) for target in targets if isinstance(target, ast.Name))
            has_side_effect = any(isinstance(target, ast.Attribute | ast.Subscript) for target in targets)
            if has_side_effect or not isinstance(statement, ast.Assign | ast.AnnAssign):
                yield STATEMENTS, statement


def join_path_parts(call: ast.Call) -> None:
    """Turns the arguments of join(ROOT, "a", "b") into ROOT and "a/b", so that they don't name all of the folder a."""
    joined: list[ast.expr] = []
    for argument in call.args:
        match joined[-1:], argument:
            case [ast.Constant(value=str(folder))], ast.Constant(value=str(name)):
                joined[-1] = ast.Constant(f"{folder}/{name}")
            case _:
                joined.append(argument)
    call.args = joined


@functools.cache
def definitions(file: pathlib.Path) -> dict[str, list[ast.AST]]:
    """A module's code by its top-level names, without docstrings. A missing module has none."""
    module = ast.parse(file.read_bytes() if file.exists() else "", file)
    for node in ast.walk(module):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef) and ast.get_docstring(node):
            del node.body[0]
        elif isinstance(node, ast.Call) and ast.unparse(node.func) in ("os.path.join", "pathlib.Path", "Path"):
            join_path_parts(node)
    found: dict[str, list[ast.AST]] = {}
    for statement in module.body:
        for name, code in bindings(statement):
            found.setdefault(name, []).append(code)
    return found


def code_of(root: pathlib.Path, helper: Helper) -> list[ast.AST]:
    found = definitions(root / helper.path)
    if helper.name == WHOLE:
        return [node for nodes in found.values() for node in nodes]
    return found.get(helper.name, [])


def file_names(path: str) -> set[str]:
    """The words by which a string may name this path: the ends of it."""
    parts = path.split("/")
    return {"/".join(parts[first:]) for first in range(len(parts))}


def folder_names(path: str) -> set[str]:
    """The paths of its folders. Nobody reads the broad ones whole, nor a package of the cases.

    A README has none, or the verb `train` would name runs/train/README.md.
    """
    if path.endswith("/README.md") or (path.startswith("tests/e2e/") and path.endswith(".py")):
        return set()
    return {folder for folder in map(str, pathlib.PurePath(path).parents) if not BROAD_FOLDER.fullmatch(folder)}


class Comparison:
    """`paths` are the release's own files in `released`. The product's files are today's in both trees."""

    def __init__(self, released: pathlib.Path, today: pathlib.Path, paths: Iterable[str]) -> None:
        self.released, self.today = released, today
        self.paths = {path for path in paths if not NO_HELPER.fullmatch(path)}
        self.changed = set(filter(self._has_changed, self.paths))
        self.files_by_word: dict[str, list[str]] = collections.defaultdict(list)
        for path in sorted(self.paths):
            words = set()
            if path in self.changed:
                words = file_names(path) | folder_names(path)
            elif path.endswith(".py") or (released / path).read_bytes().startswith(b"#!"):  # It may have helpers.
                words = file_names(path)
            for word in words:
                self.files_by_word[word].append(path)
        self.uses = functools.cache(lambda helper: sorted(set(self._find_uses(helper))))
        self.differs = functools.cache(self._differs)

    def _has_changed(self, path: str) -> bool:
        todays = self.today / path
        return not todays.is_file() or todays.read_bytes() != (self.released / path).read_bytes()

    def _differs(self, helper: Helper) -> bool:
        if helper.path not in self.changed or not helper.path.endswith(".py"):
            return helper.path in self.changed
        before, now = (list(map(ast.dump, code_of(root, helper))) for root in (self.released, self.today))
        return before != now

    def _find_modules(self, dotted: str, importer: str) -> set[str]:
        folders = importer.rpartition("/")[0], *IMPORT_FOLDERS
        stem = dotted.strip(".").replace(".", "/")
        return self.paths & {f"{folder}/{stem}{end}" for folder in folders for end in (".py", "/__init__.py")}

    def _find_named_files(self, text: str, user: str) -> Iterator[Helper]:
        """A folder's path may begin at the root, at tests/, or beside its user. The text may be a script."""
        for word in re.findall(r"\$\w+|\w[\w./-]*", text):
            for start in ("", "tests/", user.rpartition("/")[0] + "/"):
                yield from map(Helper, self.files_by_word.get(start + word.rstrip("./"), []))
        for modules in re.findall(r"(?m)(?:^|;) *(?:import|from) ([\w.]+(?:, [\w.]+)*)", text):
            for module in modules.split(", "):
                yield from map(Helper, self._find_modules(module, user))

    def _find_uses(self, helper: Helper) -> Iterator[Helper]:
        path = helper.path
        if not path.endswith(".py"):
            text = (self.released / path).read_text(errors="replace")
            yield from self._find_named_files(re.sub(r"(?m)^\s*#.*", "", text), path)
            return
        yield Helper(path, STATEMENTS)
        packages = {f"{folder}/__init__.py" for folder in pathlib.PurePath(path).parents}
        yield from (Helper(package, STATEMENTS) for package in packages & self.paths)
        for node in (node for code in code_of(self.released, helper) for node in ast.walk(code)):
            match node:
                case ast.Name(id=name) if name in definitions(self.released / path):
                    yield Helper(path, name)
                case ast.Constant(value=str(text)):
                    yield from self._find_named_files(text, path)
                case ast.Import(names=aliases):
                    for alias in aliases:
                        yield from map(Helper, self._find_modules(alias.name, path))
                case ast.ImportFrom(module=module, names=aliases):
                    for alias in aliases:
                        yield from map(Helper, self._find_modules(f"{module or ''}.{alias.name}", path))
                        yield from (Helper(found, alias.name) for found in self._find_modules(module or "", path))

    def find_difference(self, path: str, case: str) -> Helper | None:
        """The nearest helper that differs. A case that its module generates has that whole module as a helper."""
        first = Helper(path, case if case in definitions(self.released / path) else WHOLE)
        seen, waiting = {first}, collections.deque([first])
        while waiting:
            helper = waiting.popleft()
            if self.differs(helper):
                return helper
            waiting.extend(used for used in self.uses(helper) if used not in seen)
            seen.update(self.uses(helper))
        return None
