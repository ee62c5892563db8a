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
    if tensor.dtype not in _FLOATS or name not in ("sum", "mean"):
        return None
    return _FLOATS[tensor.dtype], OPERATIONS[name]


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
    kind = getattr(op, "op", op)  # `op` is a kind such as ReduceOp.SUM, or an object that holds one.
    if own.is_complex() and kind in (ReduceOp.SUM, ReduceOp.AVG):
        return torch.view_as_complex(_total_of(link, torch.view_as_real(own), op))
    is_widened = own.dtype in _SMALL and kind != ReduceOp.AVG
    if kind in _OPS and (own.dtype in _SUMMED or is_widened):
        out = own.to(torch.int32) if is_widened else own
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
    """Writes a result to its tensor. That costs nothing if both are the same memory."""
    memory.untracked(target).copy_(source)


def _slices_of(link: Link, flat: Tensor, op: ReduceOp, parts: int = 1) -> list[slice]:
    """Cuts a reduction into slices of bounded memory. A slice is taken from `parts` such tensors at once."""
    width = flat.element_size() * parts
    if getattr(op, "op", op) in _FOLDS:  # A fold holds a copy from each rank.
        width *= link.size
    return agreed_slices(link, len(flat), width)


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
        """Returns the collective. The first call makes it, and copies a GPU's tensor to the processor."""
        if self._collective is None:
            if self.tensor.is_cuda:
                self._own = on_cpu(self.tensor)
            self._collective = Collective(Kind.ALL_REDUCE, [piece_of(self._own)], [piece_of(self._own)], self._form)
        return self._collective

    def prepare_early(self) -> Collective | None:
        """Prepares it before its turn. None: its GPU is still computing, and the running collective mustn't wait."""
        if self._collective is None and self.streams and self.tensor.is_cuda:
            if not self.streams.has_inputs():
                return None
            with self.streams.entered():
                self.streams.run(self.prepare)
        return self.prepare()

    def run(self, link: Link, find_following: Callable[[Tensor], list[Collective]]) -> None:
        """Runs the sum in its turn, and begins those that `find_following` returns."""
        if not link.collective(self.prepare(), find_following(self.tensor)):
            all_reduce(link, self._own, self._op)
        if self.tensor.is_cuda:
            _assign(self.tensor, self._own)


def direct_all_reduce(tensor: Tensor, op: ReduceOp) -> DirectSum | None:
    """Returns the all-reduce as one collective, or None if the op or the tensor's type, size or layout forbids it."""
    form = _form_of(tensor, op)
    if not form or tensor.layout != torch.strided or not 0 < tensor.nbytes <= memory.SLICE_BYTES:
        return None
    if is_its_bytes(tensor) or (tensor.is_cuda and tensor.is_contiguous()):
        return DirectSum(tensor, op, form)
    return None


def all_reduce(link: Link, tensor: Tensor, op: ReduceOp) -> None:
    """Reduces any tensor in place, slice by slice."""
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
    _reduce_into(link, flat, flat, op, root)
    if link.rank == root:
        write_back(tensor, flat)


def _reduce_into(link: Link, output: Tensor, source: Tensor, op: ReduceOp, root: int) -> None:
    """Reduces the ranks' flat sources into the root's output. The other ranks' outputs stay as they are."""
    is_root = link.rank == root
    for part in _slices_of(link, source, op):
        (own,), left = _addends([source[part]], op)
        form, total = _form_of(own, left), torch.empty_like(own)
        taken = piece_of(total) if is_root else (0, own.nbytes)
        if not form or not link.collective(Collective(Kind.REDUCE, [piece_of(own)], [taken], form, root)):
            total = _total_of(link, total.copy_(own), left)
        if is_root:
            _assign(output[part], total)


def _scatter_slice(link: Link, output: Tensor, sources: Sequence[Tensor], op: ReduceOp) -> None:
    """Runs one slice of a reduce-scatter. If the link declines it, an all-reduce of all parts takes its place."""
    own, left = _addends(sources, op)
    form, sizes = _form_of(own[0], left), [len(part) for part in own]
    if output.is_cpu and output.dtype == own[0].dtype:
        total = output
    else:
        total = torch.empty_like(own[link.rank], pin_memory=output.is_cuda)
    if not form or not link.collective(Collective(Kind.REDUCE_SCATTER, [*map(piece_of, own)], [piece_of(total)], form)):
        total = _total_of(link, torch.cat(own), left).split(sizes)[link.rank]
    _assign(output, total)


def reduce_scatter(link: Link, output: Tensor, sources: Sequence[Tensor], op: ReduceOp) -> None:
    """`output` gets the reduction of the ranks' sources for this one."""
    if len(sources) != link.size or sources[link.rank].numel() != output.numel():
        raise ValueError(f"reduce_scatter needs a part for each of {link.size} ranks, and an output of its part's size")
    parts, flat = [flattened(source) for source in sources], flattened(output)
    is_even = all(len(part) == len(flat) for part in parts)
    for part in parts:
        if memory.overlap(part, flat):
            is_in_place = is_even and part.data_ptr() == flat.data_ptr()
            if not is_in_place:  # The result would overwrite addends that are still needed.
                flat = torch.empty_like(flat)
                break
    if is_even:
        for cut in _slices_of(link, parts[link.rank], op, link.size):
            _scatter_slice(link, flat[cut], [part[cut] for part in parts], op)
    else:
        for rank, part in enumerate(parts):
            _reduce_into(link, flat, part, op, rank)
    write_back(output, flat)
