#!/usr/bin/env python3
"""Runs cases of each kind of work on sanitized peers: tests/sanitized_peers.py asan|tsan jobs|tasks|CASE...

`./zig.sh build install fake asan-program` builds them with ASan and UBSan, `tsan-program` with ThreadSanitizer.
A case may pass although a peer has died, or has leaked memory. So each process writes its reports to a file, and any such file is a failure.
A kernel's launcher can't reach that folder; its report ends it, which fails its case.

TSan runs without its symbolizer, which even a suppressed race starts: `join --detach` then closes the pipes to it, and
TSan later closes other files of those numbers. So `addr2line` reads a report, and a suppression can name only a
library. tests/sanitized_program.c has the means by which libsodium needs none.
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent
# The collectives of FSDP2 with real PyTorch, the files that ranks share, trial mounts, and the choice of GPUs.
JOB_CASES = ("a_sharded_checkpoint_loads_on_the_starter", "output_is_as_a_shared_disk",
             "a_lender_says_why_it_cannot_mount", "mounted_projects_are_read_and_written",
             "jobs_wait_for_really_free_gpus")
CASES = {
    "asan": ("totals_are_exact", "a_total_waits_for_its_maker", "a_kernel_has_one_result_on_cpus_and_gpus", "workers_stay_warm",
             "steps_run_over_shards", "lost_shards_are_made_again", "kernels_run_over_rows_that_stay", "parts_reach_lent_folders",
             "queued_jobs_are_tasks", "queued_jobs_survive_their_submitter", "many_jobs_are_cancelled_at_once",
             "arrays_outlive_a_holder", "a_whole_program_has_one_output",
             "a_started_script_gives_way_to_its_machines_owner",
             "pipeline_has_the_results_and_errors_of_groups"),
    "tsan": ("totals_are_exact", "workers_stay_warm", "steps_run_over_shards", "queued_jobs_survive_their_submitter", "many_jobs_are_cancelled_at_once",
             "a_started_script_gives_way_to_its_machines_owner", "pipeline_has_the_results_and_errors_of_groups"),
}


def main() -> int:
    if len(sys.argv) < 3 or sys.argv[1] not in CASES:
        print(__doc__, file=sys.stderr)
        return 2
    sanitizer, work = sys.argv[1:3]
    cases = {"jobs": JOB_CASES, "tasks": CASES[sanitizer]}.get(work, sys.argv[2:])
    out = ROOT / ".cache" / "tests" / f"{sanitizer}-peers" / work
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir(parents=True)
    with tempfile.TemporaryDirectory(prefix="mycel-reports-") as folder:
        os.chmod(folder, 0o1777)  # A job's peers run as another user, who can't write into the clone.
        options = f"log_path={folder}/report:print_stacktrace=1"
        env = os.environ | {"ASAN_OPTIONS": f"{options}:detect_leaks=1", "UBSAN_OPTIONS": options,
                            "TSAN_OPTIONS": f"log_path={folder}/report:symbolize=0"}
        command = [sys.executable, ROOT / "tests/e2e/run.py", "--binary", ROOT / f"zig-out/tests/mycel-{sanitizer}",
                   "--out", out, "--jobs", "3", *cases]
        ran = subprocess.run(command, env=env, check=False)
        for report in pathlib.Path(folder).iterdir():
            shutil.copy(report, out)
    reports = sorted(out.glob("report.*"))
    for report in reports[:3]:
        print(report.read_text(errors="replace")[:4000])
    print(f"sanitizers' reports: {len(reports)}{f', in {out}' if reports else ''}")
    return 1 if ran.returncode or reports else 0


if __name__ == "__main__":
    sys.exit(main())
