"""Checks that the mesh's backend does what NCCL and Gloo do: parity_program.py [CHECK..], on two or four ranks.

It uses NCCL if PyTorch has GPUs, which are the fake ones. Each rank can compute what the others give.
"""
import atexit
import faulthandler
import gc
import os
import sys
import time
import weakref
from datetime import timedelta

import torch
import torch.distributed as dist
import torch.distributed._functional_collectives as functional
from torch import nn
from torch.cuda import synchronize  # Imported before the backend can change it.
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks, powerSGD_hook
from torch.distributed.device_mesh import init_device_mesh
from torch.nn.parallel import DistributedDataParallel

RANK, SIZE, LOCAL_RANK = (int(os.environ[name]) for name in ("RANK", "WORLD_SIZE", "LOCAL_RANK"))
HAS_GPU = torch.cuda.is_available()
DEVICE = torch.device("cuda", LOCAL_RANK) if HAS_GPU else torch.device("cpu")
TOTAL = SIZE * (SIZE + 1) // 2  # of `own` over all ranks
NEXT, PREVIOUS = (RANK + 1) % SIZE, (RANK - 1) % SIZE
ROWS = torch.arange(SIZE * 32.0).reshape(SIZE, 4, 8).sin()
BUSY_CYCLES = 400_000_000
CHECKS = {}


def check(function):
    CHECKS[function.__name__] = function


def own(factor=1, count=2):
    return torch.full((count,), factor * (RANK + 1.0), device=DEVICE)


def hold_all_but_first():
    """The other ranks wait here until rank 0 calls `release`, so its collectives in between can't end."""
    if RANK:
        dist.recv(torch.empty(1), 0, group=SIGNALS)


def release():
    for other in range(1, SIZE) if RANK == 0 else ():
        dist.send(torch.ones(1), other, group=SIGNALS)


def error_of(call, kind=Exception):
    try:
        call()
    except kind as error:
        return str(error)
    return ""


def network():
    torch.manual_seed(0)
    return nn.Sequential(nn.Linear(8, 8), nn.Tanh(), nn.Linear(8, 8), nn.Tanh(), nn.Linear(8, 8))


def train(model, rows, steps=4):
    optimizer = torch.optim.SGD(model.parameters(), 0.3)
    for _ in range(steps):
        optimizer.zero_grad()
        model(rows).square().mean().backward()
        optimizer.step()
    with torch.no_grad():
        return model(ROWS[0].to(rows.device)).square().mean().item()


def expect_loss_of_one_process(model, rows=ROWS[RANK], tolerance=1e-4):
    found, wanted = train(model, rows.to(DEVICE)), train(network(), ROWS.view(-1, 8))
    assert abs(found / wanted - 1) < tolerance, (found, wanted)


@check
def collectives():
    everyones = [rank + 1.0 for rank in range(SIZE)]
    dist.reduce(total := own(), 1)
    assert RANK != 1 or total[0] == TOTAL
    dist.broadcast(given := own(), 1)
    assert given[0] == 2
    dist.all_gather_into_tensor(row := own(0, SIZE), own(count=1))
    assert row.tolist() == everyones
    dist.all_to_all_single(row := own(0, SIZE), own(count=SIZE))
    assert row.tolist() == everyones
    dist.reduce_scatter_tensor(part := own(0, 1), row)
    assert part[0] == SIZE * (RANK + 1)
    dist.all_gather(uneven := [own(0, rank + 1) for rank in range(SIZE)], own(count=RANK + 1))
    assert [piece[-1].item() for piece in uneven] == everyones
    dist.all_gather_object(objects := [None] * SIZE, RANK + 1.0)
    assert objects == everyones
    dist.all_reduce(total := own(), dist._make_nccl_premul_sum(0.5))
    assert total[0] == TOTAL / 2
    dist.all_reduce(mean := own(2).long(), dist.ReduceOp.AVG)
    assert mean[0] == SIZE + 1
    dist.group.WORLD.allreduce(total := own()).wait()
    assert total[0] == TOTAL
    if hasattr(dist, "gather_single"):
        dist.gather_single(own(count=1), row := own(0, SIZE), 1)
        assert RANK != 1 or row.tolist() == everyones
    assert dist.get_backend_config() == ("cuda:nccl" if HAS_GPU else "cpu:gloo,cuda:gloo")


