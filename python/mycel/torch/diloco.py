"""DiLoCo: members train alone for some hundred steps, then take one outer step over everybody's change.

A change is the group's parameters minus the model's. A thread exchanges it (_diloco/member.py), and the program's own thread alone
touches the model:

    blocking    send change k, wait for state k                   the model becomes state k
    eager       wait for state k - 1, send change k               the model becomes an estimate of state k

The estimate is the outer step over a share of the own change (eager updates, arXiv 2502.12996). Two things differ from the paper,
whose rule can diverge at DiLoCo's usual outer step. The next change counts from state k, not from the estimate, so it corrects
the estimate's error. And the share is a half, not 1 / members: with gain G = lr * (1 + momentum), the members' common error grows
by G * (1 - share) in a round and their differences by G * share, so a half keeps both below 1 for every G below 2.

A change stays in `_sent` until its result is in the model. So a round that Ctrl-C interrupts is neither lost nor taken twice.
"""

from __future__ import annotations

import contextlib
import signal
import threading
import weakref
from collections.abc import Iterator
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor

import mycel

from ._diloco.mean import LARGEST
from ._diloco.member import Member, Round, Settings, log
from ._diloco.model import Replica
from ._diloco.state import State, check_model, pieces

_made: weakref.WeakValueDictionary[tuple[str, bytes | None, int], DiLoCo] = weakref.WeakValueDictionary()  # by group, home and model


@dataclass
class _Sent:
    """A change on its way; None sits out. Without `result` it has to be sent (again)."""

    change: Tensor | None
    result: Future[Round] | None = None


@contextlib.contextmanager
def _uninterrupted() -> Iterator[None]:
    """Puts Ctrl-C off until the block's end, so that no model is half written."""
    if threading.current_thread() is not threading.main_thread() or not callable(handler := signal.getsignal(signal.SIGINT)):
        yield
        return
    caught: list[Any] = []
    signal.signal(signal.SIGINT, lambda *arguments: caught.append(arguments))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, handler)
        if caught:
            handler(*caught[0])


