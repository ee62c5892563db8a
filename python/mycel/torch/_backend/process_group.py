"""Backend `mycel` of torch.distributed: collectives as sums and gathers of a mesh's group.

sums.py and moves.py have the collectives, and streams.py their order with the work of GPUs.
One thread a group runs its collectives in the order of the calls (order.py);
point-to-point messages are requests to the member where the other rank's program runs, and overtake them.
"""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import torch
import torch.distributed as dist
from torch import Tensor
from torch.futures import Future

from . import futures, moves, order, prefetch, sums, versions
from .link import open_link
from .memory import bytes_of, flattened, on_cpu, overlap, tensor_from, untracked
from .streams import SideStreams, Tensors, gpus_of
from .time_limit import LOOK_SECONDS, bounded
from .workers import Workers

if TYPE_CHECKING:
    from .collective import Collective
    from .link import Link

FOLLOWING_MAX = 7  # all-reduces that may begin before the running one ends: each needs a chunk of the window


class Work(dist.Work):  # type: ignore[misc, unused-ignore]
    """A collective or a message under way. `wait` can be interrupted by Ctrl-C."""

    source = -1  # the rank of a received message
    awaited: threading.Event | None = None  # of a receive: the group's time limit counts from then, as with Gloo
    on_settled: Callable[[Work], None] | None = None  # after its success, and when a wait raises its error

    def __init__(self, workers: Workers, result: Tensors, inputs: Tensors = ()) -> None:
        super().__init__()
        self._workers = workers
        self.done = threading.Event()
        self.position = order.next_position()
        self._result = result
        self._error: BaseException | None = None
        self.streams = SideStreams(gpus_of([result, inputs]))
        self._future: Future[Any] = Future(devices=self.streams.devices)
        self._exported: Future[Any] | None = None

    def run(self, call: Callable[[], None]) -> None:
        """Runs the operation in the calling thread, and completes the work with its result or its error."""
        try:
            with torch.no_grad(), self.streams.entered():
                self.streams.run(call)
                order.complete_in_turn(self.position, self._complete)
        except BaseException as error:
            self._error = error
            self.done.set()
            if not self._future.done():
                self._future.set_exception(error)

    def _complete(self) -> None:
        self._settle()
        self.done.set()  # first, since the future runs its callbacks
        self._future.set_result(self._result)

    def _settle(self) -> None:
        if self.on_settled:
            self.on_settled(self)

    def wait(self, timeout: timedelta | None = None) -> bool:
        limit = bounded(timeout.total_seconds()) if timeout else None
        if self.awaited and not limit:
            self.awaited.set()
        order.serve_until(self.done.is_set)
        if not self._workers.wait(self.done, limit):
            raise dist.DistBackendError(f"a collective of the mycel backend timed out after {limit:g} s")
        if self._error:
            self._settle()
            raise self._error
        while not (self._exported or self._future).done():  # It follows at once, and DDP reads its value next.
            time.sleep(0)
        return True

    def synchronize(self) -> None:
        """Blocks the caller: later work on its stream must see the result, and no stream can wait for a thread."""
        self.wait()

    block_current_stream = synchronize

    def is_completed(self) -> bool:
        order.serve_until(self.done.is_set)  # A callback may poll.
        return self.done.is_set()

    def is_success(self) -> bool:
        return self.done.is_set() and self._error is None

    def exception(self) -> BaseException | None:
        return self._error

    def result(self) -> Any:
        self.wait()
        return self._result

    def source_rank(self) -> int:
        return self.source

    _source_rank = source_rank

    def get_future(self) -> Future[Any]:
        versions.note_asked(self)
        if self._exported is None:
            self._exported = versions.export_future(self._future)
        return self._exported

    getFuture = get_future  # noqa: N815  (torch's older name)


def _limit_of(opts: dist.BarrierOptions | None) -> float | None:
    """The seconds of a barrier's own time limit, if it has one."""
    if opts is None or opts.timeout <= timedelta(0):
        return None
    return bounded(opts.timeout.total_seconds())


