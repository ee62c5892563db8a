"""The means of a DiLoCo group's last rounds, by which a joining program catches up after it has fetched one state.

    no lease --an offer to a program--> lease --that program's renewal--> lease --LEASE seconds, or it has caught up--> no lease

    renewal, to torch/GROUP/leases      program, round       while the program fetches; it needs the rounds from that one on
                                        outside              it has no rank meanwhile, so the group goes on
    request, to the offer's `history`   _REQUEST: the round and digest of the asker's state, and an offset
    answer                              _ANSWER and up to _PIECE bytes of the mean that follows this state; empty: it isn't here

1. A member keeps means only under a lease: those of ROUNDS rounds at most, in no more memory than _STATES states.
2. A state that is computed from a mean counts only if it has the digest that the holder got.

Any thread may use a History.
"""

from __future__ import annotations

import struct
import threading
import time
from dataclasses import dataclass

import mycel

from .mean import Mean, read_mean
from .state import State

LEASE, ROUNDS = 30.0, 32
_STATES = 4
_LEASES = 1024  # a group has no more ranks
_PIECE = 1 << 19  # small enough that a holder's line is soon free again
_REQUEST = struct.Struct("<QQQ")
_ANSWER = struct.Struct("<QQQdd")  # the holder's round, the mean's size, the next state's digest, lr, momentum


@dataclass(frozen=True)
class _Step:
    """An outer step, and the digest of the state that it made."""

    mean: bytes
    digest: int
    lr: float
    beta: float


@dataclass(frozen=True)
class _Lease:
    first: int  # round
    end: float
    is_outside: bool


class History:
    """The holder's side."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._leases: dict[str, _Lease] = {}  # by program
        self._steps: dict[tuple[int, int], _Step] = {}  # by round and digest of the state before, oldest first
        self._round = 0

    def lease(self, program: str, first: int, is_outside: bool = False) -> None:
        with self._lock:
            if program in self._leases or len(self._leases) < _LEASES:
                self._leases[program] = _Lease(int(first), time.monotonic() + LEASE, is_outside)

    def release(self, program: str) -> None:
        with self._lock:
            self._leases.pop(program, None)

    def leased_rounds(self) -> set[int]:
        """The rounds whose states somebody may be fetching."""
        with self._lock:
            self._leases = {program: lease for program, lease in self._leases.items() if lease.end > time.monotonic()}
            return {lease.first for lease in self._leases.values() if lease.first + ROUNDS >= self._round}

    def has_follower(self) -> bool:
        """True while a program catches up from outside of the group."""
        rounds = self.leased_rounds()
        with self._lock:
            return any(lease.is_outside and lease.first in rounds for lease in self._leases.values())

    def record(self, before: State, after: State, mean: Mean, lr: float, beta: float) -> None:
        self._round = after.round
        first = min(self.leased_rounds(), default=after.round)
        steps = {key: step for key, step in self._steps.items() if first <= key[0] < before.round}
        if first <= before.round:
            steps[before.round, before.digest] = _Step(b"".join(mean.parts), after.digest, lr, beta)
        while sum(len(step.mean) for step in steps.values()) > _STATES * after.size:
            del steps[next(iter(steps))]
        assert len(steps) <= ROUNDS  # invariant 1
        self._steps = steps

    def follows(self, rounds: int, digest: int) -> bool:
        """True if it has the mean that comes after this state."""
        return (rounds, digest) in self._steps

    def answer(self, request: bytes) -> bytes:
        if len(request) != _REQUEST.size:
            return b""
        rounds, digest, offset = _REQUEST.unpack(request)
        if not (step := self._steps.get((rounds, digest))):
            return b""
        return _ANSWER.pack(self._round, len(step.mean), step.digest, step.lr, step.beta) + step.mean[offset : offset + _PIECE]


class Holders:
    """The joining program's side. It asks the holders, each a member and a topic, in turn, so that their lines share the load."""

    def __init__(self, mesh: mycel.Mesh, holders: list[tuple[mycel.Member, str]], bits: int) -> None:
        self._mesh, self._holders, self._bits = mesh, holders, bits
        self.round = 0  # the latest one that a holder has named

    def advance(self, state: State) -> State | None:
        """The next state, or None if no holder has a mean that leads to it."""
        mean = bytearray()
        while answer := self._ask(_REQUEST.pack(state.round, state.digest, len(mean))):
            latest, size, digest, lr, beta = _ANSWER.unpack_from(answer)
            self.round = max(self.round, latest)
            mean += answer[_ANSWER.size :]
            if len(mean) < size <= _STATES * state.size:
                continue
            try:
                after = state.advanced(read_mean(mean, self._bits, len(state.parameters)), lr, beta)
            except ValueError:
                return None
            return after if after.digest == digest else None  # invariant 2
        return None

    def _ask(self, request: bytes) -> bytes:
        for _ in range(len(self._holders)):
            member, topic = self._holders.pop(0)
            try:
                answer = bytes(self._mesh.request(member, topic, request, timeout=LEASE))
            except mycel.Cancelled:
                raise
            except mycel.Error:  # its program has left
                continue
            self._holders.append((member, topic))
            if len(answer) > _ANSWER.size:
                return answer
        return b""
