"""The plain loop of scripts.py: scripts_loop.py MODEL DATA EPOCHS SEED SECONDS. It prints the held-out loss."""
import csv
import gzip
import math
import pathlib
import sys
import time

import torch
from torch import Tensor, nn
from torch.nn import functional
from torch.utils.data import DataLoader, TensorDataset

import mycel.torch

CONTEXT, WIDTH = 32, 64
Setup = tuple[nn.Module, torch.optim.Optimizer, int, TensorDataset, TensorDataset]  # with the batch, the rows, and the held-out rows


class GPT(nn.Module):  # type: ignore[misc, unused-ignore]
    def __init__(self) -> None:
        super().__init__()
        self.tokens, self.places = nn.Embedding(256, WIDTH), nn.Embedding(CONTEXT, WIDTH)
        nn.init.normal_(self.tokens.weight, std=0.02)
        nn.init.normal_(self.places.weight, std=0.02)
        self.layers = nn.ModuleList(nn.TransformerEncoderLayer(WIDTH, 4, 4 * WIDTH, 0, "gelu", batch_first=True, norm_first=True) for _ in range(2))
        self.head = nn.Sequential(nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 256))

    def forward(self, text: Tensor) -> Tensor:
        x = self.tokens(text) + self.places.weight
        for layer in self.layers:
            x = layer(x, nn.Transformer.generate_square_subsequent_mask(CONTEXT), is_causal=True)
        return self.head(x)


def gpt(data: pathlib.Path) -> Setup:
    """From nothing, on the first 640 kB of Shakespeare's plays."""
    def rows(name: str, count: int) -> TensorDataset:
        windows = torch.tensor(list((data / name).read_bytes()[:count * CONTEXT + 1])).unfold(0, CONTEXT + 1, CONTEXT)
        return TensorDataset(windows[:, :-1], windows[:, 1:])

    model = GPT()
    return model, torch.optim.AdamW(model.parameters(), 2e-3, (0.9, 0.99)), 12, rows("plays-train.txt", 20_000), rows("plays-held-out.txt", 2000)


def batchnorm(data: pathlib.Path) -> Setup:
    """Three convolutions under SGD, on Fashion-MNIST."""
    def rows(part: str) -> TensorDataset:
        images, labels = (torch.frombuffer(bytearray(gzip.decompress((data / f"{part}-{kind}-ubyte.gz").read_bytes())), dtype=torch.uint8)
                          for kind in ("images-idx3", "labels-idx1"))
        return TensorDataset(images[16:].view(-1, 1, 28, 28) / 255, labels[8:].long())

    blocks = [nn.Sequential(nn.Conv2d(inputs, outputs, 3, 2, 1, bias=False), nn.BatchNorm2d(outputs), nn.ReLU())
              for inputs, outputs in ((1, 16), (16, 32), (32, 32))]
    model = nn.Sequential(*blocks, nn.Flatten(), nn.Linear(32 * 16, 10))
    return model, torch.optim.SGD(model.parameters(), 0.05, momentum=0.9, weight_decay=5e-4), 64, rows("train"), rows("t10k")


class Intents(nn.Module):  # type: ignore[misc, unused-ignore]
    def __init__(self, encoder: nn.Module) -> None:
        super().__init__()
        self.encoder, self.head = encoder, nn.Linear(384, 77)

    def forward(self, text: Tensor) -> Tensor:
        text = text[:, text.any(0)]
        present = (text > 0).unsqueeze(-1)
        return self.head((self.encoder(input_ids=text, attention_mask=text > 0)[0] * present).sum(1) / present.sum(1))


def lora(data: pathlib.Path, rank: int = 8) -> Setup:
    """LoRA on MiniLM's top two layers, on every fifth row of BANKING77."""
    import peft
    import transformers

    name = "sentence-transformers/all-MiniLM-L6-v2"
    tokenizer = transformers.AutoTokenizer.from_pretrained(name)

    def rows(file: str) -> TensorDataset:
        with open(data / file, newline="", encoding="utf-8") as lines:
            texts, intents = zip(*list(csv.reader(lines))[1::5], strict=True)
        tokens = tokenizer(list(texts), padding=True, truncation=True, max_length=24, return_tensors="pt")["input_ids"]
        return TensorDataset(tokens, torch.tensor(list(map(sorted(set(intents)).index, intents))))

    model = Intents(peft.get_peft_model(transformers.AutoModel.from_pretrained(name), peft.LoraConfig(r=rank, layers_to_transform=[4, 5])))
    return model, torch.optim.AdamW([p for p in model.parameters() if p.requires_grad], 2e-3), 16, rows("train.csv"), rows("test.csv")


def wide_lora(data: pathlib.Path) -> Setup:
    """With enough parameters for sparse updates."""
    return lora(data, rank=40)


def loss_of(model: nn.Module, inputs: Tensor, labels: Tensor) -> Tensor:
    return functional.cross_entropy(model(inputs).flatten(0, -2), labels.flatten())


def main(name: str, data: pathlib.Path, epochs: int, seed: int, seconds: float) -> None:
    torch.manual_seed(seed)
    model, optimizer, batch, rows, held_out = {"gpt": gpt, "batchnorm": batchnorm, "lora": lora, "wide-lora": wide_lora}[name](data)
    loader = DataLoader(rows, batch, shuffle=True)
    steps = epochs * len(loader)
    scheduler = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: min((step + 1) / 50, 0.5 + 0.5 * math.cos(math.pi * step / steps)))
    loader = mycel.torch.together(model, name, optimizer=optimizer, loader=loader, epochs=epochs, scheduler=scheduler)
    print("ready", flush=True)
    sys.stdin.readline()
    model.train()
    for _ in range(epochs):
        for inputs, labels in loader:
            due = time.monotonic() + seconds
            optimizer.zero_grad()
            loss_of(model, inputs, labels).backward()
            time.sleep(max(0, due - time.monotonic()))
            optimizer.step()
            scheduler.step()
    with torch.no_grad():
        print(loss_of(model.eval(), *held_out.tensors).item())


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]), float(sys.argv[5]))
