"""The stand-in for a kernel's launch: the operator's CPU kernel, run on the bytes of the GPU's tensors.

Invariants:
1. The race detector learns of every tensor that the operator reads or writes, on its GPU's current stream.
2. No view of a GPU's bytes outlives the launch.
3. As on a real GPU, all tensors are on one device, but for scalars and indices.
"""
import functools
from collections.abc import Callable

import torch
from torch import Tensor
from torch._ops import OpOverload

from .runtime import library

CPU = torch.device("cpu")
# CUDA's kernels take these operators' `indices` from the host, too.
INDEXING = {"aten::index", "aten::_index_put_impl_"}
# The host needs a result of these, or its size, so their CUDA kernels wait for the stream.
BLOCKING = {"aten::equal", "aten::nonzero", "aten::masked_select", "aten::_unique2", "aten::bincount"}
PHILOX_STEP = 4  # A CUDA generator's offset is a multiple of this.


def _map_leaves(function: Callable[[object], object], value: object) -> object:
    if isinstance(value, list | tuple):
        return type(value)(_map_leaves(function, item) for item in value)
    return function(value)


class Launch:
    """One call of an operator."""

    def __init__(self, operator: OpOverload) -> None:
        self._operator = operator
        self._name = operator._schema.name
        self._devices: set[torch.device] = set()
        self._written: dict[int, tuple[Tensor, Tensor]] = {}  # the GPU's tensor and its view, by the view's id

    def run(self, *args: object, **kwargs: object) -> object:
        formals = {formal.name: formal for formal in self._operator._schema.arguments}
        given = dict(zip(formals, args, strict=False)) | kwargs
        lowered = {name: _map_leaves(functools.partial(self._lower, formals[name]), value)
                   for name, value in given.items()}
        if len(self._devices) != 1:
            devices = " and ".join(sorted(map(str, self._devices)))
            raise RuntimeError(f"Expected all tensors to be on the same device, but {self._name} found {devices}")
        (device,) = self._devices
        if "generator" in formals:
            lowered["generator"] = _draw_generator(given.get("generator"), device)
        positional = [lowered.pop(name) for name in list(formals)[:len(args)]]
        result = self._operator(*positional, **lowered)
        for tensor, view in self._written.values():
            if tensor.shape != view.shape:  # The kernel has resized an `out` argument.
                self._view(tensor.resize_(view.shape), writes=True).copy_(view)
        if self._name in BLOCKING:
            torch.cuda.current_stream(device).synchronize()
        return _map_leaves(functools.partial(self._lift, device), result)

    def _view(self, tensor: Tensor, writes: bool) -> Tensor:
        """A tensor on the CPU that shares the bytes of the GPU's."""
        if not tensor.numel():
            return torch.empty(tensor.shape, dtype=tensor.dtype, device=CPU)
        last = sum((length - 1) * stride for length, stride in zip(tensor.shape, tensor.stride(), strict=True))
        size = (last + 1) * tensor.element_size()
        index = tensor.device.index
        stream = torch._C._cuda_getCurrentRawStream(index)
        address = library.fake_reach(index, stream, tensor.data_ptr(), size, writes, self._name.encode())
        storage = torch._C._construct_storage_from_data_pointer(address, CPU, size)
        view = torch.empty(0, dtype=tensor.dtype, device=CPU).set_(storage, 0, tensor.shape, tensor.stride())
        torch._C._set_conj(view, tensor.is_conj())
        torch._C._set_neg(view, tensor.is_neg())
        return view

    def _lower(self, formal: torch.Argument, value: object) -> object:
        """An argument as the CPU's kernel takes it."""
        if isinstance(value, torch.device):
            self._devices.add(torch.device("cuda", torch.cuda._get_device_index(value, optional=True)))
            return CPU
        if not isinstance(value, Tensor):
            return value
        writes = bool(formal.alias_info and formal.alias_info.is_write)
        if not value.is_cuda:
            is_scalar = value.dim() == 0 and not writes
            is_index = self._name in INDEXING and formal.name == "indices"
            if not is_scalar and not is_index:
                self._devices.add(value.device)
            return value
        self._devices.add(value.device)
        view = self._view(value, writes)
        if writes:
            self._written[id(view)] = value, view
        return view

    def _lift(self, device: torch.device, result: object) -> object:
        """A result of the CPU's kernel as the GPU's would return it."""
        if id(result) in self._written:
            return self._written[id(result)][0]
        if not isinstance(result, Tensor):
            return result
        tensor = torch.empty_like(result, device=device)
        self._view(tensor, writes=True).copy_(result)
        return tensor


def _draw_generator(generator: torch.Generator | None, device: torch.device) -> torch.Generator:
    """Advances the GPU's generator, and returns one for the CPU whose numbers depend only on its state."""
    generator = generator or torch.cuda.default_generators[device.index]
    if generator.device.type != "cuda":
        raise RuntimeError(f"Expected a 'cuda' device type for generator but found '{generator.device.type}'")
    offset = generator.get_offset()
    generator.set_offset(offset + PHILOX_STEP)
    return torch.Generator(CPU).manual_seed(hash((generator.initial_seed(), offset)))
