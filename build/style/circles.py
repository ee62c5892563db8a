"""Which units (a .c file with its header) include each other in a circle, so that none can be read without the others."""
import pathlib
import re

MAX_CIRCLE = 3
ROOMS = ("node/", "llm/node/", "llm/api/", "llm/record/")  # where larger ones are findings


def includes(root: pathlib.Path, names: list[str]) -> dict[str, set[str]]:
    """Of each unit the others that its header or its source includes."""
    units = {name[:-2] for name in names if name.startswith(ROOMS) and name.endswith(".h")}
    found: dict[str, set[str]] = {}
    for name in names:
        if name.startswith(ROOMS) and name.endswith((".c", ".h")):
            text = (root / name).read_text(encoding="utf-8")
            seen = {header for header in re.findall(r'#include "([^"]+)\.h"', text) if header in units}
            found.setdefault(name[:-2], set()).update(seen - {name[:-2]})
    return found


def reached(graph: dict[str, set[str]], start: str) -> set[str]:
    """What one comes to from there."""
    seen: set[str] = set()
    left = [start]
    while left:
        for unit in graph.get(left.pop(), set()) - seen:
            seen.add(unit)
            left.append(unit)
    return seen


def circles(graph: dict[str, set[str]]) -> list[list[str]]:
    """Every circle of more than MAX_CIRCLE units, each once, its names in order."""
    reach = {unit: reached(graph, unit) for unit in graph}
    found = {tuple(sorted(other for other in reach[unit] if unit in reach.get(other, set()))) for unit in graph}
    return [list(circle) for circle in sorted(found) if len(circle) > MAX_CIRCLE]
