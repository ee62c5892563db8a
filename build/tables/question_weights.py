#!/usr/bin/env python3
"""Writes llm/search/*_weights.inc: for each usual encoder, a quadratic function from a question's embedding to its
generality (llm/search/encoder_profile.h). It is a support vector machine, cut down to its strongest directions; a linear one
takes twice as many local questions for general ones. Needs PyPI's scikit-learn.

    mycel serve ENCODER                  for both encoders of llm/node/models/usual_models.h
    build/tables/question_weights.py http://127.0.0.1:PORT/v1

The samples in questions/ were written and labelled by a language model. Those that are nearly the same as a question of
bench/figures/clubs are left out, so that the figures measured there hold for new questions.
"""
import json
import pathlib
import sys
import urllib.request
from typing import Any

import numpy as np
from sklearn.svm import SVC

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
CLUBS = ROOT / "bench" / "figures" / "clubs"
ENCODERS = {"narrow": "granite-embedding-107m", "wide": "paraphrase-multilingual"}
SAME = 0.9  # similarity by the wide encoder
MARGIN = 230  # generality at the machine's margin
SQUARES, FINE, UNIT = 32, 16, 1 << 24  # as in llm/search/encoder_profile.c
BATCH, A_LINE = 64, 24


def embed(url: str, model: str, texts: list[str]) -> Any:
    rows = []
    for at in range(0, len(texts), BATCH):
        body = json.dumps({"model": model, "input": texts[at:at + BATCH]}).encode()
        with urllib.request.urlopen(urllib.request.Request(f"{url}/embeddings", body, {"Content-Type": "application/json"})) as answer:
            rows += [item["embedding"] for item in json.load(answer)["data"]]
    return np.array(rows) / np.linalg.norm(rows, axis=1, keepdims=True)


def fit(vectors: Any, general: Any) -> tuple[float, list[tuple[Any, float, float]]]:
    """A bias, and terms (u, a, b): the function is the bias plus all a (u.x) + b (u.x)^2."""
    mean = vectors.mean(axis=0)
    spread = np.sqrt(((vectors - mean) ** 2).sum(axis=1).mean())
    centred = (vectors - mean) / spread
    machine = SVC(kernel="poly", degree=2, gamma=1, coef0=0.5).fit(centred, general)
    shares, support = machine.dual_coef_[0], machine.support_vectors_
    values, directions = np.linalg.eigh((support.T * shares) @ support)
    order = np.argsort(-abs(values) * (centred @ directions).var(axis=0))
    linear = shares @ support / spread
    bias = machine.intercept_[0] - linear @ mean + sum(values[k] * (centred @ directions[:, k]).var() for k in order[SQUARES:])
    terms = [(linear, 1.0, 0.0)]
    for k in order[:SQUARES]:
        u = directions[:, k] / spread
        bias += values[k] * (u @ mean) ** 2
        terms.append((u, -2 * values[k] * (u @ mean), values[k]))
    return bias, terms


def term_text(u: Any, a: float, b: float) -> str:
    step = abs(u).max() / 127
    numbers = np.rint(u / step).astype(int)
    lines = "".join(f"    {','.join(map(str, numbers[at:at + A_LINE]))},\n" for at in range(0, len(numbers), A_LINE))
    return f"{{{round(MARGIN * UNIT * a * step / FINE)}, {round(MARGIN * UNIT * b * (step / FINE) ** 2)}, {{\n{lines}}}}},\n"


def table(name: str, bias: float, terms: list[tuple[Any, float, float]]) -> str:
    return f"static const struct question_weights {name}_weights = {{{round(MARGIN * bias)}, {{\n{''.join(term_text(*term) for term in terms)}}}}};\n"


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    url = sys.argv[1]
    general, local = ((HERE / "questions" / f"{kind}.txt").read_text("utf-8").splitlines() for kind in ("general", "local"))
    asked = [line.split("|")[1] for path in sorted(CLUBS.rglob("*.questions.txt")) for line in path.read_text("utf-8").splitlines()]
    vectors = {name: embed(url, model, general + local) for name, model in ENCODERS.items()}
    new = (vectors["wide"] @ embed(url, ENCODERS["wide"], asked).T).max(axis=1) < SAME
    labels = np.arange(len(new)) < len(general)
    for name in ENCODERS:
        head = f"// Written by build/tables/question_weights.py, from {new.sum()} sample questions.\n"
        (ROOT / "llm" / "search" / f"{name}_weights.inc").write_text(head + table(name, *fit(vectors[name][new], labels[new])))


if __name__ == "__main__":
    main()
