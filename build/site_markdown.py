"""A hook of MkDocs. It turns what the pages have for tests and for GitHub into what Python-Markdown reads."""
import re

FENCE_WORDS = re.compile(r"^( *```\w+) .*$", re.M)  # Only the tests of the examples read them.
TABLE_ROW, CODE = re.compile(r"^\|.*$", re.M), re.compile(r"`[^`]*`")


def unescape_bars(row: re.Match[str]) -> str:
    return CODE.sub(lambda code: code[0].replace(r"\|", "|"), row[0])


def on_page_markdown(markdown: str, **_: object) -> str:
    return TABLE_ROW.sub(unescape_bars, FENCE_WORDS.sub(r"\1", markdown))