class ProcessGroup(versions.Backend):
    """One rank of a process group, on top of a `Link` to its mycel group."""

    def __init__(self, link: Link, timeout: timedelta) -> None:
        super().__init__(link.rank, link.size)
        futures.install()
        prefetch.install()
        self._link = link
        self._workers = Workers(link.cancel)
        self._queue: order.CallQueue[sums.DirectSum] = order.CallQueue(self._workers)
        self._order = threading.RLock()  # of callers; the collectives' thread waits for it only in callbacks
        # The small sum that its caller's thread is trying itself, and the function that queues it instead.
        self._tried: tuple[Collective, Callable[[], Work]] | None = None
        # `done` and `awaited` of the last receive, by rank and tag
        self._received: dict[tuple[int | None, int], tuple[threading.Event, threading.Event]] = {}
        self._coalesced: list[Work] | None = None  # since start_coalescing
        self._parts: Counter[str] = Counter()  # the groups that this rank has split off, by their ranks
        self.set_timeout(timeout)

    def rank(self) -> int:
        return self._link.rank

    def size(self) -> int:
        return self._link.size

    def set_timeout(self, timeout: timedelta) -> None:
        self._link.limit.seconds = bounded(timeout.total_seconds())

    _set_default_timeout = set_timeout

    def getBackendName(self) -> str:  # noqa: N802
        return "mycel"

    def shutdown(self) -> None:
        self._queue_tried()
        self._workers.close()
        self._link.close()

    def abort(self) -> None:
        self._workers.close(cancel=True)
        self._link.close()

    def _make_work(self, result: Tensors, inputs: Tensors = ()) -> Work:
        work = Work(self._workers, result, inputs)
        if self._coalesced is not None:
            self._coalesced.append(work)
        return work

    def _start(self, result: Tensors, call: Callable[[], None], inputs: Tensors = (),
               direct: sums.DirectSum | None = None) -> Work:
        """Queues `call` for the group's thread, and returns its work. With `direct`, it may begin before its turn."""
        with self._order:
            self._queue_tried()
            work = self._make_work(result, inputs)
            if direct:
                direct.streams = work.streams
            self._queue.add(lambda: work.run(call), work.position, direct)
        return work

    def _queue_tried(self) -> None:
        """Queues a sum that its caller has begun and not finished, so that it stays the first collective.

        A signal's handler may run, or raise, between a try and its queueing.
        """
        with self._order:
            tried, self._tried = self._tried, None
            if tried:
                collective, queue = tried
                if collective.has_begun and not collective.done:
                    queue()

    def start_coalescing(self) -> None:
        """Collects the works until `end_coalescing`. Their calls begin at once, since none blocks its caller."""
        self._coalesced = []

    def end_coalescing(self) -> Work:
        works, self._coalesced = self._coalesced, None
        return JoinedWork(works or [])

    # ---- split_group ----

    @property
    def options(self) -> object:
        return self.make_options(self.getBackendName(), timedelta(seconds=self._link.limit.seconds))

    def split(self, store: dist.Store, ranks: list[int],
              opts: torch._C._distributed_c10d.Backend.Options) -> ProcessGroup | None:
        """Makes a subgroup of `ranks`, which are numbered as in this group. None: this rank isn't among them."""
        if self.rank() not in ranks:
            return None
        # Only the members agree on a count, since PyTorch doesn't ask the other ranks equally often.
        members = ",".join(map(str, ranks))
        self._parts[members] += 1
        name = f"{members}:{self._parts[members]}"
        return self._open_part(name, dist.PrefixStore(name, store), ranks, opts._timeout)

    def _open_part(self, name: str, store: dist.Store, ranks: list[int], timeout: timedelta) -> ProcessGroup:
        return ProcessGroup(open_link(store, ranks.index(self.rank()), len(ranks), timeout.total_seconds()), timeout)

    def perform_nocolor_split(self, _device: torch.device) -> None:
        """A rank outside of a new group has nothing to do for it."""

    def eager_connect_single_device(self, _device: torch.device) -> None:
        """The link is open already."""

    # ---- sums ----

    def _following(self, running: Tensor) -> list[Collective]:
        """The queued all-reduces that may begin now, since none of them reads the result of one before it."""
        written: list[Tensor] = [running]
        following: list[Collective] = []
        for later in self._queue.offer_following():
            if len(following) == FOLLOWING_MAX or later.tensor.device != running.device:
                break
            if any(overlap(later.tensor, t) for t in written):
                break
            collective = later.prepare_early()
            if collective is None:
                break
            written.append(later.tensor)
            following.append(collective)
        return following

    def allreduce(self, tensors: list[Tensor], opts: Any) -> Work:
        """Reduces the tensors in place. A small blocking sum on the processor may end in the caller's own thread."""
        op = opts.reduceOp
        # They keep their memory, also if the caller assigns to `data`. A sparse result needs other memory.
        held = [t if t.is_sparse else t.detach() for t in tensors]
        direct = sums.direct_all_reduce(held[0], op) if len(held) == 1 else None

        def call() -> None:
            if direct:
                direct.run(self._link, self._following)
            else:
                for t in held:
                    sums.all_reduce(self._link, t, op)

        if not direct or direct.tensor.is_cuda:
            return self._start(tensors, call, direct=direct)
        queued: list[Work] = []

        def queue() -> Work:
            if not queued:
                queued.append(self._start(tensors, call, direct=direct))
            return queued[0]

        with self._order:
            self._queue_tried()
            # The way through another thread costs as much as a small sum, so a caller that would wait tries it itself.
            if getattr(opts, "asyncOp", True) or not self._queue.is_idle:
                return queue()
            self._tried = direct.prepare(), queue
            has_ended = self._link.try_briefly(direct.prepare())
            self._tried = None
            if has_ended:
                return JoinedWork([], tensors)
            return queue()

    def allreduce_coalesced(self, tensors: list[Tensor], opts: Any) -> Work:
        return self.allreduce(tensors, opts)

    allreduce_sparse = allreduce_coalesced

    def reduce(self, tensors: list[Tensor], opts: Any) -> Work:
        def call() -> None:
            for t in tensors:
                sums.reduce(self._link, t, opts.reduceOp, opts.rootRank)

        return self._start(tensors, call)

    def reduce_scatter(self, outputs: list[Tensor], inputs: list[list[Tensor]], opts: Any) -> Work:
        def call() -> None:
            for out, parts in zip(outputs, inputs, strict=True):
                sums.reduce_scatter(self._link, out, parts, opts.reduceOp)

        return self._start(outputs, call, inputs)

    def reduce_scatter_single(self, output: Tensor, source: Tensor, opts: Any) -> Work:
        return self.reduce_scatter_single_coalesced([output], [source], opts)

    def reduce_scatter_single_coalesced(self, outputs: list[Tensor], sources: list[Tensor], opts: Any) -> Work:
        def call() -> None:
            for out, source in zip(outputs, sources, strict=True):
                parts = flattened(source).view(self._link.size, out.numel()).unbind()
                sums.reduce_scatter(self._link, out, parts, opts.reduceOp)

        return self._start(outputs, call, sources)

    # ---- gathers ----

    def allgather(self, outputs: list[list[Tensor]], inputs: list[Tensor], opts: Any = None) -> Work:
        def call() -> None:
            for row, source in zip(outputs, inputs, strict=True):
                moves.all_gather(self._link, row, source)

        return self._start(outputs, call, inputs)

    def allgather_coalesced(self, outputs: list[list[Tensor]], inputs: list[Tensor], opts: Any = None) -> Work:
        return self.allgather([list(row) for row in zip(*outputs, strict=True)], inputs, opts)

    def all_gather_single(self, output: Tensor, source: Tensor, opts: Any = None) -> Work:
        return self.all_gather_single_coalesced([output], [source], opts)

    def all_gather_single_coalesced(self, outputs: list[Tensor], sources: list[Tensor], opts: Any = None) -> Work:
        def call() -> None:
            for out, source in zip(outputs, sources, strict=True):
                moves.all_gather_single(self._link, out, source)

        return self._start(outputs, call, sources)

    def broadcast(self, tensors: list[Tensor], opts: Any) -> Work:
        def call() -> None:
            for t in tensors:
                moves.broadcast(self._link, t, opts.rootRank)

        return self._start(tensors, call)

    def gather(self, outputs: list[list[Tensor]], inputs: list[Tensor], opts: Any) -> Work:
        def call() -> None:
            root = self._link.rank == opts.rootRank
            for i, source in enumerate(inputs):
                moves.gather(self._link, outputs[i] if root else [], source, opts.rootRank)

        return self._start(outputs, call, inputs)

    def gather_single(self, output: Tensor, source: Tensor, opts: dist.GatherOptions) -> Work:
        return self._start([output], lambda: moves.gather_single(self._link, output, source, opts.rootRank), source)

    def scatter(self, outputs: list[Tensor], inputs: list[list[Tensor]], opts: Any) -> Work:
        def call() -> None:
            root = self._link.rank == opts.rootRank
            for i, out in enumerate(outputs):
                moves.scatter(self._link, out, inputs[i] if root else [], opts.rootRank)

        return self._start(outputs, call, inputs)

    def alltoall(self, outputs: list[Tensor], inputs: list[Tensor], opts: Any = None) -> Work:
        return self._start(outputs, lambda: moves.all_to_all(self._link, outputs, inputs), inputs)

    def all_to_all_single(
        self, output: Tensor, source: Tensor, output_sizes: list[int], source_sizes: list[int], opts: Any = None
    ) -> Work:
        def call() -> None:
            size = self._link.size
            rows = source_sizes or [len(source) // size] * size
            out_rows = output_sizes or [len(output) // size] * size
            moves.all_to_all(self._link, output.detach().split(out_rows), source.detach().split(rows))

        return self._start([output], call, source)

    # ---- barriers ----

    def _enter_barrier(self) -> Callable[[], object]:
        """Runs in the caller's thread, and returns the operation for the group's thread."""
        return lambda: self._link.all_gather(b"")

    def _start_barrier(self, limit_seconds: float | None) -> Work:
        operation = self._enter_barrier()

        def call() -> None:
            with self._link.limit.replaced(limit_seconds):
                operation()

        return self._start([], call)

    def barrier(self, opts: dist.BarrierOptions | None = None) -> Work:
        return self._start_barrier(_limit_of(opts))

    def monitored_barrier(self, opts: dist.BarrierOptions | None = None, _wait_all_ranks: bool = False) -> None:
        """Waits in a barrier. As with Gloo, rank 0 keeps its limit, and the others wait for at least the group's."""
        limit = _limit_of(opts)
        if limit and self.rank() != 0:
            limit = max(limit, self._link.limit.seconds)
        self._start_barrier(limit).wait()

    # ---- from one rank to another ----

    def send(self, tensors: list[Tensor], rank: int, tag: int) -> Work:
        """Sends copies of the tensors. Each receiving rank has a thread, so that a slow one holds up no other."""
        copies = [on_cpu(t).clone() for t in tensors]
        work = self._make_work(tensors)

        def call() -> None:
            for t in copies:
                self._link.send(rank, tag, bytes_of(t))

        self._workers.submit(f"sends to {rank}", lambda: work.run(call))
        return work

    def recv(self, tensors: list[Tensor], rank: int, tag: int) -> Work:
        return self._receive(tensors, rank, tag)

    def recv_anysource(self, tensors: list[Tensor], tag: int) -> Work:
        return self._receive(tensors, None, tag)

    def _receive(self, tensors: list[Tensor], rank: int | None, tag: int) -> Work:
        """Receives from `rank`, or from any for None, in a new thread. The time limit counts from the first wait."""
        work = self._make_work(tensors)
        awaited = work.awaited = threading.Event()
        before = self._received.get((rank, tag))
        self._received[rank, tag] = work.done, awaited

        def follow(earlier_done: threading.Event, earlier_awaited: threading.Event) -> None:
            """Messages belong to receives in the order of their calls, so a wait is also one for the earlier ones."""
            while not earlier_done.wait(LOOK_SECONDS):
                if awaited.is_set():
                    earlier_awaited.set()

        def call() -> None:
            if before:
                follow(*before)
            for t in tensors:
                early = self._link.receive_until(rank, tag, awaited)
                work.source, data = early or self._link.receive(rank, tag, self._link.limit.seconds)
                untracked(t).copy_(tensor_from(data, t))

        threading.Thread(target=work.run, args=(call,), daemon=True).start()
        return work


class JoinedWork(Work):
    """Several works as one. Without any, it stands for a collective that has ended in its caller's thread."""

    done = threading.Event()
    done.set()
    streams = SideStreams([])

    def __init__(self, works: Sequence[dist.Work], result: Tensors = ()) -> None:
        dist.Work.__init__(self)
        self._works, self._result, self._error = works, result, None

    def wait(self, timeout: timedelta | None = None) -> bool:
        for work in self._works:
            work.wait(timeout or timedelta(0))
        return True

    def is_completed(self) -> bool:
        return all(work.is_completed() for work in self._works)

    def is_success(self) -> bool:
        return all(work.is_success() for work in self._works)

    def get_future(self) -> Future[Any]:
        joined: Future[Any] = Future()
        if self._works:
            parts = [work.get_future() for work in self._works]
            joined = torch.futures.collect_all(parts).then(lambda _: self.result())
        else:
            joined.set_result(self._result)
        versions.note_asked(self)
        return joined

    getFuture = get_future  # noqa: N815  (torch's older name)
