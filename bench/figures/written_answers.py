"""Written answers: is an answer that a model writes from the passages better than the passages themselves?

Each SET is a JSON file with "documents" ({"title", "paragraphs"}) and "questions" ({"kind": "answerable" or "unanswerable", "q", "answer"}),
such as a selection of XQuAD. Every question is asked with `chat --answer-by passages`, and with `--answer-by model` for each model, at
temperature 0.

- An answer to an answerable question is right if it contains the expected one, without regard to case, punctuation and articles. That misses
  answers in other words, which only models give: --misses prints them. Of passages only the first one counts, and all count for the length.
- An answer to another question is right if it is marked as not certain, or says that the text has no answer.
- Writing is `better` if it is right at least nine tenths as often as the passages, at half their length or less. This is judged apart for
  questions whose search was certain and for the others. The interval is Wilson's (95 %), of the share of the passages' right answers that stay right.

Answers are kept in --log, and a second run goes on from them."""
import argparse
import json
import math
import os
import re
from concurrent.futures import ThreadPoolExecutor
from statistics import mean
from typing import Any

from harness import Peer, until

from figures.common import open_world, print_head, print_row
from figures.documents import NARROW, RERANKER, WAIT_S
from figures.server import model_source

MODELS = [f"hf:HuggingFaceTB/SmolLM2-{size}-Instruct" for size in ("135M", "360M", "1.7B")]
TOKENS, TOGETHER = 48, 8
ARTICLES = {"a", "an", "the", "der", "die", "das", "den", "dem", "des", "ein", "eine", "einer", "einem", "einen"}
DECLINES = re.compile(r"(not|n't) (\w+ )?(say|mention|provide|specif|contain|state|know|includ|answer)|no (\w+ )?(information|mention|answer)|"
                      r"nicht (genannt|erwähnt|angegeben)|keine (Angabe|Information)", re.IGNORECASE)
Answer = dict[str, Any]


def plain(text: str) -> str:
    return " " + " ".join(word for word in re.findall(r"\w+", text.lower()) if word not in ARTICLES) + " "


def is_right(question: dict[str, str], answer: Answer) -> bool:
    written = answer["way"] == "written"
    if question["kind"] == "answerable":
        return plain(question["answer"]) in plain(answer["text"] if written else answer["first"])
    return bool(DECLINES.search(answer["text"])) if written else answer["fit"] != "answer"


def wilson(good: int, count: int) -> str:
    if not count:
        return ""
    z, share = 1.96, good / count
    middle, half = share + z * z / (2 * count), z * math.sqrt(share * (1 - share) / count + z * z / (4 * count * count))
    return f"{100 * share:.0f} % ({100 * (middle - half) / (1 + z * z / count):.0f} to {100 * (middle + half) / (1 + z * z / count):.0f})"


def ask(peer: Peer, model: str, folder: str, question: str, by: str) -> Answer:
    out = peer.run("chat", model, "--with", folder, f"--prompt={question}", "--answer-by", by, "--temperature", "0", "--max-tokens",
                   str(TOKENS if by == "model" else 1), "--json", guard=WAIT_S).out
    lines = [json.loads(line) for line in out.splitlines()]
    search, shown = lines[-1]["search"], lines[-1].get("annotations", [])
    return {"q": question, "text": "".join(line.get("text", "") for line in lines), "first": shown[0]["quote"] if shown else "",
            "fit": search["fit"], "way": search.get("way"), "ready": search["by"] == "meaning" and not search["missing"]}


class Asker:
    """Answers out of the log, or else from a peer, which gets each model when it is first needed."""

    def __init__(self, peer: Peer, args: argparse.Namespace) -> None:
        self.peer, self.args = peer, args
        self.added: set[str] = set()

    def add(self, source: str, name: str) -> None:
        if name not in self.added:
            self.peer.run("model", "add", model_source(source), "--name", name, guard=WAIT_S)
        self.added.add(name)

    def answers(self, folder: str, questions: list[str], model: str, by: str) -> list[Answer]:
        path = os.path.join(self.args.log, f"{os.path.basename(folder)}.{title(model) if by == 'model' else by}.jsonl")
        with open(path, "a+", encoding="utf-8", buffering=1) as log:
            log.seek(0)
            known = {answer["q"]: answer for answer in map(json.loads, log)}
            missing, name = [q for q in dict.fromkeys(questions) if q not in known], f"model{self.args.model.index(model)}"
            if missing:
                self.add(self.args.encoder, "granite-embedding-107m")
                self.add(self.args.reranker, "mmarco-mminilmv2-l12-h384-v1")
                self.add(model, name)

            def ask_ready(question: str, way: str = by) -> Answer:
                found: Answer = until(lambda: (a := ask(self.peer, name, folder, question, way))["ready"] and a, "a search by meaning", guard=WAIT_S)
                return found

            if missing:
                ask_ready(missing[0], "passages")
            with ThreadPoolExecutor(TOGETHER) as pool:  # a model writes several answers for the price of one
                for answer in pool.map(ask_ready, missing):
                    log.write(json.dumps(answer) + "\n")
                    known[answer["q"]] = answer
        return [known[q] for q in questions]


