#!/usr/bin/env python3
"""Writes the Unicode tables of core/unicode.c, which tokenizers and their reference implementations must share.

    build/tables/unicode_tables.py FOLDER

It reads Python's unicodedata, or the package unicodedata2, and refuses another version of Unicode than VERSION: a table
made from another one would cut some texts into other tokens.
"""
import pathlib
import sys

try:
    import unicodedata2 as unicode
except ImportError:
    import unicodedata as unicode

VERSION = "16.0.0"
POINTS = range(0x110000)
LETTERS = {"Lu": "UPPER", "Lt": "UPPER", "Ll": "LOWER", "Lm": "LETTER", "Lo": "LETTER"}
CLASSES = ["OTHER", "UPPER", "LOWER", "LETTER", "MARK", "NUMBER", "SPACE", "PUNCTUATION", "SYMBOL"]  # enum unicode_class
BY_FIRST = {"M": "MARK", "N": "NUMBER", "P": "PUNCTUATION", "S": "SYMBOL"}
COLUMNS = 120


def class_of(point: int) -> int:
    category = unicode.category(chr(point))
    if category in LETTERS:
        return CLASSES.index(LETTERS[category])
    if category[0] in BY_FIRST:
        return CLASSES.index(BY_FIRST[category[0]])
    return CLASSES.index("SPACE" if category[0] == "Z" or point in (9, 10, 11, 12, 13, 0x85) else "OTHER")


def runs(values: list[int], bits: int) -> list[str]:
    """Where a value begins that differs from the one before: the point, and the value in the lowest bits."""
    return [f"0x{p << bits | v:x}" for p, v in enumerate(values) if v != (values[p - 1] if p else 0)]


def table(name: str, kind: str, items: list[str]) -> str:
    lines = [f"static const {kind} {name}[] = {{"]
    line = "   "
    for item in items:
        if len(line) + len(item) + 2 > COLUMNS:
            lines.append(line)
            line = "   "
        line += f" {item},"
    return "\n".join([*lines, line, "};", ""])


def decompositions() -> tuple[list[str], list[str]]:
    """Canonical pairs that are composed again, by what they are made of; and all others, by their point."""
    composed: list[tuple[int, int, int]] = []
    rest: list[tuple[int, int, int]] = []
    for point in POINTS:
        parts = unicode.decomposition(chr(point)).split()
        if not parts or parts[0].startswith("<"):
            continue
        first, second = (int(p, 16) for p in [*parts, "0"][:2])
        again = second and unicode.normalize("NFC", chr(first) + chr(second)) == chr(point)
        (composed if again else rest).append((first, second, point))
    written = [[f"{{0x{a:x}, 0x{b:x}, 0x{p:x}}}" for a, b, p in part]
               for part in (sorted(composed), sorted(rest, key=lambda t: t[2]))]
    return written[0], written[1]


def small_letters() -> list[str]:
    """Where a letter has one small one: the first and the last of those that follow each other by `step`, and how far it
    lies. By Python's own tables, which are of this version since 3.14."""
    made: list[list[int]] = []
    for point in POINTS:
        small = chr(point).lower()
        if len(small) != 1 or ord(small) == point:
            continue
        far = ord(small) - point
        if made and made[-1][3] == far and (point - made[-1][1]) in ([1, 2] if made[-1][0] == made[-1][1] else [made[-1][2]]):
            made[-1][1:3] = [point, point - made[-1][1]]
        else:
            made.append([point, point, 1, far])
    return [f"{{0x{a:x}, 0x{b:x}, {step}, {far}}}" for a, b, step, far in made]


def main() -> int:
    if unicode.unidata_version != VERSION:
        print(f"this is Unicode {unicode.unidata_version}; {VERSION} is needed (Python 3.14, or the package "
              f"unicodedata2 {VERSION})", file=sys.stderr)
        return 1
    folder = pathlib.Path(sys.argv[1])
    top = f"// Made by build/tables/unicode_tables.py from Unicode {VERSION}.\n"
    classes = table("class_runs", "uint32_t", runs([class_of(p) for p in POINTS], 4))
    (folder / "unicode_classes.inc").write_text(top + classes)
    composed, rest = decompositions()
    orders = runs([unicode.combining(chr(p)) for p in POINTS], 8)
    (folder / "unicode_forms.inc").write_text(
        top + table("order_runs", "uint32_t", orders)
        + "// Composed again, by first and second.\n" + table("composed", "struct unicode_form", composed)
        + "// Never composed again, by point; second 0 where one point becomes another.\n"
        + table("split_only", "struct unicode_form", rest))
    wide = runs([unicode.category(chr(p)) in ("Mc", "Me") for p in POINTS], 1)
    zeros = [f"0x{p:x}" for p in POINTS if unicode.decimal(chr(p), None) == 0]
    (folder / "unicode_letters.inc").write_text(
        top + table("lower_runs", "struct unicode_letters", small_letters())
        + "// Marks that take room of their own.\n" + table("wide_runs", "uint32_t", wide)
        + "// Nine more digits follow each.\n" + table("zeros", "uint32_t", zeros))
    return 0


if __name__ == "__main__":
    sys.exit(main())
