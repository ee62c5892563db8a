#!/usr/bin/env python3
"""k-means by Lloyd's algorithm, over points that stay in the members' memory (docs/python.md).

    python3 examples/steps/kmeans.py [POINTS.npy [CENTRES]]        without a file: scikit-learn's digits
"""
import hashlib
import sys
from typing import Any, TypeAlias

import numpy as np

import mycel

Array: TypeAlias = np.ndarray[Any, Any]
STEPS_MOST = 300


def nearest(points: Array, centres: Array) -> Array:
    """The number of each point's nearest centre. |p - c|^2 is |p|^2 - 2 p.c + |c|^2, and |p|^2 is the same for all centres."""
    distances = points @ (-2 * centres.T)
    distances += (centres**2).sum(axis=1)
    return np.asarray(distances.argmin(axis=1))


def assign(points: Array, centres: Array) -> tuple[Array, Array]:
    """For each centre, the sum of its points in this shard, and their number."""
    labels = nearest(points, centres)
    members = np.zeros((len(points), len(centres)), points.dtype)
    members[np.arange(len(points)), labels] = 1
    return members.T @ points, np.bincount(labels, minlength=len(centres))


def fit(mesh: mycel.Mesh, points: mycel.Collection, centres: Array, steps: int = STEPS_MOST) -> Array:
    """Moves the centres until they rest. One without points stays where it is."""
    for _ in range(steps):
        sums, counts = mesh.map_reduce(assign, points, "sum", args=(centres,))
        moved = np.where(counts[:, None] > 0, sums / np.maximum(counts, 1)[:, None], centres).astype(centres.dtype)
        if np.array_equal(moved, centres):
            break
        centres = moved
    return centres


def labels_of(mesh: mycel.Mesh, points: mycel.Collection, centres: Array) -> Array:
    with mesh.share(centres) as shared:
        return np.concatenate(list(mesh.map(nearest, points, shared)))


def main() -> None:
    if len(sys.argv) > 1:
        data: Any = sys.argv[1]
        start = np.array(np.load(data, mmap_mode="r")[:int(sys.argv[2]) if len(sys.argv) > 2 else 10])
    else:
        from sklearn.datasets import load_digits
        data = load_digits().data
        start = data[:10]
    mesh = mycel.connect()
    with mesh.shard(data) as points:
        centres = fit(mesh, points, start)
        print("points of each centre:", *np.bincount(labels_of(mesh, points, centres), minlength=len(centres)))
        print("hash of the centres:", hashlib.sha256(centres.tobytes()).hexdigest()[:16])


if __name__ == "__main__":
    main()
