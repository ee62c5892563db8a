"""Checks of the fake GPUs for PyTorch. The arguments name them; without any, all run that leave the process alive."""
import copy
import ctypes
import os
import sys
import threading
import time
import unittest

import fake_cuda
import torch
from torch import nn

CYCLES_PER_SECOND = 2_000_000_000
raises = unittest.TestCase().assertRaisesRegex


def contexts() -> None:
    assert torch.cuda.device_count() == 2 and fake_cuda.contexts() == set()
    torch.cuda.set_device(1)
    assert torch.ones(3, device="cuda").sum().item() == 3
    assert fake_cuda.contexts() == {1}
    torch.cuda.set_device(0)
    assert fake_cuda.contexts() == {0, 1}


def numbers() -> None:
    torch.manual_seed(0)
    on_cpu = nn.Sequential(nn.Embedding(9, 8), nn.Conv1d(4, 4, 1), nn.BatchNorm1d(4), nn.RMSNorm(8),
                           nn.TransformerEncoderLayer(8, 2, 16, dropout=0)).double()
    on_gpu = copy.deepcopy(on_cpu).cuda()
    for model, device in ((on_cpu, "cpu"), (on_gpu, "cuda")):
        optimizer = torch.optim.SGD(model.parameters(), 0.1, momentum=0.9)
        tokens = torch.arange(8, device=device)
        for _ in range(2):
            nn.functional.cross_entropy(model(tokens.view(2, 4)).view(8, 8), tokens).backward()
            nn.utils.clip_grad_norm_(model.parameters(), 1)
            optimizer.step()
    torch.testing.assert_close(on_gpu.state_dict(), on_cpu.state_dict(), check_device=False)
    assert torch.arange(4).view(2, 2).cuda().T.to("cuda:1", torch.half).T.tolist() == [[0, 1], [2, 3]]
    assert not fake_cuda.races()


def generators() -> None:
    ones = torch.ones(256, device="cuda")
    of_cpu, of_gpu = torch.get_rng_state(), torch.cuda.get_rng_state()
    first, second = nn.functional.dropout(ones), nn.functional.dropout(ones)
    torch.cuda.set_rng_state(of_gpu)
    assert first.equal(nn.functional.dropout(ones)) and not first.equal(second)
    assert torch.get_rng_state().equal(of_cpu)


def refusals() -> None:
    for other in ("cpu", "cuda:1"):
        with raises(RuntimeError, "on the same device"):
            torch.ones(2, device="cuda:0").add(torch.ones(2, device=other))
    with raises(torch.cuda.OutOfMemoryError, "out of memory"):
        torch.empty(3 << 30, dtype=torch.uint8, device="cuda")


def races() -> None:
    side, tensor = torch.cuda.Stream(), torch.zeros(4, device="cuda")
    orders = [(lambda: torch.cuda.current_stream().wait_stream(side), 0), (side.synchronize, 0),
              (torch.cuda.synchronize, 0), (lambda: torch.cuda.synchronize(1), 1), (lambda: None, 1)]
    for order, wanted in orders:
        torch.cuda.synchronize()
        before = len(fake_cuda.races())
        with torch.cuda.stream(side):
            tensor.fill_(1)
        order()
        tensor.neg()
        assert len(fake_cuda.races()) - before == wanted, fake_cuda.races()
    torch.cuda.synchronize()


def pinned_memory() -> None:
    pinned, tensor = torch.zeros(4).pin_memory(), torch.ones(4, device="cuda")
    pinned.copy_(tensor, non_blocking=True)
    assert pinned.isnan().all()
    torch.cuda.synchronize()
    assert pinned.tolist() == [1] * 4
    tensor.copy_(pinned, non_blocking=True)
    pinned.zero_()
    torch.cuda.synchronize()
    assert "the host's write to pinned memory" in fake_cuda.races()[-1]


def simulated_time() -> None:
    """Leaves GPU 1 busy for a day, with threads that wait for it in every way."""
    with torch.cuda.device(1):
        tensor, follower = torch.ones(1, device="cuda"), torch.cuda.Stream()
        torch.cuda._sleep(86_400 * CYCLES_PER_SECOND)
        tomorrow = torch.cuda.current_stream().record_event()
    follower.wait_event(tomorrow)
    waits = (tomorrow.synchronize, follower.synchronize, lambda: torch.cuda.synchronize(1), tensor.cpu, tensor.item)
    threads = [threading.Thread(target=wait, daemon=True) for wait in waits]
    for thread in threads:
        thread.start()
    start, end = torch.cuda.Event(enable_timing=True), torch.cuda.Event(enable_timing=True)
    begun = time.monotonic()
    start.record()
    torch.cuda._sleep(CYCLES_PER_SECOND // 4)
    end.record()
    end.synchronize()
    assert time.monotonic() - begun >= 0.25 and start.elapsed_time(end) >= 250
    assert not tomorrow.query() and not follower.query() and all(thread.is_alive() for thread in threads)


def host_access() -> None:
    tensor = torch.ones(1, device="cuda")
    ctypes.string_at(tensor.data_ptr(), 4)


def real_kernel() -> None:
    torch.cuda.init()
    torch._C._cuda_sleep(1)


if __name__ == "__main__":
    named = [globals()[name] for name in sys.argv[1:]]
    for check in named or (contexts, numbers, generators, refusals, races, pinned_memory, simulated_time):
        check()
    os._exit(0)  # PyTorch's own end may wait for the busy GPU.
