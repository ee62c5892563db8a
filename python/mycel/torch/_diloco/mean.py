"""The mean of the members' changes, in 16 or in 4 bits, with error feedback. Either takes one operation of the group.

16 bits are a sum of f16. 4 bits are gathered, since every member has scales of its own, and each member adds the
parts up in the order of the ranks. A part is

    u64 checksum of the sender's state    8 random bytes    a bf16 scale for each block of 64    a byte for each two numbers

A number is (its 4 bits - 8) * scale. Byte k of a block has the numbers k (low bits) and k + 32. All get the same mean on any
processor: fp32 holds these products exactly, so fusing them with the sum changes nothing.

A program that catches up would have to fetch all parts of each round, which is more than any member receives. So while
one does, the members round the mean to a single part, and add that error to their remainders. The first half of a
part's random bytes is its sender's `Rounding`. The mean is rounded if all parts allow that, and one wants it.
"""

from __future__ import annotations

import contextlib
import enum
import secrets
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

import torch
from torch import Tensor

import mycel
from mycel._base import _refusals
from mycel.group import Group

from .state import PIECE, State, pieces

LARGEST = 65504.0  # of f16; a larger change counts as diverged
_BLOCK, _HEAD = 64, 16
_BLOCK_BYTES = 2 + _BLOCK // 2


class Rounding(enum.Enum):
    """A member's vote on rounding a mean of 4 bits. Other bytes refuse it."""

    ALLOWED = b"able"
    WANTED = b"want"


@dataclass(frozen=True)
class Mean:
    """The mean of `counted` changes, piece by piece. `in_time`: yours is among them. `parts`, joined, are its bytes for read_mean."""

    pieces: Iterable[Tensor] = ()
    counted: int = 0
    in_time: bool = False
    parts: Sequence[bytearray | memoryview] = ()


def take_mean(group: Group, bits: int, state: State, change: Tensor | None, remainder: Tensor,
              rounding: Rounding = Rounding.ALLOWED) -> Mean:
    """Gives change + remainder, or nothing for None. If that counts, `remainder` becomes its rounding error. Raises Mismatch if the
    givers' states differ."""
    if bits == 4:
        return _gathered(group, state, change, remainder, rounding)
    return _summed(group, state, change, remainder)


def skip_mean(group: Group, bits: int, state: State) -> None:
    """Passes an operation whose result the state holds already."""
    with contextlib.suppress(mycel.Mismatch):
        take_mean(group, bits, state, None, torch.empty(0))


def read_mean(data: bytearray, bits: int, count: int) -> Iterable[Tensor]:
    """The pieces of a mean of `count` numbers that another member took. Raises ValueError for an impossible size."""
    size = _part_size(count)
    if bits == 4 and data and len(data) % size == 0:
        return _decode([data[at : at + size] for at in range(0, len(data), size)], count)
    if bits == 16 and len(data) == 2 * count:
        return tuple(torch.frombuffer(data, dtype=torch.float16).split(PIECE))
    raise ValueError("invalid DiLoCo mean")


def _part_size(count: int) -> int:
    return _HEAD + -(-count // _BLOCK) * _BLOCK_BYTES


def _summed(group: Group, state: State, change: Tensor | None, remainder: Tensor) -> Mean:
    mean = torch.zeros_like(state.parameters, dtype=torch.float16)
    for sent, own, rest in () if change is None else pieces(mean, change, remainder):
        sent.copy_(own.add(rest).clamp_(-LARGEST, LARGEST))
    try:
        result = group.all_reduce(mean.numpy(), "f16", "mean", label=state.digest, gives=change is not None)
    except mycel.NotFinite:  # another member's numbers
        return Mean()
    except mycel.UsageError as error:
        if not _refusals.has(error, _refusals.NO_VECTOR):
            raise
        return Mean()
    if change is None or not result.in_time:
        return Mean(mean.split(PIECE), result.counted, False, [mean.numpy().data])
    for own, rest in pieces(change, remainder):
        rest.add_(own).sub_(rest.clamp(-LARGEST, LARGEST).half())
    return Mean(mean.split(PIECE), result.counted, True, [mean.numpy().data])


def _gathered(group: Group, state: State, change: Tensor | None, remainder: Tensor, rounding: Rounding) -> Mean:
    count, head = len(state.parameters), state.checksum.to_bytes(8, "little") + rounding.value + secrets.token_bytes(4)
    size = _part_size(count)
    own = bytearray()
    if change is not None:
        own = _encode(bytearray(head.ljust(size, b"\0")), (given + rest for given, rest in pieces(change, remainder)))
    parts = [bytearray(part) for part in group.all_gather(own) if part]
    if any(part[:8] != head[:8] or len(part) != size for part in parts):
        raise mycel.Mismatch("the programs of the group have different parameters")
    parts = [part for part in parts if all(scales.isfinite().all() for scales, _ in _fields(part))]
    votes = {bytes(part[8:12]) for part in parts}
    is_rounded = len(parts) > 1 and votes - {Rounding.ALLOWED.value} == {Rounding.WANTED.value}
    applied = [_encode(bytearray(size), _decode(parts, count))] if is_rounded else parts
    if change is None or not any(part.startswith(head) for part in parts):
        return Mean(_decode(applied, count), len(parts), False, applied)
    for (given, rest), sent in zip(pieces(change, remainder), _decode([own], count), strict=True):
        rest.add_(given).sub_(sent)
    if is_rounded:
        for (rest,), mean, kept in zip(pieces(remainder), _decode(parts, count), _decode(applied, count), strict=True):
            rest.add_(mean).sub_(kept)
    return Mean(_decode(applied, count), len(parts), True, applied)


def _fields(part: bytearray) -> Iterator[tuple[Tensor, Tensor]]:
    """For each piece, views of the scales and the codes, with a row for each block."""
    blocks = (len(part) - _HEAD) // _BLOCK_BYTES
    scales = torch.frombuffer(part, dtype=torch.bfloat16, offset=_HEAD, count=blocks).view(-1, 1)
    codes = torch.frombuffer(part, dtype=torch.uint8, offset=_HEAD + 2 * blocks).view(-1, _BLOCK // 2)
    return zip(scales.split(PIECE // _BLOCK), codes.split(PIECE // _BLOCK), strict=True)


def _encode(part: bytearray, numbers: Iterable[Tensor]) -> bytearray:
    """Writes the same bytes on any processor. No divisor is a scalar, which PyTorch may replace by its reciprocal."""
    for given, (scales, codes) in zip(numbers, _fields(part), strict=True):
        rows = torch.nn.functional.pad(given, (0, -len(given) % _BLOCK)).view(-1, _BLOCK)
        scales.copy_(rows.abs().amax(1, keepdim=True).div_(rows.new_full(scales.shape, 7)))
        levels = rows.div_(scales.float().clamp_(min=1e-37)).round_().clamp_(-7, 7)
        codes.copy_(torch.add(levels[:, : _BLOCK // 2], levels[:, _BLOCK // 2 :], alpha=16).add_(8 + 16 * 8).int())
    return part


def _decode(parts: list[bytearray], count: int) -> Iterator[Tensor]:
    """The parts' mean."""
    for number, fields in enumerate(zip(*map(_fields, parts), strict=True)):
        rows = torch.zeros(len(fields[0][0]), _BLOCK, dtype=torch.float32, device="cpu")
        for scales, codes in fields:
            rows.addcmul_(torch.cat((codes & 15, codes >> 4), 1).float().sub_(8), scales.float())
        yield rows.mul_(1 / len(parts)).view(-1)[: count - number * PIECE]
