"""Warm searches of four kinds on one core, beside each kernel's source as a loop under `g++ -O3 -march=native`.

searches.cu has the kernels. The table has the loop's processor time over the kernel's, with the median and range of the
runs. Both must find the same totals. MYCEL_ISA=avx2 limits the kernels, but not the loops."""
import argparse
import os
import statistics
import subprocess
import tempfile
from collections import defaultdict

from figures.common import load, median_and_range, print_head, print_machine, print_row

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "searches.cu")


def run_searches(program: str, scale: float) -> dict[str, tuple[float, str]]:
    """Each search's seconds, and the hash of its totals."""
    env = os.environ | {"MYCEL_ON": "cpu", "MYCEL_CORES": "1"}
    lines = subprocess.check_output([program, str(scale)], env=env, text=True).splitlines()
    return {name: (float(seconds), totals) for name, seconds, totals in map(str.split, lines)}


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--times", type=int, default=3)
    parser.add_argument("--scale", type=float, default=10, help="about the seconds of each loop")
    args = parser.parse_args(words)
    ratios = defaultdict(list)
    with tempfile.TemporaryDirectory() as folder:
        kernels, loops = os.path.join(folder, "kernels"), os.path.join(folder, "loops")
        subprocess.run([args.binary, "cc", "-O2", SOURCE, "-o", kernels], check=True)
        # A fused product would move a few distances to the next bin.
        flags = ["-O3", "-march=native", "-ffp-contract=off"]
        subprocess.run(["g++", *flags, "-x", "c++", SOURCE, "-o", loops], check=True)
        print_machine(f", {load()}")
        for _ in range(args.times):
            of_loops = run_searches(loops, args.scale)
            for name, (seconds, totals) in run_searches(kernels, args.scale).items():
                loop_seconds, expected = of_loops[name]
                if totals != expected:
                    raise SystemExit(f"{name} has other totals than its loop")
                ratios[name].append(loop_seconds / seconds)
    print_head("search", "speed-up on one core")
    for name, values in ratios.items():
        print_row(name, median_and_range(values, 2))
    print_row("geometric mean", f"{statistics.geometric_mean(map(statistics.median, ratios.values())):.2f}")
