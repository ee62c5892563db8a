"""PyTorch over the mesh.

    import torch, mycel.torch

    mycel.torch.together(trainer, "flowers", send=["data"])         # train on every lent machine: help(together)
    outer = mycel.torch.DiLoCo(model, group="flowers", every=500)   # train with friends who come and go: help(DiLoCo)
    torch.distributed.init_process_group("mycel", init_method="mycel://flowers?ranks=4&trust=ben")   # a backend

Collectives of the backend give the same bits on all ranks, whatever their machines.
"""

from __future__ import annotations

import contextlib
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import torch.distributed as dist

from mycel._scripts._reports import report

from ._backend.link import open_link
from ._backend.store import rendezvous
from .diloco import DiLoCo
from .together import together

if TYPE_CHECKING:
    from ._backend.process_group import ProcessGroup

__all__ = ["DiLoCo", "ProcessGroup", "register", "report", "together"]


def __getattr__(name: str) -> Any:
    """The backend's class is made when it is asked for, since DiLoCo works without it."""
    if name != "ProcessGroup":
        raise AttributeError(f"module 'mycel.torch' has no attribute '{name}'")
    from ._backend.process_group import ProcessGroup
    return ProcessGroup


def _make(store: dist.Store, rank: int, size: int, timeout: timedelta) -> ProcessGroup | dist.ProcessGroup:
    from ._backend import process_group, versions
    return versions.adapt(process_group.ProcessGroup(open_link(store, rank, size, timeout.total_seconds()), timeout))


def register() -> None:
    """Makes the backend known to torch.distributed, which calls this itself where the package is installed."""
    if not getattr(dist.Backend, "_plugins", {}).get("MYCEL"):
        dist.Backend.register_backend("mycel", _make, devices=["cpu", "cuda"])
    with contextlib.suppress(RuntimeError):  # it is known already
        dist.register_rendezvous_handler("mycel", rendezvous)


register()
