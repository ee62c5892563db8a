"""The signs of a job's use on one host, for its idle limit (_idle.py). Traffic is none, since a browser's tab polls."""
import contextlib
import os
import pathlib
import re
import time

from mycel._base._errors import Error
from mycel._mesh import Mesh
from mycel._ranks._access import _process_tree

BUSY_CORES = 0.1  # All processes of a host together, on average since the last look. An idle notebook takes a tenth.
BUSY_GPU_PERCENT = 5


def count_written_bytes(pid: int) -> int:
    """Returns the bytes that a process and its ended children have written to files. Sockets and pipes don't count."""
    with contextlib.suppress(OSError):
        found = re.search(rb"^write_bytes: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_bytes(), re.MULTILINE)
        return int(found[1]) if found else 0
    return 0


def _find_last_read(terminal: str) -> float:
    """Returns the time of a terminal's last input, to 8 s. That also sees the terminals of sshd, tmux and Jupyter."""
    with contextlib.suppress(OSError):
        return os.stat(terminal).st_atime
    return 0


class Activity:
    """Compares the job's processes with the look before. `home` has the peer's socket for this job."""

    def __init__(self, home: str) -> None:
        self._home, self._looked = home, time.monotonic()
        self._ticks = self._written = 0
        self._reads: dict[str, float] = {}  # by terminal

    def _read_gpu_percent(self) -> int | None:
        """Returns the utilisation of the job's busiest GPU. None: the peer has no reading, or is of 1.7."""
        with contextlib.suppress(Error), Mesh(self._home) as mesh:
            percent = mesh.command("ranks_bind", usage=True).get("gpu_percent")
            return None if percent is None else int(percent)
        return None

    def look(self, last_key: float, has_gpus: bool) -> dict[str, bool]:
        """Reports whether the job was in use since the last look, and which signs this host can see. It may block."""
        processes = _process_tree.find_descendants(skips_daemons=True)
        before, self._looked = self._looked, time.monotonic()
        own = os.times()
        ticks = sum(process.ticks for process in processes)
        ticks += round((own.children_user + own.children_system) * os.sysconf("SC_CLK_TCK"))
        written = sum(count_written_bytes(process.pid) for process in processes)
        reads = {path: _find_last_read(path) for path in _process_tree.find_terminals(processes)}
        percent = self._read_gpu_percent() if has_gpus else 0

        has_typed = last_key > before or not reads.items() <= self._reads.items()
        has_computed = (ticks - self._ticks) / os.sysconf("SC_CLK_TCK") > BUSY_CORES * (self._looked - before)
        is_active = has_typed or has_computed or written > self._written or (percent or 0) > BUSY_GPU_PERCENT
        self._ticks, self._written, self._reads = ticks, written, reads
        return {"is_active": is_active, "sees_processes": _process_tree.is_visible(), "sees_gpus": percent is not None}
