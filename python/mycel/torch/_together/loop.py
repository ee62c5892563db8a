"""A plain training loop in a run: the loader that yields this member's batches, and the steps of a loop without a loader.

A step ends when the script asks for the next item. By then it has stepped its optimizer, its scaler and its scheduler.

A *spare* step is one whose update is discarded. It shows the script a step or an epoch that others have trained, with
the run's state of that time.
"""

from __future__ import annotations

import atexit
import contextlib
import dis
import os
import sys
from collections.abc import Generator, Iterator
from types import FrameType
from typing import Any

import torch
from torch.optim.lr_scheduler import LRScheduler
from torch.utils.data import DataLoader

from mycel._base._errors import UsageError
from mycel._scripts._training import Unit

from .accelerated import is_prepared, serve
from .identity import describe_optimizer
from .member import Connection, Member, Training, check_optimizer
from .messages import refusal, say, say_run_goes_on
from .replay import Visits
from .samplers import make_batches
from .schedule import check_scheduler, describe_schedulers, find_schedulers
from .watch import Watch

MIN_TRIAL_STEPS = 100  # A loop over steps= that skips so many, and all up to the last, doesn't train.
_loops: list[Loop] = []  # A later call of `together` replaces them, as when a notebook's cell runs again.


def count_steps(loader: Any, optimizer: torch.optim.Optimizer) -> Any:
    """Gives the script's own loader the attribute `step`, for training without a peer."""
    def count(*_: Any) -> None:
        loader.step += 1

    with contextlib.suppress(AttributeError):  # A list of batches takes no attributes.
        loader.step = 0
        optimizer.register_step_post_hook(torch.compiler.disable(count))
    return loader


