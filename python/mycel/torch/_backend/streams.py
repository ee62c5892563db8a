"""Order between a collective's thread and the streams of GPUs, by the rules of PyTorch's Gloo backend.

A call records an event on the caller's current stream of each device. The thread copies on a side stream, which waits
for that event and for nothing that the caller queues later. The work completes only when the side streams are idle, so
any stream may use the results then, and the allocator may reuse the tensors.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypeAlias

import torch
from torch import Tensor

Tensors: TypeAlias = "Tensor | Sequence[Tensors]"


def gpus_of(tensors: Tensors) -> set[torch.device]:
    if isinstance(tensors, Tensor):
        return {tensors.device} if tensors.is_cuda else set()
    return set().union(*map(gpus_of, tensors))


class SideStreams:
    """The side streams of one collective. Make it in the caller's thread."""

    def __init__(self, devices: Iterable[torch.device]) -> None:
        self.devices = list(devices)
        self._streams = [torch.cuda.Stream(device, priority=-1) for device in self.devices]  # from PyTorch's pool
        self._callers = [torch.cuda.current_stream(device) for device in self.devices]
        self._events = [stream.record_event() for stream in self._callers]

    def has_inputs(self) -> bool:
        """The GPUs have done all that the caller queued before this collective. Any thread."""
        return all(event.query() for event in self._events)

    def is_caller_computing(self) -> bool:
        """Tells whether the GPUs still have work of the script's. Any thread.

        It also looks at the default streams, since FSDP calls from streams of its own, and computes on those.
        """
        streams = [*self._callers, *map(torch.cuda.default_stream, self.devices)]
        return not all(stream.query() for stream in streams)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Makes them this thread's current streams. A future that is completed meanwhile records its events there."""
        with contextlib.ExitStack() as stack:
            for device, stream in zip(self.devices, self._streams, strict=True):
                torch.cuda.set_device(device)  # A new thread would otherwise make a context on the first GPU.
                stack.enter_context(torch.cuda.stream(stream))
            yield

    def run(self, call: Callable[[], object]) -> None:
        """Runs `call` behind the caller's events, and waits for the work that it has queued."""
        for stream, event in zip(self._streams, self._events, strict=True):
            stream.wait_event(event)
        call()
        for stream in self._streams:
            stream.synchronize()
