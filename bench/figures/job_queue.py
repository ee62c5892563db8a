"""The cost of waiting jobs, and the time in which a freed GPU reaches the next one.

Two people queue jobs of `mycel job run` for a lender's one emulated GPU. The time runs from the last line of one
command to the first line of the next. A third person submits a sweep, which waits."""
import argparse
import itertools
import pathlib
import re
import statistics
import time

from harness import Peer
from support.job_queues import STATUS, QueueMesh
from support.rank_jobs import Job

from figures.common import open_world, print_head, print_machine, print_row
from figures.gpu_readings import thread_seconds

IDLE_S, TURNS, SWEEP_JOBS = 10, 5, 10000


def read_memory_kb(pid: int) -> int:
    return int(re.findall(r"^Pss: +(\d+)", pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text(), re.M)[0])


def measure_sweep(mesh: QueueMesh, peer: Peer) -> str:
    began = time.monotonic()
    flags = "--trust=n1", "--gpus=1", f"--each=1-{SWEEP_JOBS}", "--detach"
    Job(mesh.world, peer, mesh.python, *flags, "--", "echo", "{}", verb="job run").ends()
    submitted = time.monotonic()
    row, = peer.json("job", "ls")["jobs"]
    listed = time.monotonic()
    mesh.await_waiters(peer, 1)
    memory_kb = read_memory_kb(mesh.find_waiters(peer)[0])
    peer.run("job", "cancel", row["id"])
    return f"submitted in {submitted - began:.2f} s, listed in {listed - submitted:.2f} s, {memory_kb} kB"


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--jobs", type=int, default=200, help="that the first person queues (200)")
    args = parser.parse_args(words)
    with open_world("figures", args.binary) as world:
        mesh = QueueMesh(world)
        anna, ben, carl = mesh.peers[0], mesh.add_peer("ben"), mesh.add_peer("carl")
        mesh.add_lender("n1", 1)
        first, jobs = mesh.submit(anna, "--gpus=1").says("began"), []
        sweep = measure_sweep(mesh, carl)
        for peer in [anna] * args.jobs + [ben] * TURNS:
            jobs.append(mesh.submit(peer, "--gpus=1", seconds=1))
            if len(jobs) % TURNS == 0:
                jobs[-1].says("waiting: ")
        mesh.await_waiters(anna, args.jobs)
        memory_kb = statistics.mean(map(read_memory_kb, mesh.find_waiters(anna)))
        sent, seconds = anna.ask("status")["tx_bytes"], thread_seconds(anna)
        time.sleep(IDLE_S)
        seconds, sent = thread_seconds(anna) - seconds, anna.ask("status")["tx_bytes"] - sent

        first.finish()
        for job in jobs[-TURNS:]:
            job.ends(STATUS)
        spans = sorted((job.time_of("began"), job.time_of("ended")) for job in jobs if job.time_of("ended"))
        gaps = [began - ended for (_, ended), (began, _) in itertools.pairwise(spans)]
        print_machine(f", {args.jobs} waiting jobs")
        print_head("figure", "value")
        print_row("memory of a waiter", f"{memory_kb:.0f} kB")
        print_row(f"a sweep of {SWEEP_JOBS} jobs", sweep)
        print_row("their peer", f"{100 * seconds / IDLE_S:.1f} % of a core, {sent / IDLE_S:.0f} bytes sent a second")
        print_row(f"jobs that ran until the second person's {TURNS} had", str(len(spans)))
        print_row("from one command to the next", f"median {statistics.median(gaps):.1f} s, at most {max(gaps):.1f} s")
