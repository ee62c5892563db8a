"""Writes a Llama with random weights, as a folder of Hugging Face: random_model.py FOLDER tiny|usual DEVICE

The usual one has the shapes of SmolLM2-1.7B. Its tokenizer makes a token of each byte, and never uses the other rows
of the table, which cost the same time. The file `title` describes the model."""
import pathlib
import sys

import tokenizers
import torch
import transformers

END = "<|endoftext|>"
SHAPES = {"tiny": {"vocab_size": 288, "hidden_size": 32, "intermediate_size": 32, "num_hidden_layers": 1,
                   "num_attention_heads": 2},
          "usual": {"vocab_size": 49152, "hidden_size": 2048, "intermediate_size": 8192, "num_hidden_layers": 24,
                    "num_attention_heads": 32}}


def write_tokenizer(folder: pathlib.Path) -> None:
    tokens = [END, *sorted(tokenizers.pre_tokenizers.ByteLevel.alphabet())]
    tokenizer = tokenizers.Tokenizer(tokenizers.models.BPE({token: i for i, token in enumerate(tokens)}, []))
    tokenizer.pre_tokenizer = tokenizers.pre_tokenizers.ByteLevel(add_prefix_space=False)
    tokenizer.decoder = tokenizers.decoders.ByteLevel()
    wrapped = transformers.PreTrainedTokenizerFast(tokenizer_object=tokenizer, bos_token=END, eos_token=END)
    wrapped.save_pretrained(folder)


def main() -> None:
    folder, size, device = pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3]
    config = transformers.LlamaConfig(**SHAPES[size], max_position_embeddings=2048, tie_word_embeddings=True,
                                      bos_token_id=0, eos_token_id=0)
    torch.manual_seed(1)
    with torch.device(device):
        model = transformers.LlamaForCausalLM(config).bfloat16()
    model.save_pretrained(folder)
    write_tokenizer(folder)
    (folder / "title").write_text(f"a Llama of {model.num_parameters():,} random weights\n", encoding="utf-8")


if __name__ == "__main__":
    main()
