#!/usr/bin/env python3
"""A logistic regression by Newton's method over tables that stay with their owners (docs/tables.md). It equals the fit to all their rows.

    mycel data offer NAME FOLDER --to ANALYST        each owner
    python3 examples/offers/pooled_fit.py NAME       the analyst

A folder has train.csv and test.csv: a header, then rows of numbers whose last column is 0 or 1.
"""
import pathlib
import sys
from typing import Any, TypeAlias

import numpy as np

import mycel

Array: TypeAlias = np.ndarray[Any, Any]
Site: TypeAlias = dict[str, tuple[Array, Array]]  # the rows and labels of each table
STEPS_MOST = 50
PENALTY = 1.0  # of the weights' squares: 1 / C in scikit-learn
CLOSE = 1e-10


def read_site(folder: pathlib.Path) -> Site:
    """A column of ones, for the intercept, takes the labels' place."""
    tables = {name: np.loadtxt(folder / f"{name}.csv", delimiter=",", skiprows=1, ndmin=2) for name in ("train", "test")}
    return {name: (np.column_stack([table[:, :-1], np.ones(len(table))]), table[:, -1]) for name, table in tables.items()}


def width(site: Site) -> int:
    return int(site["train"][0].shape[1])


def derivatives(site: Site, weights: Array) -> tuple[Array, Array]:
    """The gradient and the Hessian of this site's loss."""
    rows, labels = site["train"]
    chances = (1 + np.tanh(rows @ weights / 2)) / 2  # the logistic function, without overflow
    return rows.T @ (chances - labels), (rows.T * (chances * (1 - chances))) @ rows


def score(site: Site, weights: Array) -> tuple[int, int]:
    rows, labels = site["test"]
    return int(((rows @ weights > 0) == labels).sum()), len(labels)


def fit(mesh: mycel.Mesh, sites: mycel.Collection) -> Array:
    weights = np.zeros(mesh.map_reduce(width, sites, "max"))
    penalty = np.append(np.full(len(weights) - 1, PENALTY), 0)
    for _ in range(STEPS_MOST):
        gradient, hessian = mesh.map_reduce(derivatives, sites, "sum", args=(weights,))
        change = np.linalg.solve(hessian + np.diag(penalty), gradient + penalty * weights)
        weights = weights - change
        if np.abs(change).max() < CLOSE:
            return weights
    sys.exit(f"no convergence in {STEPS_MOST} steps: scale the columns")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    mesh = mycel.connect()
    with mesh.data(sys.argv[1]).load(read_site) as sites:
        weights = fit(mesh, sites)
        print("weights:", *weights)
        for holder, (right, rows) in zip(sites.holders, sites.load(score, args=(weights,)).gather(), strict=True):
            print(f"{holder}: {right} of {rows} right")


if __name__ == "__main__":
    main()
