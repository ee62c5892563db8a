#!/usr/bin/env python3
"""llm/model/text/ beside Hugging Face's tokenizers: the same ids, and the processor time that each takes on one thread.

    bench/rivals/tokens.py TEXT TOKENIZER.. [--turns N]

TEXT is any file, read in documents of some 10 kB, since theirs takes the square of the time for one long text; what isn't
UTF-8 in it is U+FFFD to both. A TOKENIZER is a model's GGUF file, or a tokenizer.json
with the name that GGUF files have for its rule: FILE:qwen2. Needs clang and the packages tokenizers (0.21 is the reference)
and gguf. Exits with 1 where ids differ, and shows the first place.
"""
import argparse
import ctypes
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

os.environ["RAYON_NUM_THREADS"] = "1"
os.environ["TOKENIZERS_PARALLELISM"] = "false"
import gguf
import tokenizers

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
ENDINGS = "(?i:'s|'t|'re|'ve|'m|'ll|'d)"
SPACES = r"\s*[\r\n]+|\s+(?!\S)|\s+"
WORD = r"[^\r\n\p{L}\p{N}]?"
UPPER, LOWER = r"[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]", r"[\p{Ll}\p{Lm}\p{Lo}\p{M}]"


def llama3(digits: str) -> str:
    return ENDINGS + "|" + WORD + r"\p{L}+|" + digits + r"| ?[^\s\p{L}\p{N}]+[\r\n]*|" + SPACES


def cased(digits: str, ending: str) -> str:
    return (f"{WORD}{UPPER}*{LOWER}+{ending}|{WORD}{UPPER}+{LOWER}*{ending}|{digits}"
            r"| ?[^\s\p{L}\p{N}]+[\r\n/]*|" + SPACES)


EXPRESSIONS = {
    "llama-bpe": llama3(r"\p{N}{1,3}"),
    "qwen2": llama3(r"\p{N}"),
    "tekken": cased(r"\p{N}", ""),
    "gpt-4o": cased(r"\p{N}{1,3}", ENDINGS + "?"),
}


class Slice(ctypes.Structure):
    _fields_ = [("data", ctypes.c_char_p), ("size", ctypes.c_size_t)]


def build() -> ctypes.CDLL:
    folder = ROOT / ".cache" / "bench"
    folder.mkdir(parents=True, exist_ok=True)
    library = folder / "libtext.so"
    sources = [*sorted((ROOT / "llm" / "model" / "text").glob("*.c")), *sorted((ROOT / "llm" / "model" / "jinja").glob("*.c")),
               ROOT / "llm" / "model" / "files" / "gguf.c",
               ROOT / "llm" / "model" / "files" / "why.c", ROOT / "llm" / "hip" / "weight.c",
               ROOT / "llm" / "model" / "files" / "pointer.c",
               *(file for file in sorted((ROOT / "core").glob("*.c")) if not file.stem.startswith("hash_"))]
    subprocess.run(["clang", "-O2", "-shared", "-fPIC", "-D_GNU_SOURCE", "-fno-strict-aliasing", f"-I{ROOT}",
                    "-Wl,--unresolved-symbols=ignore-all", "-o", library, *sources, "-lm", "-lsodium", "-ljansson"], check=True)
    return ctypes.CDLL(str(library))


def keys_of(path: str, pre: str) -> bytes:
    """A tokenizer.json as the keys of a GGUF file."""
    config = json.loads(pathlib.Path(path).read_text(encoding="utf-8"))
    vocabulary = {v: k for k, v in config["model"]["vocab"].items()}
    types = dict.fromkeys(vocabulary, gguf.TokenType.NORMAL)
    for added in config["added_tokens"]:
        vocabulary[added["id"]] = added["content"]
        types[added["id"]] = gguf.TokenType.CONTROL if added["special"] else gguf.TokenType.USER_DEFINED
    with tempfile.NamedTemporaryFile() as file:
        writer = gguf.GGUFWriter(file.name, "llama")
        writer.add_tokenizer_model("gpt2")
        writer.add_tokenizer_pre(pre)
        ids = range(max(vocabulary) + 1)
        writer.add_token_list([vocabulary.get(i, f"[PAD{i}]") for i in ids])
        writer.add_token_types([types.get(i, gguf.TokenType.UNUSED) for i in ids])
        writer.add_token_merges([m if isinstance(m, str) else " ".join(m) for m in config["model"]["merges"]])
        writer.write_header_to_file()
        writer.write_kv_data_to_file()
        writer.write_tensors_to_file()
        writer.close()
        return pathlib.Path(file.name).read_bytes()


