#!/usr/bin/env python3
"""Tasks that do nothing, or start a process, by Ray or Dask on two workers; the latter also by HyperQueue or GNU parallel, for `mycel bench tasks --compare`.

    tasks.py ray|dask|hyperqueue|parallel

Reads lines: `many N` and a name of PROGRAMS with N run N at once, `one N` one after the other; each is answered by TIME and the seconds of one
(the median of `one`). `memory` is answered by MEMORY and the bytes that all its processes take (PSS).
"""

import contextlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

PROGRAMS = {"lines": ["echo", "{}"], "files": ["sh", "-c", "echo {} > {}.txt"], "processes": ["true", "{}"]}  # as in bench/tasks.c

# Runs one of PROGRAMS so many times in a folder. Returns their output, and the seconds that it has waited beyond their end.
Processes = Callable[[str, int, Path], tuple[str, float]]
Runs = tuple[Callable[[int], object], Callable[[int], object], Processes]  # one; so many at once; processes


def nothing(_: int) -> None:
    return None


def command(what: str, number: int) -> list[str]:
    return [word.replace("{}", str(number)) for word in PROGRAMS[what]]


def start_process(number: int, what: str, folder: Path) -> str:
    return subprocess.check_output(command(what, number), cwd=folder, text=True)


def with_ray() -> Runs:
    import ray

    ray.init(num_cpus=2, include_dashboard=False, logging_level="ERROR")
    remote, starting = ray.remote(nothing), ray.remote(start_process)
    return (
        lambda i: ray.get(remote.remote(i)),
        lambda n: ray.get([remote.remote(i) for i in range(n)]),
        lambda what, n, folder: ("".join(ray.get([starting.remote(i, what, folder) for i in range(n)])), 0),
    )


def with_dask() -> Runs:
    from dask.distributed import Client, LocalCluster

    client = Client(LocalCluster(n_workers=2, threads_per_worker=1, processes=True, dashboard_address=None))
    return (
        lambda i: client.submit(nothing, i, pure=False).result(),
        lambda n: client.gather(client.map(nothing, range(n), pure=False)),
        lambda what, n, folder: ("".join(client.gather(client.map(start_process, range(n), what=what, folder=folder, pure=False))), 0),
    )


def with_hyperqueue(stack: contextlib.ExitStack) -> Runs:
    """A printed line goes to a file, as by default; other output is thrown away. The client polls slowly, so a last task marks the end."""
    from hyperqueue import Job, LocalCluster
    from hyperqueue.cluster import WorkerConfig

    client = stack.enter_context(LocalCluster(stack.enter_context(tempfile.TemporaryDirectory()), WorkerConfig(cores=2))).client()

    def processes(what: str, count: int, folder: Path) -> tuple[str, float]:
        job = Job(default_workdir=folder)
        tasks = [job.program(command(what, n), stdout=str(folder / f"{n}.out") if what == "lines" else None, stderr=None) for n in range(count)]
        job.program(["touch", "end"], stdout=None, stderr=None, deps=tasks)
        client.wait_for_jobs([client.submit(job)])
        late = time.time() - (folder / "end").stat().st_mtime
        return "".join(path.read_text() for path in folder.glob("*.out")), late

    return nothing, nothing, processes


def start_by_parallel(what: str, count: int, folder: Path) -> tuple[str, float]:
    """It starts a shell for each command anyway, so it gets no second one."""
    script = " ".join(PROGRAMS[what]).removeprefix("sh -c ")
    return subprocess.check_output(["parallel", "--will-cite", "-j", "2", script], input="".join(f"{n}\n" for n in range(count)), cwd=folder, text=True), 0


def time_processes(processes: Processes, what: str, count: int) -> float:
    with tempfile.TemporaryDirectory() as folder:
        begin = time.perf_counter()
        output, late = processes(what, count, Path(folder))
        seconds = time.perf_counter() - begin - late
        results = output.count("\n") + len(list(Path(folder).glob("*.txt")))
    if results != (0 if what == "processes" else count):
        sys.exit(f"{results} results of {count} {what}")
    return seconds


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
        if what in PROGRAMS:
            print("TIME", time_processes(processes, what, int(count)) / int(count), flush=True)
            continue
        taken = []
        for _ in range(int(count) if what == "one" else 1):
            begin = time.perf_counter()
            if what == "one":
                one(0)
            else:
                many(int(count))
            taken.append(time.perf_counter() - begin)
        print("TIME", sorted(taken)[len(taken) // 2] / (1 if what == "one" else int(count)), flush=True)


if __name__ == "__main__":
    with contextlib.ExitStack() as cleanup:
        main(cleanup)
