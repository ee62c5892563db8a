#!/usr/bin/env python3
"""A logistic regression by Newton's method, over rows that stay in the members' memory (docs/python.md).

    python3 examples/steps/logistic.py [FEATURES.npy LABELS.npy]        without files: odd and even among scikit-learn's digits
"""
import sys
from typing import Any, TypeAlias

import numpy as np

import mycel

Array: TypeAlias = np.ndarray[Any, Any]
STEPS_MOST = 50
PENALTY = 1.0  # of the weights' squares: 1 / C in scikit-learn
CLOSE = 1e-10


def derivatives(features: Array, labels: Array, weights: Array) -> tuple[Array, Array]:
    """The gradient and the Hessian of this shard's loss. The last weight is the intercept."""
    rows = np.column_stack([features, np.ones(len(features))])
    chances = (1 + np.tanh(rows @ weights / 2)) / 2  # the logistic function, without overflow
    return rows.T @ (chances - labels), (rows.T * (chances * (1 - chances))) @ rows


def right(features: Array, labels: Array, weights: Array) -> int:
    return int(((features @ weights[:-1] + weights[-1] > 0) == labels).sum())


def fit(mesh: mycel.Mesh, features: mycel.Collection, labels: mycel.Collection, width: int) -> Array:
    weights, penalty = np.zeros(width + 1), np.append(np.full(width, PENALTY), 0)
    for _ in range(STEPS_MOST):
        gradient, hessian = mesh.map_reduce(derivatives, features, "sum", args=(labels, weights))
        change = np.linalg.solve(hessian + np.diag(penalty), gradient + penalty * weights)
        weights = weights - change
        if np.abs(change).max() < CLOSE:
            break
    return weights


def main() -> None:
    sources: list[Any] = sys.argv[1:3]
    if not sources:
        from sklearn.datasets import load_digits
        digits = load_digits()
        sources = [digits.data / 16, digits.target % 2]
    mesh = mycel.connect()
    with mesh.shard(sources[0]) as features, mesh.shard(sources[1]) as labels:
        assert features.shape
        weights = fit(mesh, features, labels, features.shape[1])
        print(mesh.map_reduce(right, features, "sum", args=(labels, weights)), "of", len(features), "rows are right")


if __name__ == "__main__":
    main()
