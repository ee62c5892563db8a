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
    """`backend` may also be PyTorch's default, or a list such as "cpu:gloo,cuda:nccl"."""
    return str(dist.BackendConfig(backend).get_device_backend_map().get("cuda")).startswith("nccl")


def _find_addresses(tensors: Tensors) -> list[range]:
    """NCCL takes only dense tensors without gaps."""
    if not isinstance(tensors, torch.Tensor):
        return [addresses for item in tensors for addresses in _find_addresses(item)]
    if tensors.is_sparse:
        return []
    return [range(tensors.data_ptr(), tensors.data_ptr() + tensors.nbytes)]


def cover(work: Work, tensors: Tensors) -> None:
    """Lets a synchronisation of its GPUs wait for it. Call it before the work runs."""
    if work.streams.devices:
        _open[work] = _find_addresses(tensors)
        work.on_settled = _forget


def _forget(work: Work) -> None:
    _open.pop(work, None)


def wait_for_users(tensors: Tensors) -> None:
    """Waits for the earlier works that use this memory. A wait for all might be one for a message that depends on this
    rank's next steps."""
    wanted, here = _find_addresses(tensors), order.next_position()
    for work, used in _open.copy().items():
        overlaps = any(one.start < other.stop and other.start < one.stop for one in wanted for other in used)
        if overlaps and work.position < here:
            work.wait()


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