def pieces(key: Callable[[str], Any]) -> tokenizers.Tokenizer:
    """SentencePiece's BPE as Hugging Face's conversion has it: what two tokens give together, by its score."""
    vocabulary = {token: i for i, token in enumerate(key("tokens"))}
    scores, types = key("scores"), key("token_type")
    pairs = [(scores[i], left, token[len(left):]) for token, i in vocabulary.items() if types[i] == gguf.TokenType.NORMAL
             for left in (token[:at] for at in range(1, len(token)))
             if left in vocabulary and token[len(left):] in vocabulary]
    pairs.sort(key=lambda p: (p[0], len(p[1]), len(p[2])), reverse=True)
    unknown = next((token for token, i in vocabulary.items() if types[i] == gguf.TokenType.UNKNOWN), None)
    made = tokenizers.Tokenizer(tokenizers.models.BPE(vocabulary, [pair[1:] for pair in pairs], byte_fallback=True,
                                                      fuse_unk=True, unk_token=unknown))
    made.normalizer = tokenizers.normalizers.Replace(" ", "\u2581")
    if key("add_space_prefix") is not False:
        made.normalizer = tokenizers.normalizers.Sequence([tokenizers.normalizers.Prepend("\u2581"), made.normalizer])
    made.add_tokens([tokenizers.AddedToken(token, normalized=False) for token, i in vocabulary.items()
                     if types[i] == gguf.TokenType.USER_DEFINED])
    return made


def unigram(key: Callable[[str], Any]) -> tokenizers.Tokenizer:
    tokens, types, steps = key("tokens"), key("token_type"), tokenizers.pre_tokenizers
    # Tokens that texts don't have as text are given names that none has.
    vocabulary = [(token if types[i] in (gguf.TokenType.NORMAL, gguf.TokenType.BYTE) else f"\0{i}", float(score))
                  for i, (token, score) in enumerate(zip(tokens, key("scores"), strict=True))]
    made = tokenizers.Tokenizer(tokenizers.models.Unigram(vocabulary, types.index(gguf.TokenType.UNKNOWN), gguf.TokenType.BYTE in types))
    if letters := key("precompiled_charsmap"):
        made.normalizer = tokenizers.normalizers.Precompiled(bytes(letters))
    made.pre_tokenizer = steps.Sequence([steps.WhitespaceSplit(), steps.Metaspace()])
    return made


def wordpiece(key: Callable[[str], Any]) -> tokenizers.Tokenizer:
    vocabulary = {token[1:] if token[0] == "\u2581" else token if kind != gguf.TokenType.NORMAL else f"##{token}": i
                  for i, (token, kind) in enumerate(zip(key("tokens"), key("token_type"), strict=True))}
    made = tokenizers.Tokenizer(tokenizers.models.WordPiece(vocabulary, unk_token="[UNK]"))
    made.normalizer, made.pre_tokenizer = tokenizers.normalizers.BertNormalizer(), tokenizers.pre_tokenizers.BertPreTokenizer()
    return made


def reference_of(file: str) -> tokenizers.Tokenizer:
    """Hugging Face's tokenizer out of a GGUF file's keys."""
    reader = gguf.GGUFReader(file)

    def key(name: str) -> Any:
        field = reader.fields.get(f"tokenizer.ggml.{name}")
        return field.contents() if field else None

    for kind, make in (("llama", pieces), ("t5", unigram), ("bert", wordpiece)):
        if key("model") == kind:
            return make(key)
    tokens, types, pre = key("tokens"), key("token_type"), key("pre")
    model = tokenizers.models.BPE({t: i for i, t in enumerate(tokens)}, [tuple(m.split(" ", 1)) for m in key("merges")],
                                  ignore_merges=pre in ("llama-bpe", "tekken"))
    made = tokenizers.Tokenizer(model)
    split = tokenizers.pre_tokenizers
    if pre in EXPRESSIONS:
        made.pre_tokenizer = split.Sequence([split.Split(tokenizers.Regex(EXPRESSIONS[pre]), "isolated"),
                                             split.ByteLevel(add_prefix_space=False, use_regex=False)])
    else:
        steps = [split.Digits(individual_digits=True)] if pre in ("smollm", "starcoder", "refact") else []
        steps += [split.Punctuation("contiguous")] if pre == "falcon" else []
        last = [split.Digits(), split.Split(tokenizers.Regex("[0-9][0-9][0-9]"), "isolated")] if pre == "falcon" else []
        made.pre_tokenizer = split.Sequence([*steps, split.ByteLevel(add_prefix_space=False), *last])
    if pre in ("qwen2", "mpt"):
        made.normalizer = tokenizers.normalizers.NFC()
    made.add_special_tokens([tokenizers.AddedToken(t, special=True, normalized=False)
                             for t, kind in zip(tokens, types, strict=True) if kind == gguf.TokenType.CONTROL])
    made.add_tokens([tokenizers.AddedToken(t, normalized=False)
                     for t, kind in zip(tokens, types, strict=True) if kind == gguf.TokenType.USER_DEFINED])
    return made


