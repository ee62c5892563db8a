"""Survey of the members for copies of installed packages (mycel/_workers/_installed.py), before these are packed. Each lender runs one short worker for it.

A member that is late, or whose answer is invalid, counts as lacking all packages. It then gets them sent, which is always right.
"""
import contextlib
import os
import pathlib
import pickle
import select
import struct
import time
from typing import TYPE_CHECKING, NamedTuple

from mycel._base import _refusals
from mycel._base._errors import Error
from mycel._scheduler._channel import BOOT, STARTED, STATE, WAITS, Worker
from mycel._shipping import _interpreter
from mycel._workers import _installed
from mycel._workers._installed import NO_PROOF, Package
from mycel._workers._worker import LAST, NOTICE, frames

if TYPE_CHECKING:
    from mycel._mesh import Mesh

ASKED_MOST = 64  # members; the peer opens links for about so many workers
PACKAGES_MOST = 1000  # so that their proofs fit into one frame
START_SECONDS = 5.0  # that members get to find a slot, ..
BUSY_SECONDS = 0.5  # .. or only so long once another one has answered: a busy member mustn't hold up the calls
ANSWER_SECONDS = 10.0  # from the survey's beginning, beside the time for hashing
HASHED_A_SECOND = 50e6  # bytes, on a slow disk


class Copies(NamedTuple):
    """The members' copies of one package."""

    package: Package
    holders: frozenset[bytes]  # their keys
    is_lacked: bool  # by a member that may get calls


class _Inquiry:
    """One member's part of a survey."""

    def __init__(self, mesh: "Mesh", key: bytes, question: bytes) -> None:
        self.key, self._question = key, question
        self.worker = Worker(None, None, None, time.monotonic())
        self.lends, self.is_open = True, True
        self.proofs = b""
        try:
            with self.worker.other_end as end:
                mesh.command("worker_open", file=end.fileno(), member=key.hex(), connection=os.urandom(32).hex(),
                             program=[_interpreter.NAME, "-c", BOOT])
        except Error:
            self.is_open = False

    def _take_notice(self, notice: bytes) -> None:
        state = STATE.unpack_from(notice)[0]
        why = notice[STATE.size:].decode(errors="replace")
        if state == STARTED:
            self.worker.started = True
            self.worker.outgoing += frames(self._question)
        elif state != WAITS:
            self.lends = not (_refusals.has(why, _refusals.LENDS_NOTHING) or _refusals.has(why, _refusals.LENDS_TO_OTHERS))
            self.is_open = False

    def exchange(self) -> None:
        """Reads and writes what the socket allows."""
        try:
            for kind, data in self.worker.receive():
                if kind == NOTICE:
                    self._take_notice(data)
                elif kind == LAST:
                    self.proofs, self.is_open = data, False
        except (EOFError, ValueError, struct.error):
            self.is_open = False
        self.worker.flush()

    def proof(self, index: int) -> bytes:
        return self.proofs[index * len(NO_PROOF):][:len(NO_PROOF)] or NO_PROOF


def _await_answers(inquiries: list[_Inquiry], size: int) -> None:
    began = time.monotonic()
    while True:
        start_seconds = BUSY_SECONDS if any(one.proofs for one in inquiries) else START_SECONDS
        seconds = {one: ANSWER_SECONDS + size / HASHED_A_SECOND if one.worker.started else start_seconds for one in inquiries if one.is_open}
        left = began + max(seconds.values(), default=0) - time.monotonic()
        if left <= 0:
            return
        poll = select.poll()
        for one in seconds:
            poll.register(one.worker.socket, select.POLLIN | (select.POLLOUT if one.worker.outgoing else 0))
        poll.poll(left * 1000)
        for one in seconds:
            one.exchange()


def _judge(package: Package, proofs: dict[bytes, bytes], has_unasked: bool) -> Copies:
    """This machine's files are hashed only if a member has files of the same sizes."""
    if set(proofs.values()) - {package.stamp, NO_PROOF}:
        package = package._replace(content=_installed.hash_content(package.site, package.tops))
    holders = frozenset(key for key, proof in proofs.items() if proof in (package.stamp, package.content))
    return Copies(package, holders, has_unasked or not holders or len(holders) < len(proofs))


def survey(mesh: "Mesh", packages: list[list[pathlib.Path]], size: int) -> list[Copies]:
    """For each package, given as files and folders that lie side by side. `size`: the bytes of all."""
    described = [_installed.describe(str(tops[0].parent.absolute()), tuple(top.name for top in tops)) for tops in packages]
    source = pathlib.Path(_installed.__file__).read_bytes()
    question = pickle.dumps(({"worker": source}, [tuple(one) for one in described[:PACKAGES_MOST]]), 5) + pickle.dumps(None)
    members = mesh.members()
    keys = [member.key for member in members if member.alive]
    with contextlib.ExitStack() as workers:
        inquiries = []
        for key in keys[:ASKED_MOST]:
            inquiries.append(_Inquiry(mesh, key, question))
            workers.callback(inquiries[-1].worker.close)
        _await_answers(inquiries, size)
    lenders = [one for one in inquiries if one.lends]
    return [_judge(package, {one.key: one.proof(index) for one in lenders}, len(keys) > ASKED_MOST) for index, package in enumerate(described)]