@check
def autograd():
    """Scripts average a norm's statistics between forward and backward."""
    saved = own(count=2 * SIZE)[::2]
    loss = (own(count=SIZE).requires_grad_() * saved).sum()
    dist.all_reduce(saved)
    dist.broadcast(saved, 0)
    dist.all_to_all_single(saved, own(count=SIZE))
    loss.backward()


@check
def pipeline():
    if torch.__version__ < "2.6":  # Its stages take other arguments.
        return
    from torch.distributed.pipelining import PipelineStage, ScheduleGPipe

    stage = PipelineStage(network().to(DEVICE), RANK, SIZE, DEVICE)
    inputs = [] if RANK else [ROWS[0].to(DEVICE)]
    found = ScheduleGPipe(stage, 4).step(*inputs)
    assert RANK < SIZE - 1 or torch.allclose(found.cpu(), nn.Sequential(*[network()] * SIZE)(ROWS[0]), atol=1e-6)


@check
def functional_collectives():
    """C++ calls these, and their results wrap other tensors."""
    total = functional.all_reduce(own(), "sum", dist.group.WORLD)
    first, second = functional.all_reduce_coalesced([own(), own(2)], "sum", dist.group.WORLD)
    dist.all_reduce(total)
    assert (total[0], first[0], second[0]) == (SIZE * TOTAL, TOTAL, 2 * TOTAL)


@check
def works():
    hold_all_but_first()
    work = dist.all_reduce(total := own(), async_op=True)
    gathering = dist.all_gather([own() for _ in range(SIZE)], own(), async_op=True)
    assert RANK or not work.is_completed()
    release()
    dist.barrier()  # By now the backend has let go of both.
    gathering.wait()
    work.wait(timedelta(days=400_000))
    assert work.is_completed() and work.result()[0][0] == TOTAL
    if RANK == 1:
        dist.send(torch.ones(1), 0, group=SIGNALS)
    assert RANK or dist.recv(torch.empty(1), group=SIGNALS) == 1
    sparse = torch.sparse_coo_tensor([[0, RANK + 1]], [1.0, 2.0], [SIZE + 2])
    dist.all_reduce(sparse, group=SIGNALS)
    assert sparse.to_dense().tolist() == [SIZE, *[2] * SIZE, 0]
    freed = weakref.ref(total)
    del work, total
    dist.barrier()
    assert freed() is None, "a finished collective keeps its tensor until the garbage is collected"


@check
def errors():
    """A failed collective never looks like a result, whoever waits for it."""
    def unequal():
        return own(count=RANK + 1)

    def backward():
        weight = own().requires_grad_()
        weight.register_hook(lambda gradient: gradient + functional.all_reduce(unequal(), "sum", dist.group.WORLD)[0])
        weight.sum().backward()

    assert "mismatch" in error_of(lambda: dist.all_reduce(unequal()))
    assert "mismatch" in error_of(lambda: dist.all_reduce(unequal(), async_op=True).get_future().wait())
    assert "mismatch" in error_of(lambda: functional.all_reduce(unequal(), "sum", dist.group.WORLD).tolist())
    assert "mismatch" in error_of(backward)
    while HAS_GPU and "mismatch" in error_of(synchronize):
        pass


