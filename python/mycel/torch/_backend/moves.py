"""Collectives that add nothing, over a link.

They copy through shared memory if all ranks are on one host, and else move only the bytes that they need. If the link
declines both ways, they gather everybody's bytes and pick from them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import torch
from torch import Tensor

import mycel

from . import memory
from .collective import Collective, Kind, Piece
from .memory import agreed_slices, bytes_of, flattened, on_cpu, piece_of, tensor_from, untracked, write_back

if TYPE_CHECKING:
    from .link import Link

_NOTHING = torch.empty(0, device="cpu")


def _collective_for(link: Link, kind: Kind, root: int, sent: list[Piece], received: list[Piece]) -> Collective:
    if kind == Kind.BROADCAST and link.rank == root:
        return Collective(kind, sent, [(0, sent[0][1])], root=root)
    if kind == Kind.BROADCAST:
        return Collective(kind, [(0, received[root][1])], [received[root]], root=root)
    if kind == Kind.ALL_TO_ALL and len(sent) == 1:  # a gather
        sent = [sent[0] if rank == root else piece_of(None) for rank in range(link.size)]
    return Collective(kind, sent, received)


def _moved(link: Link, kind: Kind, root: int, sent: Sequence[Tensor], outputs: Sequence[Tensor | None]) -> bool:
    """As `Link.exchange`; `sent` is on the processor, and contiguous."""
    places = [out if out is None or memory.is_its_bytes(out) else memory.room_for(out) for out in outputs]
    if not link.exchange([*map(bytes_of, sent)], [None if place is None else bytes_of(place) for place in places]):
        collective = _collective_for(link, kind, root, [*map(piece_of, sent)], [*map(piece_of, places)])
        try:
            if not link.collective(collective):
                return False
        except mycel.Mismatch as error:
            raise ValueError(str(error)) from None
    for out, place in zip(outputs, places, strict=True):
        if out is not None and place is not None and place is not out:
            untracked(out).copy_(place)
    return True


def _only_at(link: Link, root: int, output: Tensor | None) -> list[Tensor | None]:
    if not 0 <= root < link.size:
        raise ValueError(f"invalid root {root}: {link.size} ranks count from 0 to {link.size - 1}")
    return [output if rank == root else None for rank in range(link.size)]


def _row_of_bytes(flat: Tensor) -> Tensor:
    return flat.as_strided(flat.shape, (1,)).view(torch.uint8)  # A row of one element may have any stride.


def _unshared(link: Link, source: Tensor, outputs: Sequence[Tensor | None]) -> Tensor:
    """The flat source, or a copy of it if an output would overwrite it."""
    if len(outputs) != link.size:
        raise ValueError(f"the collective needs a tensor for each of {link.size} ranks, not {len(outputs)}")
    own = flattened(source)
    for rank, out in enumerate(outputs):
        if out is not None and memory.overlap(out, own) and (rank != link.rank or out.data_ptr() != own.data_ptr()):
            return own.clone()
    return own


def _gather(link: Link, kind: Kind, root: int, source: Tensor, outputs: Sequence[Tensor | None]) -> None:
    """Each output gets its rank's source; None takes nothing."""
    own = on_cpu(source)
    if not _moved(link, kind, root, [own], outputs):
        for out, data in zip(outputs, link.all_gather(bytes_of(own)), strict=True):
            if out is not None:
                untracked(out).copy_(tensor_from(data, out))


def all_gather(link: Link, outputs: Sequence[Tensor], source: Tensor) -> None:
    flats = [flattened(out) for out in outputs]
    own, rows = _row_of_bytes(_unshared(link, source, flats)), [_row_of_bytes(flat) for flat in flats]
    for part in agreed_slices(link, max(map(len, (own, *rows))), link.size):
        _gather(link, Kind.ALL_GATHER, 0, own[part], [row[part] for row in rows])
    for out, flat in zip(outputs, flats, strict=True):
        write_back(out, flat)


def all_gather_single(link: Link, output: Tensor, source: Tensor) -> None:
    """The output may have another type than the source."""
    flat = flattened(output) if output.dtype == source.dtype else source.new_empty(output.numel())
    all_gather(link, flat.view(link.size, source.numel()).unbind(), source)
    write_back(output, flat)


def broadcast(link: Link, tensor: Tensor, root: int) -> None:
    flat = flattened(tensor)
    row, gives = _row_of_bytes(flat), link.rank == root
    for part in agreed_slices(link, len(row), 1):
        given, taken = (row[part], None) if gives else (_NOTHING, row[part])
        _gather(link, Kind.BROADCAST, root, given, _only_at(link, root, taken))
    if not gives:
        write_back(tensor, flat)


def gather(link: Link, outputs: Sequence[Tensor], source: Tensor, root: int) -> None:
    """Only the root has outputs, which may have another type than the source."""
    places = [out if out.dtype == source.dtype else source.new_empty(out.shape) for out in outputs]
    taken: Sequence[Tensor | None] = places if link.rank == root else _only_at(link, root, None)
    _gather(link, Kind.ALL_TO_ALL, root, _unshared(link, source, taken), taken)
    for out, place in zip(outputs, places, strict=True):
        if place is not out:
            untracked(out).copy_(place)


def gather_single(link: Link, output: Tensor, source: Tensor, root: int) -> None:
    """Only the root's output counts."""
    if link.rank != root:
        gather(link, [], source, root)
        return
    flat = flattened(output)
    gather(link, flat.view(link.size, source.numel()).unbind(), source, root)
    write_back(output, flat)


def scatter(link: Link, output: Tensor, sources: Sequence[Tensor], root: int) -> None:
    """Only the root has sources."""
    parts = [on_cpu(t) for t in sources] if link.rank == root else [_NOTHING] * link.size
    if len(parts) != link.size:
        raise ValueError(f"scatter needs a tensor for each of {link.size} ranks, not {len(parts)}")
    parts = [part.clone() if memory.overlap(part, output) else part for part in parts]
    if _moved(link, Kind.ALL_TO_ALL, root, parts, _only_at(link, root, output)):
        return
    own = torch.cat([t.reshape(-1) for t in parts])
    given, each = link.all_gather(bytes_of(own))[root], output.nbytes
    untracked(output).copy_(tensor_from(memoryview(given)[link.rank * each : (link.rank + 1) * each], output))


def all_to_all(link: Link, outputs: Sequence[Tensor], sources: Sequence[Tensor]) -> None:
    """Each output gets its rank's source for this one."""
    if len(outputs) != link.size or len(sources) != link.size:
        found = f"{len(sources)} and {len(outputs)}"
        raise ValueError(f"all_to_all needs a part for each of {link.size} ranks, not {found}")
    written = set(map(memory.storage_of, outputs))
    parts = [part.clone() if memory.storage_of(part) in written else part for part in map(on_cpu, sources)]
    if _moved(link, Kind.ALL_TO_ALL, 0, parts, outputs):
        return
    own = torch.cat([part.reshape(-1) for part in parts])
    sizes = torch.tensor([part.numel() for part in parts], dtype=torch.int64, device="cpu")
    head = link.all_gather(bytes_of(sizes))
    given = link.all_gather(bytes_of(own))
    for out, counts, data in zip(outputs, head, given, strict=True):
        borders = tensor_from(counts, sizes).cumsum(0).tolist()
        begin = borders[link.rank - 1] if link.rank else 0
        width = own.element_size()
        untracked(out).copy_(tensor_from(memoryview(data)[begin * width : borders[link.rank] * width], out))
