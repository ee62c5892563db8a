"""Settings: variables of your own modules that your script has changed, as by `settings.SCALE = 10`. A worker imports modules anew, so these
values go along with each call that can read them (mycel/_worker.py). They may be secrets: only this machine and trusted members get such calls.

A variable is a setting if its module gives it a literal once, and none of your modules writes it. If its value differs from that literal, the
script has changed it. That leaves out caches, and values that differ with each import, such as a path. Variables whose assignment reads a
changed one go along, too, since their module may have been imported before the change or after it.
"""
import ast
import collections
import contextlib
import functools
import pathlib
import sys
import types
from typing import Any, NamedTuple

from mycel import _imports, _packages

MUTATORS = {"add", "append", "clear", "discard", "extend", "insert", "pop", "popitem", "remove", "reverse", "setdefault", "sort", "update"}
Values = dict[tuple[str, str], Any]  # by module and name


class _Source(NamedTuple):
    literals: dict[str, Any]
    reads: dict[str, set[str]]  # the names that other assignments and imports of the top level read
    written: set[str]  # beyond that: in this module or in another


def _root(node: ast.AST) -> str:
    """The variable that `a.NAME[1][2]` is a part of."""
    while isinstance(node, ast.Subscript):
        node = node.value
    return node.id if isinstance(node, ast.Name) else node.attr if isinstance(node, ast.Attribute) else ""


def _written(statements: list[ast.stmt]) -> set[str]:
    written = set()
    for node in (node for statement in statements for node in ast.walk(statement)):
        match node:
            case ast.Global(names):
                written.update(names)
            case ast.Attribute(ctx=ast.Store() | ast.Del()) | ast.Subscript(ctx=ast.Store() | ast.Del()):
                own_attribute = isinstance(node.value, ast.Name) and node.value.id == "self"
                written.add("" if own_attribute else _root(node))
            case ast.Attribute(value, method) if method in MUTATORS:
                written.add(_root(value))
    return written


@functools.lru_cache(1024)
def _read(path: pathlib.Path, state: tuple[int, int]) -> _Source:
    statements = _imports.statements_of(path)
    source, bound = _Source({}, {}, _written(statements)), collections.Counter[str]()
    for statement in statements:
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            bound[statement.name] += 1
            continue
        nodes = list(ast.walk(statement))
        names = [node.id for node in nodes if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load)]
        imported = {node.asname or node.name: {node.name} for node in nodes if isinstance(node, ast.alias)}
        bound.update([*names, *imported, *(source.literals if "*" in imported else ())])
        read = {_root(node) for node in nodes if isinstance(getattr(node, "ctx", None), ast.Load)}
        source.reads.update(imported | dict.fromkeys(names, read))
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), value=ast.expr() as value):
                with contextlib.suppress(ValueError, TypeError):
                    source.literals[name] = ast.literal_eval(value)
            case ast.Expr(ast.Call(args=arguments)):  # such as random.shuffle(ROWS)
                bound.update(name for name in map(_root, arguments) if isinstance(source.literals.get(name), list | dict | set))
    return source._replace(literals={name: value for name, value in source.literals.items() if bound[name] == 1})


def _names_in(code: types.CodeType) -> set[str]:
    texts = [one for one in code.co_consts if isinstance(one, str) and "getattr" in code.co_names]
    return {code.co_name, *code.co_names, *texts}.union(*(_names_in(inner) for inner in code.co_consts if isinstance(inner, types.CodeType)))


def _spec(module: str) -> Any:
    return getattr(sys.modules.get(module), "__spec__", None)


def _differs(value: Any, literal: Any) -> bool:
    try:
        return type(value) is not type(literal) or bool(value != literal)
    except ValueError:  # it holds an array
        return True


class Settings:
    """Of the modules that calls with these marks can reach (mycel/_calls.py)."""

    def __init__(self, marks: set[Any]) -> None:
        search = _imports.Search()
        for module, what in (mark if isinstance(mark, tuple) else (mark, "") for mark in marks):
            names = _names_in(what) if isinstance(what, types.CodeType) else {what}
            search.names |= names
            search.modules |= {module, *filter(sys.modules.__contains__, names)}  # the function may import these
        own = _packages.own(search)
        search.modules |= {module.rsplit(".", depth)[0] for module in search.modules for depth in range(1, module.count(".") + 1)}
        self._specs = {module: _spec(module) for module in search.modules if module.partition(".")[0] in own}
        self._sources: dict[str, _Source] = {}
        for module in self._specs:
            file = getattr(sys.modules.get(module), "__file__", None)
            with contextlib.suppress(OSError):
                if file and file.endswith(".py"):
                    state = pathlib.Path(file).stat()
                    self._sources[module] = _read(pathlib.Path(file), (state.st_ino, state.st_ctime_ns))
        self._names = search.names.difference(*(source.written for source in self._sources.values()))
        self._literals = [(module, name, literal) for module, source in self._sources.items() for name, literal in source.literals.items()
                          if name in self._names]

    def is_outdated(self) -> bool:
        """A module was loaded since, or loaded again with perhaps other literals."""
        return any(_spec(module) is not spec for module, spec in self._specs.items())

    def changed(self) -> Values:
        values = {(module, name): value for module, name, literal in self._literals
                  if _differs(value := getattr(sys.modules.get(module), name, literal), literal)}
        size = 0
        while size != (size := len(values)):
            names = {name for _, name in values}
            for module, source in self._sources.items():
                variables = vars(sys.modules[module])
                derived = {name for name, reads in source.reads.items() if reads & names} | (names if "*" in source.reads else set())
                values |= {(module, name): variables[name] for name in derived & self._names & variables.keys()}
        return values


def names_of(values: Values) -> str:
    return ", ".join(sorted(".".join(name) for name in values))
