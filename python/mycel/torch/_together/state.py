"""A model as the state of a run: trainable parameters and small buffers travel, and all other tensors must stay as they are.

Tensors are written in place, so fused optimizers, compiled graphs and tied weights keep their addresses. Every copy between a GPU and
the shared bytes blocks, on the current stream of that tensor's device, so the peer never sees a copy in progress.
"""

from __future__ import annotations

import dataclasses
import hashlib
import math
import sys
from collections.abc import Iterator
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor

from mycel._base._errors import UsageError
from mycel._scripts._training import TENSORS_MOST

from .messages import refusal
from .spellings import is_derived_buffer

CHANGE_MOST = 127 * 2**20  # the peer drops a larger change (runs/train/program/program_update.c)
# A byte of a buffer costs about as much traffic as a parameter.
VECTOR_BYTES_MOST = 1 << 20  # of one buffer with at most one dimension
MATRIX_BYTES_MOST = 1 << 16  # of all other buffers together
_WRAPPERS = ("_orig_mod", "_checkpoint_wrapped_module")  # parts of names that torch.compile and checkpointing add
_SAFETENSORS_TYPES = {
    "float64": "F64", "float32": "F32", "float8_e4m3fn": "F8_E4M3", "float8_e5m2": "F8_E5M2", "complex64": "C64",
    "bool": "BOOL", **{f"{kind}{bits}": f"{kind[0].upper()}{bits}"
                       for kind in ("int", "uint") for bits in (8, 16, 32, 64)}}


def bytes_of(tensor: Tensor) -> bytes:
    """The elements in row-major order, of any type and device."""
    flat = torch.empty(tensor.numel(), dtype=tensor.dtype, device="cpu")
    flat.view(tensor.shape).copy_(tensor.detach())
    return bytes(flat.view(torch.uint8).numpy().data)


def _elements(tensor: Tensor) -> Tensor:
    tensor = tensor.detach()
    if tensor.layout != torch.strided:
        tensor = tensor.to_sparse_coo().coalesce().values()
    return tensor.reshape(-1)


def _hash_weights(tensor: Tensor) -> bytes:
    """Floats are rounded to what both bf16 and fp16 hold, since a script may load them in its device's precision."""
    digest = hashlib.sha256()
    for piece in _elements(tensor).split(1 << 22):
        digest.update(bytes_of(piece.bfloat16().half() if piece.is_floating_point() else piece))
    return digest.digest()


def _wire_type(buffer: Tensor) -> torch.dtype:
    """Short floats travel as fp32, so that members of any precision have one layout."""
    return torch.float32 if buffer.dtype in (torch.bfloat16, torch.float16) else buffer.dtype


