"""Tensors as bytes in the processor's memory, which is all that a link moves."""

from __future__ import annotations

import ctypes
from array import array
from typing import TYPE_CHECKING

import torch
from torch import Tensor

import mycel

if TYPE_CHECKING:
    from .collective import Piece
    from .link import Link

SLICE_BYTES = 64 << 20  # of a tensor that are copied or converted at a time


def bytes_of(tensor: Tensor) -> memoryview:
    """The memory of a contiguous tensor on the processor; it lives as long as the tensor."""
    size = tensor.numel() * tensor.element_size()
    if not size:
        return memoryview(b"")
    return memoryview((ctypes.c_char * size).from_address(tensor.data_ptr())).cast("B")


def piece_of(tensor: Tensor | None) -> Piece:
    """The memory of a contiguous tensor on the processor, as an address and a size."""
    if tensor is None:
        return 0, 0
    return tensor.data_ptr() or 1, tensor.nbytes  # An empty tensor needs any address but 0.


def room_for(tensor: Tensor) -> Tensor:
    """An empty tensor like this one on the processor; for a GPU's, in pinned memory."""
    return torch.empty(tensor.shape, dtype=tensor.dtype, device="cpu", pin_memory=tensor.is_cuda)


def untracked(tensor: Tensor) -> Tensor:
    """An alias to write a result to. As with Gloo and NCCL, autograd doesn't count that write, for which `data` is
    needed. Only a detached tensor of inference mode may be written outside of it."""
    return tensor.data.detach()


def flattened(tensor: Tensor) -> Tensor:
    """The elements in one contiguous row on their device: a view if possible, else a copy for `write_back`."""
    return untracked(tensor).resolve_conj().resolve_neg().contiguous().view(-1)


def write_back(tensor: Tensor, flat: Tensor) -> None:
    """Copies the result of `flattened` into its tensor, unless it is a view of that."""
    if flat.data_ptr() != tensor.data_ptr():
        untracked(tensor).copy_(flat.view(tensor.shape))


def on_cpu(tensor: Tensor) -> Tensor:
    """Returns the values as a contiguous tensor on the processor, which shares the memory if it can."""
    if tensor.is_cuda:
        return room_for(tensor).copy_(tensor.detach())
    return tensor.detach().cpu().resolve_conj().resolve_neg().contiguous()


def is_its_bytes(tensor: Tensor) -> bool:
    """Tells whether a link can read and write the tensor's values right in its memory."""
    return tensor.device.type == "cpu" and tensor.is_contiguous() and not tensor.is_conj() and not tensor.is_neg()


def overlap(a: Tensor, b: Tensor) -> bool:
    """Tells whether two contiguous tensors share any memory."""
    return bool(a.data_ptr() < b.data_ptr() + b.nbytes and b.data_ptr() < a.data_ptr() + a.nbytes)


def storage_of(tensor: Tensor) -> int:
    return int(tensor.untyped_storage().data_ptr())


def tensor_from(data: bytes | memoryview, like: Tensor) -> Tensor:
    """Copies bytes into a new tensor on the processor, with the shape and type of `like`."""
    out = torch.empty(like.shape, dtype=like.dtype, device="cpu")
    view = bytes_of(out)
    if len(data) != len(view):
        raise ValueError(f"another rank gave {len(data)} bytes where this one expects {len(view)}")
    if len(view):
        view[:] = data
    return out


def agreed_slices(link: Link, count: int, width: int) -> list[slice]:
    """Cuts `count` elements, each of which stands for `width` bytes, into the slices of one collective each."""
    step = SLICE_BYTES // width
    if count <= step:
        return [slice(None)]
    extremes = array("q", (count, -count))  # The slices alone would match those of a longer tensor.
    link.all_reduce(memoryview(extremes).cast("B"), "int64", "max")
    if extremes[0] != -extremes[1]:
        raise mycel.Mismatch(f"operation mismatch: the ranks' tensors have sizes from {-extremes[1]} to {extremes[0]}")
    return [slice(at, at + step) for at in range(0, count, step)]