@check
def callbacks():
    """Rank 0 attaches its callbacks to open futures, and the others to complete ones. All sums have one size, so a
    difference in their order would only show in their values."""
    def begin(factor):
        future = dist.all_reduce(own(factor), async_op=True).get_future()
        if RANK:
            future.wait()
        return future

    def go_on(future, factor):
        def callback(done):
            second = begin(factor).wait()[0]
            dist.all_reduce(third := own(factor + 1))
            if HAS_GPU:
                synchronize()
            return [tensor[0].item() / TOTAL for tensor in (done.value()[0], second, third)]
        return future.then(callback)

    hold_all_but_first()
    chains = [go_on(begin(1), 2), go_on(begin(4), 5)]
    first, second = begin(7), begin(10)
    chains += [go_on(first, 8), go_on(second, 11)]
    first, second = begin(0), begin(13)
    chains.append(first.then(lambda _: [second.wait()[0][0].item() / TOTAL]))
    release()
    found = [number for chain in chains for number in chain.wait()]
    assert found == list(range(1, 14)), found


@check
def hooks():
    """PowerSGD waits in callbacks, and is exact with the matrices' full rank. Each layer has its own bucket."""
    model = DistributedDataParallel(network().to(DEVICE), bucket_cap_mb=2e-4)
    model.register_comm_hook(None, default_hooks.fp16_compress_hook)
    expect_loss_of_one_process(model, tolerance=1e-2)
    model = DistributedDataParallel(network().to(DEVICE), bucket_cap_mb=2e-4)
    # Its error feedback frees a tensor that a callback's stream still reads, with any backend.
    state = powerSGD_hook.PowerSGDState(None, 8, 2, min_compression_rate=0.1, use_error_feedback=False)
    model.register_comm_hook(state, powerSGD_hook.powerSGD_hook)
    expect_loss_of_one_process(model, tolerance=1e-2)


@check
def ddp():
    expect_loss_of_one_process(DistributedDataParallel(network().to(DEVICE), find_unused_parameters=True))
    model = DistributedDataParallel(nn.Linear(1, 1).to(DEVICE))
    with model.join(divide_by_initial_world_size=False):
        for _ in range(RANK + 1):
            model.zero_grad()
            model(torch.ones(1, device=DEVICE)).backward()
            assert abs(model.module.weight.grad.item() - 1) < 1e-6


@check
def compiled():
    """The compiler sees a group's size, and none of the backend, which DDP calls in its forward pass."""
    group = dist.group.WORLD
    assert torch.compile(lambda x: x * group.size(), backend="eager", fullgraph=True)(torch.ones(1)) == SIZE
    expect_loss_of_one_process(torch.compile(DistributedDataParallel(network().to(DEVICE)), backend="eager"))
    breaks = str(torch._dynamo.utils.counters["graph_break"])
    assert "allocate_lock" not in breaks, breaks


