"""The checks of cases_diloco.py: diloco_program.py CHECK ARGUMENT... Members are threads, on the peers whose homes are the arguments."""
import contextlib
import gc
import io
import logging
import os
import random
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import torch
from harness import GUARD, until
from torch import Tensor, nn
from torch.nn.utils import parameters_to_vector

import mycel
from mycel.torch import DiLoCo
from mycel.torch._diloco.history import History, Holders
from mycel.torch._diloco.mean import Mean, Rounding, take_mean
from mycel.torch._diloco.state import State

MODES: list[dict[str, Any]] = [{}, {"bits": 4}, {"eager": True}, {"eager": True, "bits": 4}]
WARNINGS: list[str] = []
logging.getLogger("mycel").addFilter(lambda record: WARNINGS.append(record.getMessage()))


def vector(count: int = 100, value: float = 0) -> nn.Module:
    return nn.ParameterDict({"weight": nn.Parameter(torch.full((count,), float(value)))})


def flat(model: nn.Module) -> Tensor:
    return parameters_to_vector(model.parameters()).detach()


def join(model: nn.Module, group: str, home: str, **options: Any) -> DiLoCo:
    return DiLoCo(model, group, mesh=mycel.connect(home), **{"every": 1, "timeout": GUARD} | options)


def move(model: nn.Module, outer: Any, by: Any) -> bool:
    model.weight.data += by
    return outer.step()


def together(*works: Callable[[], Any]) -> list[Any]:
    pool = ThreadPoolExecutor(len(works))
    return [future.result() for future in [pool.submit(work) for work in works]]


def near(got: Tensor, wanted: Any, within: float = 1e-6) -> None:
    assert (got.double() - wanted).abs().max() <= within, (got, wanted)


@contextlib.contextmanager
def raises(kind: type[BaseException], text: str = "") -> Iterator[None]:
    try:
        yield
    except kind as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no {kind.__name__}: {text}")


@contextlib.contextmanager
def warns(text: str, expected: bool = True) -> Iterator[None]:
    WARNINGS.clear()
    yield
    assert any(text in line for line in WARNINGS) == expected, (text, WARNINGS)


def size_of(outer: DiLoCo) -> int:
    return outer._member._group.size


def formulas(anna: str, ben: str) -> None:
    count = 200_003  # two pieces, and a last block that isn't full
    moves = torch.randn(3, 4, count, generator=torch.Generator().manual_seed(1)) / 100
    for number, mode in enumerate(MODES):
        def member(k: int) -> Tensor:
            model = vector(count)
            with join(model, f"formulas{number}", (anna, ben, ben)[k], min_ranks=3, **mode) as outer:
                assert all(move(model, outer, by) for by in moves[k]) and outer.rounds == 4
            return flat(model)

        ends = together(*(lambda k=k: member(k) for k in range(3)))
        assert all(torch.equal(end, ends[0]) for end in ends), mode
        shared, momentum, models = torch.zeros(count).double(), torch.zeros(count).double(), torch.zeros(3, count).double()
        for by in moves.unbind(1):
            changes = shared - (models + by)
            mean, estimates = changes.mean(0), shared - 0.7 * (0.9 * (0.9 * momentum + changes / 2) + changes / 2)
            momentum = 0.9 * momentum + mean
            shared = shared - 0.7 * (0.9 * momentum + mean)
            models = estimates if mode.get("eager") else shared
        error = float((ends[0] - shared).norm() / shared.norm())
        assert 0.01 < error < 0.15 if mode.get("bits") else error < 0.002, (mode, error)
    # Beside 0.875 the step of 4 bits is 1/8, so 1/64 rounds to 0 until it has added up.
    model, by = vector(2), torch.tensor([0.875, 1 / 64])
    with join(model, "feedback", anna, bits=4, lr=1, momentum=0) as outer:
        small = [float(model.weight.data[1]) for _ in range(8) if move(model, outer, by)]
    assert small[0] == 0 and small[-1] == 1 / 8, small
    # The second member hasn't called, yet the first one's round returns.
    models = [vector(), vector()]
    first, second = together(*(lambda k=k: join(models[k], "eager", (anna, ben)[k], min_ranks=2, eager=True, lr=1, momentum=0) for k in (0, 1)))
    assert move(models[0], first, 4)
    near(flat(models[0]), 2)
    move(models[1], second, 2)
    together(first.close, second.close)
    near(torch.stack([flat(model) for model in models]), 3)


