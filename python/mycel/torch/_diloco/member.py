"""A program's membership in a DiLoCo group: joining, the exchange of a round, and answers to those who join.

A state is named by the group's operation that made it. A round is operation k + 1, and turns state k into state k + 1.

    OUTSIDE --open--> JOINING --others have a current state--> fetch it, pass the operations that it holds --> TRAINING
       ^               ^   '----nobody has one, highest round, lowest rank--> own or saved state ---------------^  | |
       |               '-------------------- the givers' states differ (Mismatch) ---------------------------------' |
       '------------------------------------ rank lost, or Ctrl-C ---------------------------------------------------'

A program that needs a large state goes OUTSIDE again while it fetches, so that nobody waits for it. It applies the means of the rounds
that have passed meanwhile (_diloco/history.py), and then joins. It keeps its rank if the group has no more than `min_ranks` programs.

1. Only a TRAINING member offers its state: operations count from 0 again in a group that was made anew.
2. A member never goes back to an earlier round. It keeps its state, which causes a Mismatch, after which the
   highest round wins.

    question, to torch/GROUP/states     member, topic, digest, and program if the asker can use means
    offer, a request to that topic      operation, object, rank, round; in TRAINING also digest, options, model, history
    notice, to torch/GROUP/counted      operation, program, after a round that lacks somebody

Threads: one at a time joins or exchanges, one answers, one may save, and one may renew leases.
"""

from __future__ import annotations

import atexit
import contextlib
import logging
import os
import secrets
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any, TypeVar

import torch
from torch import Tensor

import mycel
from mycel._base._library import library
from mycel.group import Group

from .history import LEASE, ROUNDS, History, Holders
from .mean import Mean, Rounding, skip_mean, take_mean
from .state import Description, SavedRounds, State, check_model

T = TypeVar("T")
Offer = dict[str, Any]

_LOST = (mycel.MemberLost, mycel.Refused, mycel.Restarted, mycel.TimedOut, mycel.Unreachable,
         mycel.NoPeer, mycel.NotFound)  # the last two: this machine's peer was restarted
_RESTART = 60  # seconds within which a peer that ended may come back
_NOTICES = 1.0  # seconds for which a round's line waits for the names
_RANKS = 1024  # of a group, at most
_SMALL = 1 << 20  # bytes of a state that a home line carries in less time than joining again takes
_OUTRUN = 2  # rounds by which a joining program may fall further behind, before it takes a rank and lets the others wait
_BY_MEANS = "means"  # an offer's object, if the history leads from the asker's state to the offered one

log = logging.getLogger("mycel")


@dataclass(frozen=True)
class Settings:
    """The arguments of DiLoCo that last."""

    group: str
    min_ranks: int
    timeout: float
    save_every: int
    eager: bool
    bits: int
    quiet: bool


@dataclass(frozen=True)
class Round:
    """An exchange. `before` is another state than the member had if it joined again; `after` is `before` if nobody was `counted`."""

    before: State
    after: State
    counted: int
    alone: bool  # only this member was counted


def _spelled(options: dict[str, Any]) -> str:
    return ", ".join(f"{name}={value}" for name, value in options.items())


