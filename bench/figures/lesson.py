"""What a lesson teaches and what the model forgets: right answers before and after `mycel train`.

The model learns the table of each of three invented clubs (bench/figures/clubs), in a run of its own. It is then asked each row's
question, the same in other words, and 20 general questions (examples/otter/questions.csv) that are in no list of mycel's. An answer is right if
it has the expected words. `with its text` is how `chat` answers by default: the right answer is the first passage, or is marked as
certain; the untaught model answers from the same text for comparison.
The same table and model give the same lesson, so --full repeats each cell three times, each time without another row of the table.
--others teaches the first table in two more ways: with --no-general, and with --seed, which has the defaults of mycel 0.3. Each
way has a new peer, and all learn at the same time, so that their processor times can be compared on a machine whose speed varies."""
import argparse
import contextlib
import copy
import csv
import os
from concurrent.futures import ThreadPoolExecutor

from harness import Peer

from figures import ROOT
from figures.common import load, open_world, print_head, print_machine, print_row, processor_s
from figures.documents import LANGUAGES, NARROW, RERANKER, Answer, Question, await_encoder, complete, lines_of, open_peer, questions_of, serve, write_table

WAIT_S = 14400
TOKENS, AT_ONCE = 40, 8
OTHER_WAYS = [["--no-general"], ["--seed", "1"]]


def general_questions() -> list[list[Question]]:
    """Each with all of its right answers."""
    with open(os.path.join(ROOT, "examples", "otter", "questions.csv"), newline="", encoding="utf-8") as file:
        return [[Question(row["question"], key) for key in row["words"].split("|")] for row in csv.DictReader(file) if row["about"] == "other things"]


def count_right(peer: Peer, model: str, questions: list[list[Question]]) -> str:
    server, _ = serve(peer, "measured")
    with ThreadPoolExecutor(AT_ONCE) as pool:
        answers = list(pool.map(lambda same: complete(server, model, same[0].text, TOKENS), questions))
    return f"{sum(any(q.is_answered_by(answer) for q in same) for same, answer in zip(questions, answers, strict=True))} of {len(questions)}"


def with_text(peer: Peer, model: str, questions: list[Question], *words: str) -> str:
    await_encoder(peer, model, *words)
    right = [a for q in questions if any(map(q.is_answered_by, (a := Answer(peer, model, q.text, *words)).passages[:1]))]
    return f"{len(right)} first, {sum(a.fit == 'answer' for a in right)} certain"


def teach(peer: Peer, name: str, table: str, flags: list[str]) -> str:
    """Returns the processor time."""
    busy = processor_s(peer.pid())
    peer.run("train", "--model", "measured", "--data", table, "--name", name, "--audits", "0", *flags, guard=WAIT_S)
    return f"{processor_s(peer.pid()) - busy:.0f} s"


def measure_lesson(peer: Peer, language: str, number: int, args: argparse.Namespace) -> None:
    own, general = questions_of(language, "plain"), general_questions()
    rows = lines_of(f"{language}.txt")
    if args.full:
        del rows[number], own[number]
    name, table = f"{language}{number}", write_table(peer.world.path(f"{language}.csv"), rows)
    learned, reworded = [[Question(row[0], q.key)] for row, q in zip(rows, own, strict=True)], [[q] for q in own]
    print_row(f"{language}, untaught", count_right(peer, "measured", learned) if number == 0 else "", "",
              "" if args.no_text else with_text(peer, "measured", own, "--with", table), count_right(peer, "measured", general) if number == 0 else "", "")
    ways = [[], *(OTHER_WAYS if args.others and number == 0 else [])]
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(len(ways)) as pool:
        peers = [peer, *(open_peer(stack.enter_context(open_world("lesson", args.binary)), copy.copy(args), ()) for _ in ways[1:])]
        times = list(pool.map(lambda one, flags: teach(one, name, table, [*flags, *args.more]), peers, ways))
        for one, flags, took in zip(peers, ways, times, strict=True):
            print_row(" ".join([f"{language}, taught", *flags]), count_right(one, name, learned), count_right(one, name, reworded),
                      "" if flags or args.no_text else with_text(one, name, own), count_right(one, name, general), took)


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--model", default="hf:HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--language", choices=LANGUAGES, action="append", help="only this one; repeatable")
    parser.add_argument("--others", action="store_true", help="teach also without general answers, and with the released defaults")
    parser.add_argument("--no-text", action="store_true", help="leave out the answers from the text")
    parser.add_argument("--full", action="store_true", help="three runs a cell")
    parser.add_argument("more", nargs="*", help="flags for `mycel train`, after --")
    args = parser.parse_args(words)
    with open_world("lesson", args.binary) as world:
        peer = open_peer(world, copy.copy(args), () if args.no_text else (NARROW, RERANKER))
        print_machine(f", {load()}")
        print_head("subject", "right about its rows", "in other words", "with its text", "right about other things", "processor time")
        for number in range(3 if args.full else 1):
            for language in args.language or LANGUAGES:
                measure_lesson(peer, language, number, args)
