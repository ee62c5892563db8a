#!/usr/bin/env python3
"""Compiles pairs of the toolkit's headers in both orders: tests/gpu/header_pairs.py TOOLKIT [--full] [--seed N]

The readers are Clang as for a CUDA and a HIP file, g++ and gcc, each with and without the extra names. A header that only includes another counts as that one.
Without --full, a reader takes all headers in a seeded order and in its reverse, and one seeded pair alone. Exit status 1 if a file doesn't compile.
"""
import argparse
import itertools
import pathlib
import random
import re
import subprocess
import sys
import tempfile

from compare_headers import clang_command

WHOLE = ["-xhip", "--cuda-host-only", "-nogpuinc", "-nogpulib", "-DMYCEL_PROGRAM", "-DMYCEL_HOSTED", "-U__HIP__"]
# Each reader's command, and the headers that it can't read in the vendors' toolkits either.
READERS = {
    "CUDA": ([*clang_command(), *WHOLE, "-U__HIPCC__", "-D__CUDACC__"], "^$"),
    "HIP": ([*clang_command(), *WHOLE, "-DMYCEL_HIP"], "^$"),
    "g++": (["g++", "-xc++"], "cub/"),
    "gcc": (["gcc", "-xc"], r"cub/|cuda/|\.hpp|rand_kernel"),
}


def distinct_headers(folder: pathlib.Path) -> list[str]:
    """Thrust's are hooks into the system's headers, and those of cuda/std differ only in the system's header."""
    by_text: dict[str, str] = {}
    for path in sorted(folder.rglob("*")):
        name = str(path.relative_to(folder))
        if path.is_file() and not name.startswith(("mycel_", "thrust/")):
            text = re.sub(r"//.*|#pragma once", "", path.read_text()).strip()
            if text and not re.fullmatch(r"#include .(?!mycel_)\S+", text):
                by_text.setdefault("std" if "mycel_cuda_std.h" in text else text, name)
    return list(by_text.values())


def with_prelude(command: list[str], path: str) -> list[str]:
    """Clang's prelude is precompiled, since it takes longer than most pairs."""
    if "-xhip" not in command:
        return command
    subprocess.run([*command, "-S", "-Xclang", "-emit-pch", "-o", path, "-include", "mycel_whole.h", "/dev/null"], check=True)
    return [*command, "-include-pch", path]


def count_failures(label: str, command: list[str], orders: list[list[str]]) -> int:
    failures = 0
    with tempfile.TemporaryDirectory() as folder:
        words = [*with_prelude(command, f"{folder}/prelude.pch"), "-fsyntax-only", "-"]
        for order in orders:
            ran = subprocess.run(words, input="".join(f"#include <{name}>\n" for name in order), capture_output=True, text=True, check=False)
            if ran.returncode:
                failures += 1
                print(f"FAILED {label}:", *order, *re.findall(r"\n.*error.*", "\n" + ran.stderr)[:4], flush=True)
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("toolkit", type=pathlib.Path)
    parser.add_argument("--full", action="store_true")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--part", type=int, nargs=2, default=(0, 1), metavar=("K", "OF"))
    args = parser.parse_args()
    folder, chance, files, failures = args.toolkit / "include", random.Random(args.seed), 0, 0
    for (reader, (command, unreadable)), extra in itertools.product(READERS.items(), ("-UMYCEL_EXTRA_NAMES", "-DMYCEL_EXTRA_NAMES")):
        headers = [name for name in distinct_headers(folder) if not re.search(unreadable, name)]
        chance.shuffle(headers)
        orders = [headers, headers[::-1], headers[1:3], headers[2:0:-1]]
        if args.full:
            orders = [list(pair) for pair in itertools.permutations(headers, 2)]
        orders = orders[args.part[0]::args.part[1]]
        files += len(orders)
        failures += count_failures(f"{reader} {extra}", [*command, f"-I{folder}", extra], orders)
    print(f"{files - failures} of {files} files compile")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
