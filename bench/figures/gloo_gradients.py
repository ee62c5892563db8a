"""Real gradients for gloo_ranks.py: `gloo_gradients.py FOLDER TEXT` writes the files MODEL-STAGE-PRECISION.BATCH there.

The models are SmolLM2-135M, on the text, and ResNet-18, on Debian's dataset-fashion-mnist. Both come pretrained from
Hugging Face, so this needs transformers. A file has 16 MiB of even samples of one batch's gradient."""
import copy
import gzip
import pathlib
import sys
from collections.abc import Callable

import torch
import transformers
from huggingface_hub import hf_hub_download
from safetensors.torch import load_file
from torch import Tensor, nn

BATCHES, TRAINING_STEPS = 4, 12
FILE_BYTES, SAMPLE = 16 << 20, 16384  # a sample has so many elements
TOKENS, IMAGES = 48, 8  # of a batch
Loss = Callable[[nn.Module, int], Tensor]  # of a batch, by its number


def smollm2() -> tuple[nn.Module, Loss]:
    name = "HuggingFaceTB/SmolLM2-135M-Instruct"
    text = pathlib.Path(sys.argv[2]).read_text()[:20000]
    batches = torch.tensor([transformers.AutoTokenizer.from_pretrained(name)(text).input_ids]).split(TOKENS, dim=1)
    model = transformers.AutoModelForCausalLM.from_pretrained(name, dtype=torch.float32)
    return model, lambda net, batch: net(batches[batch], labels=batches[batch]).loss


def read_fashion(part: str, header_bytes: int) -> Tensor:
    with gzip.open(f"/usr/share/datasets/fashion-mnist/t10k-{part}-ubyte.gz") as file:
        return torch.frombuffer(bytearray(file.read()[header_bytes:]), dtype=torch.uint8)


def name_in_transformers(name: str) -> str:
    """Of a weight of timm's ResNet."""
    words = name.split(".")
    kind = "convolution" if words[-2].startswith(("conv", "0")) else "normalization"
    if len(words) == 2:
        return f"embedder.embedder.{kind}.{words[-1]}"
    part = "shortcut" if words[2] == "downsample" else f"layer.{int(words[2][-1]) - 1}"
    return f"encoder.stages.{int(words[0][-1]) - 1}.layers.{words[1]}.{part}.{kind}.{words[-1]}"


def resnet18() -> tuple[nn.Module, Loss]:
    config = transformers.ResNetConfig(layer_type="basic", depths=[2] * 4, hidden_sizes=[64, 128, 256, 512],
                                       num_labels=10)
    model = transformers.ResNetForImageClassification(config)
    weights = load_file(hf_hub_download("timm/resnet18.a1_in1k", "model.safetensors"))
    del weights["fc.weight"], weights["fc.bias"]
    model.resnet.load_state_dict({name_in_transformers(name): weight for name, weight in weights.items()})
    images = read_fashion("images-idx3", 16).view(-1, IMAGES, 1, 28, 28)
    labels = read_fashion("labels-idx1", 8).view(-1, IMAGES).long()

    def loss(net: nn.Module, batch: int) -> Tensor:
        pixels = nn.functional.interpolate(images[batch] / 90 - 0.8, 128, mode="bilinear").repeat(1, 3, 1, 1)
        return net(pixels.to(net.dtype), labels=labels[batch]).loss

    return model, loss


def save_gradients(model: nn.Module, loss: Loss, prefix: str) -> None:
    for precision in ("autocast", "f32", "bf16"):
        net = copy.deepcopy(model).bfloat16() if precision == "bf16" else model
        for batch in range(BATCHES):
            with torch.autocast("cpu", torch.bfloat16, enabled=precision == "autocast"):
                value = loss(net, batch)
            flat = torch.cat([part.flatten() for part in torch.autograd.grad(value, list(net.parameters()))])
            count = FILE_BYTES // flat.element_size() // SAMPLE
            samples = flat.as_strided((count, SAMPLE), (len(flat) // count, 1)).contiguous()
            samples.view(torch.uint8).numpy().tofile(f"{prefix}-{precision}.{batch}")


def main() -> None:
    folder = pathlib.Path(sys.argv[1])
    folder.mkdir(parents=True, exist_ok=True)
    torch.manual_seed(0)
    for make in (resnet18, smollm2):
        model, loss = make()
        save_gradients(model.train(), loss, f"{folder}/{make.__name__}-early")
        optimizer = torch.optim.AdamW(model.parameters(), 1e-4, fused=True)
        for step in range(TRAINING_STEPS):
            loss(model, BATCHES + step).backward()
            optimizer.step()
            optimizer.zero_grad()
        save_gradients(model, loss, f"{folder}/{make.__name__}-trained")
    (folder / "complete").touch()


if __name__ == "__main__":
    main()
