"""Right answers to test rows: `train --test`, and `mycel score` in tasks."""
import json
from typing import Any

from harness import Peer, World, case, equal, expect, files_with, until
from support.llm.training import add_model

COVERS = ("llm/model/answer", "llm/model/text", "llm/node/evaluate", "llm/node/models", "node/task", "llm/node/train", "tools/task", "llm/tools/train")
MAIN_CASES = ("members_share_the_test_rows",)

# All rows of the data have one answer, which a tiny model learns in a few steps. Of the test rows, the first two are in the data.
TAUGHT = "top_up"
ROWS = [("Card 1?", TAUGHT), ("Card  2?", TAUGHT), *((f"Card {n}?", TAUGHT) for n in range(60, 68)), ("Card 68?", "top _up\n"),
        *((f"Card {70 + n}?", wrong) for n, wrong in enumerate(("top", "top_up_failed", "pending_top_up", "up_top", "Top_up"))),
        ("Card " * 100, TAUGHT)]
RIGHT, UNFIT = 11, 1
TRAINING = ("--model", "tiny", "--full", "--rate", "0.01", "--context", "64", "--rounds", "3", "--inner-steps", "30")


def rows_file(world: World, name: str, rows: list[tuple[str, str]]) -> str:
    return str(world.file(name, "".join(json.dumps({"question": question, "answer": answer}) + "\n" for question, answer in rows)))


def data_file(world: World) -> str:
    return rows_file(world, "data.jsonl", [(f"Card {n}?", TAUGHT) for n in (*range(60), *range(80, 200))])


def counts(test: dict[str, Any]) -> tuple[Any, ...]:
    return tuple(test[key] for key in ("stage", "rows", "before", "right", "unfit", "in_data", "failure"))


def scoring_tasks(peer: Peer) -> list[dict[str, Any]]:
    return [task for task in peer.json("task", "ls")["tasks"] if "score" in task["program"]]


@case
def members_share_the_test_rows(world: World) -> None:
    """Two tasks count the right answers, before and after."""
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: set(first.states().values()) == {"alive"} and len(first.states()) == 2, "the first knows all")
    add_model(world, first)
    printed = first.run("train", *TRAINING, "--data", data_file(world), "--test", rows_file(world, "test.jsonl", ROWS), "--name", "cards").out
    words = " ".join(printed.split())
    expect("2 of them are in the data" in words and f"{RIGHT} of {len(ROWS)} rows right" in words and ", 0 before" in words, printed)
    equal(counts(first.show("cards")["test"]), ("over", len(ROWS), 0, RIGHT, UNFIT, 2, None), "the run's test")
    until(lambda: [task["parts"] for task in scoring_tasks(second)] == [3, 3], "the second knows a task for each stage")

    world.file("few.csv", f"question,answer\nCard 61?,{TAUGHT}\nCard 62?,top_up_failed\n")
    world.file("prose.txt", "Nobody asks, and nobody answers.\n")
    scored = first.run("task", "run", "--each", "few.csv", "--each", "test.jsonl", "--each", "prose.txt", "--", "mycel", "score", "cards", "{}",
                       status=7)
    equal(scored.out.splitlines()[-1].split()[1:5], [str(RIGHT + 1), "of", str(len(ROWS) + 2), "total"], "the total")
    expect("0.500000  1 of 2  few.csv" in scored.out, scored.out)
    expect("prose.txt: it has no questions with answers" in scored.err, scored.err)


@case
def private_test_rows_stay_at_home(world: World) -> None:
    """Nor do they need the command, or a peer that runs all the time. A run that continues another begins with its answers."""
    first = world.founder()
    second = world.member("p2", first)
    add_model(world, first)
    for peer in (first, second):
        peer.run("data", "add", data_file(world), "--name", "cards", "--private")
    test = rows_file(world, "test.jsonl", [*ROWS, ("Is Zanzibar secret? " * 20, "no")])
    run = first.json("train", *TRAINING, "--data", "cards", "--test", test, "--detach")["run"]
    first.run("down")
    first.up("--cpus", "1")
    equal(counts(first.json("runs", "watch", run)["test"]), ("over", len(ROWS) + 1, 0, RIGHT, UNFIT + 1, 2, None), "the run's test")
    further = first.json("train", "--from", run, "--rounds", "1", "--inner-steps", "1", "--test", test)["test"]
    equal((further["before"], further["at_home"]), (RIGHT, True), "the test of the run that continues it")
    equal(scoring_tasks(first), [], "tasks")
    equal(files_with(first.home, b"Zanzibar") + files_with(second.home, b"Zanzibar"), [], "files with the test rows")


@case
def models_of_bytes_are_scored_by_lines(world: World) -> None:
    """A new model has no answers before its training. Files without rows are refused before a run begins."""
    peer = world.founder()
    model = world.file("bytes.ini", "layers = 1\nwidth = 32\nheads = 2\ninner = 64\ncontext = 32\nbatch = 8\n")
    words = ("train", "--model", model, "--data", data_file(world), "--rate", "0.01", "--rounds", "4", "--inner-steps", "50")
    refused = peer.run(*words, "--test", world.file("prose.txt", "Nobody asks.\n"), status=2)
    expect("no questions with answers" in refused.err, refused.err)
    equal(peer.json("runs")["runs"], [], "runs")
    test = peer.json(*words, "--test", rows_file(world, "test.jsonl", ROWS))["test"]
    equal(counts(test), ("over", len(ROWS), None, RIGHT, UNFIT, None, None), "the run's test")
