"""TPC-H's queries 1 and 6 over lineitem, split over 1, 3 and 7 holders' offers, by `task run --data`: their results, and the time.

Each holder runs tpch_sums.py. All splits must give the same totals, and at scale 1 TPC's published answers, which have two decimals.
`bench/rivals/tasks.sh tpch` installs the generator. Scale 1 takes 760 MB of disk, and as much memory."""
import argparse
import json
import os
import pathlib
import subprocess
import tempfile
import time
from decimal import ROUND_HALF_UP, Decimal

from harness import ROOT, equal, expect

from figures.common import load, open_world, print_head, print_machine, print_row
from figures.offers import start_holders

COLUMNS = "flag, status", "sum_qty", "sum_base_price", "sum_disc_price", "sum_charge", "avg_qty", "avg_price", "avg_disc", "count_order"
REVENUE = Decimal("123141078.2283")
ROWS = {"A F": "37734107.00 56586554400.73 53758257134.87 55909065222.83 25.52 38273.13 0.05 1478493",
        "N F": "991417.00 1487504710.38 1413082168.05 1469649223.19 25.52 38284.47 0.05 38854",
        "N O": "74476040.00 111701729697.74 106118230307.61 110367043872.50 25.50 38249.12 0.05 2920374",
        "R F": "37719753.00 56568041380.90 53741292684.60 55889619119.83 25.51 38250.85 0.05 1478870"}
SUMS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "tpch_sums.py")
GUARD = 3600


def row_of(sums: list[int]) -> list[str]:
    units, price, discounted, charge, discount = (Decimal(one).scaleb(-digits) for one, digits in zip(sums, (0, 2, 4, 6, 2), strict=False))
    count = sums[-1]
    exact = units, price, discounted, charge, units / count, price / count, discount / count
    return [*(str(one.quantize(Decimal("0.01"), ROUND_HALF_UP)) for one in exact), str(count)]


def run_split(args: argparse.Namespace, count: int) -> tuple[dict[str, list[int]], float]:
    """The totals over so many holders, and the command's seconds."""
    with tempfile.TemporaryDirectory(prefix="mycel-tpch-") as folder, open_world("tpch", args.binary) as world:
        subprocess.run([args.generator, "tbl", "--scale-factor", str(args.scale), "--tables", "lineitem", "--parts", str(count),
                        "--output-dir", folder], check=True, capture_output=True)
        files = sorted(pathlib.Path(folder).rglob("*.tbl"))
        equal(len(files), count, "generated files")
        analyst = start_holders(world, "lineitem", [str(file) for file in files])
        began = time.monotonic()
        said = analyst.run("task", "run", "--data", "lineitem", "--send", SUMS, "--reduce", "sum", "--json", "--", "python3",
                           os.path.basename(SUMS), "{}", guard=GUARD).out
        seconds, answer = time.monotonic() - began, json.loads(said)
        equal(len(answer["holders"]), count, "holders that counted")
        return answer["total"], seconds


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--generator", default=os.path.join(ROOT, ".cache", "bench", "tpch", "bin", "tpchgen-cli"))
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--holders", type=int, nargs="+", default=(1, 3, 7))
    args = parser.parse_args(words)
    expect(os.access(args.generator, os.X_OK), f"no {args.generator}: run bench/rivals/tasks.sh tpch")
    print_machine(f", {load()}, scale {args.scale:g}")
    print_head("holders", "query 6", "both queries, s")
    first = None
    for count in args.holders:
        total, seconds = run_split(args, count)
        first = first or total
        equal(total, first, f"the totals of {count} holders")
        revenue = Decimal(total["revenue"][0]).scaleb(-4)
        print_row(count, revenue, f"{seconds:.1f}")
    rows = {key: row_of(sums) for key, sums in sorted(total.items()) if key != "revenue"}
    print()
    print_head(*COLUMNS)
    for key, row in rows.items():
        print_row(key, *row)
    if args.scale == 1:
        equal((revenue, {key: " ".join(row) for key, row in rows.items()}), (REVENUE, ROWS), "the answers")
        print("\nBoth are the published answers.")
