"""A job's network beside the plain one, between two lenders of which one is behind NAT. Needs root.

All run as an ordinary user, in network namespaces. The home's line is limited to 1 Gbit/s by tbf, with a queue of
100 ms. The same program runs on both networks, in turn, and the table has the medians. A round trip is one byte each
way over TCP. Processor time is that of both programs, and for the job also of both peers and both carriers. It lacks
the kernel's work in interrupts of other processes. A save is 1 MB in the project, followed by a round trip."""
import argparse
import contextlib
import json
import pathlib
import re
import statistics
import subprocess
import sys

from support.job_networks import Lab, open_lab
from support.network.homes import NET

from figures.common import load, median_and_range, open_world, print_head, print_machine, print_row, processor_s

PROGRAM = pathlib.Path(__file__).with_name("job_network_host.py")
LINE_MBIT = 1000


def list_carriers(lab: Lab) -> list[int]:
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            is_carrier = (process / "comm").read_text() == "mycel-network\n"
            if is_carrier and lab.world.folder in (process / "mountinfo").read_text():
                found.append(int(process.name))
    return found


def read_results(text: str) -> dict[str, float]:
    """Joins both hosts' lines. Their processor times add up."""
    lines: list[dict[str, float]] = [json.loads(line) for line in re.findall(r"\{.*\}", text)]
    first, second = lines
    return first | second | {"processor_s": first["processor_s"] + second["processor_s"]}


def measure_job(lab: Lab, size: int) -> dict[str, float]:
    def count_seconds() -> float:
        return sum(map(processor_s, [lab.peers["ben"].pid(), lab.peers["cleo"].pid(), *list_carriers(lab)]))

    for name in ("stream", "end"):
        (lab.project / name).unlink(missing_ok=True)
    job = lab.start("--host ben,cleo --nnodes 2 --per host", "sh", "-c",
                    f'exec python3 {PROGRAM.name} "$MYCEL_WORKER" ben {size}').says("ready", 2)
    before = count_seconds()
    lab.signal("stream")
    job.says("processor_s", 2)
    seconds = count_seconds() - before
    lab.signal("end")
    results = read_results(job.ends(0))
    results["processor_s"] += seconds
    return results


def measure_plain(lab: Lab, size: int) -> dict[str, float]:
    """The files for which the program waits are still there."""
    hosts = [subprocess.Popen(["ip", "netns", "exec", lab.net.name(lab.namespaces[name]), sys.executable, PROGRAM.name,
                               name, f"{NET}.20", str(size)], cwd=lab.project, stdout=subprocess.PIPE, text=True)
             for name in ("ben", "cleo")]
    results = read_results("".join(host.communicate()[0] for host in hosts))
    (lab.project / "saved").unlink()
    return results


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--megabytes", type=int, default=1000, help="of the stream")
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args(words)
    size = args.megabytes * 10**6
    print_machine(f", {load()}")
    with open_world("job-network", args.binary) as world, open_lab(world) as lab:
        (lab.project / PROGRAM.name).write_text(PROGRAM.read_text())
        lab.net.line("c", LINE_MBIT)
        runs = [(measure_job(lab, size), measure_plain(lab, size)) for _ in range(args.runs)]
    columns = list(zip(*runs, strict=True))
    print_head("work", "the job's network", "the plain network")
    print_row("one TCP stream, Mbit/s",
              *(median_and_range([8e-6 * size / run["stream_s"] for run in column]) for column in columns))
    print_row("processor time of both ends, s for each GB",
              *(median_and_range([1e9 * run["processor_s"] / size for run in column], 1) for column in columns))
    for name, key in (("a round trip, ms", "round_trip_s"), ("a save and a round trip, ms", "save_s")):
        print_row(name, *(f"{1000 * statistics.median(run[key] for run in column):.2f}" for column in columns))
