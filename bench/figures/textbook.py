"""Textbook kernels with tiles, sums of a block and local arrays, beside plain loops with OpenMP, on one core and on all.

textbook.cu has both. `mycel cc` builds it, and gives the loops to g++ with -O3 -march=native. A run takes the least of five times on each side,
and the table has the median and range of the runs' ratios. The kernels' results must agree with the loops'."""
import argparse
import os
import subprocess
import tempfile
from collections import defaultdict

from figures.common import load, median_and_range, print_head, print_machine, print_row

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "textbook.cu")


def speeds(program: str, cores: int, times: int) -> dict[str, list[float]]:
    """For each kernel, the loop's seconds over its own in each run."""
    env = os.environ | {"MYCEL_ON": "cpu", "MYCEL_CORES": str(cores), "OMP_NUM_THREADS": str(cores)}
    ratios = defaultdict(list)
    for _ in range(times):
        for line in subprocess.run([program], env=env, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines():
            name, kernel, loop, difference = line.split()
            if not float(difference) < 1e-3:
                raise SystemExit(f"{name} differs from its loop by {difference}")
            ratios[name].append(float(loop) / float(kernel))
    return ratios


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--times", type=int, default=5)
    args = parser.parse_args(words)
    cores = len(os.sched_getaffinity(0))
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "textbook")
        subprocess.run([args.binary, "cc", "-O3", "-Xcompiler", "-march=native,-fopenmp", SOURCE, "-o", program, "-lgomp"], check=True)
        print_machine(f", {load()}")
        alone, together = (speeds(program, count, args.times) for count in (1, cores))
    print_head("kernel", "speed-up on one core", f"on {cores}")
    for name in alone:
        print_row(name, median_and_range(alone[name], 2), median_and_range(together[name], 2))
