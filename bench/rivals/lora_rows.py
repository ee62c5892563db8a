"""LoRA by PyTorch with PEFT on conversations, on one thread of the CPU: lora_rows.py MODEL FOLDER EPOCHS RATE BATCH.

MODEL is a name on Hugging Face's hub, or a folder. FOLDER has train.jsonl, held-out.jsonl and test.jsonl, a question and its answer a line.
Rank 8 and alpha 16 on all matrices, as mycel's default; the loss counts only the answer and the token that ends it. The optimiser is
that of transformers' Trainer: AdamW, clipping at 1, a linear decay, here after a warm-up of 5 %. Products have bf16, the adapter fp32.
Prints a line of JSON: right answers to the test rows by the rule of `mycel score`, the held-out loss, and the training's processor time."""
import json
import os
import random
import sys
import time
from typing import NamedTuple

import peft
import torch
import transformers

MODEL, FOLDER, EPOCHS, RATE, BATCH = sys.argv[1], sys.argv[2], int(sys.argv[3]), float(sys.argv[4]), int(sys.argv[5])
ROUNDED = 16  # tokens of a pass are a multiple of it, since oneDNN compiles a kernel for each shape
SPARE_TOKENS = 16  # of white space in an answer

torch.set_num_threads(1)
torch.manual_seed(1)
tokenizer = transformers.AutoTokenizer.from_pretrained(MODEL)
base = transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.bfloat16)
model = peft.get_peft_model(base, peft.LoraConfig(r=8, lora_alpha=16, target_modules="all-linear"))


class Row(NamedTuple):
    tokens: list[int]  # the prompt, the answer and its end
    prompt: int
    answer: str


def read_rows(name: str) -> list[Row]:
    rows = []
    with open(f"{FOLDER}/{name}.jsonl") as file:
        for question, answer in (json.loads(line)["messages"] for line in file):
            text = tokenizer.apply_chat_template([question], add_generation_prompt=True, tokenize=False)
            prompt, said = (tokenizer.encode(part, add_special_tokens=False) for part in (text, answer["content"]))
            rows.append(Row([*prompt, *said, tokenizer.eos_token_id], len(prompt), answer["content"]))
    return rows


def batches_of(rows: list[Row]) -> list[list[Row]]:
    return [rows[at:at + BATCH] for at in range(0, len(rows), BATCH)]


def answer_logits(rows: list[Row]) -> torch.Tensor:
    """For the tokens of all answers, one after the other. The rows are one sequence: their common beginning, then the rest of each, which
    attends to that beginning and to itself. So losses and gradients are those of a padded batch, from half of its tokens."""
    shared = len(os.path.commonprefix([row.tokens[:row.prompt - 1] for row in rows]))
    places = [(token, at, -1) for at, token in enumerate(rows[0].tokens[:shared])]  # token, position, row
    wanted: list[int] = []
    for number, row in enumerate(rows):
        places += [(row.tokens[at], at, number) for at in range(shared, len(row.tokens) - 1)]
        wanted += range(len(places) - len(row.tokens) + row.prompt, len(places))
    places += [(0, 0, len(rows))] * (-len(places) % ROUNDED)
    tokens, positions, owners = torch.tensor(places).T
    mask = ((owners[:, None] == owners) | (owners == -1)).tril()
    with torch.autocast("cpu", torch.bfloat16):
        states = base.model(input_ids=tokens[None], position_ids=positions[None], attention_mask=mask[None, None], use_cache=False)
        return base.lm_head(states.last_hidden_state[0, wanted]).float()


def summed_loss(rows: list[Row]) -> torch.Tensor:
    targets = torch.tensor([token for row in rows for token in row.tokens[row.prompt:]])
    return torch.nn.functional.cross_entropy(answer_logits(rows), targets, reduction="sum")


def answer_tokens(rows: list[Row]) -> int:
    return sum(len(row.tokens) - row.prompt for row in rows)


def train(rows: list[Row]) -> None:
    order = random.Random(1)
    batches = [batch for _ in range(EPOCHS) for batch in batches_of(order.sample(rows, len(rows)))]
    learned = [p for p in model.parameters() if p.requires_grad]
    optimiser = torch.optim.AdamW(learned, lr=RATE, weight_decay=0.0, fused=True)
    schedule = transformers.get_linear_schedule_with_warmup(optimiser, len(batches) // 20, len(batches))
    for step, batch in enumerate(batches, 1):
        (summed_loss(batch) / answer_tokens(batch)).backward()
        torch.nn.utils.clip_grad_norm_(learned, 1.0)
        optimiser.step()
        schedule.step()
        optimiser.zero_grad(set_to_none=True)
        if step % 20 == 0:
            print(f"PEFT: step {step} of {len(batches)}, {time.process_time():.0f} s", file=sys.stderr)


def is_right(row: Row, likeliest: list[int]) -> bool:
    """Greedy decoding with the expected answer as its draft. It goes on where other tokens may still give the same text."""
    expected, draft = "".join(row.answer.split()), row.tokens[row.prompt:]
    agreed = next((at for at, token in enumerate(draft) if likeliest[at] != token), len(draft) - 1)
    said = likeliest[:agreed + 1]
    text = "".join(tokenizer.decode([token for token in said if token != tokenizer.eos_token_id]).split())
    if said[-1] == tokenizer.eos_token_id:
        return text == expected
    if not expected.startswith(text) or len(said) > len(row.answer.encode()) + SPARE_TOKENS:
        return False
    further = row._replace(tokens=[*row.tokens[:row.prompt], *said, tokenizer.eos_token_id])
    return is_right(further, answer_logits([further]).argmax(1).tolist())


def count_right(rows: list[Row]) -> int:
    right = 0
    for group in batches_of(rows):
        likeliest = answer_logits(group).argmax(1).split([len(row.tokens) - row.prompt for row in group])
        right += sum(is_right(row, tokens.tolist()) for row, tokens in zip(group, likeliest, strict=True))
    return right


began = time.process_time()
train(read_rows("train"))
seconds = time.process_time() - began
held_out, test = read_rows("held-out"), read_rows("test")
with torch.no_grad():
    loss = sum(float(summed_loss(group)) for group in batches_of(held_out)) / answer_tokens(held_out)
    print(json.dumps({"right": count_right(test), "rows": len(test), "loss": loss, "processor_s": seconds,
                      "versions": f"PyTorch {torch.__version__}, PEFT {peft.__version__}"}))
