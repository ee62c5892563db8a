"""The agreement between a script and its run's starter, beyond the identity: the same call, code and batches.

docs/together.md has the rules, and mycel/_scripts the parts that need no PyTorch.
"""

from __future__ import annotations

import contextlib
import dataclasses
import socket
from collections.abc import Callable

from mycel._base._errors import Error, Mismatch
from mycel._mesh import Mesh
from mycel._scripts import _launch_member, _training
from mycel._scripts._launch_calls import Call, Plan
from mycel._scripts._launch_member import leave, match_call, stay_out
from mycel._scripts._launch_revision import Code, Fields, tag_revision
from mycel._scripts._launch_watch import watch

from . import collated
from .batches import Batches

__all__ = ["ByHand", "Call", "leave", "match_call", "open_line", "stay_out"]

_calls: list[Call] = []  # of this process, if it was started by hand
_places: dict[str, int] = {}  # in `_calls`, by the ids of unfinished runs. Entering one again is the same call.


def open_line(call: Call, batches: Batches | None, compare: Callable[[Fields], None]) -> socket.socket:
    """The socket of a script that the mesh has started. One that differs stays out before any round waits for it."""
    if not call.run:
        plan = _launch_member.read_plan()
        compare(plan.order)
        wrong, others = collated.find_differences(collated.hash_batches(batches) if batches else {}, plan.batches)
        if wrong:
            stay_out(f"its batches have other integers than the starter's, in {wrong[0]}. {collated.ADVICE}")
        if others:
            _launch_member.warn(f"its batches differ from yours in {', '.join(others[:4])}; it trains all the same")
        if any(earlier.run for earlier in plan.earlier):
            _launch_member.warn("it gets only the results of earlier calls, no past epochs. If this call's loss or "
                                "data uses an earlier best model or checkpoint, it trains something else: then give "
                                "this call its own script, with that file in send=")
    line = _launch_member.member_line(call.run)
    assert line
    return line


class ByHand:
    """One call of `together` in a script that was started by hand. `say` prints each notice once."""

    def __init__(self, mesh: Mesh, send: list[str], batches: Batches | None, say: Callable[[str], None]) -> None:
        self._mesh, self._say = mesh, say
        self._code = Code(mesh, send, say)
        self._batches = collated.hash_batches(batches) if batches else {}
        self._missed_files: list[str] = []

    def _plan(self, order: _training.Order, place: int | None = None) -> Plan:
        order.identity["batches"] = collated.summarise(self._batches)
        order.identity["padding"] = self._batches.get(collated.PADDING, "")
        names = {run["name"] for run in self._mesh.command("runs")["runs"] if run.get("program")}
        return Plan(_calls[:place], dataclasses.asdict(order), self._batches, sorted(names - {order.name, None}))

    def prepare(self, order: _training.Order) -> None:
        """Completes the order of a new run."""
        self._code.prepare(order, self._plan(order))

    def go_on(self, run: Fields, order: _training.Order) -> None:
        """Gives the members this script, if it is the starter's. Call it before attaching to an existing run."""
        self._check_batches(run)
        if run["own"] and run["state"] != "done":
            self._code.go_on(run, self._plan(order, _places.get(run["run"])))

    def _check_batches(self, run: Fields) -> None:
        """Refuses a script that hasn't changed, and still numbers its words or labels differently than the run."""
        own, first = collated.summarise(self._batches), run["identity"].get("batches")
        padding = self._batches.get(collated.PADDING, "")
        pads_alike = run["identity"].get("padding", padding) == padding
        if own and first and own != first and pads_alike and self._code.is_first(run):
            raise Mismatch("this script's batches have other integers than those that the run began with, so the "
                           f"model doesn't fit them. {collated.ADVICE}. Then choose another name")

    def compare(self, channel: _training.Channel) -> None:
        """Compares this script with the run's, now and at each revision."""
        self._code.compare(channel.run)
        channel.revised = self._code.follow

    def enter(self, run: Fields) -> None:
        """Counts the call, and prints the members' reports from now on."""
        self._run = run["run"]
        if self._run not in _places:
            _places[self._run] = len(_calls)
            _calls.append(Call(run["name"], run["rules"]))
        self._call = _calls[_places[self._run]]
        revision = tag_revision(run["revision"]["code"]) if run.get("revision") else ""
        self._missed_files = watch(self._mesh, run["run"], revision if run["own"] else None)

    def check_members(self) -> None:
        """Raises Mismatch if a member lacks a file. It pauses the run, whose result would be wrong."""
        if not self._missed_files:
            return
        with contextlib.suppress(Error):  # The run may be done.
            self._mesh.command("runs_pause", run=self._run)
        raise Mismatch(f"{'; '.join(self._missed_files)}. It may have trained something else, so choose another name, "
                       f"or keep the trained steps with 'mycel runs resume {self._run[:8]}'")

    def finish(self) -> None:
        """Notes that the script has the run's result, which members then need on their way to a later run."""
        self._call.run = self._run
        _places.pop(self._run, None)