@dataclasses.dataclass
class Slot:
    """A tensor's place in its module. A module may assign a new tensor to it at any time."""

    name: str
    module: torch.nn.Module
    attribute: str
    shape: tuple[int, ...]
    hash: bytes = b""  # of a frozen tensor's values
    stamp: Any = None  # the last result of `read_stamp`

    @property
    def tensor(self) -> Tensor:
        return getattr(self.module, self.attribute)

    @property
    def wire_bytes(self) -> int:
        return int(math.prod(self.shape) * _wire_type(self.tensor).itemsize)

    def read_stamp(self) -> Any:
        """A cheap sign of change. Writes through `.data` leave the version alone, so it includes a sample of the values."""
        elements = _elements(self.tensor)
        return id(self.tensor), self.tensor._version, bytes_of(elements[::len(elements) // 61 + 1])


def _check_single_process(model: torch.nn.Module) -> None:
    fsdp = sys.modules.get("torch.distributed.fsdp")
    wrappers = (torch.nn.parallel.DistributedDataParallel, getattr(fsdp, "FSDPModule", ()), getattr(fsdp, "FullyShardedDataParallel", ()))
    has_ranks = dist.is_available() and dist.is_initialized() and dist.get_world_size() > 1
    if has_ranks or any(isinstance(module, wrappers) for module in model.modules()):
        raise refusal("DDP or FSDP inside a member", "start the script as one process, or use mycel.torch.DiLoCo",
                      torchrun=True)


class State:
    """The tensors of `model`. `slots` lists them all, in the model's order. `derived=False` leaves out the
    buffers that only some versions of a library have."""

    def __init__(self, model: torch.nn.Module, derived: bool = True) -> None:
        _check_single_process(model)
        model = getattr(model, "_orig_mod", model)
        self.model = model.module if isinstance(model, torch.nn.DataParallel) else model
        parameters = [self._find_slot(name, tensor) for name, tensor in self.model.named_parameters()]
        buffers = [self._find_slot(name, tensor) for name, tensor in self.model.named_buffers()]
        buffers = [slot for slot in buffers if derived or not is_derived_buffer(slot.module, slot.attribute)]
        self.slots = parameters + buffers
        self.trainable = [slot for slot in parameters if slot.tensor.requires_grad and slot.tensor.numel()]
        if not self.trainable:
            raise UsageError("the model has no trainable parameters")
        self._sizes = [slot.tensor.numel() for slot in self.trainable]
        self._frozen = [slot for slot in parameters if not slot.tensor.requires_grad]
        self._buffers: list[Slot] = []
        self._divide_buffers(buffers)
        self._loaded_buffers = self._hash_buffers()
        self.buffer_bytes = sum(slot.wire_bytes for slot in self._buffers)
        for slot in self._frozen:
            slot.hash, slot.stamp = _hash_weights(slot.tensor), slot.read_stamp()
        self._first_hashes = [_hash_weights(slot.tensor) for slot in self.trainable]

    def _find_slot(self, path: str, tensor: Tensor) -> Slot:
        name = ".".join(part for part in path.split(".") if part not in _WRAPPERS)
        if torch.nn.parameter.is_lazy(tensor) or tensor.is_meta:
            raise refusal(f"lazy or offloaded tensors ({name})", "load the whole model, and call a lazy one once, before together")
        if tensor.requires_grad and tensor.is_complex():
            raise refusal(f"complex parameters ({name})", "keep them as pairs of floats, and use torch.view_as_complex")
        module, _, attribute = path.rpartition(".")
        return Slot(name, self.model.get_submodule(module), attribute, tuple(tensor.shape))

    def _divide_buffers(self, buffers: list[Slot]) -> None:
        budget = MATRIX_BYTES_MOST
        for slot in buffers:
            is_vector = len(slot.shape) <= 1
            fits = 0 < slot.wire_bytes <= (VECTOR_BYTES_MOST if is_vector else budget)
            is_writable = slot.tensor.layout == torch.strided and slot.tensor.is_contiguous()
            if fits and is_writable:
                self._buffers.append(slot)
                budget -= 0 if is_vector else slot.wire_bytes
            else:
                self._frozen.append(slot)

    def tensor_sizes(self) -> list[int]:
        """The sizes for the run's description. Neighbours share a scale if the model has too many tensors."""
        group = math.ceil(len(self._sizes) / TENSORS_MOST)
        return [sum(self._sizes[at:at + group]) for at in range(0, len(self._sizes), group)]

    def name_tensors(self) -> dict[str, dict[str, object]]:
        """The tensors of the state that a `state_dict` has. The widest types come first, so a file has all aligned."""
        typed = [(slot, torch.float32) for slot in self.trainable]
        typed += [(slot, _wire_type(slot.tensor)) for slot in self._buffers]
        entries: list[tuple[int, str, dict[str, object]]] = []
        at = 0
        for slot, dtype in typed:
            size = math.prod(slot.shape) * dtype.itemsize
            name = _SAFETENSORS_TYPES.get(str(dtype).removeprefix("torch."))
            if slot.attribute not in getattr(slot.module, "_non_persistent_buffers_set", ()):
                shape = slot.shape if name else (size,)  # the format lacks its type
                entries.append((dtype.itemsize, slot.name, dict(dtype=name or "U8", shape=shape, at=at, bytes=size)))
            at += size
        return {name: entry for _, name, entry in sorted(entries, key=lambda one: -one[0])}

    def pieces(self) -> Iterator[bytes]:
        """The present state, for the start of a run."""
        for slot in self.trainable:
            yield bytes_of(slot.tensor.detach().cpu().float())
        for slot in self._buffers:
            yield bytes_of(slot.tensor.to(_wire_type(slot.tensor)))

    def _pair_parameters(self, shared: memoryview) -> Iterator[tuple[Tensor, Tensor]]:
        for slot, part in zip(self.trainable, torch.frombuffer(shared, dtype=torch.float32).split(self._sizes), strict=True):
            yield slot.tensor.detach(), part.view(slot.shape)

    def _pair_buffers(self, shared: memoryview) -> Iterator[tuple[Tensor, Tensor, memoryview]]:
        """Each buffer, its shared value, and that value's bytes. The value is a copy, because the bytes aren't aligned."""
        at = 0
        for slot in self._buffers:
            place = shared[at:at + slot.wire_bytes]
            yield slot.tensor.detach(), torch.frombuffer(bytearray(place), dtype=_wire_type(slot.tensor)).view(slot.shape), place
            at += len(place)

    def load(self, parameters: memoryview, buffers: memoryview) -> None:
        """Gives the model the shared state."""
        self._check_shapes()
        for own, shared in self._pair_parameters(parameters):
            own.copy_(shared.to(own.dtype))
        for own, shared, _ in self._pair_buffers(buffers):
            own.copy_(shared.to(own.dtype))
        self._loaded_buffers = self._hash_buffers()

    def _hash_buffers(self) -> dict[str, bytes]:
        return {slot.name: _hash_weights(slot.tensor) for slot in self._buffers}

    def list_edited_buffers(self) -> list[str]:
        """The names of the buffers that have changed since the last `load`, or since the beginning."""
        return [name for name, present in self._hash_buffers().items() if present != self._loaded_buffers[name]]

    def check_unedited(self, loaded: memoryview | None) -> None:
        """Refuses an edit that the next `load` would drop. `loaded` has the parameters of the last one, if there was any."""
        self._check_shapes()
        if loaded is None:
            same = [_hash_weights(slot.tensor) == first for slot, first in zip(self.trainable, self._first_hashes, strict=True)]
        else:
            same = [torch.equal(own.cpu(), shared.to(own.dtype)) for own, shared in self._pair_parameters(loaded)]
        if not all(same):
            raise refusal(f"a parameter that changes outside of the run's steps ({self.trainable[same.index(False)].name})",
                          "load or edit weights before together, and choose a new name, since this run has the unedited ones")

    def store_change(self, parameters: memoryview, buffers: memoryview) -> bool:
        """Replaces the loaded state by the parameters' change and the present buffers. Returns False if the model has diverged."""
        self._check_shapes()
        self._check_frozen()
        for own, shared in self._pair_parameters(parameters):
            shared.copy_(shared.to(own.dtype))  # The rounding of `load` is no part of the change.
            shared.sub_(own.cpu())
            if shared.numel() and not -CHANGE_MOST <= float(shared.min()) <= float(shared.max()) <= CHANGE_MOST:  # also NaN
                return False
        for own, shared, place in self._pair_buffers(buffers):
            present = own.cpu()
            if torch.equal(present, shared.to(own.dtype)):
                continue  # A member of low precision mustn't round the others' constants.
            if (shared.isfinite() & ~present.isfinite()).any():
                return False
            place[:] = bytes_of(present.to(shared.dtype))
        return True

    def _check_shapes(self) -> None:
        for slot in self.trainable + self._buffers:
            if getattr(slot.tensor, "shape", None) != slot.shape:
                raise refusal(f"a tensor that changes its shape ({slot.name})",
                              "give it its last shape before together", anew=True)

    def _check_frozen(self) -> None:
        for slot in self._frozen:
            stamp = slot.read_stamp()
            if stamp != slot.stamp and _hash_weights(slot.tensor) != slot.hash:
                raise refusal(f"a frozen parameter or a large buffer that changes ({slot.name})",
                              "members don't exchange it; make it a parameter with requires_grad=True before together",
                              anew=True)
            slot.stamp = stamp
