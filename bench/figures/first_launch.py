"""A first launch: seconds from a program's launch to the end of its wait, with an empty cache of kernels and with a full one.

The programs are built by `mycel cc`. One launches saxpy. One launches four such kernels in a row, which are compiled side by side. One
sums a block in dynamic shared memory, and is timed for 16 sizes that are new, after a launch with another size. One launches 100 kernels, and waits for
each. Its first run is measured once. Over 262,144 threads, each of its kernels has enough blocks for a whole race check."""
import argparse
import os
import subprocess
import tempfile

from figures.common import load, median_and_range, print_head, print_machine, print_row

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "first_launch.cu")
ROWS = (("one", "saxpy"), ("four", "four kernels in a row"), ("sizes", "each further size of dynamic shared memory"))


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--times", type=int, default=7)
    args = parser.parse_args(words)
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "program")
        subprocess.run([args.binary, "cc", "-O2", SOURCE, "-o", program], check=True)

        def seconds(work: str, cache: str) -> float:
            env = os.environ | {"XDG_CACHE_HOME": os.path.join(folder, cache), "MYCEL_ON": "cpu"}
            return float(subprocess.run([program, work], env=env, check=True, stdout=subprocess.PIPE).stdout)

        print_machine(f", {load()}")
        print_head("launch", "first run, s", "later runs, s")
        for work, title in ROWS:
            first, later = ([seconds(work, f"{work}-{cache}") for cache in range(args.times)] for _ in range(2))
            print_row(title, median_and_range(first, 3), median_and_range(later, 3))
        compiled = f"{seconds('hundred', 'all'):.1f}"
        for work, title in (("hundred", "100 kernels of 1,024 threads"), ("large", "the same of 262,144 threads")):
            print_row(title, compiled if work == "hundred" else "", median_and_range([seconds(work, "all") for _ in range(args.times)], 3))
