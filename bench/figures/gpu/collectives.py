"""A rank of torchrun that adds up tensors by mycel and by Gloo in turn: collectives.py DEVICE tiny|usual

Rank 0 prints a line "ROW TITLE;MYCEL_MS;GLOO_MS;right|wrong" for each work. mycel's sum is right if it is the exact
one, rounded once. Its DDP is right if it ends with Gloo's parameters, since two ranks leave no choice of order."""
import statistics
import sys
import time
from collections.abc import Callable

import torch
import torch.distributed as dist
from torch import nn

import mycel.torch  # noqa: F401  (it registers the backend)

DEVICE, IS_TINY = sys.argv[1], sys.argv[2] == "tiny"
COUNTS = (1, 1000) if IS_TINY else (1, 1 << 20, 1 << 26)
WIDTH, ROWS = (16, 2) if IS_TINY else (4096, 8192)
LAYERS, REPEATS = 4, 5


def wait_for_device() -> None:
    if DEVICE != "cpu":
        torch.cuda.synchronize()


def time_ms(work: Callable[[], object], prepare: Callable[[], object] = lambda: None) -> float:
    """The median time, after one that doesn't count."""
    times = []
    for _ in range(1 + REPEATS):
        prepare()
        wait_for_device()
        dist.barrier()
        begun = time.perf_counter()
        work()
        wait_for_device()
        times.append(time.perf_counter() - begun)
    return statistics.median(times[1:]) * 1e3


def report(title: str, ours_ms: float, theirs_ms: float, is_right: bool) -> None:
    if dist.get_rank() == 0:
        print(f"ROW {title};{ours_ms:.2f};{theirs_ms:.2f};{'right' if is_right else 'wrong'}")


def time_all_reduce(count: int, dtype: torch.dtype, ours: dist.ProcessGroup) -> None:
    terms = [torch.randn(count, device=DEVICE, generator=torch.Generator(DEVICE).manual_seed(rank)).to(dtype)
             for rank in range(dist.get_world_size())]
    own = terms[dist.get_rank()]
    total = own.clone()
    theirs_ms = time_ms(lambda: dist.all_reduce(total), lambda: total.copy_(own))
    ours_ms = time_ms(lambda: dist.all_reduce(total, group=ours), lambda: total.copy_(own))
    exact = torch.stack(terms).double().sum(0).to(dtype)
    title = f"all-reduce of {count:,} in {str(dtype).removeprefix('torch.')}"
    report(title, ours_ms, theirs_ms, torch.equal(total, exact))


def time_ddp(group: dist.ProcessGroup | None) -> tuple[float, torch.Tensor]:
    """A step's time, and the parameters at the end."""
    torch.manual_seed(0)
    layers = nn.Sequential(*(nn.Linear(WIDTH, WIDTH) for _ in range(LAYERS))).to(DEVICE)
    model = nn.parallel.DistributedDataParallel(layers, process_group=group)
    optimizer = torch.optim.SGD(model.parameters(), 0.01)
    torch.manual_seed(dist.get_rank())
    rows = torch.randn(ROWS, WIDTH, device=DEVICE)

    def step() -> None:
        with torch.autocast(DEVICE, torch.bfloat16):
            loss = model(rows).float().square().mean()
        loss.backward()
        optimizer.step()
        optimizer.zero_grad()

    return time_ms(step), nn.utils.parameters_to_vector(model.parameters())


def main() -> None:
    dist.init_process_group("gloo")
    ours = dist.new_group(backend="mycel")
    for dtype in (torch.float32, torch.bfloat16):
        for count in COUNTS:
            time_all_reduce(count, dtype, ours)
    theirs_ms, expected = time_ddp(None)
    ours_ms, parameters = time_ddp(ours)
    report(f"a step of DDP with {len(parameters):,} parameters", ours_ms, theirs_ms, torch.equal(parameters, expected))
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
