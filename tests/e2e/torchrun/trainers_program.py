"""Trains on GPUs with DDP, FSDP2, Transformers' Trainer and Lightning: trainers_program.py WAY..

Each step takes all rows, so any number of ranks must reach the loss of `train_alone`, which uses the processor.
"""
import os
import sys

import fake_cuda
import torch
import torch.distributed as dist
from torch import nn

RANK, SIZE, LOCAL_RANK, LOCAL_SIZE = (int(os.environ[name])
                                      for name in ("RANK", "WORLD_SIZE", "LOCAL_RANK", "LOCAL_WORLD_SIZE"))
GPU = torch.device("cuda", LOCAL_RANK)
ROWS = (torch.arange(16 * 8.0) ** 2).reshape(16, 8).sin()
STEPS, RATE = 4, 0.5
BUSY_CYCLES = 100_000_000


class Network(nn.Module):
    def __init__(self):
        super().__init__()
        torch.manual_seed(0)
        self.first, self.second = nn.Linear(8, 16), nn.Linear(16, 8)

    def forward(self, rows):
        loss = (self.second(self.first(rows).tanh()) - rows).square().mean()
        if rows.is_cuda:
            torch.cuda._sleep(BUSY_CYCLES)  # Python runs ahead, as of a real GPU, so a missing order shows as a race.
        return {"loss": loss}


def train(model, rows):
    optimizer = torch.optim.SGD(model.parameters(), RATE)
    for _ in range(STEPS):
        optimizer.zero_grad()
        model(rows)["loss"].backward()
        optimizer.step()
    return model


def train_alone(rows):
    return train(Network(), rows)(ROWS)["loss"].item()


def join():
    torch.cuda.set_device(GPU)
    dist.init_process_group("nccl", device_id=GPU)


def by_ddp():
    join()
    return train(nn.parallel.DistributedDataParallel(Network().to(GPU)), ROWS[RANK::SIZE].to(GPU))


def by_fsdp2():
    from torch.distributed.fsdp import fully_shard
    join()
    model = Network().to(GPU)
    for layer in (model.first, model.second, model):
        fully_shard(layer)
    return train(model, ROWS[RANK::SIZE].to(GPU))


def by_trainer():
    from transformers import Trainer, TrainingArguments
    settings = TrainingArguments("out", per_device_train_batch_size=len(ROWS) // SIZE, max_steps=STEPS, optim="sgd",
                                 learning_rate=RATE, lr_scheduler_type="constant", max_grad_norm=0, disable_tqdm=True)
    trainer = Trainer(Network(), settings, train_dataset=[{"rows": row} for row in ROWS])
    trainer.train()
    assert settings.device == GPU
    return trainer.model


def by_lightning():
    import lightning

    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.network = Network()

        def prepare_data(self):
            """Lightning waits for it in a group whose time limit is 10,000 days."""

        def on_train_start(self):
            """Lightning makes DDP on a side stream, and never waits for that one's copies of the weights."""
            torch.cuda.synchronize()

        def training_step(self, rows):
            assert rows.device == GPU
            return self.network(rows)["loss"]

        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters(), RATE)

    module = Module()
    trainer = lightning.Trainer(strategy="ddp", num_nodes=SIZE // LOCAL_SIZE, max_steps=STEPS, default_root_dir="out",
                                enable_progress_bar=False, enable_model_summary=False)
    trainer.fit(module, torch.utils.data.DataLoader(ROWS, len(ROWS) // SIZE))
    return module.network.to(GPU)


wanted = train_alone(ROWS)
assert abs(train_alone(ROWS[RANK::SIZE]) - wanted) > 1e-3, "a rank that sums nothing would pass"
for way in sys.argv[1:]:
    trained = globals()[f"by_{way}"]()
    with torch.no_grad():
        found = trained(ROWS.to(GPU))["loss"].item()
    assert abs(found - wanted) < 1e-6, (way, found, wanted)
    assert not fake_cuda.races(), fake_cuda.races()
    sys.stdout.write(f"{way} has the loss of one process by {dist.get_backend()}: {found:.6f}\n")
    dist.destroy_process_group()
