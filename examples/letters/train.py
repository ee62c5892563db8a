"""A small GPT that learns to write like a text, together with everybody who starts the same line.

    python3 -m venv ~/venv && . ~/venv/bin/activate && pip install torch
    python3 examples/letters/train.py TEXT [--group letters] [--steps 2000]

The three lines with `outer` are all that makes it a common training.
"""

from __future__ import annotations

import argparse
import hashlib
from pathlib import Path

import torch
from torch import Tensor, nn

import mycel.torch

WIDTH, LAYERS, HEADS, CONTEXT = 64, 2, 4, 64


class Gpt(nn.Module):  # type: ignore[misc, unused-ignore]
    """A transformer over bytes."""

    def __init__(self) -> None:
        super().__init__()
        self.letters, self.places = nn.Embedding(256, WIDTH), nn.Embedding(CONTEXT, WIDTH)
        layer = nn.TransformerEncoderLayer(WIDTH, HEADS, 4 * WIDTH, dropout=0.0, batch_first=True, norm_first=True)
        self.layers = nn.TransformerEncoder(layer, LAYERS, nn.LayerNorm(WIDTH), enable_nested_tensor=False)
        self.head = nn.Linear(WIDTH, 256)

    def forward(self, text: Tensor) -> Tensor:
        size = text.shape[1]
        mask = nn.Transformer.generate_square_subsequent_mask(size)
        return self.head(self.layers(self.letters(text) + self.places.weight[:size], mask=mask, is_causal=True))


def loss_of(model: Gpt, text: Tensor, starts: Tensor) -> Tensor:
    """The mean loss of the windows of `text` that begin at `starts`."""
    windows = torch.stack([text[s : s + CONTEXT + 1] for s in starts.tolist()]).long()
    return nn.functional.cross_entropy(model(windows[:, :-1]).flatten(0, 1), windows[:, 1:].flatten())


def main() -> None:
    """Trains, and says how it goes after each round."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("text", type=Path)
    parser.add_argument("--group", default="letters")
    parser.add_argument("--steps", type=int, default=2000, help="of the group, those before you came included")
    parser.add_argument("--every", type=int, default=50, help="steps between two rounds")
    parser.add_argument("--seed", type=int, default=torch.seed() % 2**32, help="which parts of the text this program reads")
    parser.add_argument("--programs", type=int, default=1, help="begin once so many are there")
    parser.add_argument("--save", type=Path, help="a file for the parameters")
    options = parser.parse_args()
    text = torch.frombuffer(bytearray(options.text.read_bytes()), dtype=torch.uint8)
    torch.manual_seed(0)
    model = Gpt()
    torch.manual_seed(options.seed)
    inner = torch.optim.AdamW(model.parameters(), 3e-3)
    outer = mycel.torch.DiLoCo(model, group=options.group, every=options.every, min_ranks=options.programs)
    while outer.rounds * options.every < options.steps:
        loss = loss_of(model, text, torch.randint(len(text) - CONTEXT - 1, (16,)))
        loss.backward()
        inner.step()
        inner.zero_grad()
        if outer.step():
            digest = hashlib.sha256(b"".join(p.detach().numpy().tobytes() for p in model.parameters())).hexdigest()
            print(f"round {outer.rounds}: loss {loss.item():.3f}, parameters {digest[:16]}", flush=True)
    if options.save:
        torch.save(model.state_dict(), options.save)


if __name__ == "__main__":
    main()
