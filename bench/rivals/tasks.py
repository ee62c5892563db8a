#!/usr/bin/env python3
"""Tasks that do nothing, or start `true`, by Ray or Dask on two workers; the latter also by HyperQueue or GNU parallel, for `mycel bench tasks --compare`.

    tasks.py ray|dask|hyperqueue|parallel

Reads lines: `many N` and `processes N` run N at once, `one N` one after the other; each is answered by TIME and the seconds of one
(the median of `one`). `memory` is answered by MEMORY and the bytes that all its processes take (PSS).
"""

import contextlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

Runs = tuple[Callable[[int], object], Callable[[int], object], Callable[[int], object]]  # one; so many at once; so many processes


def nothing(_: int) -> None:
    return None


def start_process(number: int) -> None:
    subprocess.run(["true", str(number)], check=True)


def with_ray() -> Runs:
    import ray

    ray.init(num_cpus=2, include_dashboard=False, logging_level="ERROR")
    remote, starting = ray.remote(nothing), ray.remote(start_process)
    return (
        lambda i: ray.get(remote.remote(i)),
        lambda n: ray.get([remote.remote(i) for i in range(n)]),
        lambda n: ray.get([starting.remote(i) for i in range(n)]),
    )


def with_dask() -> Runs:
    from dask.distributed import Client, LocalCluster

    client = Client(LocalCluster(n_workers=2, threads_per_worker=1, processes=True, dashboard_address=None))
    return (
        lambda i: client.submit(nothing, i, pure=False).result(),
        lambda n: client.gather(client.map(nothing, range(n), pure=False)),
        lambda n: client.gather(client.map(start_process, range(n), pure=False)),
    )


def with_hyperqueue(stack: contextlib.ExitStack) -> Runs:
    """The programs' output is thrown away, which is its fastest way."""
    from hyperqueue import Job, LocalCluster
    from hyperqueue.cluster import WorkerConfig

    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    client = stack.enter_context(LocalCluster(str(folder), WorkerConfig(cores=2))).client()

    def processes(count: int) -> None:
        job = Job(default_workdir=folder)
        for number in range(count):
            job.program(["true", str(number)], stdout=None, stderr=None)
        client.wait_for_jobs([client.submit(job)])

    return nothing, nothing, processes


def start_by_parallel(count: int) -> None:
    subprocess.run(["parallel", "--will-cite", "-j", "2", "true"], input="".join(f"{n}\n" for n in range(count)), text=True, check=True)


def memory() -> int:
    """Ray's processes are nobody's children; they name it."""
    import psutil

    me = psutil.Process()
    family = {me.pid} | {child.pid for child in me.children(recursive=True)}
    total = 0
    for process in psutil.process_iter(["cmdline"]):
        command = " ".join(process.info["cmdline"] or [])
        try:
            if process.pid in family or (sys.argv[1] == "ray" and "site-packages/ray/" in command):
                total += process.memory_full_info().pss
        except psutil.Error:
            continue
    return total


def main(stack: contextlib.ExitStack) -> None:
    rivals: dict[str, Callable[[], Runs]] = {
        "ray": with_ray,
        "dask": with_dask,
        "hyperqueue": lambda: with_hyperqueue(stack),
        "parallel": lambda: (nothing, nothing, start_by_parallel),
    }
    one, many, processes = rivals[sys.argv[1]]()
    many(200)
    for line in sys.stdin:
        what, _, count = line.partition(" ")
        if what == "memory":
            print("MEMORY", memory(), flush=True)
            continue
        taken = []
        for _ in range(int(count) if what == "one" else 1):
            begin = time.perf_counter()
            if what == "one":
                one(0)
            else:
                (many if what == "many" else processes)(int(count))
            taken.append(time.perf_counter() - begin)
        print("TIME", sorted(taken)[len(taken) // 2] / (1 if what == "one" else int(count)), flush=True)


if __name__ == "__main__":
    with contextlib.ExitStack() as cleanup:
        main(cleanup)