@check
def meshes():
    from torch.distributed._composable.fsdp import fully_shard
    from torch.distributed.tensor.parallel import ColwiseParallel, RowwiseParallel, parallelize_module

    model, mesh = network().to(DEVICE), init_device_mesh(DEVICE.type, (SIZE // 2, 2), mesh_dim_names=("a", "b"))
    if HAS_GPU:  # Earlier versions shard only there.
        for layer in (model[0], model[2], model):
            fully_shard(layer, mesh=mesh)
        expect_loss_of_one_process(model)
    model = parallelize_module(network().to(DEVICE), mesh["b"], {"0": ColwiseParallel(), "2": RowwiseParallel()})
    found = model(ROWS[0].to(DEVICE))
    assert torch.allclose(found.cpu(), network()(ROWS[0]), atol=1e-6)


@check
def splits():
    if not hasattr(dist, "split_group"):
        return
    assert isinstance(dist.split_group(split_ranks=[[1]]), dist.ProcessGroup) == (RANK == 1)
    parts = [list(range(first, SIZE, 2)) for first in (0, 1)]
    part = dist.split_group(split_ranks=parts)
    dist.all_reduce(total := own(), group=part)
    assert total[0] == sum(rank + 1 for rank in parts[RANK % 2])
    alone = dist.split_group(part, [[0]])
    assert RANK > 1 or dist.get_process_group_ranks(alone) == [RANK]
    dist.destroy_process_group(part)


@check
def coalescing():
    first, second = own(), own(2)
    with dist._coalescing_manager(device=DEVICE):
        dist.all_reduce(first)
        dist.all_reduce(second)
    assert (first[0], second[0]) == (TOTAL, 2 * TOTAL)
    with dist._coalescing_manager(device=DEVICE, async_ops=True) as manager:
        dist.irecv(first, PREVIOUS)
        dist.isend(own(), NEXT)
    manager.wait()
    assert first[0] == PREVIOUS + 1


@check
def waits_of_nccl():
    """Rank 1's GPU is busy, so the others would read their tensors before its part has come."""
    def delay():
        dist.barrier()
        torch.cuda._sleep(BUSY_CYCLES * (RANK == 1))

    def exchange(sent, received):
        return dist.batch_isend_irecv([dist.P2POp(dist.irecv, received, PREVIOUS), dist.P2POp(dist.isend, sent, NEXT)])

    if not HAS_GPU:
        return
    for wait in (synchronize, getattr(torch, "accelerator", torch.cuda).synchronize):
        delay()
        dist.all_reduce(total := own(), async_op=True)
        wait()
        assert total[0] == TOTAL
    delay()
    exchange(own(), received := own(0))[-1].wait()
    assert received[0] == PREVIOUS + 1
    delay()
    dist.all_reduce(total := own(count=1 << 20), async_op=True)
    exchange(total, received := own(0, 1 << 20))
    dist.all_reduce(received)
    assert received[-1] == SIZE * TOTAL
    dist.all_reduce(own(count=RANK + 1), async_op=True)
    dist.barrier()
    assert "mismatch" in error_of(synchronize)


@check
def limits():
    """Rank 1 is late, or stays away until rank 0 has given up."""
    set_timeout = getattr(dist, "set_timeout", None) or dist.distributed_c10d._set_pg_timeout
    brief = timedelta(seconds=0.5)
    patient, monitored = dist.new_group([0, 1], timedelta(days=400_000), "gloo"), dist.new_group([0, 1], backend="gloo")
    if RANK < 2:
        set_timeout(brief, patient)
        set_timeout(timedelta(days=400_000), patient)
        time.sleep(3 * brief.total_seconds() * RANK)
        dist.barrier(patient)
        time.sleep(3 * brief.total_seconds() * (1 - RANK))  # As with Gloo, rank 0 may be late.
        dist.monitored_barrier(monitored, brief if RANK else timedelta(minutes=5))
        set_timeout(brief, patient)
        time.sleep(3 * brief.total_seconds() * RANK)  # A receive's limit is that of its wait.
        (dist.isend if RANK else dist.irecv)(torch.ones(1), 1 - RANK, patient).wait(timedelta(minutes=5))
    hold_all_but_first()
    if RANK == 0:
        assert "rank 1 of this" in error_of(lambda: dist.monitored_barrier(monitored, brief), RuntimeError)
        dist.irecv(torch.ones(1), 1, patient)  # The next receive stands behind this one.
        assert "no message came from rank 1" in error_of(lambda: dist.recv(torch.ones(1), 1, patient), RuntimeError)
        assert "timeout of 0.5 s" in error_of(lambda: dist.all_reduce(torch.ones(1), group=patient))
    release()


@atexit.register
def finish():
    """It runs after the backend's own handlers."""
    if hasattr(sys, "last_value"):
        return
    dist.all_reduce(total := own())
    assert total[0] == TOTAL
    dist.destroy_process_group()
    if RANK == 0:
        print("the last handler passed")


faulthandler.enable()
gc.disable()
if HAS_GPU:
    torch.cuda.set_device(DEVICE)
dist.init_process_group("nccl" if HAS_GPU else "gloo", timeout=timedelta(days=10_000),
                        device_id=DEVICE if HAS_GPU else None)
SIGNALS = dist.new_group(backend="gloo")
for name in sys.argv[1:] or CHECKS:
    faulthandler.dump_traceback_later(300, exit=True)
    CHECKS[name]()
    dist.barrier()
    if RANK == 0:
        print(name, "passed")
if HAS_GPU:
    import fake_cuda
    assert not fake_cuda.races() and fake_cuda.contexts() == {LOCAL_RANK}, (fake_cuda.races(), fake_cuda.contexts())
