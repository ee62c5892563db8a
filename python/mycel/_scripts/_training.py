"""A program's end of a training run: its verbs, and the channel of llm/node/train/program/channel.h. It knows no PyTorch.

A *state* is the trainable parameters as fp32, one tensor after the other, followed by the bytes of the buffers.
"""

from __future__ import annotations

import contextlib
import ctypes
import dataclasses
import json
import math
import mmap
import os
import socket
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from mycel._base._errors import Cancelled, Error, NoPeer

if TYPE_CHECKING:
    from mycel._mesh import Mesh

TENSORS_MOST = 1024
IDENTITY_MOST = 8000  # bytes of compact JSON
MFD_CLOEXEC = 1
OLD_RULES, NEW_RULES = 1, 2  # of a run's mean, identity and dealing: those of mycel 1.5, and those since 1.6


@dataclasses.dataclass
class Order:
    """The description of a new run (runs/train/program/program.h)."""

    name: str
    model: str  # for display
    tensors: list[int]  # their sizes; each has its own scale
    buffer_bytes: int
    rows: int  # of the data set
    step_rows: int  # an epoch's last step may have fewer
    epoch_steps: int
    steps: int  # of the whole run, so the last epoch may be short
    shuffle: bool
    seed: int
    identity: dict[str, Any]  # a joining program compares it with its own
    launch: str | None = None  # the stored object by which members start the program
    rules: int = NEW_RULES
    visit_every: int = 0  # under the new rules, a round ends at each multiple of so many steps


@dataclasses.dataclass
class Unit:
    """This member's share of a round. All its steps lie in one epoch."""

    round: int
    epoch: int  # from 0
    first: int  # the run's steps before this round
    dealt: int  # all members' steps in this round
    members: int
    loss: float | None  # all members' mean in the last round
    steps: list[list[int]]  # the rows of each step; never empty
    sparse: bool = False  # the round's updates are
    speedup: dict[str, Any] | None = None  # as in docs/reference/json.md

    def clock(self, taken: int) -> int:
        """The place of the next step in the run's schedule."""
        return self.first + taken * self.dealt // len(self.steps)


def find(mesh: Mesh, name: str) -> dict[str, Any] | None:
    """The programs' run of that name: `run`, `state`, `creator`, `own`, `step`, and the fields of its order."""
    found = mesh.command("program_find", name=name)
    return found if found["run"] else None


def _create_memory_file(name: bytes) -> int:
    """Calls the C library, since a Python that was built for an old glibc, as conda's is, has no `os.memfd_create`."""
    file: int = ctypes.CDLL(None, use_errno=True).memfd_create(name, MFD_CLOEXEC)
    if file < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return file


def start(mesh: Mesh, order: Order, state: Iterable[Any]) -> str:
    """Starts a run, and returns its id. `state` yields the first state in pieces that have the buffer protocol."""
    with open(_create_memory_file(b"mycel-state"), "wb") as file:
        file.writelines(state)
        file.flush()
        return str(mesh.command("program_start", file=file.fileno(), **dataclasses.asdict(order))["run"])


def store_names(mesh: Mesh, run: str, names: dict[str, dict[str, object]]) -> None:
    """Gives the peer the tensors' names, for `model export` (llm/node/models/script_export.h)."""
    with open(_create_memory_file(b"mycel-names"), "w", encoding="ascii") as file:
        json.dump(names, file)
        file.flush()
        with contextlib.suppress(Error):  # An export without names says so.
            mesh.command("program_names", file=file.fileno(), run=run)


def attach(mesh: Mesh, run: str) -> socket.socket:
    """A socket for the `Channel` of a program that was started by hand."""
    own, other = socket.socketpair()
    with other:
        mesh.command("program_attach", file=other.fileno(), run=run)
    return own


def keep_checkpoints(mesh: Mesh, run: str) -> None:
    """Makes the peer keep the run's states at the ends of epochs and at visits."""
    mesh.command("program_checkpoints", run=run)


