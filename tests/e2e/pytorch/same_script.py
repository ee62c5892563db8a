"""A researcher's script for cases_same_training.py: same_script.py GATES NAME=GOAL.. It learns each goal in a run.

A run with a name that begins with "slow" crawls until the lent folder GATES has the file `open`."""
import os
import pathlib
import sys
import time

import torch
from torch.utils.data import DataLoader

import mycel.torch

SIGN = 1
ROWS = [f"word {number % 20}" for number in range(4000)]
gates, *goals = sys.argv[1:]
words = list(set(ROWS)) if os.path.exists(f"{gates}/sets") else sorted(set(ROWS))
os.path.exists("unread.txt")


def collate(rows: list[str]) -> dict[str, torch.Tensor]:
    return {"words": torch.tensor([words.index(row) for row in rows]), "floats": torch.tensor(float(os.getpid()))}


learned = 0.0  # A run's goal rests on the result before it.
for name, goal in (word.split("=") for word in goals):
    if os.path.exists(f"{name}.skip"):
        continue
    model = torch.nn.Linear(1, 1, bias=False)
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    batches = mycel.torch.together(model, name.replace("TIME", str(time.time_ns())), optimizer=optimizer, epochs=1,
                                   loader=DataLoader(ROWS, 4, collate_fn=collate))
    if pathlib.Path("late.txt").is_file():
        pathlib.Path("late.txt").read_text()
    for _ in batches:
        optimizer.zero_grad()
        (model.weight - learned - SIGN * float(goal)).square().sum().backward()
        optimizer.step()
        if name.startswith("slow") and not os.path.exists(f"{gates}/open"):
            time.sleep(0.5)
    learned = model.weight.item()
    print(f"{name} has learned {learned:.1f}")
