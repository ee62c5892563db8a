"""NCCL's ways of waiting, for the groups of a script that has named it. Without them, it would read unfinished tensors.

NCCL's collectives are kernels, so `torch.cuda.synchronize()` waits for them. Ours run in threads.
"""

from __future__ import annotations

import functools
from collections.abc import Callable

import torch
import torch.distributed as dist

from . import order, versions
from .process_group import Work

_open: dict[Work, None] = {}  # works on GPUs that haven't ended, or whose error nobody has seen; any thread


def is_named(backend: str) -> bool:
    """`backend` may also be PyTorch's default, or a list such as "cpu:gloo,cuda:nccl"."""
    return str(dist.BackendConfig(backend).get_device_backend_map().get("cuda")).startswith("nccl")


def cover(work: Work) -> None:
    """Lets a synchronisation of its GPUs wait for it. Call it before the work runs."""
    if work.streams.devices:
        _open[work] = None
        work.on_settled = _forget


def _forget(work: Work) -> None:
    _open.pop(work, None)


def _wait_for_works(index: int) -> None:
    """A callback waits only for the works before it, since the later ones wait for the callback."""
    gpu, here = torch.device("cuda", index), order.next_position()
    for work in sorted(_open.copy(), key=lambda work: work.position):
        if work.position < here and gpu in work.streams.devices:
            work.wait()


def _after_works(original: Callable[..., None]) -> Callable[..., None]:
    @functools.wraps(original)
    def synchronize(*index: int) -> None:
        """Without an index, it means the current GPU."""
        if _open:
            _wait_for_works(index[0] if index else torch.cuda.current_device())
        original(*index)

    return synchronize


def install() -> None:
    """It changes the functions below the public ones, which the script may have imported already."""
    for name in versions.list_synchronizers():
        setattr(torch._C, name, _after_works(getattr(torch._C, name)))
