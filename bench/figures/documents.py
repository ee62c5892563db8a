"""Answers from documents: how many questions a model answers from texts that it never learned.

The documents are those of three invented clubs in bench/figures/clubs: a table of questions and answers, and a page of prose, in English,
German and French. A language model wrote them and their questions. --choose asks about six other texts, in clubs/choose, on which the
limits of search/ were chosen. Questions are `plain` (a row's question in other words), `indirect` (with hardly a word of it), about the
`prose`, `unanswered` by the texts, or `general`.

A cell counts answers whose first passage is the right one, then those that show it among up to three, and those marked as certain.
`nearest question` is the simplest search: the row whose question is nearest by the wide encoder. --passages N measures a search in N passages.

--set FILE asks a public set's questions instead, beside BM25; bench/figures/public_sets.py has the format. Its general questions are those of
the German club if the file's name ends with -de, and else those of the English one."""
import argparse
import csv
import json
import math
import os
import re
import time
from collections import Counter
from collections.abc import Iterable
from operator import mul
from typing import Any, NamedTuple

from harness import Peer, World, until

from figures import ROOT
from figures.common import (
    load,
    median_and_range,
    open_world,
    print_head,
    print_machine,
    print_row,
)
from figures.public_sets import Bm25, Passage, PublicSet
from figures.server import Server

CLUBS = os.path.join(ROOT, "bench", "figures", "clubs")
LANGUAGES = ("english", "german", "french")
NARROW = "hf:ibm-granite/granite-embedding-107m-multilingual:Q8_0"
WIDE = "hf:sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2:Q8_0"
RERANKER = "hf:cross-encoder/mmarco-mMiniLMv2-L12-H384-v1:Q8_0"
WAIT_S = 1800


class Question(NamedTuple):
    text: str
    key: str  # the words of a right answer

    def is_answered_by(self, answer: str) -> bool:
        return bool(re.search(rf"(?<!\w){re.escape(self.key)}(?!\w)", answer, re.IGNORECASE))


def lines_of(name: str) -> list[list[str]]:
    with open(os.path.join(CLUBS, name), encoding="utf-8") as file:
        return [line.rstrip("\n").split("|") for line in file]


def questions_of(club: str, kind: str) -> list[Question]:
    return [Question(*row[1:]) for row in lines_of(f"{club}.questions.txt") if row[0] == kind]


def write_table(path: str, rows: Iterable[list[str]]) -> str:
    with open(path, "w", encoding="utf-8", newline="") as file:
        table = csv.writer(file)
        table.writerow(["question", "answer"])
        table.writerows(row[:2] for row in rows)
    return path


class Answer:
    """An answer's text, the passages that it shows, and what the search found."""

    def __init__(self, peer: Peer, model: str, question: str, *words: str, tokens: int = 1) -> None:
        out = peer.run("chat", model, *words, "--prompt", question, "--temperature", "0", "--max-tokens", str(tokens), "--json", guard=WAIT_S).out
        lines = [json.loads(line) for line in out.splitlines()]
        self.text = "".join(line.get("text", "") for line in lines)
        self.passages: list[str] = [source["quote"] for source in lines[-1].get("annotations", [])]
        self.search: dict[str, Any] = lines[-1].get("search", {})
        self.fit: str = self.search.get("fit", "none")


def await_encoder(peer: Peer, model: str, *words: str) -> None:
    until(lambda: Answer(peer, model, "Where?", *words).search["by"] == "meaning", "the passages are encoded", guard=WAIT_S)


def serve(peer: Peer, model: str) -> tuple[Server, str]:
    served = peer.json("serve", model, "--listen", "127.0.0.1:0", guard=WAIT_S)
    return Server(served["url"], peer.pid()), served["name"]


def complete(server: Server, model: str, question: str, tokens: int = 60) -> str:
    """The model's likeliest answer, without a search."""
    body = {"model": model, "messages": [{"role": "user", "content": question}], "temperature": 0, "max_tokens": tokens, "document_search": "off"}
    with server.post("/v1/chat/completions", body) as answer:
        return str(json.load(answer)["choices"][0]["message"]["content"])


def unit(vector: list[float]) -> list[float]:
    length = math.hypot(*vector)
    return [x / length for x in vector]


def count_nearest(peer: Peer, rows: list[list[str]], questions: list[Question]) -> int:
    server, name = serve(peer, WIDE)
    with server.post("/v1/embeddings", {"model": name, "input": [row[0] for row in rows] + [q.text for q in questions]}) as answer:
        vectors = [unit(item["embedding"]) for item in json.load(answer)["data"]]
    nearest = [max(range(len(rows)), key=lambda i: sum(map(mul, vectors[i], asked))) for asked in vectors[len(rows):]]
    return sum(question.is_answered_by(rows[i][1]) for question, i in zip(questions, nearest, strict=True))


def measure_club(peer: Peer, club: str, args: argparse.Namespace) -> None:
    rows, name = lines_of(f"{club}.txt"), os.path.basename(club)
    words = ("--with", write_table(peer.world.path(f"{name}.csv"), rows), "--with", os.path.join(CLUBS, f"{club}.md"))
    if not args.words:
        await_encoder(peer, args.model, *words)
    cells: list[str] = []
    times: list[float] = []
    for kind in ("plain", "indirect", "prose"):
        questions = questions_of(club, kind)
        answers = [(Answer(peer, args.model, q.text, *words), q) for q in questions]
        first = [a for a, q in answers if any(map(q.is_answered_by, a.passages[:1]))]
        shown = sum(any(map(q.is_answered_by, a.passages)) for a, q in answers)
        certain = sum(a.fit == "answer" for a in first)
        wrong = sum(a.fit == "answer" for a, _ in answers) - certain
        times.extend(float(a.search["ms"]) for a, _ in answers)
        cells.append(f"{len(first)} first, {shown} shown, {certain} certain, {wrong} certain and wrong, of {len(answers)}")
        cells[-1] += f"; nearest question {count_nearest(peer, rows, questions)}" if kind != "prose" and WIDE in args.models else ""
    unanswered, general = ([Answer(peer, args.model, q.text, *words).fit for q in questions_of(club, kind)] for kind in ("unanswered", "general"))
    print_row(name, *cells, f"{unanswered.count('answer')} certain, {unanswered.count('none')} the model's own, of {len(unanswered)}",
              f"{general.count('none')} of {len(general)}", median_and_range(times, 0, " ms"))


