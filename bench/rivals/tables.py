"""A group-by in one system, for `python3 bench/figures tables`: tables.py SYSTEM ROWS KEYS REPEATS. It prints the seconds of each run, as JSON."""
import json
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np  # type: ignore[import-not-found, unused-ignore]
import pandas as pd  # type: ignore[import-not-found, import-untyped, unused-ignore]

PARTITIONS = 16  # as many as mycel's shards of 8 M rows


def sums(table: Any) -> Any:
    return table.groupby("key").sum()


def with_mycel(table: Any) -> Callable[[], Any]:
    import mycel
    mesh = mycel.connect()
    shards = mesh.shard(table)
    return lambda: mesh.map_reduce(sums, shards)


def with_dask(table: Any) -> Callable[[], Any]:
    import dask.dataframe  # type: ignore[import-not-found, unused-ignore]
    from dask.distributed import Client, wait  # type: ignore[import-not-found, unused-ignore]
    client = Client(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None)
    wait(parts := client.persist(dask.dataframe.from_pandas(table, npartitions=PARTITIONS)))
    return lambda: sums(parts).compute()


def main(system: str, rows: int, keys: int, repeats: int) -> None:
    draw = np.random.default_rng(1)
    table = pd.DataFrame({"key": draw.integers(0, keys, rows), "amount": draw.random(rows), "count": draw.integers(0, 100, rows)})
    group_by, took = {"mycel": with_mycel, "dask": with_dask}[system](table), []
    for _ in range(1 + repeats):
        began = time.perf_counter()
        total = group_by()
        took.append(time.perf_counter() - began)
    pd.testing.assert_frame_equal(total.sort_index(), sums(table))
    print(json.dumps(took))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
