"""The job's places, which this machine's peer gets and keeps for as long as the verb ranks_place is open."""
import asyncio
import contextlib
import shutil
import socket
import tempfile
import threading
from collections.abc import Callable
from typing import Any

from mycel._base._errors import Error
from mycel._base._library import library
from mycel._mesh import Mesh


class Placement:
    """An open request for places, which a thread follows.

    `hear` gets each answer of the verb in the loop's thread, and at last one with the state "ended".
    """

    def __init__(self, mesh: Mesh, request: dict[str, Any], hear: Callable[[dict[str, Any]], None]) -> None:
        self.request = request
        self.home = tempfile.mkdtemp(prefix="mycel-ranks-", dir="/tmp")  # TMPDIR may be too long for a socket
        self._mesh, self._hear, self._loop = mesh._second(), hear, asyncio.get_running_loop()
        self._thread = threading.Thread(target=self._follow, args=(request,), name="mycel places", daemon=True)
        self._thread.start()

    def _pass_on(self, answer: dict[str, Any]) -> None:
        with contextlib.suppress(RuntimeError):  # the loop has ended
            self._loop.call_soon_threadsafe(self._hear, answer)

    def _follow(self, request: dict[str, Any]) -> None:
        try:
            with socket.socket(socket.AF_UNIX) as listener:
                listener.bind(f"{self.home}/socket")  # the peer serves this machine's ranks there
                listener.listen(socket.SOMAXCONN)
                self._mesh.command("ranks_place", file=listener.fileno(), line=self._pass_on, **request)
        except (Error, OSError) as error:
            self._pass_on({"state": "ended", "error": error})

    def close(self) -> None:
        """Cancels the request, which frees the places."""
        while self._thread.is_alive():
            library.mycel_cancel(self._mesh._handle)
            self._thread.join(0.05)
        self._mesh.close()
        shutil.rmtree(self.home, ignore_errors=True)
