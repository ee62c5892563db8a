"""Programs for cases_lasting.py. Each goes on until rank 0 finds the file `stop`.

    train [STEPS]   DDP, which ends with the number of its steps and a hash of its weights
    operations      each kind of operation in a loop and a group of its own, so that a drop meets all of them
"""
import concurrent.futures
import datetime
import hashlib
import itertools
import os
import sys
import time
from collections.abc import Callable

import torch
import torch.distributed as dist

dist.init_process_group("gloo")
RANK, SIZE = dist.get_rank(), dist.get_world_size()
Operation = Callable[[dist.ProcessGroup, int], None]


def must_stop(group: dist.ProcessGroup | None = None) -> bool:
    flag = torch.tensor([RANK == 0 and os.path.exists("stop")], dtype=torch.int32)
    dist.broadcast(flag, 0, group=group)
    return bool(flag)


def train(steps: int) -> None:
    torch.manual_seed(RANK)
    layers = torch.nn.Sequential(torch.nn.Linear(64, 512), torch.nn.Tanh(), torch.nn.Linear(512, 64))
    model = torch.nn.parallel.DistributedDataParallel(layers)
    optimizer = torch.optim.Adam(model.parameters())
    for step in itertools.count(1):
        batch = torch.randn(8, 64)
        optimizer.zero_grad()
        (model(batch) - batch.flip(1)).square().mean().backward()
        optimizer.step()
        if step % 20 == 0 and not RANK:
            print("progress")
        if step == steps or (not steps and must_stop()):
            break
        time.sleep(0 if steps else 0.05)
    weights = torch.nn.utils.parameters_to_vector(model.parameters()).tolist()
    print(f"result {step} {hashlib.sha256(repr(weights).encode()).hexdigest()}\n", end="")


def summing(count: int) -> Operation:
    def operation(group: dist.ProcessGroup, turn: int) -> None:
        total = torch.full((count,), float(turn + RANK))
        dist.all_reduce(total, group=group)
        assert total.eq(SIZE * turn + sum(range(SIZE))).all()
    return operation


def barrier(group: dist.ProcessGroup, _turn: int) -> None:
    dist.barrier(group)


def broadcast(group: dist.ProcessGroup, turn: int) -> None:
    texts = [f"{turn} {RANK}"]
    dist.broadcast_object_list(texts, turn % SIZE, group=group)
    assert texts == [f"{turn} {turn % SIZE}"]


def ring(group: dist.ProcessGroup, turn: int) -> None:
    received, before = torch.zeros(2), (RANK - 1) % SIZE
    sending = dist.isend(torch.tensor([turn, float(RANK)]), (RANK + 1) % SIZE, group=group)
    dist.recv(received, before, group=group)
    assert sending and sending.wait() and received.tolist() == [turn, before]


def repeat(operation: Operation, group: dist.ProcessGroup, pause: float) -> None:
    for turn in itertools.count():
        time.sleep(pause)
        operation(group, turn)
        if turn * pause % 4 == 0 and must_stop(group):
            return


def run_operations() -> None:
    usual, endless = datetime.timedelta(minutes=30), datetime.timedelta(days=100)
    loops = [(operation, dist.new_group(timeout=limit), 0.5)
             for operation in (summing(1), summing(300_000), barrier, broadcast, ring) for limit in (usual, endless)]
    late = dist.new_group()
    with concurrent.futures.ThreadPoolExecutor(len(loops) + 1) as pool:
        running = [pool.submit(repeat, *loop) for loop in loops]
        print("progress")
        time.sleep(12)  # These two begin when the mesh has found a host offline.
        running.append(pool.submit(ring, late, 0))
        summing(1)(dist.new_group(), 0)
        for loop in concurrent.futures.as_completed(running):
            if error := loop.exception():
                sys.excepthook(type(error), error, error.__traceback__)


if sys.argv[1] == "train":
    train(int(sys.argv[2]) if sys.argv[2:] else 0)
else:
    run_operations()
dist.destroy_process_group()
