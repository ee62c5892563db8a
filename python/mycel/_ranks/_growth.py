"""A job's number of hosts through its attempts: the notice that it has shrunk, and the search of --grow."""
import asyncio
import concurrent.futures
import contextlib
import os
import threading
from collections.abc import Callable

from mycel._base._errors import Error
from mycel._mesh import Mesh
from mycel._ranks._arguments import Options
from mycel._ranks._plan import Plan, describe_row
from mycel._ranks._survey import Host
from mycel._ranks._wording import counted

SEARCH_SECONDS = 3
BACKOFF = 10  # A restart that has brought no host makes the search so many times rarer.
PEAK = "MYCEL_JOB_PEAK"  # the most ranks that the job has had, behind the command's process ID


class Growth:
    """The size of one job. `make_plan` surveys the mesh, on any thread."""

    def __init__(self, options: Options, make_plan: Callable[[], Plan]) -> None:
        self._options, self._make_plan = options, make_plan
        self.hosts: list[Host] = []  # of the latest start
        self._pause_seconds = SEARCH_SECONDS
        self._has_found = False  # a further host, since that start
        process, _, peak = os.environ.get(PEAK, "").partition(" ")
        self._peak = int(peak) if process == str(os.getpid()) else 0

    @property
    def _size(self) -> int:
        return sum(host.ranks for host in self.hosts)

    def note_start(self, hosts: list[Host]) -> None:
        """Takes the hosts of an attempt whose ranks start."""
        if self._has_found:
            if len(hosts) > len(self.hosts):
                self._pause_seconds = SEARCH_SECONDS
            else:
                self._pause_seconds *= BACKOFF
        self.hosts, self._has_found = hosts, False
        self._peak = max(self._peak, self._size)
        os.environ[PEAK] = f"{os.getpid()} {self._peak}"

    def describe_loss(self) -> str:
        """Returns a warning if the job has shrunk, and otherwise an empty text."""
        if not 0 < self._size < self._peak:
            return ""
        size = counted(self._size, "host" if self._options.runs_once else "rank")
        warning = f"warning: the job has shrunk from {self._peak} to {size}, so a step takes fewer batches"
        if not self._options.grow:
            warning += ". With a range in --nnodes, --grow restarts it for a host that returns"
        return warning

    @property
    def has_room(self) -> bool:
        """Tells whether the job may grow. A job with --gpus has all of them, on however many hosts."""
        options = self._options
        return options.grow and not options.gpus and len(self.hosts) < options.nnodes[1]

    def _search(self, mesh: Mesh, attempt: str, found: concurrent.futures.Future[list[Host]]) -> None:
        """Asks the peer once which further candidates are free, and gives them to `found`."""
        spares, free = [], []
        with contextlib.suppress(Error):  # The attempt hears of its peer's end by itself.
            plan = self._make_plan()
            taken = {host.id for host in self.hosts}
            spares = [host for host in plan.candidates if host.id not in taken]
            rows = [describe_row(host, plan.has_cards) for host in spares]
            free = mesh.command("ranks_grow", job=attempt, hosts=rows)["free"]
        if found.set_running_or_notify_cancel():
            found.set_result([host for host in spares if host.id in free])

    async def await_free_hosts(self, mesh: Mesh, attempt: str) -> list[Host]:
        """Searches until further hosts are free, and returns them."""
        while True:
            await asyncio.sleep(self._pause_seconds)
            found: concurrent.futures.Future[list[Host]] = concurrent.futures.Future()
            # With asyncio.to_thread, the attempt's end would wait for a member that doesn't answer.
            threading.Thread(target=self._search, args=(mesh, attempt, found), name="mycel growth", daemon=True).start()
            hosts = await asyncio.wrap_future(found)
            if hosts:
                self._has_found = True
                return hosts