def diverged(anna: str, ben: str) -> None:
    for number, mode in enumerate((MODES[0], MODES[3])):
        def member(home: str) -> nn.Module:
            model = nn.Sequential(nn.Linear(4, 4), nn.BatchNorm1d(4), nn.Linear(4, 1))
            inner = torch.optim.AdamW(model.parameters(), 0.01)
            with join(model, f"nan{number}", home, min_ranks=2, every=2, **mode) as outer:
                for step in range(8):
                    model(torch.randn(8, 4) * (torch.nan if (home, step) == (ben, 2) else 1)).square().mean().backward()
                    inner.step()
                    inner.zero_grad()
                    outer.step()
            return model

        with warns("sits round 2 out"), contextlib.redirect_stderr(io.StringIO()) as said:
            models = together(lambda: member(anna), lambda: member(ben))
        assert torch.equal(flat(models[0]), flat(models[1])) and all(one.isfinite().all() for one in models[1].state_dict().values())
        lines = sorted(line.removeprefix(f"DiLoCo 'nan{number}', ") for line in said.getvalue().splitlines())
        assert lines[:2] + lines[4:] == [f"round {k}: 2 took part: anna, ben" for k in (1, 1, 3, 3, 4, 4)], lines
        assert lines[2:4] == ["round 2: 1 took part: anna", "round 2: 1 took part: anna; this program sat out"], lines
        model = vector()
        with join(model, f"all{number}", anna, lr=1, momentum=0, **mode) as outer:
            move(model, outer, 7)
            with raises(mycel.NotFinite, "set back to round 1"):
                move(model, outer, torch.inf)
                move(model, outer, torch.nan)  # an eager member hears of it a round later
            near(flat(model), 7)
            move(model, outer, 7)
        near(flat(model), 14)


def other_model(anna: str, ben: str) -> None:
    def make(name: str = "head", shape: tuple[int, int] = (4, 6), base: float = 1, frozen: bool = True) -> nn.Module:
        return nn.ParameterDict({"base": nn.Parameter(torch.full((3,), base * 1.0), not frozen), name: nn.Parameter(torch.randn(shape))})

    others = [(make(name="tail"), "lacks the parameter 'head'"), (make(shape=(6, 4)), "(4, 6) there, and (6, 4) in yours"),
              (make(base=2), "frozen weights 'base' differ"), (make(frozen=False), "'base' is frozen there")]
    model, same = make(), make()
    with join(model, "models", anna) as outer:
        for other, why in others:
            before = flat(other)
            with raises(ValueError, why):
                join(other, "models", ben)
            assert torch.equal(before, flat(other))
        with raises(ValueError, "trains with eager=False, bits=16"):
            join(make(), "models", ben, bits=4)
        join(same, "models", ben).close()
        assert torch.equal(flat(same), flat(model))
        outer.step()
        checkpoint = outer.state_dict()
    for other, why in others:
        with raises(ValueError, why):
            join(other, "models", anna)
        with join(other, "own", anna) as outer, raises(ValueError, why):
            outer.load_state_dict(checkpoint)
    with raises(ValueError, "expected 4 or 16"):
        join(model, "models", anna, bits=8)


def resumes(anna: str, ben: str) -> None:
    moves = torch.randn(2, 12, 100)
    for number, mode in enumerate(MODES):
        def member(k: int, group: str, first: int) -> Tensor:
            model = vector()
            with join(model, f"{group}{number}", (anna, ben)[k], min_ranks=2, every=3, **mode) as outer:
                if first:
                    outer.load_state_dict(torch.load(f"{k}.pt"))
                for step in range(first, 12):
                    move(model, outer, moves[k, step])
                    if step == 6:
                        torch.save(outer.state_dict(), f"{k}.pt")
            return flat(model)

        whole = together(lambda: member(0, "whole", 0), lambda: member(1, "whole", 0))
        resumed = together(lambda: member(0, "resumed", 7), lambda: member(1, "resumed", 7))
        assert all(torch.equal(one, whole[0]) for one in whole + resumed), mode
    plain = {"lr": 1, "momentum": 0, "save_every": 3}
    for bits in (16, 4):
        model, group = vector(), f"stops{bits}"
        with raises(KeyboardInterrupt), join(model, group, anna, bits=bits, **plain) as outer:
            early = outer.state_dict()
            for _ in range(5):
                move(model, outer, 7)
            late = outer.state_dict()
            raise KeyboardInterrupt
        del outer
        friend, model = vector(), vector(value=35)
        with warns(f"replaced by round 3 of the store's object torch-{group}-3"):
            running = join(friend, group, anna, bits=bits, **plain)
        with warns("replaced by round 3 of the program on anna"):
            outer = join(model, group, ben, bits=bits, **plain)
        together(running.step, outer.step)  # a group doesn't wait for a joiner's first round
        with warns("the checkpoint has round 0, and the group round 4"):
            outer.load_state_dict(early)
        near(flat(model), 21)
        outer.load_state_dict(late)
        with warns("was at round 4, and goes on from round 5 of the program on ben"):
            together(lambda: move(friend, running, 14), lambda: move(model, outer, 0))
        together(lambda: move(friend, running, 0), lambda: move(model, outer, 0))
        near(torch.stack((flat(friend), flat(model))), 42)
        outer.close()
        until(lambda: size_of(running) == 1, "ben has left")
        running.close()
        with join(model := vector(), group, anna, bits=bits, **plain) as outer:
            assert outer.rounds == 7  # which only close() saved
            near(flat(model), 42)


