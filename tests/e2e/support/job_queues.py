"""A mesh whose people queue jobs of `mycel job run`, on lenders with one slot and emulated GPUs."""
import contextlib
import os
import pathlib
import re
import subprocess
import time

from harness import Peer, World, await_lending, until
from support import rank_jobs
from support.gpu_hosts import GIB, GpuHost
from support.mounts import allow_mounts

MEMORY = 8 * GIB
STATUS = 7  # With 0, a job on several hosts would fail for want of a launcher.
SCRIPT = f'echo "began $(date +%s.%N)"; eval "$0"; echo "ended $(date +%s.%N)"; exit {STATUS}'


def _has_child(process: str) -> bool:
    return not subprocess.run(["pgrep", "-P", process], capture_output=True, check=False).returncode


class QueuedJob(rank_jobs.Job):
    gate = ""  # the file that ends it

    def time_of(self, event: str) -> float:
        """Of "began" or "ended"; 0: not yet."""
        found = re.search(rf"^{event} ([\d.]+)$", self.text, re.M)
        return float(found[1]) if found else 0

    @property
    def shares(self) -> dict[str, int]:
        places = re.findall(r"(\w+), with (.*?), in your environment", self.text)
        return {name: sum(map(int, re.findall(r"(\d+) x ", gpus))) for name, gpus in places}

    def finish(self) -> None:
        self.says("began")
        pathlib.Path(self.gate).touch()
        self.ends(STATUS)


class QueueMesh:
    def __init__(self, world: World) -> None:
        self.world, self.python = world, rank_jobs.stand_in(world)
        allow_mounts(world)
        self.peers = [world.founder("anna")]
        self.lending_flags = (*rank_jobs.lends(self.python), "--lend-gpu", "--show", "load")
        self.trusted: list[str] = []

    def add_peer(self, name: str, host: GpuHost | None = None, *flags: str) -> Peer:
        gpus = [gpu.name for gpu in host.gpus] if host else []
        peer = self.world.member(name, self.peers[0], "--gpus", ",".join(gpus) or "none", *flags,
                                 env=host.variables if host else None)
        self.peers.append(peer)
        until(lambda: len(re.findall(r"device\.(found|for_scripts)", peer.log())) >= len(gpus), "the peer has its GPUs")
        until(lambda: all(one.states().get(name) == "alive" for one in self.peers), f"all know {name}")
        return peer

    def add_lender(self, name: str, gpus: int) -> tuple[Peer, GpuHost]:
        host = GpuHost(self.world, name, "nvidia", gpus, MEMORY)
        peer = self.add_peer(name, host, *self.lending_flags)
        await_lending(peer)
        self.trusted.append(name)
        return peer, host

    def submit(self, peer: Peer, *flags: str, seconds: float | None = None) -> QueuedJob:
        """Without `seconds`, it runs until `finish`."""
        gate = f"end-{time.monotonic_ns()}"
        work = f"until [ -e {gate} ]; do sleep 0.2; done" if seconds is None else f"sleep {seconds}"
        trust = ["--trust", ",".join(self.trusted)] if self.trusted else []
        job = QueuedJob(self.world, peer, self.python, *trust, *flags, "--", "sh", "-c", SCRIPT, work, verb="job run")
        job.gate = self.world.path("project", gate)
        return job

    def find_waiters(self, peer: Peer) -> list[int]:
        """The process IDs of the supervisors that have a record and no Python."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                words = (process / "cmdline").read_text(errors="replace").split("\0")
                if words[1:5] != ["--home", peer.home, "job", "run"]:
                    continue
                has_record = any("job-logs" in os.readlink(file) for file in (process / "fd").iterdir())
                if has_record and not _has_child(process.name):
                    found.append(int(process.name))
        return found

    def await_waiters(self, peer: Peer, count: int) -> None:
        until(lambda: len(self.find_waiters(peer)) == count, f"{count} jobs wait without a Python", every=0.3)
