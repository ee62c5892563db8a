"""The bounds of the manual: its words, and a site that needs no network.

    python3 build/style/manual.py SITE    after `mkdocs build`; it prints the counts, and then its findings
"""
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
GENERATED = ("docs/reference/commands.md", "docs/reference/troubles.md", "docs/specs/messages.md")
# Addresses that a browser fetches without a click.
FETCHED = re.compile(r"""<(?:script|img|link|iframe)\b[^>]*\b(?:src|href)=["']((?:https?:)?//[^"']+)""")


def list_files(*patterns: str) -> list[str]:
    words = ["git", "-C", str(ROOT), "ls-files", "-co", "--exclude-standard", "--", *patterns]
    return [name for name in subprocess.check_output(words, text=True).splitlines() if (ROOT / name).is_file()]


def read(name: str) -> str:
    return (ROOT / name).read_text(encoding="utf-8", errors="replace")


def check_words() -> Iterator[str]:
    written = [name for name in list_files("*.md") if name not in GENERATED]
    bounds = (("the manual", list_files(":(glob)docs/*.md"), 60_000), ("README.md", ["README.md"], 900),
              ("all Markdown that isn't generated", written, 155_000))
    for subject, names, most in bounds:
        count = sum(len(read(name).split()) for name in names)
        print(f"{subject}: {count:,} of {most:,} words, in {len(names)} files")
        if count > most:
            yield f"{subject} has {count - most:,} words too many"


def check_site(site: pathlib.Path) -> Iterator[str]:
    if not (site / "search/search_index.json").is_file():
        yield f"{site} has no search"
    for page in sorted(site.rglob("*.html")):
        for address in FETCHED.findall(page.read_text(encoding="utf-8")):
            yield f"{page} loads {address}"


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    findings = [*check_words(), *check_site(pathlib.Path(sys.argv[1]))]
    print(*findings, f"manual: {len(findings)} findings", sep="\n")
    return bool(findings)


if __name__ == "__main__":
    sys.exit(main())