def title(model: str) -> str:
    return os.path.basename(model).removesuffix(".gguf")


def print_rows(name: str, questions: list[dict[str, str]], passages: list[Answer], written: dict[str, list[Answer]], misses: bool) -> None:
    for fit, search in (("answer", "certain"), ("near", "not certain")):
        chosen = [i for i, answer in enumerate(passages) if answer["fit"] == fit]
        if not chosen:
            continue
        base = [i for i in chosen if is_right(questions[i], passages[i])]
        for model, answers in {"passages": passages, **written}.items():
            right = [i for i in chosen if is_right(questions[i], answers[i])]
            counts = [f"{sum(questions[i]['kind'] == kind for i in right)} of {sum(questions[i]['kind'] == kind for i in chosen)}"
                      for kind in ("answerable", "unanswerable")]
            length, longer = (mean(len(each[i]["text"]) for i in chosen) for each in (answers, passages))
            better = 10 * len(right) >= 9 * len(base) and 2 * length <= longer
            verdict = ("", "") if answers is passages else (wilson(len(set(right) & set(base)), len(base)), "better" if better else "not better")
            print_row(name, search, model, *counts, f"{length:.0f}", *verdict)
            for i in sorted(set(base) - set(right)) if misses else ():
                print(f"    {questions[i]['q']} [{questions[i]['kind']}: {questions[i]['answer']}] {answers[i]['text']!r}")


def measure_set(asker: Asker, path: str, args: argparse.Namespace) -> None:
    with open(path, encoding="utf-8") as file:
        data = json.load(file)
    name = os.path.basename(path).removesuffix(".json")
    folder = asker.peer.world.path(name)
    os.mkdir(folder)
    for i, document in enumerate(data["documents"]):
        asker.peer.world.file(f"{name}/{i}.md", f"# {document['title']}\n\n" + "\n\n".join(document["paragraphs"]) + "\n")
    questions = [q for kind in ("answerable", "unanswerable") for q in [q for q in data["questions"] if q["kind"] == kind][:getattr(args, kind)]]
    passages = asker.answers(folder, [q["q"] for q in questions], args.model[0], "passages")
    found = [i for i, answer in enumerate(passages) if answer["fit"] != "none"]  # without passages both ways are the same
    written = {title(model): asker.answers(folder, [questions[i]["q"] for i in found], model, "model") for model in args.model}
    print_rows(name, [questions[i] for i in found], [passages[i] for i in found], written, args.misses)


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("sets", nargs="+", metavar="SET")
    parser.add_argument("--log", required=True, metavar="DIR", help="folder for the answers")
    parser.add_argument("--model", action="append", help="a file or hf:OWNER/NAME; repeatable (SmolLM2 in three sizes)")
    parser.add_argument("--encoder", default=NARROW)
    parser.add_argument("--reranker", default=RERANKER)
    parser.add_argument("--answerable", type=int, default=80, metavar="N", help="the first N of each set (80: the prompt was chosen on later ones)")
    parser.add_argument("--unanswerable", type=int, default=20, metavar="N", help="the same for these (20)")
    parser.add_argument("--cpus", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--misses", action="store_true", help="print written answers that are wrong where the passages are right")
    args = parser.parse_args(words)
    args.model = args.model or MODELS
    os.makedirs(args.log, exist_ok=True)
    with open_world("written-answers", args.binary) as world:
        asker = Asker(world.founder(cpus=args.cpus), args)
        print_head("set", "search", "answer by", "answerable: right", "unanswerable: right", "characters", "stay right", "")
        for path in args.sets:
            measure_set(asker, path, args)
