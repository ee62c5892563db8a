"""`mycel cc`: long launches that spread while they run, their progress, and tallies. The programs check themselves.

Emulated GPUs really wait for each block here, so a launch is long whatever the machine's speed is.
"""
import os
import pty
import re
import select
import subprocess

from harness import GUARD, ROOT, Peer, World, case, equal, expect
from support.kernels.cc import build, start
from support.kernels.fake_gpus import emulated
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/arrays/leader/ranges.c", "hip/arrays/leader/tallies.c", "hip/arrays/common/tally.c", "hip/arrays/gpus/gpu_tallies.c",
          "hip/arrays/holder/holding_tallies.c", "hip/arrays/queue/progress.c", "hip/user/analysis/bins.c", "sched/spread_ranges.c",
          "hip/toolkit/host_exposure.c", "hip/arrays/queue/staying.c")
MAIN_CASES = ()
GATE_CASES = ("a_long_launch_spreads_and_outlives_a_member",)
TALLIES = ("counts", "floats", "doubles", "totals", "cells", "beside")
BINS = "20000"


def waiting(block_us: int) -> dict[str, str]:
    return {"MYCEL_FAKE_WAITS": "1", "MYCEL_FAKE_BLOCK_US": str(block_us), "MYCEL_FAKE_UNITS": "2"}


def on_mesh(peer: Peer) -> dict[str, str]:
    return {"MYCEL_ON": "mesh,all", "MYCEL_HOME": peer.home, "MYCEL_PROFILE": "1"}


def places_in(profile: str) -> list[str]:
    """Of the program's one launch."""
    rows = re.findall(r"\[(.*?)\]", " ".join(profile.split()))[1:]  # the first is the table's head
    equal(len(rows), 1, f"the kernels in {profile}")
    return sorted(rows[0].split(", "))


class OnTerminal:
    """The program, with its error output on a terminal."""

    def __init__(self, world: World, env: dict[str, str], *words: str) -> None:
        self.terminal, theirs = pty.openpty()
        self.said = ""
        cache = {"XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache"), "TERM": "xterm"}
        self.process = subprocess.Popen(["./a.out", *words], stdout=subprocess.PIPE, stderr=theirs, text=True,
                                        cwd=world.folder, env=world.env | cache | env)
        world.processes.append(self.process)
        os.close(theirs)

    def read_more(self) -> bool:
        expect(select.select([self.terminal], [], [], GUARD)[0], f"it is silent after {self.said}")
        try:
            more = os.read(self.terminal, 4096)
        except OSError:  # no process has the terminal any more
            return False
        self.said += more.decode()
        return bool(more)

    def shows(self, pattern: str) -> None:
        seen = len(self.said)
        while not re.search(pattern, self.said[seen:]):
            expect(self.read_more(), f"it has ended without '{pattern}': {self.said}")

    def ends_right(self) -> str:
        """Returns the text behind the last progress line."""
        while self.read_more():
            pass
        os.close(self.terminal)
        equal((self.process.communicate(timeout=GUARD)[0], self.process.returncode), ("right\n", 0), self.said)
        return self.said.rpartition("\r\033[K")[2]


@case
def a_long_launch_spreads_and_outlives_a_member(world: World) -> None:
    """Alone, the first GPU would need ten minutes. The second one is killed, and a quick third one ends the launch."""
    build(world, "tallies.cu")
    first = world.founder()
    gpu_lender(world, first, "amd", "HIP", "--lend-gpu", **waiting(6000))
    second = gpu_lender(world, first, "nvidia", "CUDA", "--lend-gpu", **waiting(3000))
    program = OnTerminal(world, on_mesh(first), "cells", "100000", BINS, "0")
    program.shows(r"mycel: cells +\d+ %, \d+ min left, on (amd gpu, nvidia gpu|nvidia gpu, amd gpu)")
    second.kill()
    program.shows(r"left, on amd gpu\r")
    gpu_lender(world, first, "late", "CUDA", "--lend-gpu", **waiting(10))
    profile = program.ends_right()
    # The killed member may not have finished a range.
    equal([place for place in places_in(profile) if place != "nvidia gpu"], ["amd gpu", "late gpu"], "the devices")
    expect("left" not in profile and re.search(r" 1 .*cells", profile), f"the profile has one launch: {profile}")


