"""A simulation of profile repro-int8 and of its alternatives in PyTorch, which compares how well they learn.

    int8_rule.py TRAINING_TEXT HELD_OUT_TEXT SETTING:RULE..

Each argument trains the built-in model on bytes with three seeds, and prints their held-out losses after each quarter
of the run. A seed gives every rule the same parameters and windows. Seeds and trainers run side by side, as a leading
dimension of all tensors.
"""
import math
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch.nn import functional

SEEDS, VOCABULARY, ROUND = 3, 256, 10
DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
HADAMARD = torch.tensor([[(-1) ** (i & j).bit_count() / 32**0.5 for i in range(32)] for j in range(32)], device=DEVICE)


@dataclass(frozen=True)
class Setting:
    """The model's shape and the length of its run."""

    layers: int
    width: int
    heads: int
    inner: int
    context: int
    batch: int
    steps: int
    rate: float
    trainers: int = 1


@dataclass(frozen=True)
class Rule:
    """The rounding of the operands of all three products of a matrix."""

    block: int = 128  # values with one scale; 0: no rounding
    rotated: bool = True
    paired: bool = True  # the sum of two neighbours of the right operand has 8 bits, too
    head: str = "int8"  # or "fp32", or "apart": the target's entry of the logits' gradient stays in fp32
    attention: bool = False  # in integers, too


SETTINGS = {
    "0.8m": Setting(4, 128, 4, 344, 64, 8, 720, 2e-3),
    "3m": Setting(4, 256, 4, 624, 256, 16, 1000, 2e-3),
    "16-trainers": Setting(4, 128, 4, 344, 64, 12, 800, 2e-3, 16),
    "10m": Setting(6, 384, 6, 1024, 256, 16, 1000, 1e-3),
}
RULES = {
    "fp32": Rule(block=0),
    "int8": Rule(),
    "blocks-of-32": Rule(block=32),
    "unrotated": Rule(rotated=False),
    "unpaired": Rule(paired=False),
    "head-in-fp32": Rule(head="fp32"),
    "target-apart": Rule(head="apart"),
    "integer-attention": Rule(attention=True),
}


def quantised(x: Tensor, block: int, *, rotated: bool, paired: bool = False) -> tuple[Tensor, Tensor]:
    """Returns integers and their scales, for blocks along the last axis."""
    x = functional.pad(x, (0, -x.shape[-1] % block))
    blocks = (x.reshape(-1, 32) @ HADAMARD if rotated else x).reshape(*x.shape[:-1], -1, block)
    most = blocks.abs().amax(-1, keepdim=True)
    if paired:
        most = most.maximum((blocks[..., ::2] + blocks[..., 1::2]).abs_().amax(-1, keepdim=True))
    scales = most.clamp_min(1e-30) / 127
    return (blocks / scales).round_(), scales


def product(a: Tensor, b: Tensor, rule: Rule) -> Tensor:
    """Returns a b^T with rounded operands."""
    left = torch.mul(*quantised(a, rule.block, rotated=rule.rotated)).flatten(-2)
    right = torch.mul(*quantised(b, rule.block, rotated=rule.rotated, paired=rule.paired)).flatten(-2)
    return left @ right.mT


class Product(torch.autograd.Function):  # type: ignore[misc]
    """x w^T and its gradients by a rule."""

    @staticmethod
    def forward(context: Any, x: Tensor, w: Tensor, rule: Rule, kind: str) -> Tensor:  # noqa: ANN401
        """For attention's values, each token has its own scale, which a later token can't change."""
        context.save_for_backward(x, w)
        context.rule, context.kind = rule, kind
        if kind != "values":
            return product(x, w, rule)
        values, scales = quantised(w.mT, w.shape[-2], rotated=False)
        weights = torch.mul(*quantised(x * scales.flatten(-2).mT, rule.block, rotated=False)).flatten(-2)
        return weights[..., : x.shape[-1]] @ values.flatten(-2)

    @staticmethod
    def backward(context: Any, dy: Tensor) -> tuple[Tensor, Tensor, None, None]:  # noqa: ANN401
        """The target's entry is the only negative one of its row."""
        (x, w), rule = context.saved_tensors, context.rule
        rest = dy.clamp_min(0) if context.kind == "apart" else dy
        dx = product(rest, w.mT, rule)
        dw = product(rest.mT, x.mT, rule)
        if context.kind == "apart":
            return dx + (dy - rest) @ w, dw + (dy - rest).mT @ x, None, None
        return dx, dw, None, None


def linear(x: Tensor, w: Tensor, rule: Rule, kind: str = "int8") -> Tensor:
    """Returns x w^T."""
    return Product.apply(x, w, rule, kind) if rule.block and kind != "fp32" else x @ w.mT