class DiLoCo:
    """Trains `model` together with all programs that name the same `group`.

    Call `step()` after each step of your own optimizer. Every `every`-th call is a round: the members' changes are
    averaged, and an outer step (Nesterov momentum) moves all models to the same parameters. Members may come and go;
    one that is late takes the others' result.

        inner = torch.optim.AdamW(model.parameters())
        with mycel.torch.DiLoCo(model, group="flowers", every=500) as outer:
            for x, y in data:
                loss(model(x), y).backward()
                inner.step(); inner.zero_grad(); outer.step()

    For slow connections, `eager=True` trains on while a round's changes travel, and `bits=4` sends them in 4 bits; all members give the
    same. The ranks of a model under DDP or FSDP2 are one member, and all make the same calls; name them in `process_group` if
    `model` is the one inside of DDP. `quiet=True` drops the line for each round.
    More: docs/together.md.
    """

    def __init__(
        self,
        model: torch.nn.Module,
        group: str,
        every: int = 500,
        *,
        mesh: mycel.Mesh | None = None,
        lr: float = 0.7,
        momentum: float = 0.9,
        min_ranks: int = 1,
        timeout: float = 60,
        save_every: int = 10,
        eager: bool = False,
        bits: int = 16,
        process_group: Any = None,
        quiet: bool = False,
    ) -> None:
        if every < 1:
            raise ValueError("`every` is the number of steps between two rounds, at least 1")
        if save_every < 1:
            raise ValueError("`save_every` is the number of rounds between two saved ones, at least 1")
        if bits not in (4, 16):
            raise ValueError(f"invalid `bits`: expected 4 or 16, not {bits!r}")
        self.every, self.lr, self.momentum = every, lr, momentum
        self.rounds = 0
        self._settings = Settings(group, min_ranks, timeout, save_every, bool(eager), bits, quiet)
        self._replica = Replica(model, process_group)
        self._model = self._replica.describe()
        self._steps, self._due, self._closed = 0, False, False
        self._trained = False  # since the last round
        # Only the leading rank has the rest.
        self._member: Member
        self._base: State  # the state from which the model's change counts
        self._sent: _Sent | None = None
        self._alone = False  # in the last round
        self._values = torch.empty(0)  # for the model, between `lead` and `write`
        self._own = self._replica.vector()  # used in every round, since fresh memory costs more than a round's arithmetic
        self._given = self._replica.vector()
        home = mesh.home if mesh else None
        key = group, home, id(self._replica.parameters[0])
        if earlier := _made.get(key):
            earlier._leave()
        own = self._replica.read(self._replica.vector())
        self._replica.lead(lambda: self._join(home, own, earlier))
        with _uninterrupted():
            self._write(self._replica.lead(lambda: self._base.round))
        _made[key] = self

    def _join(self, home: bytes | None, own: Tensor, earlier: DiLoCo | None) -> None:
        """`earlier` has the same model, as when a notebook's cell runs again: this one takes its place."""
        state = None
        if earlier and earlier._model == self._model:
            own, state = earlier._landed(own)
        member = self._member = Member(home, self._settings, self._model, state or State(0, own, torch.zeros_like(own)), fresh=not state)
        had = member.state
        try:
            member.join()
        except BaseException:
            member.close()
            raise
        weakref.finalize(self, lambda: threading.Thread(target=member.close, name="mycel DiLoCo").start()).atexit = False
        self._base = member.state
        self._values = own if self._base is had else self._base.parameters
        if not torch.equal(own, self._values):
            log.warning("DiLoCo '%s': the model's parameters are replaced by round %d of %s. To go on from a later checkpoint, call "
                        "load_state_dict(); to start from your own parameters, take another name for the group",
                        self._settings.group, self._base.round, member.source)

    # ---- training ----

    def step(self) -> bool:
        """Counts one step of your optimizer. True: it was a round, and the parameters are the group's; with `eager`, an estimate."""
        self._check_open()
        self._steps += 1
        self._trained = True
        if self._steps % self.every and not self._due:
            return False
        self.round()
        return True

    def round(self) -> None:
        """An outer step now, however many steps were counted. If it is interrupted, the next `step` finishes it."""
        self._check_open()
        self._due = True
        own = self._replica.read(self._own)
        self._replica.lead(lambda: self._await(own))
        with _uninterrupted():
            rounds, diverged, hopeless = self._replica.lead(lambda: self._estimate(own) if self._settings.eager else self._take())
            self._write(rounds)
            self._due = self._trained = False
            self._replica.forget_nan() if diverged else self._replica.unhook()
        if hopeless:
            raise mycel.NotFinite(f"no member of the group '{self._settings.group}' has finite numbers; the model is set back to round "
                                  f"{rounds}. Try a lower learning rate")

    def _await(self, own: Tensor) -> None:
        if not self._settings.eager and not self._sent:
            self._sent = _Sent(self._change(own))
        self._wait()

    def _take(self) -> tuple[int, bool, bool]:
        """Ends a blocking round: the rounds so far, whether this member diverged, and whether all did."""
        done = self._arrived()
        assert self._sent and done
        diverged, self._sent = self._sent.change is None, None
        self._base, self._values = done.after, done.after.parameters
        return done.after.round, diverged, not done.counted

    def _estimate(self, own: Tensor) -> tuple[int, bool, bool]:
        """Ends an eager round, with the same results."""
        done = self._arrived()
        own, self._base = self._landed(own)
        change, base, self._sent = self._change(own), self._base, None
        if change is None and done and not done.counted:
            self._values = base.parameters
            return base.round, True, True
        self._sent = _Sent(change)
        self._send(self._sent)
        self._alone = done.alone if done else self._alone
        share = 1 if self._alone else 0.5  # alone, the own change is the mean
        self._values = own
        for values, parameters, momentum, given in pieces(own, base.parameters, base.momentum, own if change is None else change):
            torch.add(parameters, momentum, alpha=-self.lr * self.momentum**2, out=values)
            if change is not None:
                values.add_(given, alpha=-self.lr * (1 + self.momentum) * share)
        return base.round + 1, change is None, False

    def _change(self, own: Tensor) -> Tensor | None:
        change = torch.sub(self._base.parameters, own, out=self._given)
        if all(abs(end) <= LARGEST for end in change.aminmax()):  # false for NaN
            return change
        log.warning("DiLoCo '%s': this model has diverged (NaN, infinity or a change above %d). It sits round %d out and takes the others' "
                    "parameters; its optimizer starts anew", self._settings.group, LARGEST, self._base.round + 1)
        return None

    def _send(self, sent: _Sent) -> Future[Round]:
        member, change, lr, momentum = self._member, sent.change, self.lr, self.momentum
        sent.result = sent.result or member.start(lambda: member.exchange(change, lr, momentum))
        return sent.result

    def _wait(self) -> None:
        """Until the change that was sent has its result. Ctrl-C leaves the group, which would wait for an idle notebook."""
        if not (sent := self._sent):
            return
        try:
            self._send(sent).result()
        except BaseException:
            with _uninterrupted():
                self._member.leave()
                if not self._arrived():
                    sent.result = None
            raise

    def _arrived(self) -> Round | None:
        result = self._sent.result if self._sent else None
        return result.result() if result and result.done() and not result.exception() else None

    def _landed(self, own: Tensor) -> tuple[Tensor, State]:
        """The model's parameters and the state from which they count, with a result that has arrived."""
        if not (done := self._arrived()):
            return own, self._base
        if not self._settings.eager:
            return done.after.parameters.clone(), done.after
        if done.before is not self._base:  # it joined again: the rounds between aren't its change
            own = own + (done.before.parameters - self._base.parameters)
        return own, done.after

    def _write(self, rounds: int) -> None:
        self._replica.write(self._values)
        self.rounds, self._values = rounds, torch.empty(0)

    # ---- checkpoints ----

    def state_dict(self) -> dict[str, Any]:
        """All that DiLoCo needs to go on, for `torch.save`. With `eager` it waits for the round that travels. Of several ranks the
        first has it, and the others get an empty one; under FSDP2 all must call."""
        own = self._replica.read(self._replica.vector())
        if not self._replica.leads:
            return {}
        if self._settings.eager and not self._closed:
            self._wait()
        done = self._arrived()
        own, state = self._landed(own)
        return {"round": state.round, "parameters": state.parameters.clone(), "momentum": state.momentum.clone(), "own": own,
                "remainder": self._member.remainder.clone(), "steps": self._steps, "alone": done.alone if done else self._alone,
                "model": self._model}

    def load_state_dict(self, state_dict: dict[str, Any]) -> None:
        """Goes on from a checkpoint, which sets the model's trainable parameters, too. If the group is at an earlier round, it takes the
        checkpoint's in the next round. If it is at a later one, you keep the group's, with a warning."""
        self._check_open()
        self._replica.lead(lambda: self._check_checkpoint(state_dict))
        with _uninterrupted():
            rounds, self._steps = self._replica.lead(lambda: self._load(state_dict))
            self._write(rounds)
            self._due, self._trained = False, True

    def _check_checkpoint(self, given: dict[str, Any]) -> None:
        if missing := {"round", "parameters", "momentum", "own", "remainder", "steps", "alone", "model"} - given.keys():
            raise ValueError(f"invalid DiLoCo checkpoint: it lacks {', '.join(sorted(missing))}; give what state_dict() returned on the first rank")
        check_model(self._model, given["model"], "the checkpoint", "make the model as it was")
        if self._settings.eager:
            self._wait()

    def _load(self, given: dict[str, Any]) -> tuple[int, int]:
        member, self._sent = self._member, None
        parameters, momentum, own, remainder = (given[name].to("cpu", torch.float32, copy=True)
                                                for name in ("parameters", "momentum", "own", "remainder"))
        if given["round"] < member.state.round:
            log.warning("DiLoCo '%s': the checkpoint has round %d, and the group round %d, from which the model goes on. To go back, take "
                        "another name for the group", self._settings.group, given["round"], member.state.round)
            own = member.state.parameters
        else:
            member.replace(State(given["round"], parameters, momentum))
            member.remainder, self._alone = remainder, given["alone"]
        self._base, self._values = member.state, own
        return self._base.round, given["steps"]

    # ---- the end ----

    def close(self) -> None:
        """Saves the last round in the store, and leaves the group. With `eager` it waits for the round that travels, and gives the
        model its result unless you have called `step` since."""
        if self._closed:
            return
        try:
            if self._settings.eager and not self._trained:
                self._replica.lead(self._wait)
                with _uninterrupted():
                    self._write(self._replica.lead(self._settle))
            self._replica.lead(self._save_last)
        finally:
            self._leave()

    def _settle(self) -> int:
        self._base, self._sent = self._member.state, None
        self._values = self._base.parameters
        return self._base.round

    def _save_last(self) -> None:
        if self._settings.eager:
            self._wait()
        self._member.save_last()

    def _leave(self) -> None:
        self._closed = True
        self._replica.unhook()
        if self._replica.leads:
            self._member.close()

    def _check_open(self) -> None:
        if self._closed:
            raise mycel.UsageError("this DiLoCo is closed, or a newer one has taken over its model: make a new one")

    def __enter__(self) -> DiLoCo:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """After an exception it leaves without waiting."""
        self._leave() if kind else self.close()
