"""One rank of cases_pipelines.py: `pipeline_rank.py WHAT RANK RANKS`. Its last line is what it saw, as JSON."""
import json
import math
import pathlib
import random
import sys
from array import array

import mycel
from mycel.group import CHECKED

WHAT, RANK, RANKS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
team = mycel.connect().group(WHAT, ranks=RANKS, rank=RANK)


def error_of(call):
    try:
        call()
    except mycel.Error as error:
        return type(error).__name__
    return None


def as_under_autocast(floats):
    """With the digits of bf16, and then divided as by DDP."""
    short = array("f", array("I", (bits & 0xffff0000 for bits in array("I", floats.tobytes()))).tobytes())
    factor = array("f", [1 / RANKS])[0]
    return array("f", (value * factor for value in short))


def sum_is_right(count, has_few_digits=False, **more):
    """1,001 numbers repeat, so a chunk at a wrong place shows."""
    draw, times = random.Random(count), count // 1001 + 1
    rows = [array("f", (draw.gauss(0, 1) for _ in range(1001))) for _ in range(RANKS)]
    if has_few_digits:
        rows = [as_under_autocast(row) for row in rows]
    vector = (rows[RANK] * times)[:count]
    team.all_reduce(vector, "f32", **more)
    return vector == (array("f", map(math.fsum, zip(*rows, strict=True))) * times)[:count]


def gather_is_right(*sizes):
    parts = [random.Random(rank).randbytes(size) for rank, size in enumerate(sizes)]
    return team.all_gather(parts[RANK]) == parts


def usual():
    right = [sum_is_right(count) for count in (1, 1025, 5_000_003)]
    right += [gather_is_right(*sizes) for sizes in ((0, 5, 4096), (0, 3_000_001, 0), (4_000_000, 0, 4145))]
    return [all(right), "mycel-chunks" in pathlib.Path("/proc/self/maps").read_text(), team.info.operation]


def unusual():
    """Ranks have begun different numbers of chunks when they learn of each other's calls."""
    def ones(last=1.0, **more):
        vector = array("f", [1.0]) * 3_000_000 + array("f", [last])
        team.all_reduce(vector, "f32", **more)
        return vector[0]

    calls = {
        "count": lambda: error_of(lambda: sum_is_right((1, 200_000, 3_000_000)[RANK])),
        "gather": lambda: error_of(team.gather if RANK == 2 else ones),
        "takes": lambda: ones(gives=RANK != 1),
        "checked": lambda: sum_is_right(70_000, flags=CHECKED),
        "integers": lambda: team.sum([RANK] * 3000)[-1],
        "refused": lambda: RANK != 2 or error_of(lambda: ones(flags=1 << 9)) == "UsageError",
        "nan": lambda: error_of(lambda: ones(math.nan if RANK == 1 else 1)),
        "overflow": lambda: error_of(lambda: ones(3e38)),
        "small overflow": lambda: error_of(lambda: team.sum(1 << 62)),
    }
    return {name: [call(), sum_is_right(300_000)] for name, call in calls.items()}


def on_command():
    """Does what each line of its input says, with 4 MB."""
    works = {"sum": lambda: sum_is_right(1_000_000),
             "gradients": lambda: sum_is_right(1_000_000, has_few_digits=True),
             "broadcast": lambda: gather_is_right(4_000_000, *[0] * (RANKS - 1))}
    print("ready", flush=True)
    for line in sys.stdin:
        try:
            print(works[line.strip()](), flush=True)
        except mycel.Error as error:
            print(type(error).__name__, flush=True)


print(json.dumps(globals()[WHAT.partition("-")[0]]()))
