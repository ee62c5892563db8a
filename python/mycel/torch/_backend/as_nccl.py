"""NCCL's ways of waiting, for the groups of a script that has named it. Without them, it would read unfinished tensors.

NCCL's collectives are kernels, so `torch.cuda.synchronize()` waits for them. A batch of messages is one kernel, on
the same stream as its group's collectives. Ours run in threads.
"""

from __future__ import annotations

import functools
from collections.abc import Callable

import torch
import torch.distributed as dist

from . import order, versions
from .process_group import Work
from .streams import Tensors

# Works on GPUs that haven't ended, or whose error nobody has seen, with the addresses of their tensors. Any thread.
_open: dict[Work, list[range]] = {}


def is_named(backend: str) -> bool:
    """Tells whether `backend` means NCCL for GPUs. It may be PyTorch's default, or a list: "cpu:gloo,cuda:nccl"."""
    return str(dist.BackendConfig(backend).get_device_backend_map().get("cuda")).startswith("nccl")


def _find_addresses(tensors: Tensors) -> list[range]:
    """Returns the memory of each tensor. NCCL takes only dense tensors without gaps."""
    if not isinstance(tensors, torch.Tensor):
        addresses = []
        for item in tensors:
            addresses += _find_addresses(item)
        return addresses
    if tensors.is_sparse:
        return []
    return [range(tensors.data_ptr(), tensors.data_ptr() + tensors.nbytes)]


def cover(work: Work, tensors: Tensors) -> None:
    """Makes a synchronisation of the work's GPUs wait for the work. Call it before the work runs."""
    if work.streams.devices:
        _open[work] = _find_addresses(tensors)
        work.on_settled = _forget


def _forget(work: Work) -> None:
    _open.pop(work, None)


def _overlap(ours: list[range], theirs: list[range]) -> bool:
    for one in ours:
        for other in theirs:
            if one.start < other.stop and other.start < one.stop:
                return True
    return False


def wait_for_users(tensors: Tensors) -> None:
    """Waits for the earlier works that use this memory. A wait for all might be one for a message that depends on this
    rank's next steps."""
    wanted, here = _find_addresses(tensors), order.next_position()
    for work, used in _open.copy().items():
        if work.position < here and _overlap(wanted, used):
            work.wait()


def _wait_for_works(index: int) -> None:
    """Waits for the open works on one GPU.

    A callback waits only for the works before it, since the later ones wait for the callback.
    """
    gpu, here = torch.device("cuda", index), order.next_position()
    for work in sorted(_open.copy(), key=lambda work: work.position):
        if work.position < here and gpu in work.streams.devices:
            work.wait()


def _after_works(original: Callable[..., None]) -> Callable[..., None]:
    """Wraps a function that synchronises a GPU, so that it first waits for our works there."""
    @functools.wraps(original)
    def synchronize(*index: int) -> None:
        """Without an index, it means the current GPU."""
        if _open:
            _wait_for_works(index[0] if index else torch.cuda.current_device())
        original(*index)

    return synchronize


def install() -> None:
    """Wraps the functions below the public `synchronize`, since the script may have imported that already."""
    for name in versions.list_synchronizers():
        setattr(torch._C, name, _after_works(getattr(torch._C, name)))
