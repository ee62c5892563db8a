"""A script as a member of a run: it starts or joins the run, and takes its units step by step.

The order is `fetch`, `begin_unit`, then `begin_step` and `end_step` until the latter ends the unit, `deliver`, and
`fetch` again. Between `fetch` and the unit's first step, the model holds the state that all members share, or a past
one after `rewind`.
"""

from __future__ import annotations

import copy
import dataclasses
import shlex
from collections.abc import Mapping
from typing import Any

import torch

from mycel._base._errors import Error, Mismatch, NoPeer, NotFinite
from mycel._mesh import Mesh, connect
from mycel._scripts import _training

from . import launch
from .batches import Batches
from .identity import Identity, normalise
from .messages import refusal, say, unfinished_runs
from .pretrained import describe_pretrained, hash_base_model
from .replay import Checkpoints
from .reports import direct_reports
from .rows import outline_rows
from .schedule import Schedule
from .seeds import seed_generators
from .state import State

DIVERGENCES_MOST = 3  # in a row
_NORM_STATISTICS = ("running_mean", "running_var", "num_batches_tracked")
_LAYOUT = ("rows", "step_rows", "epoch_steps", "steps", "shuffle", "buffer_bytes", "tensors")


@dataclasses.dataclass
class Connection:
    """The way to the run `name`. A script started by hand has a `mesh`, and one that the mesh started a `call`."""

    name: str
    send: list[str] | None  # None: no member is to start this script
    generators: list[Any]  # the script's own random generators
    mesh: Mesh | None
    call: launch.Call | None

    @classmethod
    def open(cls, name: str, send: list[str], generators: list[Any]) -> Connection | None:
        """Returns None if this machine has no peer."""
        call = launch.match_call(name)
        try:
            return cls(name, send, generators, None if call else connect(), call)
        except NoPeer:
            return None


@dataclasses.dataclass
class Training:
    """The script's training, as it would run alone."""

    model: torch.nn.Module
    batches: Batches | None
    steps: int
    seed: int
    settings: dict[str, Any]
    visit_every: int = 0


def check_optimizer(optimizer: torch.optim.Optimizer, model: torch.nn.Module) -> None:
    """Refuses an optimizer that would learn something outside of the run's state."""
    known = set(model.parameters())
    if any(tensor not in known for group in optimizer.param_groups for tensor in group["params"]):
        raise refusal("an optimizer with parameters outside of the model", "put all into one module, such as a torch.nn.ModuleList")
    if hasattr(optimizer, "eval"):
        raise refusal(f"schedule-free or wrapped optimizers ({type(optimizer).__name__})",
                      "pass a plain one, such as torch.optim.AdamW", torchrun=True)


