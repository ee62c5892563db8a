#!/usr/bin/env python3
"""Runs programs beside their model, and shrinks the first one that differs."""
import argparse
import functools
import itertools
import os
import pathlib
import subprocess
import sys

from generator import generate
from model import Line, Model, Program

GUARD_S = 900  # a first run compiles its kernels
SHRINKING_RUNS = 2  # of each smaller program, since a fault may depend on timing


def run(interpreter, place, program):
    """The difference; or None. A program that hangs is printed, and not shrunk."""
    try:
        ran = subprocess.run([interpreter], input=str(program), capture_output=True, text=True, env=os.environ | place, timeout=GUARD_S, check=False)
    except subprocess.TimeoutExpired:
        sys.exit(f"{program}this program hangs with {place}")
    difference = program.difference(ran.returncode, ran.stdout)
    return difference and f"{difference}\n{ran.stderr[:3000]}".strip()


def shrink(program, difference, judge):
    """Delta debugging: it removes ever shorter runs of lines. The model drops the lines that depended on them."""
    length = len(program.lines) // 2
    while length:
        before = len(program.lines)
        for begin in reversed(range(0, before, length)):
            smaller = Model(program.lines[:begin] + program.lines[begin + length:]).program()
            if found := next(filter(None, (judge(smaller) for _ in range(SHRINKING_RUNS))), None):
                program, difference = smaller, found
        if length > 1 or len(program.lines) == before:
            length //= 2
    return program, difference


def compare(batch, judge):
    """Runs these programs in one process. Returns a small program that differs, and its difference; or None."""
    whole = functools.reduce(Program.followed_by, batch)
    if not (difference := judge(whole)):
        return None
    print(f"shrinking: {difference}", flush=True)
    middle = len(batch) // 2
    in_half = middle and (compare(batch[:middle], judge) or compare(batch[middle:], judge))
    return in_half or shrink(whole, difference, judge)


def read_programs(path):
    """Empty lines part them, and a line that begins with # is a comment."""
    for number, text in enumerate(pathlib.Path(path).read_text(encoding="utf-8").split("\n\n"), 1):
        lines = [Line.parse(line) for line in text.splitlines() if not line.startswith("#")]
        program = Model(lines).program()
        if program.lines != lines:
            sys.exit(f"program {number} of {path} has an invalid line")
        yield program


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("interpreter", help="the program that was built from interpreter.cu")
    parser.add_argument("--seeds", nargs=2, type=int, default=(0, 100), metavar=("FIRST", "COUNT"))
    parser.add_argument("--file", help="saved programs, in place of seeds")
    parser.add_argument("--batch", type=int, default=1, choices=range(1, 101), metavar="N", help="programs in one process, at most 100")
    parser.add_argument("--place", action="append", nargs="*", metavar="NAME=VALUE", help="the environment of one place; none for the cores")
    args = parser.parse_args()
    first, count = args.seeds
    programs = read_programs(args.file) if args.file else map(generate, range(first, first + count))
    agreed = 0
    while batch := list(itertools.islice(programs, args.batch)):
        for place in args.place or [[]]:
            if found := compare(batch, functools.partial(run, args.interpreter, dict(word.split("=", 1) for word in place))):
                sys.exit(f"{found[0]}in the batch that begins at {first + agreed}, with {place}: {found[1]}")
        agreed += len(batch)
    print(f"{agreed} programs agree")


if __name__ == "__main__":
    main()