class Loop:
    """The passes of a plain loop. Pass number n yields this member's share of epoch n."""

    def __init__(self, connection: Connection, training: Training, optimizer: torch.optim.Optimizer, scheduler: Any, epochs: int) -> None:
        check_optimizer(optimizer, training.model)
        if scheduler is not None:
            check_scheduler(scheduler)
        training.settings |= describe_optimizer(optimizer)
        training.settings |= describe_schedulers(find_schedulers(optimizer), epochs if scheduler is None else training.steps)
        for earlier in list(_loops):
            if earlier._has_result or earlier.member.name == connection.name or earlier._optimizer is optimizer:
                earlier._close()
        self.member: Member = Member(connection, training)
        self.member.adopt(optimizer, scheduler)
        self.watch = Watch(optimizer, self.member.schedule, training.batches.accumulate if training.batches else 1)
        self.passes, self.epochs = 0, epochs
        self._optimizer: torch.optim.Optimizer = optimizer
        self._batches = training.batches
        self._epoch_steps = training.steps // epochs
        self._visits = Visits(training.visit_every if connection.mesh else 0, training.steps)
        self._reports_leaps = connection.mesh is not None and not training.visit_every
        self._step = -1  # the last one that was yielded
        self.member.keep_past()
        self._pass: object = None  # stands for the latest pass, until that is complete
        self._has_left = False
        self._yielded = 0  # batches of the present pass
        self.pass_length: int | None = None  # of the last pass, until the next one begins
        self._process = os.getpid()
        _loops.append(self)
        atexit.register(self._check_finished)

    @property
    def _has_result(self) -> bool:
        return self.member.is_done and self.member.past_step is None

    @property
    def _epoch_end(self) -> int:
        return (self.passes + 1) * self._epoch_steps

    @property
    def step(self) -> int:
        """The place of the present batch among the run's steps. Between passes, that of the next epoch's first."""
        is_in_pass = self._pass and (self.watch.is_in_step or self.watch.has_trained)
        return self._step if is_in_pass else self.passes * self._epoch_steps

    def _warn_of_past_model(self) -> None:
        """No event tells that a whole pass was the script's last, so the result can't be loaded in time."""
        if self.member.is_done and not self._has_result:
            say(self.member.name, f"warning: the script took {self.passes} of {self.epochs} whole passes, so it got "
                                  f"the model of step {self.member.past_step:,}, not the run's result. For the result, "
                                  "take all passes, or leave the loop over the batches with break")

    def _close(self) -> None:
        self._warn_of_past_model()
        self._leave()
        self.watch.close()
        _loops.remove(self)
        atexit.unregister(self._check_finished)

    def _leave(self) -> None:
        self._has_left = True
        self.member.close()

    def _check_finished(self) -> None:
        """Fails a script that ends before its run, since it may have saved or measured an unfinished model."""
        has_failed_or_is_interactive = hasattr(sys, "last_value") or hasattr(sys, "ps1")
        if self._has_result or has_failed_or_is_interactive or os.getpid() != self._process:
            return
        if self.member.is_done:
            self._warn_of_past_model()
            return
        say(self.member.name, f"error: the script ended after {self.passes} of {self.epochs} whole passes, so its model isn't the run's "
                              "result. A run has no early stopping, so let the script take all passes")
        say_run_goes_on(self.member.name)
        with contextlib.suppress(OSError, ValueError):
            sys.stdout.flush()
        os._exit(1)  # An exit handler has no other way to set the status.

    def run_pass(self) -> Iterator[Any]:
        """A pass that ends before it has trained, as in `next(iter(loader))`, doesn't count."""
        if self._has_left or (self._pass and self.watch.has_trained):
            self._leave()
            raise refusal("a new pass after an unfinished one, as after break or early stopping",
                          "let each pass end, and call together again to go on with the run")
        own = self._pass = object()
        self._yielded, self.pass_length = 0, None
        past_step = self.member.past_step
        is_latest = False
        try:
            with contextlib.closing(self._yield_epoch()) as items:
                for item in items:
                    self._yielded += 1
                    try:
                        yield item
                    finally:
                        is_latest = self._pass is own and not self._has_left
                    if not is_latest:
                        raise UsageError("this iterator's pass is over, because a later one has begun")
        except GeneratorExit:
            if is_latest and not sys.is_finalizing() and os.getpid() == self._process:
                self._leave_replay(past_step)
            if self._pass is own:
                self.watch.is_in_step = False
                if self.watch.has_trained:
                    self._leave()
                    if hasattr(sys, "ps1"):  # An interrupt in a notebook runs no exit handler.
                        say_run_goes_on(self.member.name)
            raise
        except BaseException as error:
            self._leave()
            if isinstance(error, KeyboardInterrupt) and hasattr(sys, "ps1"):
                say_run_goes_on(self.member.name)
            raise

    def _leave_replay(self, step_before: int | None) -> None:
        """After `break`, a finished run gives its result. A mere look at a batch restores the model before it."""
        member = self.member
        if self._pass and not self.watch.has_trained:
            member.rewind(member.shared_step if step_before is None else step_before)
        elif member.is_done:
            if member.past_step is not None:
                member.say_once("the loop left a replayed pass early, so the model now has the run's result")
            member.rewind(member.steps)
            member.reload()

    def _unit_of_pass(self) -> Unit | None:
        unit = self.member.unit
        return unit if unit and unit.epoch <= self.passes else None

    def _yield_epoch(self) -> Generator[Any, None, None]:
        member = self.member
        if self._batches and len(self._batches.original.dataset) != self._batches.dataset_rows:
            raise refusal("a data set that changes its length", "call together with a new name for the new rows")
        if self.passes == 0:
            self.watch.schedulers = find_schedulers(self._optimizer)  # The script may have made one since `together`.
        if self._batches:
            self._batches.begin_epoch(self.passes, member.seed)
        self.watch.begin_pass()
        if member.unit is None or self._unit_of_pass():
            member.fetch()  # The run may have moved on while the script evaluated.
        yield from self._yield_visits()
        while unit := self._unit_of_pass():
            yield from self._yield_unit(unit)
            yield from self._yield_visits()
        if self._batches and not self.watch.has_trained:
            # Most loops can't bear an empty pass: they print their last loss, or divide by their number of batches.
            member.say_once("a pass whose epoch is already trained yields one step, and its update is discarded")
            member.rewind(self._epoch_end)
            yield from self._yield_spare_step(self._epoch_end - 1)
        self._report_leap(self._epoch_end)
        self._end_pass()

    def _end_pass(self) -> None:
        self.member.rewind(self._epoch_end)
        if self.member.is_done and not self._has_result:
            self.member.say_once(f"each pass replays its epoch's model, so the result comes with pass {self.epochs}")
        self.passes += 1
        self._pass, self.pass_length = None, self._yielded
        if self._batches:
            self._batches.end_pass()

    def _report_leap(self, step: int) -> None:
        if self._reports_leaps and self.watch.knows_step and step > self._step + 1:
            self.member.say_once("the step leaps over those that are trained elsewhere, so `step % N == 0` may never "
                                 "hold. With visit_every=N, a new run gives you each multiple of N and the last step")

    def _yield_step(self, step: int, rows: list[int], loaded: Iterator[object],
                    is_checked: bool = True) -> Generator[object, None, bool]:
        """Yields the step's batches, or else its number. Returns False if the script has skipped it."""
        batches, watch = self._batches, self.watch
        count, accumulate = (len(batches.split(rows)), batches.accumulate) if batches else (1, 1)
        has_updated = False
        self._report_leap(step)
        self._step = step
        for first in range(0, count, accumulate):  # once, unless an own sampler changes its length
            is_short = batches is not None and first + accumulate >= count and batches.is_short(rows)
            if self.member.schedule:
                self.member.schedule.move(step)
            watch.begin_step()
            for number in range(first, min(first + accumulate, count)):
                with serve(batches.original if batches else None, next(loaded) if batches else step,
                           is_short and number == count - 1) as item:
                    yield item
                watch.end_batch()
            has_updated |= watch.end_step()
            if is_checked:
                self._check_step(is_short)
        return has_updated

    def _check_step(self, is_short: bool) -> None:
        self.watch.check_step(is_short)
        if is_short and self.watch.holds_gradients():
            self.member.say_once("the loop made no update after an epoch's short last step, so those gradients wait for its next update")

    def _read(self, steps: list[list[int]]) -> Iterator[object]:
        return self._batches.read(steps) if self._batches else iter(())

    def _yield_unit(self, unit: Unit) -> Iterator[Any]:
        member, batches, own = self.member, self._batches, self._pass
        if batches and unit.dealt > len(unit.steps):
            member.say_once("others train, too, so a pass has fewer rows than the data set: count them for a mean")
        member.begin_unit()
        loaded = self._read(unit.steps)
        for rows in unit.steps:
            member.begin_step()
            try:
                yield from self._yield_step(member.step, rows, loaded)
            except GeneratorExit:
                if self._breaks_at_end(own) and self.watch.updates:
                    self._end_last_step(rows)
                raise
            if not batches or batches.split(rows):
                self._visits.mark(member.step)
            if member.end_step():
                break
        if not self.watch.has_updated:
            yield from self._yield_trial()
        member.deliver()
        member.fetch()

    def _breaks_at_end(self, own: object) -> bool:
        """Some loops count their steps, and break right after the last one."""
        return self._pass is own and not self._has_left and self._step + 1 == self._epoch_end

    def _end_last_step(self, rows: list[int]) -> None:
        self.watch.end_step()
        self._check_step(self._batches is not None and self._batches.is_short(rows))
        self._visits.mark(self._step)
        if self.member.end_step():
            self.member.deliver()
            self.member.fetch()
            if not self._unit_of_pass():
                self._end_pass()

    def _yield_until_update(self, step: int, is_checked: bool) -> Iterator[object]:
        """Offers the epoch's batches as `step`, until the script trains on one."""
        for place in range(self._epoch_steps if self._batches else 1):
            rows = self._batches.spare_step_at(place) if self._batches else []
            if (yield from self._yield_step(step, rows, self._read([rows]), is_checked)):
                return

    def _yield_trial(self) -> Iterator[object]:
        """Tells `continue` from `list(loader)` by spare steps, before the run counts a unit of skipped steps."""
        member, step = self.member, self._step
        later = range(step + 1, max(member.steps, step + MIN_TRIAL_STEPS))
        for shown in [step] if self._batches else later:
            yield from self._yield_until_update(min(shown, member.steps - 1), is_checked=True)
            if self.watch.has_updated:
                member.say_once("the loop skipped a whole round, so it got a further step, whose update is discarded")
                member.reload()
                return
        raise self.watch.refuse_idle_pass()

    def _yield_visits(self) -> Iterator[object]:
        member, visits = self.member, self._visits
        while (step := visits.find_missed(min(member.shared_step, self._epoch_end))) is not None:
            member.rewind(step if step in visits.multiples else member.steps)
            yield from self._yield_spare_step(step)
            visits.mark(step)
            if self._unit_of_pass():
                member.fetch()

    def _yield_spare_step(self, step: int) -> Iterator[object]:
        own, schedule = self._pass, self.member.schedule
        if schedule:
            schedule.move(step)
            schedule.save()
        try:
            yield from self._yield_until_update(step, is_checked=False)
        except GeneratorExit:
            if self._breaks_at_end(own) and (self.watch.updates or not self._batches):
                self.watch.end_step()
                self._visits.mark(step)
                self._discard_update()
                self._end_pass()
            raise
        self._discard_update()

    def _discard_update(self) -> None:
        self.member.reload()
        if schedule := self.member.schedule:
            schedule.restore()  # Later, that would also undo the script's change of the rate between two passes.


