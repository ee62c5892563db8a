"""The start of `mycel job run` on a lender at 1 Gbit/s, with the starter's environment mounted. Needs root.

The command is `true`, or only imports libraries. "At home" is the same command without mycel. Times are medians of
three runs, but for the first start, which fills the lender's cache."""
import argparse
import os
import statistics
import subprocess
import time
from collections.abc import Callable
from functools import partial

from support.mounts import allow_mounts
from support.rank_jobs import Job, mesh_on_hosts, real_torch

from figures.common import load, open_world, print_head, print_machine, print_row

PROGRAMS = ("pass", "import torch", "from transformers import Trainer")
COMMANDS = (("true",), *(("python", "-c", program) for program in PROGRAMS))


def time_calls(call: Callable[[], object], count: int) -> str:
    times = []
    for _ in range(count):
        began = time.monotonic()
        call()
        times.append(time.monotonic() - began)
    return f"{statistics.median(times):.2f} s"


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    args = parser.parse_args(words)
    print_machine(f", {load()}")
    print_head("program", "at home", "first start", "later start")
    with open_world("job-start", args.binary) as world:
        python = real_torch(world)
        allow_mounts(world)
        starter = mesh_on_hosts(world, 2, python, limits=("--rate", "1gbit"), cpus=2)[0]

        def run_job(command: tuple[str, ...]) -> None:
            flags = "--trust", "ben", "--host", "ben"
            Job(world, starter, python, *flags, "--", *command, verb="job run").ends()

        variables = os.environ | {"PATH": f"{python}/bin:{os.environ['PATH']}"}
        for command in COMMANDS:
            at_home = partial(subprocess.run, command, env=variables, check=True)
            lent = partial(run_job, command)
            print_row(f"`{command[-1]}`", time_calls(at_home, 3), time_calls(lent, 1), time_calls(lent, 3))
