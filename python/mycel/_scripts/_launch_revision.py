"""The code of a script that was started by hand, compared with its run's (node/runs/script_revision.h).

    the run is        and this script differs from it
    done              Mismatch
    this peer's       a revision: members stop, and under the new rules they start this script
    another member's  Mismatch if it has what a revision replaced, and otherwise a warning
"""
from __future__ import annotations

import contextlib
import functools
import json
import os
import pathlib
import re
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from mycel._base._errors import Error, Mismatch, NotFound
from mycel._scripts import _launch, _launch_modules, _launch_secrets, _launch_store, _launch_variables, _training
from mycel._scripts._launch_calls import Plan
from mycel._scripts._launch_code import Fingerprint, argument_items, digest
from mycel._scripts._launch_member import COMMAND, TREE

if TYPE_CHECKING:
    from mycel._mesh import Mesh

Fields = Mapping[str, Any]  # a run or a revision, as in docs/reference/json.md
_MAX_READ = 1 << 20  # bytes of a sent file


def _sample(path: pathlib.Path) -> bytes:
    """A larger file holds rows or weights, which the run's identity covers."""
    with contextlib.suppress(OSError), path.open("rb") as file:
        return str(path.stat().st_size).encode() + file.read(_MAX_READ)
    return b""


@functools.cache
def _list_code() -> list[pathlib.Path]:
    """The script, and the files of its own modules. Later imports don't count, since fetching a run may skip them."""
    if not (script := _launch_modules.script()):
        return []
    modules = (path for tops in _launch_modules.own().values() for path in _launch._module_files(tops))
    return list(dict.fromkeys([_launch._absolute(script), *modules]))


def _read_sent(mesh: Mesh, launch: str) -> str:
    """The fingerprint of a run of 1.5, which has only its sent files. Empty: they aren't stored any more."""
    with contextlib.suppress(Error):
        files = _launch_store.get_first_folder(mesh, launch)
        command = json.loads(files[COMMAND])
        sources = [name for name in files if name.startswith(f"{TREE}/") and name.endswith(".py")]
        code = [(name, files[name]) for name in dict.fromkeys([TREE + command["script"], *sources])]
        arguments = argument_items(_launch_secrets.withhold(command["arguments"]))
        return str(Fingerprint({"code": code, "arguments": arguments}))
    return ""


def tag_revision(code: str) -> str:
    """The short name of a revision with this fingerprint. It has no slash."""
    return digest([code.encode()])


class Code:
    """This script with the paths of its `send`. `say` prints a notice about its run."""

    def __init__(self, mesh: Mesh, send: list[str], say: Callable[[str], None]) -> None:
        self._mesh, self._send, self._say = mesh, send, say
        self._known = ""  # the run's fingerprint, as last compared
        self._own: Fingerprint | None = None  # None: it is no script file
        self._named: _launch.Groups = {}
        if paths := _list_code():
            sources = [path for path in paths if path.suffix == ".py" or path == paths[0]]
            files = {name: path for name in send if (path := _launch._absolute(name)).is_file()}
            self._own = Fingerprint({"code": [(path.name, _launch.read_source(path)) for path in sources],
                                     "arguments": argument_items(_launch_secrets.withhold(_launch._first_arguments())),
                                     "sent files": [(name, _sample(path)) for name, path in files.items()]})

    def _describe(self, plan: Plan, send: list[str]) -> str:
        """The fingerprint, and a hash of all else that members get from the starter."""
        assert self._own
        self._named = _launch._named_paths(send)
        files = [path for path in _list_code()[1:] if path.suffix != ".py"]
        files += [path for paths in self._named.values() for path in paths if not path.is_dir()]
        words = {word for _, source in self._own.parts["code"] for word in re.findall(rb"""["'](\w+)["']""", source)}
        unsent = sorted(name for name in _launch_variables.name_unsent() if os.fsencode(name) in words)
        integers = plan.order["identity"]["batches"]
        facts = [unsent, _launch_variables.list_sent(), integers, [call.run for call in plan.earlier]]
        return f"{self._own} {digest([json.dumps(facts).encode(), digest(map(_sample, files)).encode()])}"

    def prepare(self, order: _training.Order, plan: Plan) -> None:
        """Gives a new run's order its fingerprint and its stored script."""
        if self._own:
            order.identity["code"] = self._describe(plan, self._send)
        order.launch = _launch.prepare(self._mesh, self._send, plan, self._named)

    def go_on(self, run: Fields, plan: Plan) -> None:
        """Revises this peer's unfinished run if members have another script than this one."""
        first = run["identity"].get("code") or (run["launch"] and _read_sent(self._mesh, run["launch"]))
        if not self._own or not first:
            return
        latest = run["revision"]["code"] if run.get("revision") else first
        code = self._describe(plan, [name for name in self._send if _launch._absolute(name).exists()])
        changes = self._own.describe_changes(latest)
        restarts = run["rules"] != _training.OLD_RULES
        if not changes and (code == latest or "code" not in run["identity"]):
            return
        if not changes and not restarts:
            raise Mismatch("the sent files, variables or batches have changed, and the members of a run of mycel 1.5 "
                           "keep the old ones: undo the change, or choose another name")
        launch = None if self._own.describe_changes(first) else run["launch"]
        if restarts:
            launch = _launch.prepare(self._mesh, self._send, plan, self._named, tag_revision(code))
        step = (_training.find(self._mesh, run["name"]) or run)["step"]  # Storing the files takes long.
        try:
            self._mesh.command("script_revise", run=run["run"], code=code, step=step, launch=launch)
        except NotFound:
            return  # The run has just ended, so `compare` raises.
        self._say(f"goes on with {changes or 'other sent files, variables or batches'}, so members "
                  f"{'start again with these' if launch else 'with the old ones stop'}. The first {step:,} of "
                  f"{run['steps']:,} steps stay as they were trained; to train anew, choose another name")

    def is_first(self, run: Fields) -> bool:
        """Tests whether the run began with this script, as far as that can be told."""
        return not self._own or not self._own.describe_changes(str(run["identity"].get("code", "")))

    def compare(self, run: Fields) -> None:
        """Warns of a difference from the run that this script fetches or joins, or raises Mismatch."""
        revision = run.get("revision")
        self._known = str(run["identity"].get("code", ""))
        latest = revision["code"] if revision else self._known
        if run["state"] != "done":
            self.follow(latest)
        elif self._own and (changes := self._own.describe_changes(latest)):
            raise Mismatch(f"the run '{run['name']}' is done, and this script has {changes} than the one that trained "
                           "it. To train anew, choose another name. For the old result, undo the change, or run: "
                           f"mycel model export {run['run'][:8]} --as safetensors -o DIR")
        elif revision:
            self._say(f"the run's first {revision['step']:,} steps had other code, arguments or files")

    def follow(self, latest: str) -> None:
        """Takes the fingerprint with which the run goes on."""
        known, self._known = self._known, latest
        if not self._own:
            if latest:
                self._say("warning: this program is no script file, so its code isn't compared with the starter's")
            if latest != known:
                self._say("warning: the starter has changed its script since the run began")
        elif self._own.is_outdated(known, latest):
            raise Mismatch(f"this script stays out: the starter goes on with a changed script, and this one has "
                           f"{self._own.describe_changes(latest)}. Take the starter's, and run it again")
        elif changes := self._own.describe_changes(latest):
            self._say(f"warning: this script has {changes} than the starter's; both must train the same")
