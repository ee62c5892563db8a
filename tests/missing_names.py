#!/usr/bin/env python3
"""Check that the running Python has every name of the system's modules that the product's Python files use.

These modules have only the names that the C library had where Python was built. The cases don't reach every use.
"""
import ast
import importlib
import pathlib
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
FOLDERS = ("python", "llm", "examples")
MODULES = {"errno", "fcntl", "locale", "mmap", "os", "resource", "select", "signal", "socket", "termios", "time"}


def find_uses(path: pathlib.Path) -> Iterator[tuple[int, str, str]]:
    """Yields the line, the module and the name of each use."""
    nodes = list(ast.walk(ast.parse(path.read_bytes())))
    imported = {one.asname or one.name: one.name for node in nodes if isinstance(node, ast.Import)
                for one in node.names if one.name in MODULES}
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module in MODULES:
            yield from ((node.lineno, node.module, one.name) for one in node.names)
        elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) and node.value.id in imported:
            yield node.lineno, imported[node.value.id], node.attr


if __name__ == "__main__":
    missing = [f"{path.relative_to(ROOT)}:{line}: this Python has no {module}.{name}"
               for folder in FOLDERS for path in sorted((ROOT / folder).rglob("*.py"))
               for line, module, name in find_uses(path) if not hasattr(importlib.import_module(module), name)]
    sys.exit("\n".join(missing) or 0)