class Ours:
    def __init__(self, library: ctypes.CDLL, keys: bytes) -> None:
        self.library, self.keys, why = library, keys, ctypes.create_string_buffer(256)
        file, self.tokenizer = ctypes.c_void_p(), ctypes.c_void_p()
        if library.gguf_open(ctypes.byref(file), Slice(keys, len(keys)), why) or library.tokenizer_open(
                ctypes.byref(self.tokenizer), file, why):
            sys.exit(f"tokens.py: {why.value.decode()}")

    def encode(self, texts: list[bytes]) -> list[ctypes.Array[Any]]:
        self.library.encoder_new.restype = ctypes.c_void_p
        encoder = ctypes.c_void_p(self.library.encoder_new(self.tokenizer, ctypes.c_size_t(sum(map(len, texts)))))
        tokens, count, made = ctypes.POINTER(ctypes.c_uint32)(), ctypes.c_size_t(), []
        for text in texts:
            if self.library.encoder_encode(encoder, Slice(text, len(text)), True, ctypes.byref(tokens),
                                           ctypes.byref(count)):
                sys.exit("tokens.py: out of memory")
            copy = (ctypes.c_uint32 * count.value)()
            ctypes.memmove(copy, tokens, 4 * count.value)
            made.append(copy)
        self.library.encoder_free(encoder)
        return made


def documents(data: bytes) -> list[bytes]:
    parts, begin = [], 0
    while begin < len(data):
        line = data.find(b"\n", begin + 10_000)
        end = line + 1 if line >= 0 else len(data)
        parts.append(data[begin:end])
        begin = end
    return parts


def differ(theirs: tokenizers.Tokenizer, text: str, ours: list[int]) -> None:
    expected = theirs.encode(text, add_special_tokens=False)
    for i, (a, b) in enumerate(zip(expected.ids, ours, strict=False)):
        if a != b:
            at = expected.offsets[i][0]
            print(f"  {text[max(0, at - 20):at + 20]!r}\n  theirs {expected.ids[i:i + 8]}\n  ours   {ours[i:i + 8]}")
            return


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n")[0])
    parser.add_argument("text")
    parser.add_argument("tokenizers", nargs="+")
    parser.add_argument("--turns", type=int, default=3)
    args = parser.parse_args()
    data = documents(pathlib.Path(args.text).read_bytes())
    texts, library, status = [part.decode("utf-8", "replace") for part in data], build(), 0
    size = sum(map(len, data)) / 1e6
    for name in args.tokenizers:
        path, _, pre = name.partition(":")
        theirs = tokenizers.Tokenizer.from_file(path) if pre else reference_of(path)
        ours = Ours(library, keys_of(path, pre) if pre else pathlib.Path(path).read_bytes())
        times: list[tuple[float, float]] = []
        for _ in range(args.turns):
            begin = time.process_time()
            made = ours.encode(data)
            between = time.process_time()
            expected = theirs.encode_batch_fast(texts, add_special_tokens=False)
            times.append((between - begin, time.process_time() - between))
        wrong = [i for i, (a, b) in enumerate(zip(made, expected, strict=True)) if list(a) != b.ids]
        mine, other = (statistics.median(t) for t in zip(*times, strict=True))
        print(f"{pathlib.Path(path).name}: {sum(map(len, made))} tokens of {size:.1f} MB, "
              f"{f'OTHER IDS in {len(wrong)} documents' if wrong else 'the same ids'}; {size / mine:.1f} MB/s beside "
              f"{size / other:.1f} MB/s of tokenizers {tokenizers.__version__}: {other / mine:.1f} times as fast")
        if wrong:
            differ(theirs, texts[wrong[0]], list(made[wrong[0]]))
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
