"""Checks of mycel.torch.together with plain loops and one peer, for cases_together.py: together_program.py CHECK .."""
import contextlib
import copy
import io
import math
import os
import pathlib
import random
import sys
from collections.abc import Iterator
from typing import Any

import torch
from harness import ROOT, equal, expect
from torch.optim import lr_scheduler
from torch.utils.data import DataLoader, Dataset, IterableDataset, TensorDataset

import mycel

together = mycel.torch.together


@contextlib.contextmanager
def refused(words: str, kind: type[Exception] = mycel.UsageError) -> Iterator[None]:
    try:
        yield
    except kind as error:
        expect(words in str(error), f"'{words}' isn't in: {error}")
    else:
        expect(False, f"nothing was refused with '{words}'")


def same_tensors(one: torch.nn.Module, other: torch.nn.Module) -> bool:
    return all(torch.equal(value, other.state_dict()[key]) for key, value in one.state_dict().items())


class Script:
    """A regression on 50 numbered rows, in 13 batches."""

    def __init__(self, rate: float = 0.02, width: int = 8, **loading: Any) -> None:
        torch.manual_seed(0)
        self.inputs = torch.randn(50, 3)
        self.model = torch.nn.Sequential(torch.nn.Linear(3, width), torch.nn.BatchNorm1d(width), torch.nn.Linear(width, 1))
        self.model[2].bias.requires_grad = False
        self.optimizer = torch.optim.SGD(self.model.parameters(), rate, momentum=0.5)
        self.loader = DataLoader(TensorDataset(self.inputs, torch.arange(50)), batch_size=4, **loading)

    def join(self, name: str, epochs: int = 2, **options: Any) -> Any:
        return together(self.model, name, optimizer=self.optimizer, loader=self.loader, epochs=epochs, **options)

    def loss(self, inputs: torch.Tensor) -> torch.Tensor:
        return (self.model(inputs)[:, 0] - inputs.sum(1)).square().mean()

    def update(self, inputs: torch.Tensor) -> None:
        self.optimizer.zero_grad()
        self.loss(inputs).backward()
        self.optimizer.step()

    def train(self, loader: Any) -> list[int]:
        """One pass, whose rows it returns."""
        rows = []
        for inputs, numbers in loader:
            self.update(inputs)
            rows += numbers.tolist()
        return rows


def passes() -> None:
    script = Script(shuffle=True)
    before = script.loss(script.inputs).item()
    loader = script.join("passes")
    equal((len(loader), loader.dataset, loader.batch_size), (13, script.loader.dataset, 4), "the loader")
    next(iter(loader))
    kept = iter(loader)
    next(kept)
    first = script.train(loader)
    with torch.no_grad():
        equal(len(list(loader)), 13, "the batches of an evaluation")
    second = script.train(loader)
    equal((sorted(first), sorted(second), first == second), (list(range(50)), list(range(50)), False), "the epochs' rows")
    equal(script.model[1].num_batches_tracked.item(), 1 + 26, "a buffer")
    result = copy.deepcopy(script.model)
    expect(script.loss(script.inputs) < before / 2, "the model hasn't learned")
    with refused("no more passes than epochs="):
        script.train(loader)

    late = Script(shuffle=True)
    loader = late.join("passes")
    for _ in range(2):
        equal(len(late.train(loader)), 4, "the discarded rows of a finished run")
        equal((5 / len(loader), 5 * len(loader)), (5, 65), "the mean loss of a pass with one batch, and a schedule")
    expect(same_tensors(result, late.model), "the fetched result differs")
    expect("transformers" not in sys.modules, "a plain loop has imported Transformers")


def workers() -> None:
    script = Script(drop_last=True, num_workers=1, multiprocessing_context="fork",
                    collate_fn=lambda rows: (*torch.utils.data.default_collate(rows), os.getpid()))
    rows, processes = [], set()
    for inputs, numbers, process in script.join("workers", 1):
        script.update(inputs)
        rows += numbers.tolist()
        processes.add(process)
    equal((rows, len(processes - {os.getpid()})), (list(range(48)), 1), "the rows and the workers")


class Lazy(TensorDataset):
    """Each row has the process of the first read, which would open a file."""

    def __getitem__(self, row: int) -> Any:
        return self.tensors[0][row], vars(self).setdefault("opener", os.getpid())


def lazy_file() -> None:
    script = Script()
    script.loader = DataLoader(Lazy(script.inputs), batch_size=5, num_workers=1, multiprocessing_context="fork")
    expect(os.getpid() not in script.train(script.join("lazy-file", 1)), "a worker has inherited the file")


def schedule() -> None:
    """A second script goes on with the second epoch, and repeats the round in which it diverges."""
    rates, has_diverged = {}, False
    for epochs in (1, 2):
        script = Script()
        scheduler = lr_scheduler.StepLR(script.optimizer, 1, 0.9)
        loader = script.join("schedule", scheduler=scheduler)
        for _ in range(epochs):
            for inputs, _ in loader:
                rates[loader.step] = script.optimizer.param_groups[0]["lr"]
                diverges = loader.step == 20 and not has_diverged
                has_diverged |= diverges
                script.update(inputs * math.nan if diverges else inputs)
                scheduler.step()
    expect(all(math.isclose(rates[step], 0.02 * 0.9 ** step) for step in range(26)), f"the rates: {rates}")
    expect(script.model.eval()(script.inputs).isfinite().all(), "NaN has reached the result")


