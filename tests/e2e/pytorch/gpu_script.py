"""A script that trains on a fake GPU, and that a lender starts, too: `gpu_script.py loop|fp16|bf16`.

The last two use Transformers' Trainer. Steps are slow for the starter until the file `gate` exists.
"""
import itertools
import os
import sys
import time

import fake_cuda
import torch

import mycel.torch

STEPS, WORDS = 150, 8
DELAYS_SECONDS = itertools.count(0, 0.1)  # Their sum exceeds the case's time limit, so the starter never ends alone.
TEXTS = (torch.arange(64)[:, None] + torch.arange(4)) % WORDS  # Each word follows from the one before it.


def end_step(model: torch.nn.Module) -> None:
    assert next(model.parameters()).is_cuda and not fake_cuda.races(), fake_cuda.races()
    end = time.monotonic() + next(DELAYS_SECONDS)
    while "MYCEL_WORKER" not in os.environ and time.monotonic() < end and not os.path.exists("gate"):
        time.sleep(0.1)


def train_by_loop() -> torch.Tensor:
    model, texts = torch.nn.Embedding(WORDS, WORDS).cuda(), TEXTS.cuda()
    optimizer = torch.optim.AdamW(model.parameters(), 0.1, fused=True)
    for _ in mycel.torch.together(model, "flowers", optimizer=optimizer, steps=STEPS):
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(model(texts[:, 0]), texts[:, 1]).backward()
        optimizer.step()
        end_step(model)
    return model(texts)


def train_by_trainer(precision: str) -> torch.Tensor:
    import transformers

    class Gate(transformers.TrainerCallback):
        def on_step_end(self, *_: object, **__: object) -> None:
            end_step(model)

    model = transformers.LlamaForCausalLM(transformers.LlamaConfig(
        vocab_size=WORDS, hidden_size=16, intermediate_size=16, num_hidden_layers=1, num_attention_heads=2))
    settings = transformers.TrainingArguments("out", max_steps=STEPS, learning_rate=0.01, disable_tqdm=True,
                                              logging_steps=50, tf32=True, **{precision: True})
    rows = [{"input_ids": text, "labels": text} for text in TEXTS] * 20
    trainer = transformers.Trainer(model, settings, train_dataset=rows, callbacks=[Gate()])
    mycel.torch.together(trainer, "flowers").train()
    return model(TEXTS.cuda()).logits


if __name__ == "__main__":
    torch.manual_seed(0)
    logits = train_by_loop() if sys.argv[1] == "loop" else train_by_trainer(sys.argv[1])
    assert logits[:, :-1].argmax(-1).cpu().equal(TEXTS[:, 1:]), "the model hasn't learned the next word"
    assert not fake_cuda.races(), fake_cuda.races()
