"""A hook of MkDocs. It removes the words behind a fence's language, which only the tests of the examples read."""
import re

WORDS = re.compile(r"^( *```\w+) .*$", re.M)


def on_page_markdown(markdown: str, **_: object) -> str:
    return WORDS.sub(r"\1", markdown)
