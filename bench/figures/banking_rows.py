"""Rows of BANKING77 for banking.py, drawn by a fixed seed, as files of conversations."""
import csv
import hashlib
import json
import os
import struct

SEED = "mycel 1"
Row = tuple[str, str]  # a question and its intent


def drawn(what: str) -> bytes:
    """A key for a random order that no version of Python changes."""
    return hashlib.sha256(f"{SEED} {what}".encode()).digest()


def read_shuffled(path: str) -> list[Row]:
    """Each question once, on one line."""
    with open(path, newline="", encoding="utf-8") as file:
        intents = {" ".join(row["text"].split()): row["category"] for row in csv.DictReader(file)}
    return sorted(intents.items(), key=lambda row: drawn(row[0]))


def draw(folder: str, intents: int, rows: int, held_out: int, test: int) -> dict[str, list[Row]]:
    """`rows` of each intent to train on and `held_out` others, from train.csv; `test` from test.csv. No question is in two parts."""
    known, unseen = read_shuffled(os.path.join(folder, "train.csv")), read_shuffled(os.path.join(folder, "test.csv"))
    chosen = sorted({intent for _, intent in known}, key=drawn)[:intents]
    taken = {row for intent in chosen for row in [row for row in known if row[1] == intent][:rows]}
    questions = {question for question, _ in known}
    return {"train": [row for row in known if row in taken],
            "held-out": [row for row in known if row[1] in chosen and row not in taken][:held_out],
            "test": [row for row in unseen if row[1] in chosen and row[0] not in questions][:test]}


def documents(rows: list[Row]) -> bytes:
    """As the command line hands conversations to its peer (llm/model/text/documents.h)."""
    def message(role: bytes, text: str) -> bytes:
        return struct.pack("<BII", 2, 4 + len(role) + len(text.encode()), len(role)) + role + text.encode()

    return b"mycldocs" + b"".join(message(b"user", question) + message(b"assistant", intent) + struct.pack("<BI", 3, 0) for question, intent in rows)


def write(parts: dict[str, list[Row]], folder: str) -> None:
    os.makedirs(folder, exist_ok=True)
    for name, rows in parts.items():
        with open(os.path.join(folder, f"{name}.jsonl"), "w") as file:
            for question, intent in rows:
                print(json.dumps({"messages": [{"role": "user", "content": question}, {"role": "assistant", "content": intent}]}), file=file)
