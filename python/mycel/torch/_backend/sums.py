"""Reductions of tensors over a link. Every rank gets the same bits whatever the order.

Sums and means of floats move only what they need. Everything else is an all-reduce, or a gather that is folded here. So
is any reduction that the link's `collective` declines.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import torch
from torch import Tensor
from torch.distributed import ReduceOp

from mycel.group import OPERATIONS, TYPES

from . import memory, versions
from .collective import Collective, Kind
from .link import KINDS
from .memory import agreed_slices, bytes_of, flattened, is_its_bytes, on_cpu, piece_of, write_back

if TYPE_CHECKING:
    from .link import Link
    from .streams import SideStreams

# Types that a group sums itself; the others are converted, or gathered and folded here.
_SUMMED = {torch.int32, torch.int64, torch.float16, torch.bfloat16, torch.float32, torch.float64}
_SMALL = {torch.bool, torch.uint8, torch.int8, torch.int16}
_OPS = {ReduceOp.SUM: "sum", ReduceOp.AVG: "mean", ReduceOp.MIN: "min", ReduceOp.MAX: "max"}
_FOLDS: dict[Any, Callable[[Tensor, Tensor], Tensor]] = {
    ReduceOp.PRODUCT: torch.mul,
    ReduceOp.BAND: torch.bitwise_and,
    ReduceOp.BOR: torch.bitwise_or,
    ReduceOp.BXOR: torch.bitwise_xor,
}
_FLOATS = {getattr(torch, name): TYPES[kind] for name, kind in KINDS.items() if "float" in name}


def _form_of(tensor: Tensor, op: ReduceOp) -> tuple[int, int] | None:
    """The type and op of a `Collective`; None if it takes no such reduction."""
    name = _OPS.get(getattr(op, "op", op))
    return (_FLOATS[tensor.dtype], OPERATIONS[name]) if tensor.dtype in _FLOATS and name in ("sum", "mean") else None


def _addends(tensors: Sequence[Tensor], op: ReduceOp) -> tuple[list[Tensor], ReduceOp]:
    """The tensors on the processor, times this rank's factor if `op` has one, and the op that is left."""
    if getattr(op, "op", op) != ReduceOp.PREMUL_SUM:
        return [on_cpu(tensor) for tensor in tensors], op
    factor = versions.factor_of(op)
    if isinstance(factor, Tensor):
        factor = factor.cpu()
    return [on_cpu(tensor) * factor for tensor in tensors], ReduceOp.SUM


def _total_of(link: Link, own: Tensor, op: ReduceOp) -> Tensor:
    """The reduction of all ranks' tensors, which may be written to `own`."""
    kind = op.op if hasattr(op, "op") else op
    if own.is_complex() and kind in (ReduceOp.SUM, ReduceOp.AVG):
        return torch.view_as_complex(_total_of(link, torch.view_as_real(own), op))
    if kind in _OPS and (own.dtype in _SUMMED or own.dtype in _SMALL and kind != ReduceOp.AVG):
        out = own.to(torch.int32) if own.dtype in _SMALL else own
        link.all_reduce(bytes_of(out), str(out.dtype).removeprefix("torch."), _OPS[kind])
        return out.to(own.dtype)
    given = [memory.tensor_from(data, own) for data in link.all_gather(bytes_of(own))]
    if kind not in _FOLDS:
        raise NotImplementedError(f"{kind} of {own.dtype} isn't supported by the mycel backend")
    total = given[0]
    for t in given[1:]:
        total = _FOLDS[kind](total, t)
    return total


def _assign(target: Tensor, source: Tensor) -> None:
    """PyTorch copies nothing onto itself."""
    memory.untracked(target).copy_(source)


def _slices_of(link: Link, flat: Tensor, op: ReduceOp, parts: int = 1) -> list[slice]:
    copies = link.size if getattr(op, "op", op) in _FOLDS else 1
    return agreed_slices(link, len(flat), flat.element_size() * parts * copies)


def _check_dense(tensor: Tensor) -> None:
    if tensor.is_sparse:
        raise NotImplementedError("the mycel backend takes sparse tensors only in all_reduce; call .to_dense() first")


class DirectSum:
    """An all-reduce as one collective, which may begin before its turn. A GPU's tensor gets a pinned copy for it."""

    def __init__(self, tensor: Tensor, op: ReduceOp, form: tuple[int, int]) -> None:
        self.tensor, self._op, self._form = tensor, op, form
        self.streams: SideStreams | None = None  # of its work, once that is queued
        self._own = tensor
        self._collective: Collective | None = None

    def prepare(self) -> Collective:
        if self._collective is None:
            if self.tensor.is_cuda:
                self._own = on_cpu(self.tensor)
            self._collective = Collective(Kind.ALL_REDUCE, [piece_of(self._own)], [piece_of(self._own)], self._form)
        return self._collective

    def prepare_early(self) -> Collective | None:
        """None: its GPU is still computing it, for which the running collective must not wait."""
        if self._collective is None and self.streams and self.tensor.is_cuda:
            if not self.streams.has_inputs():
                return None
            with self.streams.entered():
                self.streams.run(self.prepare)
        return self.prepare()

    def run(self, link: Link, find_following: Callable[[Tensor], list[Collective]]) -> None:
        if not link.collective(self.prepare(), find_following(self.tensor)):
            all_reduce(link, self._own, self._op)
        if self.tensor.is_cuda:
            _assign(self.tensor, self._own)