def interrupt_when_waiting(outer: DiLoCo, rounds: int) -> None:
    def waits() -> bool:
        frame = sys._current_frames()[threading.main_thread().ident]
        return frame.f_code.co_name == "wait" and frame.f_back.f_code.co_name == "result" and outer.rounds == rounds

    threading.Thread(target=lambda: (until(waits, "it waits"), signal.pthread_kill(threading.main_thread().ident, signal.SIGINT))).start()


def notebook(anna: str, ben: str) -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)
    plain = {"lr": 1, "momentum": 0}
    friend, model = vector(), vector()
    slow, outer = join(friend, "interrupt", anna, **plain), join(model, "interrupt", ben, every=5, **plain)
    interrupt_when_waiting(outer, 0)
    with raises(KeyboardInterrupt):
        for _ in range(5):
            move(model, outer, 1)
    until(lambda: size_of(slow) == 1, "the interrupted member has left")
    move(friend, slow, 100)
    slow.close()
    assert outer.step() and outer.rounds == 2
    near(flat(model), 105)
    # The cell runs again, first with the same model, then with a new one.
    move(model, outer, 1)
    with warns("replaced", False):
        again = join(model, "interrupt", ben, **plain)
    with raises(mycel.UsageError, "closed"):
        outer.step()
    assert move(model, again, 1) and again.rounds == 3
    near(flat(model), 107)
    again = join(model := vector(), "interrupt", ben, **plain)
    gc.collect()
    until(lambda: size_of(again) == 1, "the forgotten object has left")
    near(flat(model), 107)
    # An eager member is away for some rounds: these aren't its change, and it takes nothing of them back.
    friend, model = vector(), vector()
    slow, outer = join(friend, "away", anna, eager=True, **plain), join(model, "away", ben, eager=True, **plain)
    move(model, outer, 8)
    interrupt_when_waiting(outer, 1)
    with raises(KeyboardInterrupt):
        outer.step()
    until(lambda: size_of(slow) == 1, "the interrupted member has left")
    move(friend, slow, 100)
    slow.close()
    outer.step()
    near(outer.state_dict()["parameters"], 104)  # 108, and the correction of its estimate, which took a half of the 8
    # A pause beyond the timeout: the others go on, and the idle member's change comes later.
    for bits in (16, 4):
        friend, model = vector(), vector()
        busy, idle = (join(one, f"pause{bits}", home, timeout=0.3, bits=bits, **plain) for one, home in ((friend, anna), (model, ben)))
        model.weight.data += 7
        for _ in range(6):
            move(friend, busy, 7)
        busy.close()
        while idle.rounds <= 6:
            idle.step()
        near(flat(model), 49)


def catches_up(anna: str, ben: str) -> None:
    count, get = 300_001, mycel.Mesh.get  # a mean of 16 bits has two pieces
    for number, mode in enumerate(MODES[:2]):
        models, downloads = [vector(count), vector(count), vector(count, 1)], []
        outers = together(*(lambda k=k: join(models[k], f"late{number}", anna, min_ranks=2, save_every=1, **mode) for k in (0, 1)))

        def take_round() -> None:
            together(*(lambda k=k: move(models[k], outers[k], torch.randn(count)) for k in range(len(outers))))

        def slow_get(mesh: mycel.Mesh, name: str) -> memoryview:
            """The download lasts five rounds, each of which is saved."""
            downloads.append(name)
            until(lambda: size_of(outers[0]) == 2, "the group doesn't count the joiner")
            histories = [outer._member._history for outer in outers]
            until(lambda: all(history.has_follower() for history in histories), "the members know of the joiner")
            for _ in range(5):
                take_round()
            sizes = [len(step.mean) / count for step in histories[0]._steps.values()]
            assert len(sizes) == 5 and max(sizes) < (0.54 if mode.get("bits") == 4 else 2.01), (mode, sizes)
            return get(mesh, name)

        take_round()
        with mock.patch.object(mycel.Mesh, "get", slow_get):
            outers.append(join(models[2], f"late{number}", ben, **mode))
        assert len(downloads) == 1 and outers[2].rounds == 6 and torch.equal(flat(models[2]), flat(models[0])), (mode, downloads)
        take_round()
        take_round()
        assert torch.equal(flat(models[2]), flat(models[0]))
        until(lambda: not outers[0]._member._history.leased_rounds(), "the lease ends")
        take_round()
        assert not outers[0]._member._history._steps
        together(*(outer.close for outer in outers))
    damaged_means()
    rounded_means()


