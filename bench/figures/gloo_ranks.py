"""The ranks of gloo_hosts.py, which measure Gloo and mycel in turn. The first argument is the order, as JSON.

PyTorch is loaded once; each rank is forked, and enters its host's network namespace. Rank 0 prints a line of JSON for
each work, with the seconds of each repeat and the bytes that the busiest host sent, by backend."""
import ctypes
import json
import multiprocessing
import os
import pathlib
import sys
import time
from collections.abc import Callable

import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.device_mesh import DeviceMesh
from torch.distributed.fsdp import fully_shard

import mycel.torch  # noqa: F401  (it registers the backend)

ORDER = json.loads(sys.argv[1])
COUNT, RANKS = ORDER["elements"], len(ORDER["places"])
CLONE_NEWNET = 0x40000000
GRADIENTS, BATCHES = ("smollm2-early", "resnet18-early", "smollm2-trained", "resnet18-trained"), 4


def gradient_sum(precision: str, turn: int, group: dist.ProcessGroup) -> Callable[[], object]:
    """The gradient is divided as by DDP. Ranks beyond the batches take one again, moved within its samples."""
    again, batch = divmod(dist.get_rank(), BATCHES)
    data = pathlib.Path(ORDER["gradients"], f"{GRADIENTS[turn % len(GRADIENTS)]}-{precision}.{batch}").read_bytes()
    dtype = torch.bfloat16 if precision == "bf16" else torch.float32
    gradient = torch.frombuffer(bytearray(data[:4 * COUNT]), dtype=dtype).roll(576 * again) * (1 / RANKS)
    return lambda: dist.all_reduce(gradient, group=group)


def training_step(name: str, group: dist.ProcessGroup) -> Callable[[], object]:
    """Four square layers with COUNT weights together, on 32 rows. Under autocast it takes 2, since a processor
    without bf16 would be the limit, and not the connection."""
    width = int((COUNT / 4) ** 0.5)
    model = nn.Sequential(*(nn.Linear(width, width) for _ in range(4)))
    rows = torch.randn(2 if name.endswith("autocast") else 32, width)
    if name.startswith("FSDP2"):
        for part in (*model, model):
            fully_shard(part, mesh=DeviceMesh.from_group(group, "cpu"))
    else:
        model = nn.parallel.DistributedDataParallel(model, process_group=group, bucket_cap_mb=4)
    optimizer = torch.optim.SGD(model.parameters(), 0.01)

    def step() -> None:
        with torch.autocast("cpu", torch.bfloat16, enabled=name.endswith("autocast")):
            loss = model(rows).square().mean()
        loss.backward()
        optimizer.step()
        optimizer.zero_grad()

    return step


def work_of(name: str, group: dist.ProcessGroup) -> Callable[[], object]:
    if "step" in name:
        return training_step(name, group)
    given = torch.randn(COUNT // RANKS * RANKS)
    noise = torch.randint(256, (4 * COUNT if name.endswith("bits") else 0,), dtype=torch.uint8)
    out, share = torch.empty_like(given), torch.randn(COUNT // RANKS)
    works: dict[str, Callable[[], object]] = {
        "all-gather": lambda: dist.all_gather_into_tensor(out, share, group=group),
        "reduce-scatter": lambda: dist.reduce_scatter_tensor(share, given, group=group),
        "broadcast": lambda: dist.broadcast(given, 0, group=group),
        "broadcast of random bits": lambda: dist.broadcast(noise, 0, group=group),
        "all-to-all": lambda: dist.all_to_all_single(out, given, group=group),
        "2,000 all-reduces of one float": lambda: [dist.all_reduce(torch.ones(1), group=group) for _ in range(2000)],
    }
    return works.get(name, lambda: dist.all_reduce(out.copy_(given), group=group))


def sent_bytes() -> int:
    devices = pathlib.Path("/proc/thread-self/net/dev").read_text().splitlines()
    return next(int(line.split()[9]) for line in devices if line.strip().startswith("eth0:"))


def time_once(work: Callable[[], object]) -> list[float]:
    """Seconds from the last rank's beginning to the last one's end, by their common clock, and a host's most bytes."""
    before = sent_bytes()
    dist.barrier()
    began = time.monotonic()
    work()
    times = torch.tensor([began, time.monotonic()], dtype=torch.float64)
    dist.all_reduce(times, dist.ReduceOp.MAX)
    dist.all_reduce(sent := torch.tensor(sent_bytes() - before), dist.ReduceOp.MAX)
    return [float(times[1] - times[0]), float(sent)]


def time_turns(name: str, groups: list[dist.ProcessGroup]) -> list[list[list[float]]]:
    turns = range(1 + ORDER["repeats"])
    if name.startswith("gradients"):
        return [[time_once(gradient_sum(name.split()[-1], turn, group)) for group in groups] for turn in turns]
    works = [work_of(name, group) for group in groups]
    return [[time_once(work) for work in works] for _ in turns]


def run_rank(rank: int, namespace: str, home: str) -> None:
    with open(f"/var/run/netns/{namespace}") as file:
        if ctypes.CDLL(None).setns(file.fileno(), CLONE_NEWNET):
            sys.exit(f"can't enter {namespace}")
    os.environ["MYCEL_HOME"] = home
    torch.manual_seed(rank)
    dist.init_process_group("gloo", store=dist.FileStore(ORDER["store"]), rank=rank, world_size=RANKS)
    groups = [dist.new_group(backend=name) for name in ("mycel", "gloo")]
    for name in ORDER["works"]:
        turns = time_turns(name, groups)
        if rank == 0:
            print(json.dumps(turns[1:]), flush=True)
    dist.destroy_process_group()


def main() -> None:
    ranks = [multiprocessing.get_context("fork").Process(target=run_rank, args=(rank, *place), daemon=True)
             for rank, place in enumerate(ORDER["places"])]
    for rank in ranks:
        rank.start()
    for rank in ranks:
        rank.join()


if __name__ == "__main__":
    main()