def direct_all_reduce(tensor: Tensor, op: ReduceOp) -> DirectSum | None:
    """None: the all-reduce can't be one collective."""
    form = _form_of(tensor, op)
    if not form or tensor.layout != torch.strided or not 0 < tensor.nbytes <= memory.SLICE_BYTES:
        return None
    if is_its_bytes(tensor) or (tensor.is_cuda and tensor.is_contiguous()):
        return DirectSum(tensor, op, form)
    return None


def all_reduce(link: Link, tensor: Tensor, op: ReduceOp) -> None:
    if tensor.is_sparse:
        _all_reduce_sparse(link, tensor, op)
        return
    flat = flattened(tensor)
    for part in _slices_of(link, flat, op):
        (own,), left = _addends([flat[part]], op)
        _assign(flat[part], _total_of(link, own, left))
    write_back(tensor, flat)


def _all_reduce_sparse(link: Link, tensor: Tensor, op: ReduceOp) -> None:
    """The ranks gather their indices, and then reduce the values at all of these as a dense tensor."""
    own = tensor.detach().cpu().coalesce()
    indices = own.indices().t().contiguous()  # a row for each value
    gathered = b"".join(link.all_gather(bytes_of(indices)))
    rows = len(gathered) // (own.sparse_dim() * indices.element_size())
    if not rows:
        return
    everyones = memory.tensor_from(gathered, indices.new_empty(rows, own.sparse_dim()))
    union, places = torch.cat([indices, everyones]).unique(dim=0, return_inverse=True)
    values = own.values().new_zeros(len(union), *own.values().shape[1:])
    values[places[:len(indices)]] = own.values()
    all_reduce(link, values, op)
    tensor.copy_(torch.sparse_coo_tensor(union.t(), values, own.shape, check_invariants=True, is_coalesced=True))


def reduce(link: Link, tensor: Tensor, op: ReduceOp, root: int) -> None:
    _check_dense(tensor)
    flat = flattened(tensor)
    _reduce_into(link, flat if link.rank == root else None, flat, op, root)
    if link.rank == root:
        write_back(tensor, flat)


def _reduce_into(link: Link, output: Tensor | None, source: Tensor, op: ReduceOp, root: int) -> None:
    for part in _slices_of(link, source, op):
        (own,), left = _addends([source[part]], op)
        form, total = _form_of(own, left), torch.empty_like(own)
        taken = (0, own.nbytes) if output is None else piece_of(total)
        if not form or not link.collective(Collective(Kind.REDUCE, [piece_of(own)], [taken], form, root)):
            total = _total_of(link, total.copy_(own), left)
        if output is not None:
            _assign(output[part], total)


def _scatter_slice(link: Link, output: Tensor, sources: Sequence[Tensor], op: ReduceOp) -> None:
    own, left = _addends(sources, op)
    form, sizes = _form_of(own[0], left), [len(part) for part in own]
    is_place = output.is_cpu and output.dtype == own[0].dtype
    total = output if is_place else torch.empty_like(own[link.rank], pin_memory=output.is_cuda)
    if not form or not link.collective(Collective(Kind.REDUCE_SCATTER, [*map(piece_of, own)], [piece_of(total)], form)):
        total = _total_of(link, torch.cat(own), left).split(sizes)[link.rank]
    _assign(output, total)


def reduce_scatter(link: Link, output: Tensor, sources: Sequence[Tensor], op: ReduceOp) -> None:
    """`output` gets the reduction of the ranks' sources for this one."""
    if len(sources) != link.size or sources[link.rank].numel() != output.numel():
        raise ValueError(f"reduce_scatter needs a part for each of {link.size} ranks, and an output of its part's size")
    parts, flat = [flattened(source) for source in sources], flattened(output)
    is_even = all(len(part) == len(flat) for part in parts)
    if any(memory.overlap(part, flat) and not (is_even and part.data_ptr() == flat.data_ptr()) for part in parts):
        flat = torch.empty_like(flat)
    if is_even or not link.is_uniform:
        for cut in _slices_of(link, parts[link.rank], op, link.size):
            _scatter_slice(link, flat[cut], [part[cut] for part in parts], op)
    else:
        for rank, part in enumerate(parts):
            _reduce_into(link, flat if rank == link.rank else None, part, op, rank)
    write_back(output, flat)
