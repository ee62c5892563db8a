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
    """Makes a `Collective` from pieces that are arranged as for `Link.exchange`."""
    if kind == Kind.BROADCAST and link.rank == root:
        return Collective(kind, sent, [(0, sent[0][1])], root=root)
    if kind == Kind.BROADCAST:
        return Collective(kind, [(0, received[root][1])], [received[root]], root=root)
    if kind == Kind.ALL_TO_ALL and len(sent) == 1:  # a gather
        to_each = [piece_of(None)] * link.size
        to_each[root] = sent[0]
        return Collective(kind, to_each, received)
    return Collective(kind, sent, received)


def _moved(link: Link, kind: Kind, root: int, sent: Sequence[Tensor], outputs: Sequence[Tensor | None]) -> bool:
    """Moves tensors through shared memory, or else by a collective. False: the link has declined both.

    `sent` has one tensor for all ranks, or one for each, contiguous and on the processor. `outputs` has a tensor for
    each rank, or None to take nothing from it.
    """
    places = list(outputs)  # The link writes there: to the output itself, or to a stand-in on the processor.
    views: list[memoryview | None] = [None] * len(outputs)
    for rank, place in enumerate(outputs):
        if place is None:
            continue
        if not memory.is_its_bytes(place):
            place = places[rank] = memory.room_for(place)
        views[rank] = bytes_of(place)
    if not link.exchange([*map(bytes_of, sent)], views):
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
    """Returns outputs that take only the root's tensor."""
    if not 0 <= root < link.size:
        raise ValueError(f"invalid root {root}: {link.size} ranks count from 0 to {link.size - 1}")
    outputs: list[Tensor | None] = [None] * link.size
    outputs[root] = output
    return outputs


def _row_of_bytes(flat: Tensor) -> Tensor:
    return flat.as_strided(flat.shape, (1,)).view(torch.uint8)  # A row of one element may have any stride.


def _unshared(link: Link, source: Tensor, outputs: Sequence[Tensor | None]) -> Tensor:
    """The flat source, or a copy of it if an output would overwrite it."""
    if len(outputs) != link.size:
        raise ValueError(f"the collective needs a tensor for each of {link.size} ranks, not {len(outputs)}")
    own = flattened(source)
    for rank, out in enumerate(outputs):
        if out is None or not memory.overlap(out, own):
            continue
        is_in_place = rank == link.rank and out.data_ptr() == own.data_ptr()
        if not is_in_place:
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
    """Fills each output with its rank's source. Large tensors move in slices."""
    flats = [flattened(out) for out in outputs]
    own = _row_of_bytes(_unshared(link, source, flats))
    rows = [_row_of_bytes(flat) for flat in flats]
    for part in agreed_slices(link, max(map(len, (own, *rows))), link.size):
        _gather(link, Kind.ALL_GATHER, 0, own[part], [row[part] for row in rows])
    for out, flat in zip(outputs, flats, strict=True):
        write_back(out, flat)


def all_gather_single(link: Link, output: Tensor, source: Tensor) -> None:
    """Gathers the ranks' sources into one output, which may have another type."""
    if output.dtype == source.dtype:
        flat = flattened(output)
    else:
        flat = source.new_empty(output.numel())
    all_gather(link, flat.view(link.size, source.numel()).unbind(), source)
    write_back(output, flat)


def broadcast(link: Link, tensor: Tensor, root: int) -> None:
    flat = flattened(tensor)
    row = _row_of_bytes(flat)
    is_root = link.rank == root
    for part in agreed_slices(link, len(row), 1):
        if is_root:
            _gather(link, Kind.BROADCAST, root, row[part], _only_at(link, root, None))
        else:
            _gather(link, Kind.BROADCAST, root, _NOTHING, _only_at(link, root, row[part]))
    if not is_root:
        write_back(tensor, flat)


def gather(link: Link, outputs: Sequence[Tensor], source: Tensor, root: int) -> None:
    """Gathers the ranks' sources at the root. Only that has outputs, which may have another type than the source."""
    places = list(outputs)
    for rank, out in enumerate(outputs):
        if out.dtype != source.dtype:
            places[rank] = source.new_empty(out.shape)
    taken: Sequence[Tensor | None] = places
    if link.rank != root:
        taken = _only_at(link, root, None)
    _gather(link, Kind.ALL_TO_ALL, root, _unshared(link, source, taken), taken)
    for out, place in zip(outputs, places, strict=True):
        if place is not out:
            untracked(out).copy_(place)


def gather_single(link: Link, output: Tensor, source: Tensor, root: int) -> None:
    """Gathers the ranks' sources into the root's one output."""
    if link.rank != root:
        gather(link, [], source, root)
        return
    flat = flattened(output)
    gather(link, flat.view(link.size, source.numel()).unbind(), source, root)
    write_back(output, flat)


def scatter(link: Link, output: Tensor, sources: Sequence[Tensor], root: int) -> None:
    """Gives each rank its one of the root's sources."""
    if link.rank == root:
        parts = [on_cpu(source) for source in sources]
    else:
        parts = [_NOTHING] * link.size
    if len(parts) != link.size:
        raise ValueError(f"scatter needs a tensor for each of {link.size} ranks, not {len(parts)}")
    for rank, part in enumerate(parts):
        if memory.overlap(part, output):
            parts[rank] = part.clone()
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
    parts = [on_cpu(source) for source in sources]
    for rank, part in enumerate(parts):
        if memory.storage_of(part) in written:
            parts[rank] = part.clone()
    if _moved(link, Kind.ALL_TO_ALL, 0, parts, outputs):
        return
    # Each rank gets all parts and their sizes, and cuts its own out.
    own = torch.cat([part.reshape(-1) for part in parts])
    sizes = torch.tensor([part.numel() for part in parts], dtype=torch.int64, device="cpu")
    head = link.all_gather(bytes_of(sizes))
    given = link.all_gather(bytes_of(own))
    for out, counts, data in zip(outputs, head, given, strict=True):
        borders = [0, *tensor_from(counts, sizes).cumsum(0).tolist()]
        begin = borders[link.rank] * own.element_size()
        end = borders[link.rank + 1] * own.element_size()
        untracked(out).copy_(tensor_from(memoryview(data)[begin:end], out))
