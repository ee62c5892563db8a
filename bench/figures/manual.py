"""Answers from a manual: a PDF file is asked its own headings.

The questions are the titles of its bookmarks that end with a question mark, or with --all those of three words and more. A section is the
text between two titles as `pdftotext -raw` prints it, so mycel's reader has no part in what counts as right. A passage is from the section if
most of it stands there, and isn't the title. Its page is right if it lies between those of the two bookmarks."""
import argparse
import gzip
import html
import pathlib
import re
import subprocess
import unicodedata
from collections import Counter
from typing import NamedTuple

from figures.common import open_world, print_head, print_row
from figures.documents import NARROW, RERANKER, Answer, await_encoder, open_peer

COLUMNS = ("questions", "first from the section", "shown", "right page", "certain", "certain and wrong")


class Section(NamedTuple):
    title: str
    letters: str
    pages: range


def letters(text: str) -> str:
    return re.sub(r"[\W_]", "", unicodedata.normalize("NFKD", text).lower())


def share(passage: str, text: str) -> float:
    """The part of a passage that stands in a text of letters."""
    pieces = re.findall(".{1,10}", letters(passage))
    return sum(piece in text for piece in pieces) / max(len(pieces), 1)


def sections_of(path: str) -> list[Section]:
    def printed(*command: str) -> str:
        return subprocess.run(command, capture_output=True, check=True).stdout.decode(errors="replace")

    pages = [letters(page) for page in printed("pdftotext", "-raw", path, "-").split("\f")]
    text, marks, at = "".join(pages), [], 0
    for number, item in re.findall(r'<item page="(\d+)">(.*?)</item>', printed("pdftohtml", "-xml", "-i", "-q", "-stdout", "-l", "1", path)):
        title, page = re.sub(r"^[\d.]+\s+", "", html.unescape(item)), int(number)
        begin = text.find(letters(title), max(at, sum(map(len, pages[:page - 1]))), sum(map(len, pages[:page])))
        if begin >= 0:
            at = begin + len(letters(title))
            marks.append((title, page, begin, at))
    ends = [*marks[1:], ("", len(pages), len(text), 0)]
    return [Section(title, text[at:end[2]], range(page, end[1] + 1)) for (title, page, _, at), end in zip(marks, ends, strict=False)]


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("pdf", help="a PDF file with bookmarks; it may be compressed with gzip")
    parser.add_argument("--model", default="hf:HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--all", action="store_true", help="also ask titles that aren't questions")
    parser.add_argument("--meaning", action="store_true", help="search with the encoder and the reranker")
    args = parser.parse_args(words)
    data = pathlib.Path(args.pdf).read_bytes()
    with open_world("manual", args.binary) as world:
        path = world.file("manual.pdf", gzip.decompress(data) if args.pdf.endswith(".gz") else data)
        sections = [s for s in sections_of(path) if len(s.letters) > 50 and (len(s.title.split()) > 2 if args.all else s.title.endswith("?"))]
        if not sections:
            parser.error("none of its bookmarks can be asked; see --all")
        if not args.meaning:
            world.env["HF_HOME"] = world.path("hub")  # has no search models
        peer = open_peer(world, args, [NARROW, RERANKER] * args.meaning)
        peer.run("data", "add", path, "--name", "manual", "--private", "--quoted")
        if args.meaning:
            await_encoder(peer, args.model, "--with", "manual")
        counts: Counter[str] = Counter()
        for s in sections:
            answer = Answer(peer, args.model, s.title, "--with", "manual")
            hits = [share(text, s.letters) > 0.5 and share(text, letters(s.title)) < 0.7 for text in answer.passages]
            first, certain = any(hits[:1]), answer.fit == "answer"
            paged = first and answer.search["sources"][0].get("page") in s.pages
            counts.update(dict(zip(COLUMNS, map(int, (True, first, any(hits), paged, certain, certain and not first)), strict=True)))
        print_head(*COLUMNS)
        print_row(*(counts[column] for column in COLUMNS))
