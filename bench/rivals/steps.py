#!/usr/bin/env python3
"""Steps over data that stays, by mycel, Ray's actors, Dask's persisted data or scikit-learn on two cores, for `python3 bench/figures steps`.

    steps.py SYSTEM POINTS.npy

Reads the name of a measurement from each line, and answers by TOOK, its seconds and a figure that checks its result.
"""
import functools
import os
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "examples", "steps"))
import cloudpickle
import kmeans
import kmeans_kernel

CENTRES, STEPS, EMPTY_STEPS = 32, 20, 500
SHARD_ROWS = 32_768  # as mycel cuts 8 M rows. The rivals loop over such pieces inside one task for each worker, which is their fastest way
EMPTY_KERNEL = "__global__ void nothing(const double *x, const double *argument, mycel_fsum *sums) {}"
Step = Callable[[Callable[..., Any], Any], Any]  # of a function and its argument, over placed data
System = Callable[[str], Step]  # places the rows of a file


def nothing(_points: Any, argument: Any) -> tuple[Any]:
    return argument,


def added(results: list[Any]) -> list[Any]:
    return [np.sum(column, axis=0, dtype=float) for column in zip(*results, strict=True)]


def over_pieces(points: Any, function: Callable[..., Any], argument: Any) -> list[Any]:
    return added([function(points[at:at + SHARD_ROWS], argument) for at in range(0, len(points), SHARD_ROWS)])


def half_of(path: str, number: int) -> Any:
    return np.array(np.array_split(np.load(path, mmap_mode="r"), 2)[number])


def with_mycel() -> System:
    import mycel
    mesh = mycel.connect()

    def place(path: str) -> Step:
        points = mesh.shard(path)
        return lambda function, argument: mesh.map_reduce(function, points, "sum", args=(argument,))
    return place


def with_kernel() -> System:
    import mycel
    mesh = mycel.connect()
    empty, assign = mesh.kernel(EMPTY_KERNEL), kmeans_kernel.kernel(mesh, "assign", np.zeros((CENTRES, 32)))

    def place(path: str) -> Step:
        points = mesh.shard(path)

        def step(function: Callable[..., Any], argument: Any) -> Any:
            if function is nothing:
                return empty.launch(over=len(points), x=points, argument=argument, sums=mycel.FSum(len(argument))).sums
            r = assign.launch(over=len(points), block=kmeans_kernel.BLOCK, x=points, centres=argument, sums=mycel.FSum(argument.size),
                              counts=mycel.Sum(CENTRES))
            return r.sums.reshape(argument.shape), r.counts
        return step
    return place


def with_ray() -> System:
    import ray
    ray.init(num_cpus=2, include_dashboard=False, logging_level="ERROR")
    ray.cloudpickle.register_pickle_by_value(kmeans)

    class Holder:
        def place(self, points: Any) -> None:
            self.points = points

        def run(self, function: Callable[..., Any], argument: Any) -> list[Any]:
            return over_pieces(self.points, function, argument)
    actors = [ray.remote(Holder).remote() for _ in range(2)]

    def place(path: str) -> Step:
        for number, actor in enumerate(actors):
            ray.get(actor.place.remote(half_of(path, number)))
        return lambda function, argument: added(ray.get([actor.run.remote(function, argument) for actor in actors]))
    return place


def with_dask() -> System:
    from dask.distributed import Client, LocalCluster
    client = Client(LocalCluster(n_workers=2, threads_per_worker=1, processes=True, dashboard_address=None, silence_logs=40))

    def place(path: str) -> Step:
        halves = [client.scatter(half_of(path, number), workers=[worker], hash=False, direct=True) for number, worker in enumerate(client.nthreads())]
        return lambda function, argument: added(client.gather([client.submit(over_pieces, half, function, argument, pure=False) for half in halves]))
    return place


def empty_step(step: Step) -> float:
    """The median."""
    seconds = []
    for _ in range(EMPTY_STEPS):
        began = time.perf_counter()
        step(nothing, np.ones(4))
        seconds.append(time.perf_counter() - began)
    return float(np.median(seconds))


def by_steps(step: Step, centres: Any, steps: int) -> Any:
    for _ in range(steps):
        sums, counts = step(kmeans.assign, centres)
        centres = (sums / counts[:, None]).astype("f4")
    return centres


def by_lloyd(points: Any, centres: Any, steps: int) -> Any:
    from sklearn.cluster import KMeans
    return KMeans(CENTRES, init=centres, n_init=1, max_iter=steps, tol=0, algorithm="lloyd", copy_x=False).fit(points).cluster_centers_


def main() -> None:
    name, path = sys.argv[1:]
    cloudpickle.register_pickle_by_value(kmeans)
    start = np.array(np.load(path, mmap_mode="r")[:CENTRES])
    place = None if name == "scikit-learn" else {"mycel-kernel": with_kernel, "mycel": with_mycel, "ray": with_ray, "dask": with_dask}[name]()
    fit: Callable[[Any, int], Any]
    for line in map(str.strip, sys.stdin):
        began, check = time.perf_counter(), 0.0
        if line == "empty":
            small = os.path.join(os.path.dirname(path), "small.npy")
            np.save(small, np.ones((2048, 4)))
            print("TOOK", empty_step(place(small)) if place else "nan", 0, flush=True)
            continue
        if line == "place":
            fit = functools.partial(by_steps, place(path)) if place else functools.partial(by_lloyd, np.load(path))
        else:
            check = float(np.var(fit(start, 1 if line == "first" else STEPS)))
        print("TOOK", time.perf_counter() - began, check, flush=True)


if __name__ == "__main__":
    main()
