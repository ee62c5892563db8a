"""Checks of the script around the loop, with one peer, for cases_together.py: together_habits_program.py CHECK .."""
import contextlib
import copy
import io
import itertools
import os
import pathlib
import random
import signal
import sys
from collections.abc import Iterable, Iterator

import torch
from harness import equal, expect
from together_program import Script, refused, same_tensors, together
from torch.optim import lr_scheduler
from torch.utils import data

import mycel


def run_step(name: str) -> int:
    return int(mycel.connect().command("program_find", name=name)["step"])


def skips() -> None:
    """The first round has 4 or 5 batches. With 8 skipped ones, a spare step must show that the loop trains."""
    for skipped, after_backward in itertools.product(({0}, {5, 12}, set(range(8))), (False, True)):
        script, trained = Script(), []
        scheduler = lr_scheduler.ExponentialLR(script.optimizer, 0.99)
        name = f"skips-{len(skipped)}-{after_backward}"
        for inputs, rows in script.join(name, 1, scheduler=scheduler):
            if after_backward:
                script.optimizer.zero_grad()
                script.loss(inputs).backward()
            if int(rows[0]) // 4 in skipped:
                continue
            script.update(inputs)
            scheduler.step()
            trained.append(int(rows[0]) // 4)
        spare = [8] if len(skipped) == 8 else []
        equal((trained, run_step(name)), (spare + sorted(set(range(13)) - skipped), 13), name)
        if not after_backward:
            equal(script.model[1].num_batches_tracked.item(), 13 - len(skipped), "the steps that count")

    script = Script()
    for number, (inputs, _) in enumerate(script.join("skips-accumulating", 1, accumulate=2)):
        if number in (1, 4):
            continue
        script.loss(inputs).backward()
        if number % 2:
            script.optimizer.step()
            script.optimizer.zero_grad()
    for step in together(script.model, "skips-steps", optimizer=script.optimizer, steps=20):
        if step >= 9:
            script.update(script.inputs)
    equal((run_step("skips-accumulating"), run_step("skips-steps")), (7, 20), "the steps")

    script = Script(shuffle=True)
    for number, (inputs, rows) in enumerate(script.join("skips-neighbours", 1)):
        if number >= 8 and rows.max() - rows.min() > 3:
            script.update(inputs)
    equal(run_step("skips-neighbours"), 13, "the steps of a loop that needs mixed batches")


def reading_ahead() -> None:
    def prefetch(loader: Iterable[list[torch.Tensor]]) -> Iterator[list[torch.Tensor]]:
        waiting = []
        for batch in loader:
            yield from waiting
            waiting = [batch]
        yield from waiting

    script = Script()
    with refused("doesn't train"):
        list(script.join("ahead"))
    with refused("reads ahead"):
        batches = iter(script.join("ahead"))
        present = next(batches)
        for following in batches:
            script.update(present[0])
            present = following
    other = torch.optim.SGD(script.model.parameters(), 0.01)
    with refused("another optimizer"):
        for number, (inputs, _) in enumerate(script.join("ahead")):
            script.model.zero_grad()
            script.loss(inputs).backward()
            (other if number % 2 else script.optimizer).step()
    with refused("accumulate=; with steps=, update once in each. A run keeps its settings"):
        for number, (inputs, _) in enumerate(script.join("ahead")):
            script.loss(inputs).backward()
            if number % 2:
                script.optimizer.step()
                script.optimizer.zero_grad()
    equal(run_step("ahead"), 0, "the steps of refused loops")
    with refused("reads ahead"):
        script.train(prefetch(script.join("ahead")))


class Buckets:
    """A batch sampler without a length. It shuffles in place, and has 10, 25 and then 5 batches."""

    def __init__(self) -> None:
        self.rows, self.sizes = list(range(50)), [5, 2, 10]

    def __iter__(self) -> Iterator[list[int]]:
        random.shuffle(self.rows)
        size = self.sizes.pop(0)
        return (self.rows[at:at + size] for at in range(0, 50, size))


def samplers() -> None:
    def make(**loading: object) -> Script:
        script = Script()
        script.loader = data.DataLoader(script.loader.dataset, **loading)
        return script

    script = Script(sampler=data.WeightedRandomSampler([1] * 10 + [0] * 40, 80))
    loader = script.join("weighted")
    first, second = script.train(loader), script.train(loader)
    equal((len(first), set(first + second), first == second), (80, set(range(10)), False), "the weighted rows")
    with refused("the sampler's choice of rows differs", mycel.Mismatch):
        Script(sampler=data.WeightedRandomSampler([0] * 40 + [1] * 10, 80)).join("weighted")

    orders = []
    for name, passes in (("buckets", 3), ("resumed", 1), ("resumed", 3)):
        script = make(batch_sampler=Buckets())
        loader = script.join(name, 3)
        orders.append([script.train(loader) for _ in range(passes)])
    equal([sorted(rows) for rows in orders[0]], [list(range(50))] * 3, "the rows of buckets")
    equal(orders[2][1:], orders[0][1:], "the order of a script that goes on")

    script = make(sampler=data.BatchSampler(range(10, 30), 5, False), batch_size=None)
    equal(script.train(script.join("unbatched", 1)), list(range(10, 30)), "the rows without batch_size")
    with refused("endless"):
        make(batch_sampler=itertools.repeat(list(range(50)))).join("endless")


def accelerated() -> None:
    """Accelerate makes an update after the short last step, too."""
    import accelerate

    accelerator, script, rows = accelerate.Accelerator(cpu=True, gradient_accumulation_steps=3), Script(), []
    scheduler = lr_scheduler.ExponentialLR(script.optimizer, 0.9)
    script.model, script.optimizer, script.loader, scheduler = accelerator.prepare(
        script.model, script.optimizer, script.loader, scheduler)
    loader, rates = script.join("accelerated", scheduler=scheduler, accumulate=3), []
    for inputs, numbers in itertools.chain(loader, loader):
        with accelerator.accumulate(script.model):
            accelerator.backward(script.loss(inputs))
            rates += [round(scheduler.get_last_lr()[0], 9)] * accelerator.sync_gradients
            script.optimizer.step()
            scheduler.step()
            script.optimizer.zero_grad()
        rows += numbers.tolist()
    equal((rows, rates), (2 * list(range(50)), [round(0.02 * 0.9 ** step, 9) for step in range(10)]), "rows and rates")


def past_epochs() -> None:
    """A script stops after 5 of 8 epochs, goes on, and fetches. Then a checkpoint is damaged."""
    def take(passes: int) -> list[torch.nn.Module]:
        script, models = Script(), []
        loader = script.join("past", 8)
        for epoch in range(passes):
            script.train(loader)
            equal(loader.step, 13 * (epoch + 1), "the step after a pass")
            models.append(copy.deepcopy(script.model))
        return models

    with contextlib.redirect_stderr(io.StringIO()) as said:
        first, second, third = take(5), take(8), take(8)
    expect(all(map(same_tensors, first + second, second[:5] + third)), "a replayed epoch has another model")
    expect(not same_tensors(third[0], third[1]) and "warning" not in said.getvalue(), said.getvalue())
    expect("members start again" not in said.getvalue(), f"a repeated call counts as an edit: {said.getvalue()}")
    folder = next(pathlib.Path(os.environ["MYCEL_HOME"]).glob("runs/*/checkpoint-91")).parent
    with open(folder / "checkpoint-26", "r+b") as damaged:
        damaged.seek(300)
        damaged.write(b"damage")
    for path in [folder / "checkpoint-39", *folder.glob("kept-*")]:
        path.unlink()
    script = Script()
    loader = script.join("past", 8)
    for epoch, model in enumerate(third, 1):
        script.train(loader)
        if epoch not in (2, 3):
            expect(same_tensors(script.model, model), f"the model of epoch {epoch}")
            continue
        for save in (script.model[0].state_dict, lambda: torch.save(script.model, io.BytesIO())):
            with refused(f"lacks the model of step {13 * epoch},", mycel.NotFound):
                save()


def short_fetches() -> None:
    """Scripts fetch a run of 3 epochs in fewer passes. The last one ends with a past model."""
    script, models = Script(), []
    loader = script.join("short", 3)
    for _ in range(3):
        script.train(loader)
        models.append(copy.deepcopy(script.model))
    for trains in (False, True):
        script = Script()
        for inputs, _ in script.join("short", 3):
            if trains:
                script.update(inputs)
            break
        expect(same_tensors(script.model, models[2]), f"no result after break, with {trains=}")
    script = Script()
    loader = script.join("short", 3)
    expect(same_tensors(script.model, Script().model), "a baseline before the first pass has a trained model")
    for model in models[:2]:
        script.train(loader)
        next(iter(loader))
        expect(same_tensors(script.model, model), "a look at a batch has changed the epoch's model")
    sys.exit()  # with the exit handlers


def visits() -> None:
    def take(name: str, last: int, **options: int) -> dict[int, torch.nn.Module]:
        script, models = Script(), {}
        for step in together(script.model, name, optimizer=script.optimizer, steps=60, **options):
            expect(step > max(models, default=-1), f"step {step} follows {list(models)}")
            models[step] = copy.deepcopy(script.model)
            script.update(script.inputs)
            if step == last:
                break
        return models | {60: script.model}

    with contextlib.redirect_stderr(io.StringIO()) as said:
        first, second, third = (take("visits", last, visit_every=7) for last in (30, 59, 59))
        take("leaps", 30)
    expect("leaps over" not in said.getvalue() and "warning" not in said.getvalue(), said.getvalue())
    equal((list(second)[:5], list(third)), ([0, 7, 14, 21, 28], [*range(0, 60, 7), 59, 60]), "the visits")
    expect(all(same_tensors(third[step], (second | first)[step]) for step in range(0, 60, 7)), "a visit's model")
    expect(same_tensors(third[59], second[60]) and same_tensors(third[60], second[60]), "the last step's model")
    with contextlib.redirect_stderr(io.StringIO()) as said:
        take("leaps", 59)
    equal(said.getvalue().count("visit_every=N"), 1, "notices of a leap")


def interrupted() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)
    script = Script()
    for inputs, _ in script.join("my run"):
        script.update(inputs)
        signal.raise_signal(signal.SIGINT)


if __name__ == "__main__":
    for check in sys.argv[1:]:
        globals()[check]()
    os._exit(0)  # Some checks leave their runs unfinished, which would fail the script.
