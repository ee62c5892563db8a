"""The past of a run, as a script that was started by hand sees it: checkpoints, and the steps of `visit_every`."""

from __future__ import annotations

from typing import NoReturn

import torch
from torch.utils.hooks import RemovableHandle

from mycel._base._errors import NotFound
from mycel._mesh import Mesh
from mycel._scripts import _training

from .messages import say


class _SavingGuard:
    """A hook of `state_dict` that raises. It also raises when the whole model is pickled or copied with it."""

    def __init__(self, text: str) -> None:
        self._text = text

    def __call__(self, *_: object) -> NoReturn:
        raise NotFound(self._text)

    def __reduce__(self) -> NoReturn:
        self()


class Checkpoints:
    """The states that this machine's peer keeps of a run (llm/node/models/run_checkpoints.h).

    In place of a missing one, `model` has a later state. The script can't save that, since it might overwrite its best
    model. Only a latecomer to another member's unfinished run can, since it has never had those states."""

    def __init__(self, mesh: Mesh, channel: _training.Channel, model: torch.nn.Module) -> None:
        self._mesh, self._channel, self._model = mesh, channel, model
        self._guards: list[RemovableHandle] = []
        self._missing: set[int] = set()
        _training.keep_checkpoints(mesh, channel.run["run"])

    def read(self, step: int) -> memoryview | None:
        """The state after so many steps. None: it is missing, and saving the model raises until `allow_saving`."""
        run = self._channel.run
        size = len(self._channel.parameters) + len(self._channel.buffers)
        state = _training.read_checkpoint(self._mesh, run["run"], step, size)
        if state is not None:
            return state
        lack = f"this peer lacks the model of step {step}, so the script sees a later one there"
        if step not in self._missing:
            self._missing.add(step)
            say(run["name"], lack)
        if not run["own"] and run["state"] != "done":
            return None
        guard = _SavingGuard(f"{lack}, and can't save it. To train anew, choose another name. For the latest "
                             f"model, run: mycel model export {run['run'][:8]} --as safetensors -o DIR")
        self._guards += [module.register_state_dict_pre_hook(guard) for module in self._model.modules()
                         if not isinstance(module, torch.jit.ScriptModule)]
        return None

    def allow_saving(self) -> None:
        while self._guards:
            self._guards.pop().remove()


class Visits:
    """The steps that a script must get: the multiples of `every`, and the last one. With `every` 0 there are none."""

    def __init__(self, every: int, steps: int) -> None:
        self.multiples = range(0, steps, every) if every else range(0)
        self._due = dict.fromkeys([*self.multiples, steps - 1] if every else [])

    def find_missed(self, before: int) -> int | None:
        first = next(iter(self._due), before)
        return first if first < before else None

    def mark(self, step: int) -> None:
        self._due.pop(step, None)
