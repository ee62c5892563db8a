"""Public sets of documents and questions for `documents --set FILE`, and BM25 on them. A set is JSON, with a table or with articles:

    {"rows": [{"question", "answer"}], "questions": [{"kind": "answerable", "q", "row": from 1}, {"kind": "unanswerable", "q"}]}
    {"documents": [{"title", "paragraphs"}], "questions": [{"kind": "answerable", "q", "doc": from 0, "paragraph": from 0, "answer"}, ..]}

A passage is right if it is the asked row, or if it has the answer in a part of the asked paragraph."""
import csv
import json
import math
import os
import re
from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

PASSAGE = 420  # bytes, as in llm/search/passages.h
SATURATION, LENGTH, FLOOR = 1.5, 0.75, 0.25  # the defaults of PyPI's rank_bm25


class Passage(NamedTuple):
    file: str
    row: int
    title: str
    text: str


def pieces(paragraphs: list[str]) -> Iterator[str]:
    """Passages of mycel's size: short paragraphs together, long ones cut behind a sentence or a word of their second half."""
    texts: list[bytes] = []
    for paragraph in map(str.encode, paragraphs):
        joins = texts and len(texts[-1]) + 2 + len(paragraph) < PASSAGE
        texts.append(texts.pop() + b"\n\n" + paragraph if joins else paragraph)
    for text in texts:
        while len(text) > PASSAGE:
            end = re.match(rb"(?s).{%d,%d}[.!?](?=\s)|.{%d,%d}(?=\s)|.{%d}" % (PASSAGE // 2, PASSAGE - 1, PASSAGE // 2, PASSAGE, PASSAGE), text)
            assert end
            yield end[0].decode(errors="ignore")
            text = text[end.end():].lstrip()
        yield text.decode(errors="ignore")


class PublicSet:
    """Writes the documents into `folder`."""

    def __init__(self, path: str, folder: str) -> None:
        with open(path, encoding="utf-8") as file:
            data = json.load(file)
        self.articles: list[dict[str, Any]] = data.get("documents", [])
        self.answerable: list[dict[str, Any]] = [q for q in data["questions"] if q["kind"] == "answerable"]
        self.unanswerable: list[str] = [q["q"] for q in data["questions"] if q["kind"] != "answerable"]
        self.passages = [Passage("faq.csv", i, row["question"], row["answer"]) for i, row in enumerate(data.get("rows", []), 1)]
        os.mkdir(folder)
        if self.passages:
            with open(os.path.join(folder, "faq.csv"), "w", encoding="utf-8", newline="") as file:
                csv.writer(file).writerows([("question", "answer"), *((p.title, p.text) for p in self.passages)])
        for i, article in enumerate(self.articles):
            with open(os.path.join(folder, f"{i}.md"), "w", encoding="utf-8") as file:
                print(f"# {article['title']}", *article["paragraphs"], sep="\n\n", file=file)
            self.passages += [Passage(f"{i}.md", 1, article["title"], text) for text in pieces(article["paragraphs"])]

    def is_right(self, question: dict[str, Any], found: Passage) -> bool:
        if "row" in question:
            return bool(found.row == question["row"])
        paragraph, answer = self.articles[question["doc"]]["paragraphs"][question["paragraph"]], " ".join(question["answer"].split())
        return found.file == f"{question['doc']}.md" and any(answer in part and part in paragraph for part in found.text.split("\n\n"))


def words_of(text: str) -> list[str]:
    return re.findall(r"\w+", text.lower())


class Bm25:
    """Okapi BM25 on the lower-case words of title and text, without stems."""

    def __init__(self, passages: list[Passage]) -> None:
        self.passages = passages
        self.counts = [Counter(words_of(f"{p.title} {p.text}")) for p in passages]
        self.mean = sum(c.total() for c in self.counts) / len(passages)
        having = Counter(word for c in self.counts for word in c)
        rarity = {word: math.log((len(passages) - n + 0.5) / (n + 0.5)) for word, n in having.items()}
        floor = FLOOR * sum(rarity.values()) / len(rarity)
        self.rarity = {word: value if value >= 0 else floor for word, value in rarity.items()}

    def best(self, question: str) -> list[Passage]:
        """The first three."""
        words = words_of(question)

        def score(counts: Counter[str]) -> float:
            length = SATURATION * (1 - LENGTH + LENGTH * counts.total() / self.mean)
            return sum(self.rarity[word] * counts[word] / (counts[word] + length) for word in words if word in counts)

        return [self.passages[i] for i in sorted(range(len(self.passages)), key=lambda i: -score(self.counts[i]))[:3]]