def attend(qkv: Tensor, s: Setting, rule: Rule) -> Tensor:
    """Causal attention with rotary positions."""
    q, k, v = qkv.view(-1, s.context, 3, s.heads, s.width // s.heads).permute(2, 0, 3, 1, 4)
    half = q.shape[-1] // 2
    positions = torch.arange(s.context, device=DEVICE)
    angles = positions[:, None] * 10000 ** (-positions[:half] / half)
    cos, sin = angles.cos(), angles.sin()
    q, k = (torch.cat([a * cos - b * sin, b * cos + a * sin], -1) for a, b in (q.chunk(2, -1), k.chunk(2, -1)))
    if rule.attention:
        scores = linear(q, k, rule).masked_fill(positions[:, None] < positions, -math.inf) / (2 * half) ** 0.5
        y = linear(scores.softmax(-1), v.mT, rule, "values")
    else:
        y = functional.scaled_dot_product_attention(q, k, v, is_causal=True)
    return y.transpose(1, 2).reshape(qkv.shape[0], -1, s.width)


def losses(parameters: list[Tensor], windows: Tensor, s: Setting, rule: Rule) -> Tensor:
    """Returns the mean loss of each copy of the model."""
    table, final, *layers = parameters
    x = functional.one_hot(windows[..., :-1].flatten(1), VOCABULARY).float() @ table
    for at in range(0, len(layers), 6):
        first, qkv, out, second, up, down = layers[at : at + 6]
        normed = functional.rms_norm(x, (s.width,), eps=1e-5) * first
        x = x + linear(attend(linear(normed, qkv, rule), s, rule), out, rule)
        gates, ups = linear(functional.rms_norm(x, (s.width,), eps=1e-5) * second, up, rule).chunk(2, -1)
        x = x + linear(functional.silu(gates) * ups, down, rule)
    logits = linear(functional.rms_norm(x, (s.width,), eps=1e-5) * final, table, rule, rule.head)
    each = functional.cross_entropy(logits.flatten(0, 1), windows[..., 1:].flatten(), reduction="none")
    return each.view(len(table), -1).mean(1)


def initial_parameters(s: Setting) -> list[Tensor]:
    """The trainers of a seed begin alike."""
    small, norm = 0.02 / (2 * s.layers) ** 0.5, (1, s.width, 0)
    layer = [norm, (3 * s.width, s.width, 0.02), (s.width, s.width, small)]
    layer += [norm, (2 * s.inner, s.width, 0.02), (s.width, s.inner, small)]
    shapes = [(VOCABULARY, s.width, 0.02), norm, *layer * s.layers]
    drawn = [torch.randn(SEEDS, rows, columns) * spread + (not spread) for rows, columns, spread in shapes]
    return [p.repeat_interleave(s.trainers, 0).to(DEVICE).requires_grad_() for p in drawn]


def held_out_losses(parameters: list[Tensor], text: Tensor, s: Setting, rule: Rule) -> list[float]:
    """Each seed's loss on 65,536 bytes from all over the text."""
    count = 65536 // s.context
    windows = text.unfold(0, s.context + 1, (len(text) - s.context - 1) // count)[:count]
    first = [p[:: s.trainers] for p in parameters]
    each = [losses(first, part.expand(SEEDS, -1, -1), s, rule) for part in windows.chunk(16)]
    return [round(loss, 4) for loss in torch.stack(each).mean(0).tolist()]


def outer_step(parameters: list[Tensor], shared: list[tuple[Tensor, Tensor]]) -> None:
    """Averages the trainers' updates, with Nesterov's momentum."""
    for p, (start, momentum) in zip(parameters, shared, strict=True):
        trainers = p.view(SEEDS, -1, *p.shape[1:])
        change = start - trainers.mean(1)
        momentum.mul_(0.35).add_(change)
        start.sub_(change + 0.35 * momentum)
        trainers.copy_(start[:, None])


def train(text: Tensor, held_out: Tensor, s: Setting, rule: Rule) -> list[list[float]]:
    """AdamW with a warm-up and a cosine, and gradients clipped to a norm of 1."""
    torch.manual_seed(1)
    parameters = initial_parameters(s)
    starts = torch.randint(len(text) - s.context, (s.steps, SEEDS * s.trainers, s.batch)).to(DEVICE)
    shared = [(p.detach()[:: s.trainers].clone(), torch.zeros_like(p[:SEEDS])) for p in parameters]
    groups = [{"params": [p for p in parameters if (p.shape[1] > 1) == decays], "weight_decay": 0.1 * decays}
              for decays in (False, True)]
    optimizer, curve = torch.optim.AdamW(groups, betas=(0.9, 0.95), fused=True), []
    for step in range(1, s.steps + 1):
        loss = losses(parameters, text.unfold(0, s.context + 1, 1)[starts[step - 1]], s, rule)
        gradients = torch.autograd.grad(loss.sum(), parameters)
        norms = torch.cat([g.flatten(1) for g in gradients], 1).norm(dim=1).clamp_min(1)[:, None, None]
        for p, g in zip(parameters, gradients, strict=True):
            p.grad = (g / norms).contiguous()
        for group in optimizer.param_groups:
            group["lr"] = s.rate * min(step / 100, 0.55 + 0.45 * math.cos(math.pi * step / s.steps))
        optimizer.step()
        with torch.no_grad():
            if s.trainers > 1 and step % ROUND == 0:
                outer_step(parameters, shared)
            if step % (s.steps // 4) == 0:
                curve.append(held_out_losses(parameters, held_out, s, rule))
    return curve


def main() -> None:
    """Prints a line for each run."""
    text, held_out = (torch.tensor(list(Path(name).read_bytes()), device=DEVICE) for name in sys.argv[1:3])
    for run in sys.argv[3:]:
        setting, rule = run.split(":")
        curve = train(text, held_out, SETTINGS[setting], RULES[rule])
        print(run, *(f"{sum(seeds) / SEEDS:.4f}" for seeds in curve), "last:", *curve[-1], flush=True)


if __name__ == "__main__":
    main()
