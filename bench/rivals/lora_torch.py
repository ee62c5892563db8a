"""A step of LoRA by PyTorch with PEFT: lora_torch.py MODEL RANK CONTEXT BATCH THREADS eager|compiled [DEVICE bf16].

MODEL is a GGUF file or a folder of Hugging Face. The model is transformers' with dequantised weights, on the CPU in
fp32 unless told otherwise. Alpha is twice the rank, all projections have a factor pair, and AdamW and clipping are
ours. For each line "N" on stdin: N steps, "TIME SECONDS" for each."""
import pathlib
import sys
import time

import peft
import torch
import transformers

FILE, (RANK, CONTEXT, BATCH, THREADS) = pathlib.Path(sys.argv[1]), map(int, sys.argv[2:6])
DEVICE, PRECISION = sys.argv[7:] or ("cpu", "fp32")
DTYPE = torch.bfloat16 if PRECISION == "bf16" else torch.float32
PROJECTIONS = ["q_proj", "k_proj", "v_proj", "o_proj", "gate_proj", "up_proj", "down_proj"]
clock = time.process_time if THREADS == 1 else time.perf_counter  # other programs hardly touch the former
torch.set_num_threads(THREADS)
torch.manual_seed(1)

folder, gguf_file = (FILE, None) if FILE.is_dir() else (FILE.parent, FILE.name)
base = transformers.AutoModelForCausalLM.from_pretrained(folder, gguf_file=gguf_file, dtype=DTYPE).to(DEVICE)
base.config.use_cache = False
model = peft.get_peft_model(base, peft.LoraConfig(r=RANK, lora_alpha=2 * RANK, target_modules=PROJECTIONS))
learned = [p for p in model.parameters() if p.requires_grad]
optimiser = torch.optim.AdamW(learned, lr=2e-3, betas=(0.9, 0.95), eps=1e-8, weight_decay=0.0, fused=True)


def loss_of(tokens: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
    logits = model(input_ids=tokens).logits
    return torch.nn.functional.cross_entropy(logits.flatten(0, 1), targets.flatten())


forward = torch.compile(loss_of) if sys.argv[6] == "compiled" else loss_of


def step() -> float:
    text = torch.randint(0, base.config.vocab_size, (BATCH, CONTEXT + 1), device=DEVICE)
    with torch.autocast(DEVICE, torch.bfloat16, enabled=PRECISION == "bf16"):
        loss = forward(text[:, :-1].contiguous(), text[:, 1:].contiguous())
    optimiser.zero_grad(set_to_none=True)
    loss.backward()
    torch.nn.utils.clip_grad_norm_(learned, 1.0)
    optimiser.step()
    return float(loss.item())


for line in sys.stdin:
    for _ in range(int(line)):
        began = clock()
        step()
        print("TIME", clock() - began, flush=True)