def _is_divisor(frame: FrameType) -> bool:
    """Tests whether the frame divides by the result of its present call, as in `total / len(loader)`."""
    later = (one for one in dis.get_instructions(frame.f_code) if one.offset > frame.f_lasti)
    use = next(one for one in later if one.opname not in ("PRECALL", "CALL", "CALL_FUNCTION"))
    return use.opname.endswith("_TRUE_DIVIDE") or (use.opname == "BINARY_OP" and use.argrepr in ("/", "/="))


class SharedLoader:
    """A loader whose passes are this member's shares of the epochs. Its attributes are the `original`'s.

    So is its length, by which scripts plan their schedules. Only a division after a pass gets the length of that pass,
    since it makes the pass's mean loss."""

    def __init__(self, connection: Connection, model: torch.nn.Module, optimizer: torch.optim.Optimizer, scheduler: Any, loader: Any,
                 epochs: int, accumulate: int, visit_every: int = 0) -> None:
        if is_prepared(loader) and loader.skip_batches:
            raise refusal("skip_first_batches", "pass the whole loader, since the run knows where to go on")
        if not is_prepared(loader) and getattr(type(loader), "__iter__", None) is not DataLoader.__iter__:
            raise refusal(f"a loader of the type {type(loader).__name__}",
                          "pass a torch.utils.data.DataLoader, or steps= and no loader", torchrun=True)
        self.original = loader
        batches = make_batches(loader, accumulate)
        settings = {"epochs": epochs, "batch_size": batches.size, "accumulate": accumulate, "shuffle": batches.shuffle, "drop_last": batches.drop_last}
        seed = (loader.generator or torch.default_generator).initial_seed()
        training = Training(model, batches, epochs * batches.epoch_steps, seed, settings, visit_every)
        self._loop = Loop(connection, training, optimizer, scheduler, epochs)

    @property
    def step(self) -> int:
        """The place of the present batch among the run's steps, from 0."""
        self._loop.watch.knows_step = True
        return self._loop.step

    def __iter__(self) -> Iterator[Any]:
        only_reads = not torch.is_grad_enabled() or self._loop.passes == self._loop.epochs
        if not only_reads:
            return self._loop.run_pass()
        self._loop.pass_length = None
        batches: Iterator[Any] = iter(self.original)
        return batches

    def __len__(self) -> int:
        if self._loop.pass_length and _is_divisor(sys._getframe(1)):
            return self._loop.pass_length
        return len(self.original)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "original"), name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name in ("original", "_loop"):
            super().__setattr__(name, value)
        else:
            setattr(self.original, name, value)


class SharedSteps:
    """The places of this member's steps in the run, for a loop that draws its own batches."""

    def __init__(self, connection: Connection, model: torch.nn.Module, optimizer: torch.optim.Optimizer,
                 scheduler: LRScheduler | None, steps: int, visit_every: int) -> None:
        training = Training(model, None, steps, torch.initial_seed(), {"steps": steps}, visit_every)
        self._loop = Loop(connection, training, optimizer, scheduler, 1)
        self._loop.watch.knows_step = True

    def __iter__(self) -> Iterator[int]:
        if self._loop.passes:
            raise refusal("a second pass over steps=", "pass the steps of the whole training", anew=True)
        return self._loop.run_pass()

    def __len__(self) -> int:
        return self._loop.member.steps
