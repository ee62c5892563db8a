"""A model's trainable parameters as one vector of fp32, whether one process holds them or several ranks under DDP or FSDP2.

The first of the ranks leads: it alone talks to the mesh, and passes parameters and errors on. All ranks make the same calls.
"""

from __future__ import annotations

import hashlib
import inspect
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any, TypeVar

import torch
import torch.distributed as dist
from torch import Tensor
from torch.optim.optimizer import register_optimizer_step_pre_hook

from .state import Description

T = TypeVar("T")
_WRAPPERS = ("_orig_mod", "_checkpoint_wrapped_module")  # parts of names that torch.compile and checkpointing add
# The public module of a class, and its private one in PyTorch 2.4.
_MODULES = {"DTensor": ("torch.distributed.tensor", "torch.distributed._tensor"),
            "FSDPModule": ("torch.distributed.fsdp", "torch.distributed._composable.fsdp")}


def _find_module(class_name: str) -> ModuleType | None:
    """None: the script hasn't imported the class, and so has no instance of it."""
    for name in _MODULES[class_name]:
        if hasattr(sys.modules.get(name), class_name):
            return sys.modules[name]
    return None


def _is_sharded(tensor: Tensor) -> bool:
    module = _find_module("DTensor")
    return module is not None and isinstance(tensor, module.DTensor)


def _shard(whole: Tensor, like: Tensor) -> Tensor:
    """This rank's shard of a tensor that all ranks have. An older PyTorch can only scatter the first rank's."""
    module = _find_module("DTensor")
    assert module
    if "src_data_rank" in inspect.signature(module.distribute_tensor).parameters:
        return module.distribute_tensor(whole, like.device_mesh, like.placements, src_data_rank=None)
    return module.distribute_tensor(whole, like.device_mesh, like.placements)


def _whole(tensor: Tensor) -> Tensor:
    return tensor.detach().full_tensor() if _is_sharded(tensor) else tensor.detach()


def _hash(tensor: Tensor) -> str:
    """Of the values, so that the same weights in bf16 and in fp32 are alike."""
    h = hashlib.sha256()
    for piece in tensor.reshape(-1).split(1 << 22):
        h.update((piece.float() if piece.is_floating_point() else piece).cpu().contiguous().numpy())
    return h.hexdigest()[:32]


class Replica:
    """This program's copy of the model. `ranks`: the process group that shares it, where the model doesn't tell."""

    def __init__(self, model: torch.nn.Module, ranks: Any = None) -> None:
        model = getattr(model, "_orig_mod", model)
        if isinstance(model, torch.nn.parallel.DistributedDataParallel):
            model, ranks = model.module, model.process_group if ranks is None else ranks
        self._model = model
        self._reshard()
        self._named = {".".join(part for part in name.split(".") if part not in _WRAPPERS): p for name, p in model.named_parameters()}
        self.parameters = [p for p in self._named.values() if p.requires_grad]
        if not self.parameters:
            raise ValueError("the model has no trainable parameters")
        self.count = sum(p.numel() for p in self.parameters)
        meshes = [p.device_mesh for p in self._named.values() if _is_sharded(p)]
        # A broadcast along each dimension of a mesh in turn reaches all of its ranks.
        self._groups = [ranks] if ranks is not None else max(meshes, key=lambda mesh: mesh.size()).get_all_groups() if meshes else []
        self.leads = not any(dist.get_rank(group) for group in self._groups)
        self._hook: Any = None

    def _reshard(self) -> None:
        """After a forward pass without a backward pass FSDP2 still has whole copies in place of the parameters."""
        fsdp = getattr(_find_module("FSDPModule"), "FSDPModule", ())
        for module in self._model.modules():
            if isinstance(module, fsdp):
                module.reshard()

    def describe(self) -> Description:
        described = {}
        for name, p in self._named.items():
            frozen = None if p.requires_grad else _whole(p)
            described[name] = [list(p.shape), _hash(frozen) if frozen is not None and self.leads else ""]
        return described

    def vector(self) -> Tensor:
        """Room for the parameters on the leader; empty on other ranks."""
        return torch.empty(self.count if self.leads else 0, dtype=torch.float32, device="cpu")

    def read(self, flat: Tensor) -> Tensor:
        """Fills such a vector."""
        at = 0
        for p in self.parameters:
            whole = _whole(p)
            if self.leads:
                flat[at : at + p.numel()].view(p.shape).copy_(whole)
            at += p.numel()
        return flat

    def write(self, flat: Tensor) -> None:
        """Gives all ranks the leader's vector."""
        self._reshard()
        at = 0
        for p in self.parameters:
            whole = torch.empty(p.shape, dtype=p.dtype, device=p.device) if self._groups else p.detach()
            if self.leads:
                whole.copy_(flat[at : at + p.numel()].view(p.shape))
            for group in self._groups:
                dist.broadcast(whole, dist.get_global_rank(group, 0), group)
            if _is_sharded(p):
                whole = _shard(whole, p)
            if self._groups:
                p.detach().copy_(whole)
            at += p.numel()

    def lead(self, work: Callable[[], T]) -> T:
        """Runs `work` on the leader. All ranks get its small result, or its exception."""
        if not self._groups:
            return work()
        outcome: list[Any] = [None, None]
        if self.leads:
            try:
                outcome[0] = work()
            except Exception as error:
                outcome[1] = error
        for group in self._groups:
            dist.broadcast_object_list(outcome, dist.get_global_rank(group, 0), group)
        if outcome[1] is not None:
            raise outcome[1]
        return outcome[0]  # type: ignore[no-any-return]

    def forget_nan(self) -> None:
        """Resets the running statistics that hold NaN, and the state of each optimizer of these parameters before its next step:
        Adam's moments would make the new parameters NaN again."""
        for module in self._model.modules():
            if hasattr(module, "reset_running_stats") and not all(buffer.isfinite().all() for buffer in module.buffers(recurse=False)):
                module.reset_running_stats()
        waiting = set(self.parameters)

        def clear(optimizer: torch.optim.Optimizer, *_: Any) -> None:
            own = [p for group in optimizer.param_groups for p in group["params"] if p in waiting]
            waiting.difference_update(own)
            for p in own:
                optimizer.state.pop(p, None)

        self.unhook()
        self._hook = register_optimizer_step_pre_hook(clear)

    def unhook(self) -> None:
        """Ends what `forget_nan` began."""
        if self._hook:
            self._hook.remove()
        self._hook = None