def measure_set(peer: Peer, path: str, args: argparse.Namespace) -> None:
    name = os.path.basename(path).removesuffix(".json")
    public, words = PublicSet(path, peer.world.path(name)), ("--with", peer.world.path(name))
    bm25, count = Bm25(public.passages), Counter[str]()
    if not args.words:
        await_encoder(peer, args.model, *words)
    for question in public.answerable:
        answer = Answer(peer, args.model, question["q"], *words)
        found = [Passage(source["document"], source["row"], "", text) for source, text in zip(answer.search["sources"], answer.passages, strict=True)]
        ours, theirs = ([public.is_right(question, passage) for passage in some] for some in (found, bm25.best(question["q"])))
        count.update(first=int(any(ours[:1])), shown=int(any(ours)), their_first=int(theirs[0]), their_shown=int(any(theirs)))
        count[answer.fit if answer.fit != "answer" else "right" if ours[0] else "wrong"] += 1
    general = [q.text for q in questions_of("german" if name.endswith("-de") else "english", "general")]
    others, own = ([Answer(peer, args.model, text, *words).fit for text in texts] for texts in (public.unanswerable, general))
    print_row(name, len(public.answerable), f"{count['first']}; {count['shown']}", f"{count['their_first']}; {count['their_shown']}",
              f"{count['right']}; {count['wrong']}", count["none"], f"{others.count('answer')} of {len(others)}", f"{own.count('none')} of {len(own)}")


def measure_speed(peer: Peer, args: argparse.Namespace) -> None:
    """Rows of invented words: each question finds its own."""
    rows = [[f"Where is the {word(i)} {word(i * 7 + 3)} of the {word(i // 9)}?", f"It lies in room {i}, behind the {word(i * 5)}."]
            for i in range(args.passages)]
    table = write_table(peer.world.path("many.csv"), rows)
    began, before = time.monotonic(), peer.rss()
    print_head("what", "")
    Answer(peer, args.model, rows[0][0], "--with", table)
    print_row("first answer", f"{time.monotonic() - began:.1f} s")
    until(lambda: Answer(peer, args.model, rows[0][0], "--with", table).search["by"] == "meaning", "the passages are encoded", guard=WAIT_S, every=20)
    print_row("all are encoded", f"{time.monotonic() - began:.0f} s")
    times = [float(Answer(peer, args.model, rows[i * 31 % len(rows)][0], "--with", table).search["ms"]) for i in range(9)]
    print_row(f"search in {args.passages} passages", median_and_range(times, 1, " ms"))
    print_row("memory of the peer, with the models", f"{(peer.rss() - before) / 1e6:.0f} MB")


def word(number: int) -> str:
    """An invented word: syllables by the number's digits."""
    return "".join(["balo", "micu", "deri", "fota", "gunu", "hesi", "jaro", "kelu", "pavi", "zomi"][int(digit)] for digit in str(number % 9973))


def open_peer(world: World, args: argparse.Namespace, models: Iterable[str]) -> Peer:
    """A peer with all cores, the measured model and these others. It downloads no further ones."""
    peer: Peer = world.lab(1, cpus=len(os.sched_getaffinity(0)))[0]
    peer.run("model", "add", args.model, "--name", "measured", guard=WAIT_S)
    for model in models:
        peer.run("model", "add", model, guard=WAIT_S)
    world.env["HF_HUB_OFFLINE"] = "1"
    args.model = "measured"
    return peer


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--model", default="hf:HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--choose", action="store_true", help="ask the questions that choose the limits")
    parser.add_argument("--no-reranker", action="store_true", help="find passages by words and the encoder alone")
    parser.add_argument("--words", action="store_true", help="find passages by words alone")
    parser.add_argument("--set", action="append", metavar="FILE", help="ask this public set's questions; repeatable")
    parser.add_argument("--passages", type=int, default=0, help="measure a search in so many")
    parser.add_argument("--wide", action="store_true", help="use the encoder for other languages")
    parser.add_argument("--language", choices=LANGUAGES, action="append", help="only this one; repeatable")
    args = parser.parse_args(words)
    args.models = [] if args.words else [*[WIDE] * (args.wide or not args.set), *[NARROW] * (not args.wide), *[RERANKER] * (not args.no_reranker)]
    with open_world("documents", args.binary) as world:
        peer = open_peer(world, args, args.models)
        print_machine(f", {load()}")
        if args.set:
            print_head("set", "questions", "first; shown", "BM25: first; of three", "certain: right; wrong", "the model's own", "unanswerable: certain",
                       "general: the model's own")
            for path in args.set:
                measure_set(peer, path, args)
            return
        if args.passages:
            measure_speed(peer, args)
            return
        print_head("texts", "plain", "indirect", "prose", "unanswered", "general: the model's own", "search")
        others = sorted(f"choose/{name.removesuffix('.md')}" for name in os.listdir(os.path.join(CLUBS, "choose")) if name.endswith(".md"))
        for club in others if args.choose else LANGUAGES:
            if any(language in club for language in args.language or LANGUAGES):
                measure_club(peer, club, args)