class Member:
    """This script's part in a run. Making one starts the run, unless it exists."""

    def __init__(self, connection: Connection, training: Training) -> None:
        self.name, self.steps = connection.name, training.steps
        self.unit: _training.Unit | None = None
        self.taken = 0  # steps of the unit
        self.is_done = False
        self.schedule: Schedule | None = None
        self._connection = connection
        self._own_steps = self._divergences = self._seed = 0
        self._speedup = 0.0  # the last one that was said
        self.past_step: int | None = None  # The model has the state after so many steps, and not the latest.
        self._past: memoryview | None = None
        self._checkpoints: Checkpoints | None = None
        self._said: set[str] = set()
        self._by_hand: launch.ByHand | None = None
        mesh, call = connection.mesh, connection.call
        is_new = False
        if mesh:
            run, is_new = self._find_or_start(mesh, training)
            line = _training.attach(mesh, run)
        else:
            assert call is not None
            self._describe(training, call.rules)
            line = launch.open_line(call, training.batches, self._compare)
        self._channel = _training.Channel(line, lambda cause: self.say_once(f"waiting: {cause}"))
        try:
            self._compare(self._channel.run)
            if self._by_hand:
                self._by_hand.compare(self._channel)
        except Mismatch:
            self.close()
            raise
        self.seed: int = self._channel.run["seed"]
        if mesh:
            _training.store_names(mesh, self._channel.run["run"], self._state.name_tensors())
        direct_reports(self, self._channel, mesh)
        self._print_plan(training, is_new)
        if mesh and self._channel.run["state"] != "done":
            unfinished_runs.add(self.name)
        if self._by_hand:
            self._by_hand.enter(self._channel.run)

    def _describe(self, training: Training, rules: int) -> None:
        """A loop without a loader is dealt one epoch, with one nominal row for each step."""
        is_old = rules == _training.OLD_RULES
        self._state = State(training.model, derived=is_old)
        state, batches, steps = self._state, training.batches, training.steps
        rows = outline_rows(batches.original) if batches and batches.has_row_numbers else None
        settings = training.settings | (batches.settings if batches else {})
        sections = {**describe_pretrained(state.model), "settings": settings}
        self._identity = Identity(state, sections if is_old else normalise(sections, steps), rows,
                                  hash_base_model(state.model), is_old)
        self._order = _training.Order(
            name=self.name, model=type(state.model).__name__, tensors=state.tensor_sizes(), buffer_bytes=state.buffer_bytes,
            rows=steps, step_rows=1, epoch_steps=steps, steps=steps, shuffle=False, seed=training.seed % (1 << 31),
            identity=self._identity.public, rules=rules, visit_every=min(training.visit_every, steps))
        if batches:
            self._order = dataclasses.replace(self._order, rows=batches.rows, step_rows=batches.step_rows,
                                              epoch_steps=batches.epoch_steps, shuffle=batches.shuffle)

    def _find(self, mesh: Mesh) -> dict[str, Any] | None:
        found = _training.find(mesh, self.name)
        return found if found and found["state"] != "cancelled" else None

    def _find_or_start(self, mesh: Mesh, training: Training) -> tuple[str, bool]:
        """Returns the run's id, and whether it is new."""
        found = self._find(mesh)
        rules = found["rules"] if found else _training.NEW_RULES
        self._describe(training, rules)
        if self._connection.send is not None:
            self._by_hand = launch.ByHand(mesh, self._connection.send, training.batches, self.say_once)
        found = self._find(mesh)  # Reading the rows takes long.
        if not found and self._by_hand:
            self._by_hand.prepare(self._order)
            found = self._find(mesh)  # Storing the files takes long, and another member may have started the run meanwhile.
        if not found:
            try:
                return _training.start(mesh, self._order, self._state.pieces()), True
            except Error:
                found = self._find(mesh)
                if not found:
                    raise
        if found["rules"] != rules:
            self._describe(training, found["rules"])
        self._compare(found)  # A wrong script never enters, so no round waits for it.
        if self._by_hand:
            self._by_hand.go_on(found, self._order)
        return found["run"], False

    def _compare(self, run: Mapping[str, Any]) -> None:
        difference = self._identity.find_difference(run["identity"])
        for key in _LAYOUT:
            if not difference and getattr(self._order, key) != run[key]:
                difference = f"it has {key}={getattr(self._order, key)}, and the run has {run[key]}"
        if difference:
            difference += self._identity.name_versions(run["identity"])
            if self._connection.call:
                launch.stay_out(difference)
            quoted = shlex.quote(self.name)
            cancel = "" if run["state"] == "done" else f", or end this one with 'mycel runs cancel {quoted}'"
            raise Mismatch(f"this script doesn't match the run '{self.name}': {difference}. For a new run, choose another name{cancel}")

    def _print_plan(self, training: Training, is_new: bool) -> None:
        run, order = self._channel.run, self._order
        if is_new:
            say(self.name, f"starts the run {run['run'][:8]}")
        elif run["state"] == "done":
            say(self.name, f"the run {run['run'][:8]} is done, so this script fetches its result; to train anew, choose another name")
        else:
            say(self.name, f"joins the run {run['run'][:8]} at step {run['step']:,}, and takes its parameters")
        if run["rules"] == _training.OLD_RULES and run["state"] != "done":
            say(self.name, "warning: this run has the rules of mycel 1.5, by which one member's outlier multiplies "
                           "the others' changes; for the new rules, start a run with another name")
        if run["state"] == "paused":
            say(self.name, "the run is paused, so this script waits for "
                           f"'mycel runs resume {shlex.quote(self.name)}'")
        devices = ", ".join(sorted({str(slot.tensor.device) for slot in self._state.trainable}))
        data = f" of {order.step_rows:,} rows, over {order.rows:,} rows" if training.batches else ""
        if training.batches and training.batches.settings:
            data = f", over the sampler's {training.batches.count:,} batches"
        say(self.name, f"{order.model} with {sum(order.tensors):,} trainable parameters on {devices}; {order.steps:,} steps{data}")
        if run["step"] < run["solo_steps"]:
            say(self.name, f"the fastest member takes the first {run['solo_steps']:,} steps nearly alone; then all share the rows")
        if run["state"] != "done":
            length = "epochs" if training.batches else "steps"
            say(self.name, f"several members learn less from a row than one, and may need up to twice the {length}")
        if training.batches and not training.batches.is_repeatable:
            say(self.name, "warning: the sampler ignores the run's seed, so several members may repeat or miss rows")
        if not order.identity["rows"]["count"]:
            say(self.name, "the script draws its own data, so the members' rows aren't compared. If it numbers "
                           "words or labels by a set, sort them or set PYTHONHASHSEED: each process has another order")
        say(self.name, "the members' units are signed, not checked: train with members whom you trust")

    def say_once(self, text: str) -> None:
        if text not in self._said:
            self._said.add(text)
            say(self.name, text)

    def adopt(self, optimizer: torch.optim.Optimizer, scheduler: Any) -> None:
        """Takes the script's optimizer and scheduler, before the first unit."""
        self._optimizer = optimizer
        self._first_moments = {tensor: copy.deepcopy(moments) for tensor, moments in optimizer.state.items()}  # Adagrad begins with some.
        self.schedule = Schedule(scheduler) if scheduler is not None else None

    @property
    def step(self) -> int:
        """The place of this member's next step in the run."""
        if self.is_done:
            return self.steps
        return self.unit.clock(self.taken) if self.unit else 0

    @property
    def shared_step(self) -> int:
        """The run's steps up to the state of the last `fetch`."""
        return self.unit.first if self.unit else self.step

    def keep_past(self) -> None:
        """Prepares `rewind`. Only a script that was started by hand saves files that last."""
        if self._connection.mesh:
            self._checkpoints = Checkpoints(self._connection.mesh, self._channel, self._state.model)

    def rewind(self, step: int) -> None:
        """Gives the model the state after so many of the run's steps, or the latest if that one is missing."""
        if self._checkpoints:
            self._checkpoints.allow_saving()
        if step == (self.shared_step if self.past_step is None else self.past_step):
            return
        self.past_step = self._past = None
        if self._checkpoints and step < self.shared_step:
            self._past = self._checkpoints.read(step)
            self.past_step = None if self._past is None else step
        self.reload()

    def _loaded(self) -> tuple[memoryview, memoryview]:
        """The parameters and buffers of the last `fetch` or `rewind`."""
        if self._past is None:
            return self._channel.parameters, self._channel.buffers
        size = len(self._channel.parameters)
        return self._past[:size], self._past[size:]

    def fetch(self) -> None:
        """Waits for the next unit or for the result, and gives the model that state. A script that the mesh started ends with the run."""
        if not self.taken:
            has_loaded = self.unit is not None or self.is_done
            self._state.check_unedited(self._loaded()[0] if has_loaded else None)
            self._check_buffers()
        if not self.is_done:
            self.unit, self.taken = self._channel.next(), 0
        if self._by_hand:
            self._by_hand.check_members()
        if self.unit:
            self._tell_lines(self.unit)
        self.past_step = self._past = None
        if self._checkpoints:
            self._checkpoints.allow_saving()
        self.reload()
        if self.unit is None and not self.is_done:
            self.is_done = True
            unfinished_runs.discard(self.name)
            self.close()
            say(self.name, f"done; this script took {self._own_steps:,} of {self.steps:,} steps; the result's hash is {self._channel.result}")
            if self._by_hand:
                self._by_hand.finish()
            if self._connection.call and not self._connection.call.run:
                launch.leave()

    def _check_buffers(self) -> None:
        """Refuses an edit that the next `reload` would drop. Only an evaluation changes a norm's statistics there."""
        for name in self._state.list_edited_buffers():
            if not name.endswith(_NORM_STATISTICS):
                raise refusal(f"a buffer that changes outside of the run's steps ({name})",
                              "change it within the loop over the loader, or evaluate after model.eval()")
            self.say_once("warning: an evaluation without model.eval() has changed a norm's statistics, which get the "
                          "run's values back")

    def _tell_lines(self, unit: _training.Unit) -> None:
        """The speed-up is said once it is measured, and again when it has doubled or halved."""
        if unit.sparse:
            self.say_once("bandwidth is low, so the members send sparse updates")
        if not unit.speedup or self._speedup / 2 <= unit.speedup["times"] <= 2 * self._speedup:
            return
        self._speedup, fastest = unit.speedup["times"], unit.speedup["fastest"]
        if self._speedup < 1:
            say(self.name, f"{fastest} alone would be quicker: together the members take {1 / self._speedup:.1f} "
                           "times as long for the same rows")
        else:
            shared = "; less where peers share cores" if unit.speedup["shared_host"] else ""
            say(self.name, f"together {self._speedup:.1f} times as many rows a second as {fastest} alone, the fastest "
                           f"member{shared}. That counts rows, not what the model learns from them")

    def reload(self) -> None:
        """Undoes the steps since `fetch` or `rewind`."""
        self._state.load(*self._loaded())

    def begin_unit(self) -> None:
        assert self._past is None
        self._reseed()
        if self.schedule:
            self.schedule.move(self.step)
            self.schedule.save()

    def _reseed(self) -> None:
        """No other member has this step's first row in this round, and the record names both."""
        assert self.unit is not None
        seed_generators(f"{self._channel.run['seed']} {self.unit.round} {self.unit.steps[self.taken][0]}", self._connection.generators)
        self._seed = torch.initial_seed()

    def begin_step(self) -> None:
        if self.unit and self.taken and torch.initial_seed() != self._seed:
            self._reseed()
        if self.schedule:
            self.schedule.move(min(self.step, self.steps - 1))

    def end_step(self) -> bool:
        """Counts a step. Returns True if it was the unit's last."""
        assert self.unit is not None
        if torch.initial_seed() != self._seed:
            self.say_once("warning: the script sets a seed within a step, so members may draw the same random numbers there")
        self.taken += 1
        return self.taken == len(self.unit.steps) or self._channel.stepped(self.taken)

    def deliver(self, loss_sum: torch.Tensor | float | None = None) -> None:
        """Ends the unit. `loss_sum` is over its steps."""
        assert self.unit is not None
        if self._state.store_change(self._channel.parameters, self._channel.buffers):
            self._channel.deliver(self.taken, None if loss_sum is None else float(loss_sum) / self.taken)
            self._own_steps += self.taken
            self._divergences = 0
        else:
            self._sit_out(self.unit.round)

    def _sit_out(self, number: int) -> None:
        self._channel.deliver(0, None)
        self._divergences += 1
        if self._divergences == DIVERGENCES_MOST:
            raise NotFinite(f"the model diverged in {DIVERGENCES_MOST} rounds in a row, so this member leaves the run "
                            f"'{self.name}': check the data and the precision, or choose a lower learning "
                            "rate and a new name")
        say(self.name, f"the model diverged in round {number}: this member sits it out, and its optimizer starts anew")
        self._state.model.zero_grad()
        self._optimizer.state.clear()
        self._optimizer.state.update({tensor: copy.deepcopy(moments) for tensor, moments in self._first_moments.items()})

    def close(self) -> None:
        """Leaves the run, which goes on without this member."""
        self._channel.close()