@case
def a_launch_on_one_machine_shows_progress_only_on_a_terminal(world: World) -> None:
    """A GPU without time slices has only its time. The line is erased at the end, and a pipe gets nothing."""
    build(world, "tallies.cu")
    env = emulated(1, "CUDA") | waiting(1000) | {"MYCEL_ON": "gpu"}
    for more, pattern in (({"MYCEL_FAKE_DISPLAY": "1"}, r"[1-9]\d %, \d+ s left,"), ({}, r"has run for \d+ s")):
        program = OnTerminal(world, env | more, "totals", "5000", "1", "0")
        program.shows(f"mycel: totals {pattern} on nvidia:0")
        equal(program.ends_right(), "", "what stays on the terminal")
    ran = start(world, "./a.out", "totals", "4000", "1", "0", **env)
    equal((ran.stdout, ran.stderr), ("right\n", ""), "the output")


@case
def tallies_have_one_result_everywhere(world: World) -> None:
    """On the cores, and shared by cores and both vendors' GPUs. A kernel that reads its tally stays on one member."""
    build(world, "tallies.cu")
    first, _ = lenders(world, 3)
    for name in (*TALLIES, "aliased"):
        equal(start(world, "./a.out", name, "300", BINS, "3000").stdout, "right\n", f"{name} on the cores")
        ran = start(world, "./a.out", name, "300", BINS, "0", MYCEL_SPREAD="2", **on_mesh(first))
        equal((ran.stdout, len(places_in(ran.stderr))), ("right\n", 1 if name == "aliased" else 2), f"{name} on two")
    for name, vendor in (("amd", "HIP"), ("nvidia", "CUDA")):
        gpu_lender(world, first, name, vendor, "--lend-gpu")
    for name in TALLIES[:-1]:
        ran = start(world, "./a.out", name, "300", BINS, "0", MYCEL_SPREAD="4", **on_mesh(first))
        equal((ran.stdout, places_in(ran.stderr)), ("right\n", ["amd gpu", "nvidia gpu", "p2 cpu", "p3 cpu"]), name)


@case
def a_launch_that_stays_on_one_device_says_why_once(world: World) -> None:
    """At once if the user has asked for more, and otherwise when it has cost seconds."""
    build(world, "staying.cu")
    with open(os.path.join(os.path.dirname(__file__), "programs", "staying.cu"), encoding="utf-8") as file:
        lines = {line.rpartition("// ")[2].strip(): number for number, line in enumerate(file, 1)}
    first, _ = lenders(world, 3)
    mesh = {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}
    causes = {"counter": "work from", "reader": "what its atomics change", "aliased": "Allocate them apart"}

    def warnings(name: str, seconds: str, **env: str) -> list[str]:
        said = start(world, "./a.out", name, seconds, **env).stderr
        return [line for line in said.splitlines() if " stays on " in line]

    for name, cause in causes.items():
        [said] = warnings(name, "0", MYCEL_SPREAD="2", **mesh)
        expect(f"kernel {name} " in said and f"line {lines[name]}," in said and cause in said, said)
    equal(warnings("reader", "0", **mesh), [], "warnings of a short launch")
    equal(len(warnings("reader", "10", **mesh)), 1, "warnings on a mesh")
    equal(len(warnings("reader", "10", MYCEL_CORES="2")), 1, "warnings on two cores")


@case
def sixteen_million_bins_travel_as_the_touched_ones(world: World) -> None:
    """The kernel touches 997 of them."""
    build(world, "tallies.cu")
    first, _ = lenders(world, 3)
    ran = start(world, "./a.out", "floats", "300", str(1 << 24), "0", MYCEL_SPREAD="2", **on_mesh(first))
    equal((ran.stdout, len(places_in(ran.stderr))), ("right\n", 2), "the result and its members")
    moved = sum(map(int, re.findall(r"(\d+) .* between members\n", ran.stderr)))
    expect(0 < moved < 2 * 997 * 40, f"{moved} bytes have travelled for 997 bins")