def rounded_means() -> None:
    """A mean is one part only if all allow that and one wants it. What isn't applied stays in the remainders."""
    state, changes = State(0, torch.zeros(1000), torch.zeros(1000)), torch.randn(2, 1000)
    for votes, count in (((Rounding.WANTED, Rounding.ALLOWED), 1), ((Rounding.ALLOWED, Rounding.ALLOWED), 2)):
        parts, barrier, rests = [], threading.Barrier(2), torch.zeros(2, 1000)

        def gather(own: bytearray) -> list[bytearray]:
            parts.append(own)
            barrier.wait(GUARD)
            return parts

        group = mock.Mock(all_gather=gather)
        means = together(*(lambda k=k: take_mean(group, 4, state, changes[k], rests[k], votes[k]) for k in (0, 1)))
        assert means[0].parts == means[1].parts and len(means[0].parts) == count and means[0].counted == 2
        assert torch.allclose(torch.cat(list(means[0].pieces)) + rests.mean(0), changes.mean(0), atol=1e-5)


def damaged_means() -> None:
    """Whatever bytes a holder answers, the joiner gets the right state or none."""
    before, change, pick = State(3, torch.randn(100), torch.randn(100)), torch.randn(100).half(), random.Random(1)
    after, history = before.advanced([change], 0.7, 0.9), History()
    history.lease("joiner", 3)
    history.record(before, after, Mean(parts=[change.numpy().data]), 0.7, 0.9)

    def damage(data: bytes) -> bytes:
        at = pick.randrange(len(data) + 1)
        return pick.choice([data, data[:at], data[:at] + pick.randbytes(pick.randrange(3)) + data[at + 1 :]])

    mesh = mock.Mock(request=lambda member, topic, data, timeout: damage(history.answer(damage(data))))
    got = [Holders(mesh, [(mesh, "")], pick.choice((4, 16))).advance(before) for _ in range(3000)]
    assert {state and state.digest for state in got} == {None, after.digest}


def ddp(rank: str) -> None:
    import datetime

    import torch.distributed as dist
    me, patience = int(rank), datetime.timedelta(seconds=GUARD)
    kept = dist.FileStore("store")
    address = "mycel://again?ranks=2&trust=anna,ben"
    for attempt, way in enumerate([{"store": kept}] * 2 + [{"init_method": address}] * 2):
        if attempt == 1 and me == 0:  # rank 1 finds the name of the last group, and waits there
            until(lambda: any("waits for 2 programs" in text for text in open("warnings-1")), "rank 1 waits")
        handler = logging.FileHandler(f"warnings-{me}", "w")
        logging.getLogger("mycel").filters.clear()
        logging.getLogger("mycel").addHandler(handler)
        dist.init_process_group("mycel", rank=me, world_size=2, timeout=patience, **way)
        model = nn.parallel.DistributedDataParallel(nn.Linear(3000, 1, bias=False))
        for step in range(6):
            rows = [torch.randn(3000, generator=torch.Generator().manual_seed(2 * step + k)) for k in (0, 1)]
            model.zero_grad()
            model(rows[me]).sum().backward()
            assert torch.equal(model.module.weight.grad[0], ((rows[0].double() + rows[1].double()) / 2).float())
        open(f"warnings-{me}", "w").close()
        dist.barrier()
        dist.destroy_process_group()
        logging.getLogger("mycel").removeHandler(handler)
    with raises(mycel.TimedOut, "not all 2 ranks"):
        dist.init_process_group("mycel", store=dist.FileStore(f"alone-{me}"), rank=0, world_size=2, timeout=datetime.timedelta(seconds=1))