class Member:
    """Begins OUTSIDE with `state`, which is `fresh` if it is only a model's own parameters."""

    def __init__(self, home: bytes | None, settings: Settings, model: Description, state: State, fresh: bool) -> None:
        self.state = state
        self.remainder = torch.zeros_like(state.parameters)  # of own changes, what the group hasn't got: it goes with the next one
        self.source = ""  # of the last state that wasn't computed here, for people
        self._settings, self._model, self._fresh = settings, model, fresh
        self._options = {"eager": settings.eager, "bits": settings.bits}
        self._mesh = mycel.connect(None if home is None else os.fsdecode(home))  # its own, since cancelling ends all calls of a connection
        self._saved = SavedRounds(self._mesh, settings.group, model)
        self._group: Group | None = None
        self._current: tuple[int, State] | None = None  # while TRAINING: the operation, and the state that it made
        self._offered = (0, "")  # digest and object of the state that others fetch
        self._id = secrets.token_hex(8)
        self._history = History()
        self._advancing = threading.Lock()  # no round may pass between an offer's state and its lease
        self._needs = 0  # while it catches up: the round of the state that it fetches or has
        self._notices: dict[int, dict[str, str]] = {}  # members' names by operation and program
        self._noticed = threading.Condition()
        self._stop, self._closing, self._pid = threading.Event(), threading.Lock(), os.getpid()
        self._threads: list[threading.Thread] = []
        self._saving: Future[None] | None = None
        self._topic = f"torch/{settings.group}"
        self._messages = self._mesh.subscribe(f"{self._topic}/states", f"{self._topic}/counted", f"{self._topic}/leases",
                                              f"{self._topic}/{self._id}", requests=True)
        self._listener = threading.Thread(target=self._listen, name="mycel DiLoCo", daemon=True)
        atexit.register(self.close)

    # ---- threads ----

    def start(self, work: Callable[[], T]) -> Future[T]:
        """Runs `work` in a thread, which `leave` ends."""
        future: Future[T] = Future()

        def run() -> None:
            try:
                future.set_result(work())
            except BaseException as error:
                future.set_exception(error)

        self._threads = [*(one for one in self._threads if one.is_alive()), threading.Thread(target=run, name="mycel DiLoCo", daemon=True)]
        self._threads[-1].start()
        return future

    def leave(self) -> None:
        """Cancels what is under way, so that nobody waits for this member. The next exchange joins again."""
        self._stop.set()
        try:
            while running := [thread for thread in self._threads if thread.is_alive()]:  # an exchange may start a save
                self._end(running[0])
            self._drop_rank()
        finally:
            self._stop.clear()

    def close(self) -> None:
        if os.getpid() != self._pid:
            return
        with self._closing:
            if self._mesh._handle:
                self.leave()
                self._messages.close()
                self._end(self._listener)
                self._mesh.close()
                atexit.unregister(self.close)

    def _end(self, thread: threading.Thread) -> None:
        while thread.is_alive():  # only a call that waits is cancelled
            library.mycel_cancel(self._mesh._handle)
            thread.join(0.05)

    def _pause(self, seconds: float) -> None:
        if self._stop.wait(seconds):
            raise mycel.Cancelled("the round was interrupted")

    def _drop_rank(self) -> None:
        group, self._group, self._current = self._group, None, None
        if group:
            group.close()

    # ---- rounds ----

    def exchange(self, change: Tensor | None, lr: float, beta: float) -> Round:
        """Gives the change, or sits out with None, and takes the outer step."""
        while True:
            self._pause(0)
            if not self._current:
                self._join_again()
            assert self._group and self._current
            group, (operation, before) = self._group, self._current
            present: list[mycel.Member] = []
            try:
                with contextlib.suppress(mycel.NotFound):  # a member that is new in the mesh
                    present = group.members
                mean = take_mean(group, self._settings.bits, before, change, self.remainder, self._vote_on_rounding())
            except mycel.Mismatch:
                self._current = None
                continue
            except _LOST:
                self._drop_rank()
                continue
            after = before.advanced(mean.pieces, lr, beta) if mean.counted else before
            with self._advancing:
                if mean.counted:
                    self._history.record(before, after, mean, lr, beta)
                self._current = operation + 1, after
            if mean.counted or change is None:
                break
        self.state = self._current[1]
        if change is not None and not mean.in_time and not self._settings.eager:  # an eager member's model still holds its change
            self.remainder.add_(change)
        if mean.counted:
            self._conclude(group, operation + 1, present, mean, "sat out" if change is None else "was late")
        return Round(before, self.state, mean.counted, mean.in_time and mean.counted == 1)

    def _vote_on_rounding(self) -> Rounding:
        return Rounding.WANTED if self._history.has_follower() else Rounding.ALLOWED

    def _conclude(self, group: Group, operation: int, present: list[mycel.Member], mean: Mean, excuse: str) -> None:
        """The round's line, and the saved round. The round counts even if they fail."""
        names, first = [member.name for member in present], False
        with contextlib.suppress(mycel.Error):
            info = group.info
            first = info.rank == 0
            if mean.in_time and not mean.counted == len(present) == info.programs:
                self._mesh.publish(f"{self._topic}/counted", {"operation": operation, "program": self._id})
        if not self._settings.quiet:
            who = ", ".join(sorted(names)) if mean.counted == len(names) else self._counted(operation, mean.counted, names)
            own = "" if mean.in_time else f"; this program {excuse}"
            print(f"DiLoCo '{self._settings.group}', round {self.state.round}: {mean.counted} took part: {who}{own}\n", end="", file=sys.stderr)
        if first and self.state.round % self._settings.save_every == 0:
            state = self.state
            if not self._settings.eager:
                self._save(state)
            elif not self._saving or self._saving.done():
                self._saving = self.start(lambda: self._save(state))

    def _counted(self, operation: int, count: int, present: list[str]) -> str:
        """A sum doesn't tell whose changes it holds, so their senders do."""
        with self._noticed:
            self._noticed.wait_for(lambda: len(self._notices.get(operation, {})) >= count, _NOTICES)
            names = sorted(self._notices.pop(operation, {}).values())
        return ", ".join(names) if len(names) == count else f"some of {', '.join(sorted(present))}"

    def _save(self, state: State) -> None:
        try:
            self._saved.save(state, copies=2, leased=self._history.leased_rounds())
        except mycel.Error as error:
            log.warning("DiLoCo '%s': round %d isn't saved with two copies: %s", self._settings.group, state.round, error)

    def save_last(self) -> None:
        """Before the end: the first rank saves its state, unless the store has it."""
        if self._saving:
            self._saving.result()
        with contextlib.suppress(*_LOST):
            if self.state.round and (not self._group or self._group.rank == 0) and (self._saved.latest() or (0,))[0] < self.state.round:
                self._save(self.state)

    def replace(self, state: State) -> None:
        """Goes on from a checkpoint. If the others have another state, the next round settles that."""
        self.state = state
        self._current = self._current and (self._current[0], state)

    # ---- joining ----

    def join(self) -> None:
        """From OUTSIDE or JOINING to TRAINING."""
        end = time.monotonic() + self._settings.timeout
        may_leave, by_means = not self._group, True
        while not self._current:
            group = self._group or self._open()
            try:
                info = group.info
                offers = self._ask(group, by_means)
                self._check(offers)
                if current := [o for o in offers if o["object"] and o["operation"] + 1 >= info.operation]:
                    newest = max(current, key=lambda o: (o["operation"], o["round"], o["object"] == _BY_MEANS))
                    state: State | None = self.state
                    if not self._keeps_own(newest):
                        if may_leave and self._fetches_outside(group.size):
                            may_leave = False
                            self._drop_rank()
                            self._catch_up(newest, offers)
                            end = time.monotonic() + self._settings.timeout
                            continue
                        state = self._fetch(newest, offers)
                    if not state:
                        by_means = False
                        continue
                    for _ in range(info.operation, newest["operation"] + 1):
                        skip_mean(group, self._settings.bits, state)
                    self._begin(newest["operation"], state)
                elif self._goes_first(group.rank, [o for o in offers if not o["object"] or time.monotonic() < end]):
                    self._begin(info.operation - 1, self._first())
                else:
                    self._pause(0.2)
            except _LOST:
                if not self._group or not self._has_rank(group):
                    self._drop_rank()
                elif time.monotonic() > end:  # a state can't be fetched
                    raise
                self._pause(0.2)

    def _join_again(self) -> None:
        had = self.state
        self.join()
        if self.state is not had:
            log.warning("DiLoCo '%s': this program was at round %d, and goes on from round %d of %s, with its own change",
                        self._settings.group, had.round, self.state.round, self.source)

    @staticmethod
    def _has_rank(group: Group) -> bool:
        with contextlib.suppress(*_LOST):
            return group.size > 0
        return False

    def _open(self) -> Group:
        end = time.monotonic() + _RESTART
        while not self._group:
            try:
                self._group = self._mesh.group(self._settings.group, min_ranks=self._settings.min_ranks, timeout=self._settings.timeout)
            except mycel.NoPeer:
                if time.monotonic() > end:
                    raise
                self._pause(1)
        if not self._listener.ident:
            self._listener.start()
        return self._group

    def _check(self, offers: list[Offer]) -> None:
        """Refuses a group that this program doesn't fit. Those who train set the rules, so one that passes by ends nobody."""
        name, training = self._settings.group, [offer for offer in offers if offer["object"]]
        for offer in training:
            if offer["options"] != self._options:
                raise ValueError(f"the group '{name}' trains with {_spelled(offer['options'])}, and you gave {_spelled(self._options)}")
            check_model(self._model, offer["model"], f"the group '{name}'",
                        f"take another name for the group, or close() the DiLoCo on {offer['name']}")

    def _keeps_own(self, offer: Offer) -> bool:
        own = self.state
        return (offer["round"], offer["digest"]) == (own.round, own.digest) or own.round > offer["round"]

    def _fetches_outside(self, programs: int) -> bool:
        return self.state.size > _SMALL and programs > self._settings.min_ranks

    def _download(self, offer: Offer) -> State:
        """The offer's state, or the own one if means lead from there."""
        self.source = f"the program on {offer['name']}"
        if offer["object"] == _BY_MEANS:
            return self.state
        return State.from_bytes(self._mesh.get(offer["object"]), len(self.state.parameters))

    def _fetch(self, offer: Offer, offers: list[Offer]) -> State | None:
        """The offer's state, or None if a mean is missing."""
        with self._leasing(offer, offers) as holders:
            state: State | None = self._download(offer)
            while state and state.round < offer["round"]:
                state = holders.advance(state)
            return state

    def _catch_up(self, offer: Offer, offers: list[Offer]) -> None:
        """Brings the own state as near to the group's as this member's line allows."""
        with self._leasing(offer, offers) as holders:
            self.state, self._fresh = self._download(offer), False
            nearest = sys.maxsize
            for _ in range(4 * ROUNDS):  # it may be exactly as fast as the group
                self._pause(0)
                if not (after := holders.advance(self.state)):
                    break
                self.state, self._needs, behind = after, after.round, holders.round - after.round
                nearest = min(nearest, behind)
                if behind <= 0 or behind > nearest + _OUTRUN:
                    break

    @contextlib.contextmanager
    def _leasing(self, offer: Offer, offers: list[Offer]) -> Iterator[Holders]:
        """The others keep the offer's state and the later means until the block ends."""
        self._needs = self.state.round if offer["object"] == _BY_MEANS else offer["round"]
        done = threading.Event()

        def renew() -> None:
            if self._group:  # the offer's lease holds for now
                done.wait(LEASE / 6)
            while not done.is_set():
                lease = {"program": self._id, "round": self._needs, "outside": not self._group}
                with contextlib.suppress(mycel.Error):  # the next renewal comes in time
                    self._mesh.publish(f"{self._topic}/leases", lease)
                done.wait(LEASE / 6)

        self.start(renew)
        try:
            yield Holders(self._mesh, [(one["member"], one["history"]) for one in offers if "history" in one], self._settings.bits)
        finally:
            done.set()

    def _goes_first(self, rank: int, offers: list[Offer]) -> bool:
        return all((-offer["round"], offer["rank"]) > (-self._standing(), rank) for offer in offers)

    def _standing(self) -> int:
        return -1 if self._fresh else self.state.round

    def _first(self) -> State:
        """This member's state, unless a later one is saved."""
        saved = self._saved.latest()
        if not saved or saved[0] <= self.state.round:
            return self.state
        self.source = f"the store's object {saved[2]}"
        return self._saved.load(saved[1], saved[2], len(self.state.parameters))

    def _begin(self, operation: int, state: State) -> None:
        self.state, self._current, self._fresh = state, (operation, state), False

    # ---- questions for states ----

    def _ask(self, group: Group, by_means: bool) -> list[Offer]:
        """The offers of the other programs that answer within 20 s, each with its member and that one's name."""
        if (others := group.size - 1) <= 0:
            return []
        topic = f"{self._topic}/{self._id}{secrets.token_hex(4)}"
        question = {"member": self._mesh.members()[0].id, "topic": topic,
                    "digest": [self.state.round, self.state.digest]}
        if by_means:
            question["program"] = self._id
        offers: dict[int, Offer] = {}  # by rank
        with self._mesh.subscribe(topic, requests=True) as answers:
            for _ in range(10):  # a question may get lost
                self._pause(0)
                self._mesh.publish(f"{self._topic}/states", question)
                with contextlib.suppress(mycel.TimedOut):
                    while len(offers) < others:
                        if (message := answers.receive(timeout=2)).is_request:
                            message.reply(None)
                            offers[message.value["rank"]] = message.value | {"name": message.member.name, "member": message.member}
                if len(offers) >= (others := group.size - 1) or any(offer["object"] for offer in offers.values()):
                    break
        return list(offers.values())

    def _listen(self) -> None:
        while True:
            with contextlib.suppress(mycel.LimitReached):  # questions and leases that got lost are repeated
                return self._answer_messages()

    def _answer_messages(self) -> None:
        for message in self._messages:
            # Who asked has found a state elsewhere or is gone, or it wasn't a question.
            with contextlib.suppress(mycel.Error, ValueError, TypeError, KeyError, OverflowError):
                if message.is_request:
                    message.reply(self._history.answer(bytes(message.data)))
                elif message.topic.endswith("/leases"):
                    lease = message.value
                    self._history.lease(lease["program"], lease["round"], bool(lease.get("outside")))
                elif message.topic.endswith("/counted"):
                    self._note(message.value, message.member.name)
                elif self._id not in message.value["topic"] and (group := self._group):
                    offer = self._offer(message.value, group.rank)
                    self._mesh.request(message.value["member"], message.value["topic"], offer, timeout=10)

    def _note(self, notice: dict[str, Any], name: str) -> None:
        with self._noticed:
            if len(programs := self._notices.setdefault(notice["operation"], {})) < _RANKS:
                programs[notice["program"]] = name
            if len(self._notices) > 8:
                del self._notices[next(iter(self._notices))]
            self._noticed.notify_all()

    def _offer(self, question: dict[str, Any], rank: int) -> Offer:
        program = question.get("program")
        with self._advancing:
            by_means = bool(program) and self._history.follows(*question["digest"])
            if (current := self._current) and program:
                self._history.lease(program, question["digest"][0] if by_means else current[1].round)
        if not current:
            return {"operation": -1, "object": "", "rank": rank, "round": self._standing()}
        operation, state = current
        if question["digest"] == [state.round, state.digest]:
            found = "yours"
            self._history.release(program or "")
        elif by_means:
            found = _BY_MEANS
        else:
            if self._offered[0] != state.digest:
                self._offered = state.digest, self._saved.save(state, copies=1, leased=self._history.leased_rounds())
            found = self._offered[1]
        return {"operation": operation, "object": found, "rank": rank, "round": state.round,
                "digest": state.digest, "options": self._options, "model": self._model, "history": f"{self._topic}/{self._id}"}
