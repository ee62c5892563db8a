#!/usr/bin/env python3
"""Newton steps over the offers called `table`, for `python3 bench/figures offers`: offers.py STEPS

Prints TOOK, the seconds and a figure that checks the result, for each step. The first includes loading.
"""
import pathlib
import sys
import time
from typing import Any

import numpy as np

import mycel

WIDTH = 14


def read_table(path: pathlib.Path) -> Any:
    return np.load(path)


def derivatives(table: Any, weights: Any) -> tuple[Any, Any]:
    rows, labels = table[:, :-1], table[:, -1]
    chances = (1 + np.tanh(rows @ weights / 2)) / 2
    return rows.T @ (chances - labels), (rows.T * (chances * (1 - chances))) @ rows


def main() -> None:
    began, mesh = time.perf_counter(), mycel.connect()
    sites = mesh.data("table").load(read_table)
    for _ in range(int(sys.argv[1])):
        sums = mesh.map_reduce(derivatives, sites, "sum", args=(np.full(WIDTH, 0.1),))
        print("TOOK", time.perf_counter() - began, sum(float(one.sum()) for one in sums))
        began = time.perf_counter()


if __name__ == "__main__":
    main()
