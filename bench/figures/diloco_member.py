"""One of the programs of `python3 bench/figures diloco`: a transformer over bytes, trained with mycel's DiLoCo or with hivemind.

Its argument is JSON (diloco.py). It prints JSON, a line each, and where it needs an answer it reads a line.
"""
import json
import os
import pathlib
import sys
import time
from collections.abc import Callable
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional
from torch.nn.utils import parameters_to_vector, vector_to_parameters

LAYERS, HEAD, CONTEXT, BATCH = 4, 64, 64, 4
RATE, WARMUP, HELD_OUT = 6e-4, 40, 512  # the last: windows
# hivemind's daemons would ask the router for ports, and look for relays.
ALONE = {"nat_port_map": False, "auto_nat": False, "use_relay": False, "use_auto_relay": False, "use_ipfs": False}


class Layer(nn.Module):  # type: ignore[misc, unused-ignore]
    """Attention with rotary positions and normalised queries and keys, then two linear layers."""

    def __init__(self, width: int) -> None:
        super().__init__()
        hidden = 4 * width + HEAD
        self.qkv, self.out, self.up, self.down = (nn.Linear(a, b, bias=False) for a, b in
                                                  ((width, 3 * width), (width, width), (width, hidden), (hidden, width)))
        self.turns = torch.polar(torch.ones(1), torch.arange(CONTEXT)[:, None] * 1000 ** -torch.linspace(0, 1, HEAD // 2))

    def forward(self, x: Tensor) -> Tensor:
        q, k, v = self.qkv(normed(x)).float().unflatten(-1, (3, -1, HEAD)).permute(2, 0, 3, 1, 4)
        q, k = (torch.view_as_real(torch.view_as_complex(normed(one).unflatten(-1, (-1, 2))) * self.turns).flatten(-2) for one in (q, k))
        with torch.autocast("cpu", enabled=False):
            attended = functional.scaled_dot_product_attention(q, k, v, is_causal=True)
        x = x + self.out(attended.transpose(1, 2).flatten(2))
        return x + self.down(self.up(normed(x)).relu())


def normed(x: Tensor) -> Tensor:
    return functional.layer_norm(x, x.shape[-1:])


def make_model(width: int) -> nn.Module:
    torch.manual_seed(0)
    model = nn.Sequential(nn.Embedding(256, width), *(Layer(width) for _ in range(LAYERS)), nn.LayerNorm(width), nn.Linear(width, 256))
    nn.init.normal_(model[0].weight, std=0.3)
    return model


def loss_of(model: nn.Module, text: Tensor, starts: Tensor) -> Tensor:
    windows = text[starts[:, None] + torch.arange(CONTEXT + 1)].long()
    with torch.autocast("cpu", torch.bfloat16):
        logits = model(windows[:, :-1])
    return functional.cross_entropy(logits.float().flatten(0, 1), windows[:, 1:].flatten())


def read_text(path: str) -> Tensor:
    return torch.frombuffer(bytearray(pathlib.Path(path).read_bytes()), dtype=torch.uint8)


def say(**fields: Any) -> None:
    print(json.dumps(fields), flush=True)


class Trainer:
    """Batch and learning rate are functions of the member and the step, so every row trains on the same tokens."""

    def __init__(self, job: dict[str, Any]) -> None:
        self.job, self.model, self.text = job, make_model(job["width"]), read_text(job["train"])
        self.inner = torch.optim.AdamW(self.model.parameters(), RATE, betas=(0.9, 0.95), fused=True)
        self.steps = 0

    def backward(self) -> None:
        draws = torch.Generator().manual_seed(self.steps * self.job["members"] + self.job["member"])
        self.steps += 1
        self.inner.param_groups[0]["lr"] = RATE * min(self.steps / WARMUP, max(0.1, 1 - 0.9 * self.steps / (self.job["rounds"] * self.job["every"])))
        self.inner.zero_grad()
        loss_of(self.model, self.text, torch.randint(len(self.text) - CONTEXT, (BATCH,), generator=draws)).backward()

    def step(self) -> None:
        self.backward()
        self.inner.step()

    def diloco(self, **more: Any) -> Any:
        import mycel.torch
        return mycel.torch.DiLoCo(self.model, "bench", self.job["every"], min_ranks=self.job["members"], quiet=True, **self.job["options"], **more)

    def held_out(self, parameters: Tensor) -> float:
        """The loss of these parameters on this member's share of the held-out windows."""
        model, text = make_model(self.job["width"]), read_text(self.job["held_out"])
        vector_to_parameters(parameters, model.parameters())
        starts = (torch.arange(HELD_OUT) * ((len(text) - CONTEXT) // HELD_OUT))[self.job["member"] :: self.job["members"]]
        with torch.no_grad():
            return float(torch.stack([loss_of(model, text, some) for some in starts.split(16)]).mean())


def measure_loss(trainer: Trainer, job: dict[str, Any]) -> None:
    """From the checkpoint of round `first` on; after each of the rounds `marks` a checkpoint and the loss of the group's parameters."""
    def path(number: int) -> str:
        return f"{job['checkpoints']}-{number}-{job['member']}.pt"

    outer = trainer.diloco(timeout=3600, save_every=job["rounds"] + 1)  # nobody is late, however busy the machine is
    if job["first"]:
        saved = torch.load(path(job["first"]))
        trainer.inner.load_state_dict(saved["inner"])
        outer.load_state_dict(saved["outer"])
        trainer.steps = job["first"] * job["every"]
    while outer.rounds < job["rounds"]:
        trainer.step()
        if outer.step() and outer.rounds in job["marks"]:
            state = outer.state_dict()
            if outer.rounds < job["rounds"]:
                torch.save({"inner": trainer.inner.state_dict(), "outer": state}, path(outer.rounds))
            say(loss=trainer.held_out(state["parameters"]), tokens=trainer.steps * BATCH * CONTEXT, parameters=len(state["parameters"]))
    sys.stdin.readline()


def mycel_round(trainer: Trainer, job: dict[str, Any]) -> Callable[[], None]:
    outer = trainer.diloco()
    if job["options"].get("eager"):  # so that a saved round, every 10th, falls into the few that are measured
        outer.load_state_dict(outer.state_dict() | {"round": 8})
    return outer.round  # type: ignore[no-any-return]


def hivemind_round(trainer: Trainer, job: dict[str, Any]) -> Callable[[], None]:
    """The same outer step, over hivemind's mean in 16 bits. The group for a round is formed while the members train."""
    vars(torch.jit).setdefault("script", lambda function: function)  # PyTorch 2.16 lacks it; hivemind 1.1.12 needs it for other layers
    import hivemind
    first = None if job["member"] == 0 else [sys.stdin.readline().strip()]
    dht = hivemind.DHT(initial_peers=first, start=True, host_maddrs=[f"/ip4/{job['address']}/tcp/0"], **ALONE)
    if not first:
        say(address=str(dht.get_visible_maddrs()[0]))
    shared = parameters_to_vector(trainer.model.parameters()).detach()
    momentum = torch.zeros_like(shared)
    averager = hivemind.DecentralizedAverager([torch.zeros_like(shared)], dht, start=True, prefix="bench", target_group_size=job["members"],
                                              min_group_size=job["members"], min_matchmaking_time=3, request_timeout=2,
                                              compression=hivemind.compression.Float16Compression(), allow_state_sharing=False)
    steps = [averager.step(wait=False, require_trigger=True, timeout=600)]

    def take_round() -> None:
        with averager.get_tensors() as (change,):
            torch.sub(shared, parameters_to_vector(trainer.model.parameters()).detach(), out=change)
        steps[-1].allow_allreduce()
        assert len(steps.pop().result()) == job["members"]
        with averager.get_tensors() as (mean,):
            shared.sub_(mean.add(momentum.mul_(0.9).add_(mean), alpha=0.9), alpha=0.7)
        vector_to_parameters(shared.clone(), trainer.model.parameters())
        steps.append(averager.step(wait=False, require_trigger=True, timeout=600))

    return take_round


def measure_time(trainer: Trainer, job: dict[str, Any]) -> None:
    """The first round doesn't count: an eager one has no earlier round to wait for."""
    take_round = (hivemind_round if job["hivemind"] else mycel_round)(trainer, job)
    for _ in range(3):
        trainer.step()
    say(ready=True)
    sys.stdin.readline()
    take_round()
    computed, waited, began = 0.0, 0.0, time.monotonic()
    for number in range(1, job["rounds"] + 1):
        while computed < number * job["round_s"]:
            computed -= time.thread_time()
            trainer.step()
            computed += time.thread_time()
        waited -= time.monotonic()
        take_round()
        waited += time.monotonic()
    say(computed_s=computed, waited_s=waited, seconds=time.monotonic() - began)
    sys.stdin.readline()


if __name__ == "__main__":
    torch.set_num_threads(1)
    given = json.loads(sys.argv[1])
    (measure_loss if given["what"] == "loss" else measure_time)(Trainer(given), given)
    os._exit(0)
