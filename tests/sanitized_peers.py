#!/usr/bin/env python3
"""Runs tasks, kernels, warm calls and steps on real peers under ASan and UBSan: `./zig.sh build install fake asan-program` builds them.

A case may pass although a peer has died, or has leaked memory. So each process writes its reports to a file, and any such file is a failure.
A kernel's launcher can't reach that folder; its report ends it, which fails its case. Arguments name other cases.
"""
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
OUT = ROOT / ".cache" / "tests" / "asan-peers"
CASES = ("totals_are_exact", "a_total_waits_for_its_maker", "a_kernel_has_one_result_on_cpus_and_gpus", "workers_stay_warm",
         "steps_run_over_shards", "lost_shards_are_made_again", "kernels_run_over_rows_that_stay", "parts_reach_lent_folders")


def main() -> int:
    shutil.rmtree(OUT, ignore_errors=True)
    OUT.mkdir(parents=True)
    options = f"log_path={OUT}/report:print_stacktrace=1"
    env = os.environ | {"ASAN_OPTIONS": f"{options}:detect_leaks=1", "UBSAN_OPTIONS": options}
    ran = subprocess.run([sys.executable, ROOT / "tests" / "e2e" / "run.py", "--binary", ROOT / "zig-out" / "tests" / "mycel-asan", "--out", OUT,
                          "--jobs", "3", *(sys.argv[1:] or CASES)], env=env, check=False)
    reports = sorted(OUT.glob("report.*"))
    for report in reports[:3]:
        print(report.read_text(errors="replace")[:4000])
    print(f"sanitizers' reports: {len(reports)}{f', in {OUT}' if reports else ''}")
    return 1 if ran.returncode or reports else 0


if __name__ == "__main__":
    sys.exit(main())
