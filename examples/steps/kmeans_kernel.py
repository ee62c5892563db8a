#!/usr/bin/env python3
"""k-means by a HIP kernel, over points that stay on the members' GPUs and CPUs (docs/python.md). It gives the same bits on any mesh.

    python3 examples/steps/kmeans_kernel.py [POINTS.npy [CENTRES]]        float32; without a file: scikit-learn's digits
"""
import hashlib
import pathlib
import sys
from typing import Any, TypeAlias

import numpy as np

import mycel

Array: TypeAlias = np.ndarray[Any, Any]
SOURCE = pathlib.Path(__file__).resolve().parent.parent / "kernels" / "kmeans.hip"
STEPS_MOST = 300
BLOCK = 1024


def kernel(mesh: mycel.Mesh, name: str, centres: Array) -> mycel.Kernel:
    """Compiled for so many centres, of this width."""
    return mesh.kernel(f"#define K {centres.shape[0]}\n#define D {centres.shape[1]}\n{SOURCE.read_text()}", name)


def fit(assign: mycel.Kernel, points: mycel.Collection, centres: Array, steps: int = STEPS_MOST) -> Array:
    """Moves the centres until they rest. One without points stays where it is."""
    for _ in range(steps):
        r = assign.launch(over=len(points), block=BLOCK, x=points, centres=centres, sums=mycel.FSum(centres.size), counts=mycel.Sum(len(centres)))
        counts = r.counts[:, None]
        moved = np.where(counts > 0, r.sums.reshape(centres.shape) / np.maximum(counts, 1), centres).astype("f4")
        if np.array_equal(moved, centres):
            break
        centres = moved
    return centres


def labels_of(mesh: mycel.Mesh, points: mycel.Collection, centres: Array) -> Array:
    return np.asarray(kernel(mesh, "label", centres).launch(over=len(points), x=points, centres=centres, labels=mycel.Out("i4")).labels)


def main() -> None:
    if len(sys.argv) > 1:
        data: Any = sys.argv[1]
        start = np.array(np.load(data, mmap_mode="r")[:int(sys.argv[2]) if len(sys.argv) > 2 else 10])
    else:
        from sklearn.datasets import load_digits
        data = load_digits().data.astype("f4")
        start = data[:10]
    mesh = mycel.connect()
    with mesh.shard(data) as points:
        centres = fit(kernel(mesh, "assign", start), points, start)
        print("points of each centre:", *np.bincount(labels_of(mesh, points, centres), minlength=len(centres)))
        print("hash of the centres:", hashlib.sha256(centres.tobytes()).hexdigest()[:16])


if __name__ == "__main__":
    main()
