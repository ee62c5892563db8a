"""The state that the members of a DiLoCo group share, and its saved rounds in the store.

All members have the same bits after a round, since they get the same mean and the outer step rounds each operation by itself
(`mul_` and `add_`, never a fused form).
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import json
import struct
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor

import mycel
from mycel._base import _objects

_HEAD = struct.Struct("<8sQQ")
_MAGIC = b"mycelDL1"
PIECE = 1 << 17  # elements that stay in the processor's cache from one operation to the next

Description = dict[str, list[Any]]  # of a model, by the parameters' names: shape, and a hash if it is frozen, else ""


def pieces(*tensors: Tensor) -> Iterator[tuple[Tensor, ...]]:
    """Views of the same ranges of vectors of one length."""
    return zip(*(tensor.split(PIECE) for tensor in tensors), strict=True)


@dataclass(frozen=True, eq=False)
class State:
    """Parameters and outer momentum after `round` rounds; nothing changes it in place."""

    round: int
    parameters: Tensor
    momentum: Tensor

    @functools.cached_property
    def digest(self) -> int:
        h = hashlib.blake2b(digest_size=8)
        h.update(self.parameters.numpy())
        h.update(self.momentum.numpy())
        return int.from_bytes(h.digest(), "little")

    @functools.cached_property
    def checksum(self) -> int:
        """Tells states apart in a fifth of the digest's time."""
        return zlib.crc32(self.parameters.numpy()) << 32 | zlib.crc32(self.momentum.numpy())

    @property
    def size(self) -> int:
        """In bytes."""
        return 8 * len(self.parameters)

    def advanced(self, mean: Iterable[Tensor], lr: float, beta: float) -> State:
        """The next state: a step with Nesterov momentum over the pieces of the mean change."""
        after = State(self.round + 1, torch.empty_like(self.parameters), torch.empty_like(self.momentum))
        vectors = pieces(self.parameters, self.momentum, after.parameters, after.momentum)
        for change, (was, had, parameters, momentum) in zip(map(Tensor.float, mean), vectors, strict=True):
            torch.mul(had, beta, out=momentum).add_(change)
            torch.sub(was, momentum.mul(beta).add_(change).mul_(lr), out=parameters)
        return after

    def to_bytes(self) -> bytes:
        head = _HEAD.pack(_MAGIC, self.round, self.parameters.numel())
        return b"".join((head, self.parameters.numpy(), self.momentum.numpy()))

    @classmethod
    def from_bytes(cls, data: bytes | memoryview, count: int) -> State:
        view = memoryview(data)
        if len(view) < _HEAD.size:
            raise ValueError("invalid DiLoCo state")
        magic, rounds, stored = _HEAD.unpack_from(view)
        if magic != _MAGIC or len(view) != _HEAD.size + 8 * stored:
            raise ValueError("invalid DiLoCo state")
        if stored != count:
            raise ValueError(f"the group trains a model with {stored} parameters, and yours has {count}")
        numbers = torch.frombuffer(bytearray(view[_HEAD.size :]), dtype=torch.float32)
        return cls(rounds, numbers[:count], numbers[count:])


def check_model(own: Description, other: Description, whose: str, remedy: str) -> None:
    """Raises ValueError with the first difference between two models."""
    def refuse(difference: str) -> None:
        raise ValueError(f"{whose} has another model: {difference}; {remedy}")

    for name, (shape, frozen) in other.items():
        if name not in own:
            refuse(f"yours lacks the parameter '{name}'")
        elif own[name][0] != shape:
            refuse(f"'{name}' has the shape {tuple(shape)} there, and {tuple(own[name][0])} in yours")
        elif bool(own[name][1]) != bool(frozen):
            refuse(f"'{name}' is frozen {'there, but not in yours' if frozen else 'in yours, but not there'}")
        elif own[name][1] != frozen:
            refuse(f"the frozen weights '{name}' differ, so load the same base model")
    if extra := [name for name in own if name not in other]:
        refuse(f"only yours has the parameter '{extra[0]}'")
    if list(own) != list(other):
        refuse("the parameters have another order")


class SavedRounds:
    """Objects called torch-GROUP-ROUND. Beside each, torch-GROUP-ROUND.model describes its model, unless release 1.0 saved it."""

    def __init__(self, mesh: mycel.Mesh, group: str, model: Description) -> None:
        self._mesh, self._lead, self._model = mesh, f"torch-{group}-", model

    def latest(self) -> tuple[int, str, str] | None:
        """Round, object and name."""
        return max(self._listed(), default=None)

    def load(self, found: str, name: str, count: int) -> State:
        for one in _objects.named(self._mesh, f"{name}.model"):
            if one.name == f"{name}.model" and (said := json.loads(bytes(self._mesh.get(one.object))))["state"] == found:
                check_model(self._model, said["model"], f"the saved round {name}", "take another name for the group")
        return State.from_bytes(self._mesh.get(found), count)

    def save(self, state: State, copies: int, leased: set[int]) -> str:
        """Returns the state's object. Of this member's older ones the last stays, and the `leased` rounds: somebody may be fetching them."""
        name = f"{self._lead}{state.round}"
        found = self._mesh.put(name, state.to_bytes(), copies)
        self._mesh.put(f"{name}.model", json.dumps({"state": found, "model": self._model}).encode(), copies)
        own = _objects.own_names(self._mesh, self._lead)
        for old in list(dict.fromkeys(one for _, _, one in self._listed() if one in own))[:-2]:
            if int(old.removeprefix(self._lead)) in leased:
                continue
            for one in (old, f"{old}.model"):
                with contextlib.suppress(mycel.Error):  # another thread was faster
                    self._mesh.command("store_rm", object=one)
        return found

    def _listed(self) -> list[tuple[int, str, str]]:
        return sorted((int(number), one.object, one.name) for one in _objects.named(self._mesh, self._lead)
                      if (number := one.name.removeprefix(self._lead)).isdecimal())
