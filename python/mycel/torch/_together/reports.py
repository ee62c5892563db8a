"""The way of `mycel.torch.report`'s numbers to a run's curves."""

from __future__ import annotations

import contextlib
import weakref
from typing import TYPE_CHECKING

from mycel._base._errors import Error
from mycel._mesh import Mesh
from mycel._scripts import _reports, _training

if TYPE_CHECKING:
    from .member import Member


def direct_reports(member: Member, channel: _training.Channel, mesh: Mesh | None) -> None:
    """Sends them to this run from now on, also after its end. That keeps neither the model nor the channel alive."""
    weak_member, weak_channel, run = weakref.ref(member), weakref.ref(channel), channel.run

    def send(numbers: dict[str, float], step: int | None, _steps: int | None) -> None:
        living, line = weak_member(), weak_channel()
        if step is None and living:
            step = living.step if living.past_step is None else living.past_step
        step = run["steps"] if step is None else step
        curves = [{"name": name, "points": [[step, value]]} for name, value in numbers.items()]
        if line and not line.result:
            for curve in curves:  # a channel's lines are short
                line.report(curve)
        elif mesh and curves:
            with contextlib.suppress(Error):
                mesh.command("program_report", run=run["run"], curves=curves)

    _reports.sinks[:] = [send]