def two_schedules() -> None:
    """A second script goes on with the third epoch, and keeps the decay of the first two."""
    for epochs in (2, 3):
        script = Script()
        warmup, decay = lr_scheduler.LinearLR(script.optimizer, total_iters=5), lr_scheduler.StepLR(script.optimizer, 1, 0.1)
        loader = script.join("two-schedules", 3, scheduler=warmup)
        for _ in range(epochs):
            for inputs, _ in loader:
                rate = script.optimizer.param_groups[0]["lr"]
                script.update(inputs)
                warmup.step()
            decay.step()
    expect(math.isclose(rate, 0.0002), f"the third epoch's rate is {rate}")


def scaler() -> None:
    """The scale begins so high that the first updates are skipped."""
    script, rows = Script(), []
    scaling = torch.amp.GradScaler("cpu", init_scale=2.0 ** 127, backoff_factor=2.0 ** -20)
    for batch, (inputs, numbers) in enumerate(script.join("scaler", 1, accumulate=2)):
        scaling.scale(4 * script.loss(inputs)).backward()
        rows += numbers.tolist()
        if batch % 2:
            scaling.step(script.optimizer)
            scaling.update()
            script.optimizer.zero_grad()
    equal((rows, scaling.get_scale() < 2.0 ** 127), (list(range(50)), True), "the rows, and a skipped update")


def steps() -> None:
    """The script's second start has the same seeds, and must draw other numbers."""
    drawn: list[float] = []
    for last in (1200, None):
        script, own = Script(), torch.Generator().manual_seed(0)
        random.seed(0)
        seen = []
        for step in together(script.model, "steps", optimizer=script.optimizer, steps=1210):
            seen.append(step)
            if len(seen) == 1:
                drawn += [random.random(), *(torch.rand(1, dtype=torch.float64, generator=one).item() for one in (None, own))]
            script.optimizer.param_groups[0]["lr"] = 0.01 / (1 + step)
            script.update(script.inputs)
            if step == last:
                break
    equal((seen[0] > 0, seen, len(set(drawn))), (True, list(range(seen[0], 1210)), 6), "the steps and the random numbers")


class Noisy(Dataset):
    def __init__(self) -> None:
        self.transform = lambda value: value + random.SystemRandom().random()
        self.values = list(range(8))

    def __len__(self) -> int:
        return 8

    def __getitem__(self, row: int) -> float:
        return self.transform(self.values[row])


class Cached(Noisy):
    def __init__(self) -> None:
        super().__init__()
        self.transform = lambda value: -value
        self.cache: dict[int, float] = {}

    def __getitem__(self, row: int) -> float:
        return self.cache.setdefault(row, super().__getitem__(row))


class CachedOnDisk(Cached):
    def __getitem__(self, row: int) -> float:
        path = pathlib.Path(f"row-{row}")
        if not path.exists():
            path.write_text(str(super().__getitem__(row)))
        return float(path.read_text())


def cached_rows() -> None:
    for _ in ("cold", "warm"):
        script = Script()
        script.loader = DataLoader(CachedOnDisk())
        equal([script.join("on disk").dataset[row] for row in range(8)], [-row for row in range(8)], "cached rows")
    script = Script()
    script.loader = DataLoader(Cached())
    equal(script.join("cached").dataset[5], -5, "a transformed row")


def differences() -> None:
    Script().join("first")
    frozen, rows, layers = Script(), Script(), Script()
    frozen.model[2].bias.add_(1)
    rows.inputs[17, 1] = 5
    layers.model[1].momentum = 0.5
    for script, words in ((Script(rate=0.5), "lr is 0.5, and in the run it is 0.02"), (Script(width=9), "first at 0.weight"),
                          (Script(shuffle=True), "shuffle is True"), (frozen, "frozen weights differ, first at 2.bias"),
                          (layers, "layers differ"), (rows, "rows differ, first at 17. If the script shuffles")):
        with refused(words, mycel.Mismatch):
            script.join("first")
    short = Script()
    short.model.bfloat16()
    short.join("first")

    script = Script()
    script.loader = DataLoader(Noisy())
    script.join("noisy")
    script.join("noisy")
    script.loader.dataset.values[5] = 0
    with refused("rows differ, first at 5", mycel.Mismatch):
        script.join("noisy")

    model = torch.nn.Sequential(*(torch.nn.Linear(1, 1) for _ in range(1500)))
    for layer in model:
        layer.bias.requires_grad = False
    together(model, "deep", optimizer=torch.optim.SGD(model.parameters()), steps=1)
    model[700].bias.add_(1)
    with refused("700.bias", mycel.Mismatch):
        together(model, "deep", optimizer=torch.optim.SGD(model.parameters()), steps=1)