def read_checkpoint(mesh: Mesh, run: str, step: int, size: int) -> memoryview | None:
    """The state after so many steps, which has `size` bytes. None: the peer doesn't have it, or can't read it."""
    with open(_create_memory_file(b"mycel-checkpoint"), "r+b") as file:
        try:
            mesh.command("program_checkpoints", file=file.fileno(), run=run, step=step)
        except NoPeer:
            raise
        except Error:
            return None
        return memoryview(mmap.mmap(file.fileno(), size))


class Channel:
    """The line to one run. `run` is as `find` returns it; `parameters` and `buffers` are bytes that the peer shares."""

    def __init__(self, line: socket.socket, waiting: Callable[[str], None] = lambda _: None) -> None:
        self._line, self._waiting = line, waiting
        self._is_hurried = False
        self.revised: Callable[[str], None] = lambda _: None  # gets the fingerprint with which the starter goes on
        self.result = ""  # the hash of the last state, once the run is done
        os.register_at_fork(after_in_child=line.close)  # a loader's workers would hide the program's death
        self._received, files, _, _ = socket.recv_fds(line, 1 << 16, 1)
        self.run: dict[str, Any] = self._receive()
        with open(files[0], "r+b", buffering=0) as file:
            memory = memoryview(mmap.mmap(file.fileno(), 0))
        size = 4 * sum(self.run["tensors"])
        self.parameters = memory[:size]
        self.buffers = memory[size:size + self.run["buffer_bytes"]]
        self._rows = memory[self.run["rows_at"]:].cast("I")

    def _send(self, **fields: Any) -> None:
        try:
            self._line.sendall(json.dumps(fields).encode() + b"\n", socket.MSG_NOSIGNAL)
        except OSError:
            self._is_hurried = True  # `next` then reads the peer's last words

    def _receive(self) -> dict[str, Any]:
        while b"\n" not in self._received:
            try:
                more = self._line.recv(1 << 16)
            except ConnectionError:
                more = b""
            if not more:
                raise NoPeer("this machine's peer has ended: start it with 'mycel up --detach', and the same command goes on")
            self._received += more
        text, self._received = self._received.split(b"\n", 1)
        message: dict[str, Any] = json.loads(text)
        if "error" in message:
            raise Error(f"{message['message']}; {message['remedy']}")
        return message

    def next(self) -> Unit | None:
        """Waits for a unit, whose first state is then in the shared bytes. None: the run is done, and they hold its result.

        Asking again drops an unanswered unit. Do so after a pause, such as an evaluation: the run may have moved on, and the time until
        `deliver` counts as this member's speed."""
        self._send(next=True)
        while True:
            message = self._receive()
            if "waiting" in message:
                self._waiting(message["waiting"]["cause"])
            elif "revision" in message:
                self.revised(message["revision"]["code"])
            elif "unit" in message:
                return self._take_unit(message["unit"])
            elif message.get("state") == "cancelled":
                raise Cancelled(f"the run {self.run['name']} was cancelled")
            elif "exit" in message:
                self.result = message["params_hash"]
                return None

    def _take_unit(self, fields: dict[str, Any]) -> Unit:
        self._is_hurried = False
        rows, size = self._rows[:fields.pop("rows")].tolist(), self.run["step_rows"]
        return Unit(steps=[rows[at:at + size] for at in range(0, len(rows), size)], **fields)

    def stepped(self, taken: int) -> bool:
        """Reports the unit's steps so far. True: the round is ending, so `deliver` them now."""
        self._send(taken=taken)
        try:
            self._line.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT)
        except BlockingIOError:
            return self._is_hurried or bool(self._received)
        except ConnectionError:
            pass
        return True  # whatever the peer says during a unit ends it

    def deliver(self, steps: int, loss: float | None) -> None:
        """Ends the unit after its first `steps`. `parameters` must hold the change, as start minus end, and `buffers` the present buffers.

        With 0 steps, or with a change that isn't finite, the member sits the round out, and its rows are dealt again."""
        self._send(steps=steps, loss=loss if loss is not None and math.isfinite(loss) else None)

    def report(self, curve: object) -> None:
        """Adds points, as node/overview/curves.h has them."""
        self._send(curves=[curve])

    def close(self) -> None:
        """Leaves the run."""
        self._line.close()
