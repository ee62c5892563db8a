"""Checks of `together`, DiLoCo and the backend on fake GPUs, for cases_on_gpus.py. The arguments name them."""
import copy
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import fake_cuda
import torch
import torch.distributed as dist
from torch import Tensor, nn
from torch.utils.data import DataLoader, TensorDataset, WeightedRandomSampler

from harness import GUARD
from mycel.torch import DiLoCo, together

# Not the first one, on which careless code and new threads would make a context.
GPU = torch.device("cuda", int(os.environ.get("RANK", "1")))
CPU = torch.device("cpu")
EPOCHS = 3
BUSY_CYCLES = 100_000_000


def fit(name: str, device: torch.device, dtype: torch.dtype = torch.float32, autocast: torch.dtype | None = None,
        rows_on: torch.device = CPU, **loading: object) -> nn.Module:
    """Learns the mean of eight numbers, or fetches the result of that run."""
    torch.manual_seed(0)
    with CPU:
        inputs = torch.randn(256, 8)
        model = nn.Sequential(nn.Linear(8, 16), nn.BatchNorm1d(16), nn.Dropout(0.05), nn.Linear(16, 1))
    targets = inputs.mean(1, keepdim=True)
    model.to(device, dtype)[0].bias.requires_grad_(False)
    optimizer = torch.optim.AdamW(model.parameters(), 0.02)
    scaler = torch.amp.GradScaler(device.type, enabled=autocast == torch.float16)
    rows = DataLoader(TensorDataset(inputs.to(rows_on), targets.to(rows_on)), 16, **loading)
    loader = together(model, name, optimizer=optimizer, loader=rows, epochs=EPOCHS)
    for _ in range(EPOCHS):
        for batch in loader:
            given, wanted = (part.to(device, non_blocking=True).to(dtype) for part in batch)
            optimizer.zero_grad()
            with torch.autocast(device.type, autocast, enabled=bool(autocast)):
                loss = nn.functional.mse_loss(model(given).float(), wanted.float())
            scaler.scale(loss).backward()
            scaler.step(optimizer)
            scaler.update()
    model.to(CPU, torch.float32).eval()
    assert nn.functional.mse_loss(model(inputs), targets) < targets.var() / 2, f"{name} has learned nothing"
    return model


def check_fetched(name: str, trained: nn.Module, dtype: torch.dtype = torch.float32, **loading: object) -> None:
    """A script without a GPU gets the same bits from the run."""
    fetched = fit(name, CPU, dtype, **loading)
    torch.testing.assert_close(fetched.state_dict(), trained.state_dict(), rtol=0, atol=0)


def precisions() -> None:
    check_fetched("fp32", fit("fp32", GPU, pin_memory=True, num_workers=1))
    check_fetched("fp16", fit("fp16", GPU, autocast=torch.float16))
    check_fetched("bf16", fit("bf16", GPU, autocast=torch.bfloat16))
    check_fetched("weights", fit("weights", GPU, torch.bfloat16), torch.bfloat16)


def habits() -> None:
    """Rows on the GPU, a side stream, a sampler that draws on the GPU, and the GPU as the default device."""
    with torch.cuda.stream(torch.cuda.Stream()):
        trained = fit("side", GPU, rows_on=GPU)
    check_fetched("side", trained)
    fit("sampler", GPU, sampler=WeightedRandomSampler(torch.ones(256, device=GPU), 256))
    torch.set_default_device(GPU)
    trained = fit("default", GPU, shuffle=True, generator=torch.Generator(GPU).manual_seed(0))
    torch.set_default_device(None)
    check_fetched("default", trained, shuffle=True)


def make_zeros(device: torch.device, dtype: torch.dtype = torch.float32) -> nn.Module:
    model = nn.Sequential(nn.Linear(4, 4).requires_grad_(False), nn.Linear(4, 4)).to(device, dtype)
    for parameter in model.parameters():
        nn.init.zeros_(parameter)
    return model


def take_round(model: nn.Module, group: str, change: float, **mode: object) -> Tensor:
    """Returns the trained weights. With this outer step, they are the mean of two members' changes."""
    with DiLoCo(model, group, 1, min_ranks=2, timeout=GUARD, lr=1, momentum=0, **mode) as outer:
        outer.load_state_dict(outer.state_dict())
        weight = next(parameter for parameter in model.parameters() if parameter.requires_grad).detach()
        if weight.is_cuda:
            torch.cuda._sleep(BUSY_CYCLES)
        weight.add_(change)
        assert outer.step()
    whole = weight.full_tensor() if hasattr(weight, "full_tensor") else weight
    return whole.float().cpu()