def ranks(anna: str, rank: str) -> None:
    import torch.distributed as dist
    from torch.distributed.device_mesh import init_device_mesh
    from torch.distributed.fsdp import fully_shard
    dist.init_process_group("gloo", init_method=f"file://{os.getcwd()}/ranks", rank=int(rank), world_size=2)

    def make(width: int = 5) -> nn.Module:
        model = nn.Sequential(nn.Linear(3, width).requires_grad_(False), nn.Linear(width, 3))
        for p in model.parameters():
            p.data.copy_(torch.arange(p.numel()).view(p.shape) / 16)
        return model

    def whole(model: nn.Module) -> Tensor:
        return torch.cat([(p.full_tensor() if hasattr(p, "full_tensor") else p).detach().flatten() for p in model.parameters() if p.requires_grad])

    def single(group: str, mode: dict[str, Any]) -> Tensor:
        with join(model := make(), group, anna, min_ranks=2, lr=1, momentum=0, **mode) as outer:
            outer.step()
        return whole(model)

    os.environ["MYCEL_HOME"] = anna if rank == "0" else os.path.abspath("no-peer")
    wraps = {"ddp": nn.parallel.DistributedDataParallel, "named": lambda model: model,
             "fsdp": lambda model: fully_shard(model, mesh=init_device_mesh("cpu", (2,))),
             "hsdp": lambda model: fully_shard(model, mesh=init_device_mesh("cpu", (2, 1), mesh_dim_names=("copies", "shards")))}
    for group, wrap in wraps.items():
        for mode in ({}, {"eager": True}):
            name, more = f"{group}{len(mode)}", mode | ({"process_group": dist.group.WORLD} if group == "named" else {})
            other = ThreadPoolExecutor().submit(single, name, mode) if rank == "0" else None
            model = wrap(make())
            wanted = whole(model) + 4
            with DiLoCo(model, name, 1, min_ranks=2, timeout=GUARD, lr=1, momentum=0, **more) as outer:
                checkpoint = outer.state_dict()
                outer.load_state_dict(checkpoint)
                for p in model.parameters():
                    p.detach().add_(8 * p.requires_grad)
                with torch.no_grad():
                    model(torch.ones(3))
                assert outer.step() and outer.rounds == 1
            near(whole(model), wanted)
            near(model(torch.ones(3)).detach(), wanted[:15].view(3, 5) @ make()[0](torch.ones(3)) + wanted[15:], 1e-4)
            assert not other or torch.equal(other.result(), whole(make()) + 4)
            with raises(ValueError, "another model"):
                DiLoCo(wrap(make(6)), name, **more)
    dist.destroy_process_group()


def manual(first: str, checkpoint: str, home_lines: str, trainer: str, lightning_lines: str) -> None:
    import lightning
    import transformers

    def run(source: str, **names: Any) -> dict[str, Any]:
        exec(source, names)
        return names

    one, two = run(first), run(first.replace("flowers", "others"))
    assert one["outer"].rounds == 5 and one["loss"] < 4 and not torch.equal(one["x"], two["x"])
    assert run(checkpoint, **one)["outer"].rounds == 5
    run(home_lines, **one)["outer"].close()

    class Sums(lightning.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.line = nn.Linear(4, 1)

        def training_step(self, x: Tensor) -> Tensor:
            return (self.line(x).squeeze() - x.sum(1)).square().mean()

        def configure_optimizers(self) -> Any:
            return torch.optim.AdamW(self.parameters(), 0.05)

    def saved(group: str, model: nn.Module, untrained: nn.Module) -> None:
        with DiLoCo(untrained, group) as outer:
            assert outer.rounds == 2 and torch.equal(flat(model), flat(untrained))

    config = transformers.GPT2Config(vocab_size=16, n_positions=8, n_embd=8, n_layer=1, n_head=1, bos_token_id=0, eos_token_id=0)
    model = transformers.GPT2LMHeadModel(config)
    run(trainer, model=model, dataset=[{"input_ids": row, "labels": row} for row in torch.randint(16, (64, 8))])
    saved("trainer", model, transformers.GPT2LMHeadModel(config))
    loader = torch.utils.data.DataLoader(torch.randn(160, 4), 8, shuffle=True)
    together_class = run(lightning_lines, model=(model := Sums()), loader=loader)["Together"]
    saved("lightning", model, Sums())
    callback, folder = together_class(), "lightning_logs/version_0/checkpoints"
    with warns("the checkpoint has round", False):
        lightning.Trainer(max_steps=60, callbacks=[callback]).fit(Sums(), loader, ckpt_path=os.path.join(folder, *os.listdir(folder)))
    assert callback.saved["steps"] == 40 and callback.outer.rounds == 3


if __name__ == "__main__":
    try:
        globals()[sys.argv[1]](*sys.argv[2:])
    except BaseException:
        sys.excepthook(*sys.exc_info())
        print(*WARNINGS, sep="\n", flush=True)
        os._exit(1)  # other members may wait for ever