def refusals() -> None:
    script = Script()
    scheduler = lr_scheduler.ReduceLROnPlateau(script.optimizer)
    with refused("follow a metric (ReduceLROnPlateau)"):
        script.join("refused")
    script.loader = DataLoader(type("Stream", (IterableDataset,), {"__iter__": lambda _: iter(())})())
    with refused("without a length"):
        script.join("refused")

    script = Script()
    torch.distributed.init_process_group("gloo", store=torch.distributed.HashStore(), rank=0, world_size=1)
    script.model = torch.nn.parallel.DistributedDataParallel(script.model)
    with refused("DiLoCo. 'mycel torchrun' supports it"):
        script.join("refused")

    script = Script()
    with refused("doesn't train"):
        list(script.join("refused"))
    with refused("accumulate="):
        for inputs, _ in script.join("refused"):
            script.loss(inputs).backward()
    with refused("break"):
        loader = script.join("refused")
        for _ in range(2):
            for inputs, _ in loader:
                script.update(inputs)
                break
    with refused("3 rounds in a row", mycel.NotFinite):
        for inputs, _ in script.join("refused"):
            script.update(inputs * math.nan)
    with refused("3 rounds in a row", mycel.NotFinite):
        for count, (inputs, _) in enumerate(script.join("refused")):
            expect(count < 100, "a change that the peer drops is repeated without an end")
            script.update(inputs)
            script.model[0].bias.data.fill_(1e9)

    script = Script()
    with refused("pass scheduler="):
        loader = script.join("refused")
        scheduler = lr_scheduler.StepLR(script.optimizer, 1)
        for inputs, _ in loader:
            script.update(inputs)
            scheduler.step()
            print(loader.step)
    with refused("loader.step"):
        for inputs, _ in script.join("by-hand"):
            script.optimizer.param_groups[0]["lr"] /= 2
            script.update(inputs)
    with refused("per epoch"):
        script.train(script.join("epochwise", scheduler=scheduler))
    second = lr_scheduler.ExponentialLR(script.optimizer, 0.9)
    with refused("a second scheduler"):
        for inputs, _ in script.join("second", scheduler=scheduler):
            script.update(inputs)
            scheduler.step()
            second.step()
    chained = lr_scheduler.ChainedScheduler([scheduler, second])
    for inputs, _ in script.join("chained", 1, scheduler=chained):
        script.update(inputs)
        chained.step()

    for passes_before in (0, 1):
        script = Script()
        loader = script.join(f"edited-{passes_before}")
        for _ in range(passes_before):
            script.train(loader)
        script.model[0].weight.data[5, 1] += 1
        with refused("outside of the run's steps (0.weight)"):
            script.train(loader)

    for edits in (False, True):
        script = Script()
        script.model.register_buffer("temperature", torch.ones(1))
        loader = script.join(f"buffer-{int(edits)}")
        script.train(loader)
        script.model.temperature += int(edits)
        with refused("outside of the run's steps (temperature)") if edits else contextlib.nullcontext():
            script.train(loader)

    script = Script()
    script.model.register_buffer("queue", torch.zeros(200, 200))
    with refused("changes (queue)"):
        for inputs, _ in script.join("queue"):
            script.model.queue[3, 5] += 1
            script.update(inputs)


def changed_loader() -> None:
    script = Script()
    loader = script.join("changed", 3)
    script.train(loader)
    loader.collate_fn = lambda rows: (torch.stack([row[0] for row in rows]), torch.tensor([-1]))
    equal(set(script.train(loader)), {-1}, "the numbers of a new collate_fn")
    loader.dataset.tensors = (script.inputs.repeat(2, 1), torch.arange(100))
    with refused("changes its length"):
        script.train(loader)


def alone() -> None:
    """There is no peer."""
    plain = Script(shuffle=True)
    plain.train(plain.loader)
    script = Script(shuffle=True)
    with contextlib.redirect_stderr(io.StringIO()) as said:
        loader = script.join("alone", 1)
    script.train(loader)
    expect(same_tensors(plain.model, script.model) and loader.step == 13 and "trains alone" in said.getvalue(), said.getvalue())
    equal(list(together(script.model, "alone", optimizer=script.optimizer, steps=3)), [0, 1, 2], "the steps")


def manual() -> None:
    """The loop without a loader, as docs/together.md has it."""
    with open(os.path.join(ROOT, "docs", "together.md"), encoding="utf-8") as page:
        block = next(part for part in page.read().split("```") if part.startswith("python\nfor step in mycel"))
    script = Script()
    before = script.loss(script.inputs).item()
    exec(block.removeprefix("python"), {"mycel": mycel, "compute_loss": script.loss, "get_batch": lambda: [torch.randn(16, 3)], **vars(script)})
    expect(script.loss(script.inputs) < before, "the model hasn't learned")


def unfinished() -> None:
    script = Script()
    script.train(script.join("unfinished"))
    sys.exit(0)


if __name__ == "__main__":
    for check in sys.argv[1:]:
        globals()[check]()
    os._exit(0)  # Some checks leave their runs unfinished, which would fail the script.