def check_round(model: nn.Module, group: str, **mode: object) -> None:
    """The other member has no GPU. Multiples of 7 are exact in 4 bits."""
    leads = not dist.is_initialized() or dist.get_rank() == 0
    other = ThreadPoolExecutor().submit(take_round, make_zeros(CPU), group, 7, **mode) if leads else None
    weight = take_round(model, group, 21, **mode)
    assert weight.eq(14).all(), f"{group}: {weight}"
    assert not other or other.result().equal(weight)


def diloco() -> None:
    check_round(make_zeros(GPU), "plain")
    with torch.cuda.stream(torch.cuda.Stream()):
        check_round(make_zeros(GPU, torch.bfloat16), "eager", eager=True, bits=4)
    with GPU:
        check_round(make_zeros(GPU, torch.float16), "default", bits=4)


def diloco_ranks() -> None:
    from torch.distributed._composable.fsdp import fully_shard  # its place in PyTorch 2.4, which later ones keep

    dist.init_process_group("mycel", init_method=f"file://{os.getcwd()}/ranks", rank=GPU.index, world_size=2)
    check_round(nn.parallel.DistributedDataParallel(make_zeros(GPU), [GPU]), "ddp")
    sharded = fully_shard(make_zeros(GPU))
    with torch.no_grad():  # This leaves whole copies in place of the shards.
        sharded(torch.ones(4, device=GPU))
    check_round(sharded, "fsdp", eager=True)
    dist.destroy_process_group()


def queued_sums() -> None:
    """Sums begin before their turn, but not while the GPU still computes them, or an earlier one writes them."""
    buckets = [torch.full((70_000,), float(number + GPU.index), device=GPU) for number in range(5)]
    torch.cuda._sleep(BUSY_CYCLES)
    works = [dist.all_reduce(bucket, async_op=True) for bucket in (*buckets[:4], buckets[2])]
    torch.cuda._sleep(10 * BUSY_CYCLES)
    works.append(dist.all_reduce(buckets[4].mul_(2), async_op=True))
    for work in works:
        work.wait()
    assert [bucket.cpu().unique().tolist() for bucket in buckets] == [[1], [3], [10], [7], [18]]


def prefetched_layers() -> None:
    """Rank 1 begins the backward pass only after rank 0 computes in it, which a blocking prefetch would prevent."""
    from torch.distributed.fsdp import fully_shard

    torch.manual_seed(0)
    plain, rows = nn.Sequential(*(nn.Linear(4, 4) for _ in range(3))), torch.randn(2, 4)
    sharded, store = copy.deepcopy(plain).to(GPU), dist.FileStore("computes", 2)

    def tell_in_backward(_layer: nn.Module, _given: object, output: Tensor) -> Tensor:
        output.register_hook(lambda _: store.set("last layer", "computes"))
        return output.clone()

    sharded[2].register_forward_hook(tell_in_backward)
    for part in (*sharded, sharded):
        fully_shard(part, reshard_after_forward=part is not sharded[2])
    loss = sharded(rows.to(GPU)).sum()
    if GPU.index == 1:
        store.wait(["last layer"], timedelta(seconds=GUARD))
    loss.backward()
    plain(rows).sum().backward()
    for ours, wanted in zip(sharded.parameters(), plain.parameters(), strict=True):
        torch.testing.assert_close(ours.grad.full_tensor().cpu(), wanted.grad)


def overlapping_ranks() -> None:
    os.environ["MYCEL_HOST_SUMS"] = "0"
    dist.init_process_group("mycel", init_method=f"file://{os.getcwd()}/overlap", rank=GPU.index, world_size=2)
    queued_sums()
    prefetched_layers()
    dist.destroy_process_group()


if __name__ == "__main__":
    torch.cuda.set_device(GPU)
    for check in sys.argv[1:]:
        globals()[check]()
    assert not fake_cuda.races(), fake_cuda.races()
    assert fake_cuda.contexts() == {GPU.index}, fake_cuda.contexts()
