"""The stranger's check (llm/audit/audit.c) agrees with mycel, and names what is wrong with a changed record.

    python3 tests/audit.py --mycel zig-out/bin/mycel [--flips 60] [--seed 1] [--cc 'clang -O2'] [--record DIR]

It trains a tiny model on two peers of its own on the loopback, exports the record, compiles audit.c, and expects the same
verdict from both programs. Then it flips single bits of the record. Every second time it also writes the record's checksums
anew, as somebody would who wants to hide the change. Runs of other shapes, profiles and optimizers must replay, too,
and so must runs with a tokenizer, with shards, and from another run's parameters.
"""

import argparse
import contextlib
import hashlib
import itertools
import json
import os
import random
import re
import string
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

MODEL = "layers = 1\nwidth = 16\nheads = 2\ninner = 24\ncontext = 16\nbatch = 2\ntied = yes\n"
# The flags of a run, and the profile and optimizer that they give
METHODS = (
    ((), "repro-int8", "muon"),
    (("--profile", "repro-fp32"), "repro-fp32", "adamw"),
    (("--optimizer", "adamw"), "repro-int8", "adamw"),
)
TOKEN_MODEL = "layers = 1\nwidth = 16\nheads = 4\nkv_heads = 2\ninner = 24\ncontext = 100\nbatch = 3\n"
# Models and their steps. The first has 1,150 rows a step, and no size is a multiple of a block. The second has windows
# longer than a chunk; 8 bits hide a sum in another order, until some steps have made the difference grow.
SHAPES = (
    ("layers = 1\nwidth = 136\nheads = 2\ninner = 150\ncontext = 50\nbatch = 23\ntied = no\n", 2),
    ("layers = 1\nwidth = 12\nheads = 2\ninner = 20\ncontext = 700\nbatch = 1\ntied = yes\n", 6),
)
# RFC 8032, section 7.1: key, signature, message
SIGNED = (
    (
        "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a",
        "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e065224901555fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b",
        "",
    ),
    (
        "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c",
        "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00",
        "72",
    ),
    (
        "fc51cd8e6218a1a38da47ed00230f0580816ed13ba3303ac5deb911548908025",
        "6291d657deec24024827e69c3abe01a30ce548a284743a445e3680d7db5ac3ac18ff9b538d16f290ae67f760984dc6594a7c15e9716ed28dc027beceea1ec40a",
        "af82",
    ),
)
# Reads lines of hex: a text to hash, or KEY SIGNATURE TEXT; a dot stands for nothing.
VECTORS = """
#define AUDIT_WITHOUT_MAIN
#include "audit.c"

static size_t read_bytes(uint8_t *bytes, const char *digits)
{
    size_t size = *digits == '.' ? 0 : strlen(digits) / 2;
    for (size_t i = 0; i < size; i++) {
        char digit[3] = {digits[2 * i], digits[2 * i + 1], 0};
        bytes[i] = (uint8_t)strtoul(digit, 0, 16);
    }
    return size;
}

int main(void)
{
    static char line[4096], word[3][4096];
    static uint8_t bytes[3][2048], result[64];
    curve_start();
    while (fgets(line, sizeof line, stdin)) {
        int words = sscanf(line, "%4095s %4095s %4095s", word[0], word[1], word[2]);
        size_t size = 0;
        for (int i = 0; i < words; i++) size = read_bytes(bytes[i], word[i]);
        if (words == 3) {
            printf("%d\\n", signature_holds(bytes[0], bytes[1], bytes[2], size));
            continue;
        }
        struct sha256 hash;
        sha256_start(&hash);
        sha256_add(&hash, bytes[0], size / 3);
        sha256_add(&hash, bytes[0] + size / 3, size - size / 3);
        sha256_end(&hash, result);
        printf("%s ", hex(result, 32));
        sha512(result, bytes[0], size);
        printf("%s ", hex(result, 64));
        blake(result, bytes[0], size);
        printf("%s\\n", hex(result, 32));
    }
    return 0;
}
"""
ONLY_SUMMED = ("model.gguf", "index.html")  # files of a public run's record, of which audit.c knows only the checksums
SOURCE = Path(__file__).resolve().parent.parent / "llm" / "audit" / "audit.c"


def run(*words: str | Path, expect: int = 0) -> str:
    """Runs a command, and stops the test if it exits otherwise than expected."""
    done = subprocess.run(words, capture_output=True, text=True, timeout=300, check=False)
    if done.returncode != expect:
        sys.exit(f"{' '.join(map(str, words))}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout + done.stderr


def check_vectors(compiler: list[str], folder: Path) -> None:
    """Hashes agree with Python's, and signatures with RFC 8032, also changed ones."""
    (folder / "vectors.c").write_text(VECTORS)
    run(*compiler, "-w", "-I", SOURCE.parent, folder / "vectors.c", "-o", folder / "vectors")
    lines, expected = [], []
    for size in (0, 1, 55, 56, 63, 64, 111, 112, 127, 128, 129, 256, 1000):
        text = bytes(7 * i % 251 for i in range(size))
        lines.append(text.hex() or ".")
        hashes = hashlib.sha256(text), hashlib.sha512(text), hashlib.blake2b(text, digest_size=32)
        expected.append(" ".join(one.hexdigest() for one in hashes))
    for key, signature, message in SIGNED:
        lines.append(f"{key} {signature} {message or '.'}")
        lines.append(f"{key} {signature[:9]}{int(signature[9], 16) ^ 1:x}{signature[10:]} {message or '.'}")
        lines.append(f"{key} {signature} {message}00")
        expected += ["1", "0", "0"]
    said = subprocess.run([folder / "vectors"], input="\n".join(lines), capture_output=True, text=True, timeout=60, check=True)
    for line, one, other in zip(lines, said.stdout.splitlines(), expected, strict=True):
        if one != other:
            sys.exit(f"{line}\n  gives {one}\n  and not {other}")


def check_receipt(audit: Path, folder: Path) -> None:
    """The example of docs/specs/receipts.md holds, however it is written, and with one letter changed it doesn't."""
    text = (SOURCE.parents[2] / "docs" / "specs" / "receipts.md").read_text(encoding="utf-8").partition("## Example")[2]
    blocks = re.findall(r"^```\w*\n(.*?)^```", text, re.M | re.S)
    asked, receipt = blocks[0], json.loads(blocks[1].splitlines()[1])
    receipt["signature"] = blocks[3].strip()
    files = folder / "receipt.json", folder / "request.json"
    files[1].write_text(asked, encoding="utf-8")
    files[0].write_text(json.dumps({"receipt": dict(reversed(receipt.items()))}, indent=4))
    run(audit, *files)
    files[1].write_text(asked.replace("Say", "Sag"), encoding="utf-8")
    run(audit, *files, expect=6)
    files[0].write_text(json.dumps({**receipt, "tokens": 4}))
    run(audit, files[0], expect=6)


def make_record(mycel: Path, folder: Path) -> Path:
    """Two peers train for some rounds; returns the record of that."""
    homes = [folder / "anna", folder / "ben"]
    record, text, model = folder / "record", folder / "text", folder / "model"
    text.write_text("".join(f"{n} apples and {n * n % 97} pears\n" for n in range(3000)))
    model.write_text(MODEL)
    listen = ("--listen", "127.0.0.1:0")
    run(mycel, "--home", homes[0], "init", "garden", "--name", "anna", *listen)
    try:
        run(mycel, "--home", homes[0], "up", "--detach", "--no-lan", "--rest", "never")
        token = json.loads(run(mycel, "--home", homes[0], "invite", "--json"))["token"]
        run(mycel, "--home", homes[1], "join", token, "--name", "ben", "--detach", "--no-lan", "--rest", "never", *listen)
        words = ("--rounds", "4", "--inner-steps", "3", "--name", "fruit", "--source", "a garden")
        run(mycel, "--home", homes[0], "train", "--data", text, "--model", model, *words, "-q")
        run(mycel, "--home", homes[0], "record", "export", "fruit", "-o", record, "-q")
    finally:
        for home in homes:
            subprocess.run([mycel, "--home", home, "down"], capture_output=True, timeout=60, check=False)
    return record


class Alone:
    """A peer without other members, whose runs audit computes again."""

    def __init__(self, mycel: Path, audit: Path, folder: Path) -> None:
        self.peer, self.audit, self.folder = (mycel, "--home", folder / "cleo"), audit, folder

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        run(*self.peer, "init", "alone", "--name", "cleo", "--listen", "127.0.0.1:0")
        try:
            run(*self.peer, "up", "--detach", "--no-lan", "--rest", "never")
            yield
        finally:
            subprocess.run([*self.peer, "down"], capture_output=True, timeout=60, check=False)

    def write(self, name: str, text: str) -> Path:
        (self.folder / name).write_text(text, encoding="utf-8")
        return self.folder / name

    def replay(self, name: str, *flags: str | Path) -> tuple[dict, str]:
        """Trains a round. Returns its plan, and what audit says."""
        trained = run(*self.peer, "train", "--name", name, "--rounds", "1", *flags, "--json", "-q")
        plan = next(json.loads(line)["plan"] for line in trained.splitlines() if '"plan"' in line)
        run(*self.peer, "record", "export", name, "-o", self.folder / name, "-q")
        if "The same bits" not in (said := run(self.audit, self.folder / name)):
            sys.exit(f"audit computed nothing of {name} again:\n{said}")
        return plan, said


def check_methods(alone: Alone, text: Path) -> None:
    """Audit comes to the same bits for each shape in both profiles, and with both optimizers."""
    runs = [*itertools.product(SHAPES, METHODS[:2]), ((MODEL, 4), METHODS[2])]
    for number, ((shape, steps), (flags, *expected)) in enumerate(runs):
        model = alone.write("shape", shape)
        plan, _ = alone.replay(f"shape{number}", "--data", text, "--model", model, "--inner-steps", str(steps), *flags)
        if [plan["profile"], plan["optimizer"]] != expected:
            sys.exit(f"{flags} gives {plan['profile']} and {plan['optimizer']}, and not {expected}")


def make_tokenizer() -> str:
    """A tokenizer.json with a token for each byte and for each pair of digits."""
    printable = [*range(33, 127), *range(161, 173), *range(174, 256)]
    letters = [chr(code) for code in (*printable, *range(256, 512 - len(printable)))]
    pairs = [*itertools.product(string.digits, repeat=2)]
    tokens = [*letters, *map("".join, pairs), "<|endoftext|>"]
    model = {"type": "BPE", "vocab": dict(zip(tokens, itertools.count())), "merges": [*map(" ".join, pairs)]}
    splitter = {"type": "ByteLevel", "add_prefix_space": False, "use_regex": True}
    added = [{"id": len(tokens) - 1, "content": tokens[-1], "special": True}]
    return json.dumps({"model": model, "pre_tokenizer": splitter, "decoder": splitter, "added_tokens": added})


def check_tokens(alone: Alone, text: Path) -> None:
    """A new model with a tokenizer replays. So does the run that continues it, which names its parent's parameters."""
    tokenizer = alone.write("tokenizer.json", make_tokenizer())
    model = alone.write("tokens.model", f"{TOKEN_MODEL}tokenizer = {tokenizer}\n")
    _, said = alone.replay("tokens", "--data", text, "--model", model, "--inner-steps", "3")
    parent, params = re.search(r"the run tokens \((\w+)\).*parameters have the hash (\w+)", said, re.DOTALL).groups()
    _, said = alone.replay("further", "--from", "tokens", "--inner-steps", "2")
    if f"parameters {params}. The record of the run {parent} should have them after round 1" not in said:
        sys.exit(f"audit doesn't lead back to {parent}:\n{said}")


def check_shards(alone: Alone) -> None:
    """A run on eight different shards replays, but not once the record lacks one that its round has read."""
    with (text := alone.folder / "corpus").open("wb") as corpus:
        for seed in range(144):
            corpus.write(random.Random(seed).randbytes(2**12).hex().encode() * 2**7)
    model = alone.write("shards.model", MODEL)
    _, said = alone.replay("shards", "--data", text, "--raw", "--model", model, "--inner-steps", "8")
    if "a list of 8 shards" not in said:
        sys.exit(f"audit doesn't name the shards:\n{said}")
    record = alone.folder / "shards"
    shard = max((record / "objects").iterdir(), key=lambda path: path.stat().st_size).name
    lines = (record / "SHA256SUMS").read_text().splitlines(keepends=True)
    (record / "SHA256SUMS").write_text("".join(line for line in lines if shard not in line))
    if "lacks a shard" not in (said := run(alone.audit, record, expect=2)):
        sys.exit(f"audit doesn't miss a shard:\n{said}")


def check_runs_alone(alone: Alone) -> None:
    text = alone.write("numbers", " ".join(map(str, range(3000))))
    with alone.running():
        check_methods(alone, text)
        check_tokens(alone, text)
        check_shards(alone)


def write_sum(record: Path, file: Path) -> None:
    """Writes a file's line in SHA256SUMS anew."""
    name = str(file.relative_to(record))
    lines = (record / "SHA256SUMS").read_text().splitlines()
    digest = hashlib.sha256(file.read_bytes()).hexdigest()
    lines = [f"{digest}  {name}" if line[66:] == name else line for line in lines]
    (record / "SHA256SUMS").write_text("\n".join(lines) + "\n")


def add_witnesses(record: Path, check: Callable[[], str]) -> None:
    """Calls `check` while twenty witnesses have signed the checkpoint, too; audit ignores their lines."""
    checkpoint, sums = record / "checkpoint", record / "SHA256SUMS"
    signed, listed = checkpoint.read_bytes(), sums.read_bytes()
    lines = "".join(f"\u2014 witness-{n} {'A' * 92}\n" for n in range(20))
    checkpoint.write_bytes(signed + lines.encode())
    write_sum(record, checkpoint)
    try:
        check()
    finally:
        checkpoint.write_bytes(signed)
        sums.write_bytes(listed)


def flip(audit: Path, record: Path, chance: random.Random, *, hide: bool) -> str:
    """Flips one bit, and returns what audit says; the record is whole again afterwards."""
    files = sorted(path for path in record.rglob("*") if path.is_file() and path.stat().st_size)
    file = chance.choice([path for path in files if not (hide and path.name in ONLY_SUMMED)])
    sums, whole = (record / "SHA256SUMS").read_bytes(), file.read_bytes()
    bit = chance.randrange(8 * len(whole))
    changed = bytearray(whole)
    changed[bit // 8] ^= 1 << bit % 8
    file.write_bytes(changed)
    if hide and file.name != "SHA256SUMS":
        write_sum(record, file)
    done = subprocess.run([audit, record], capture_output=True, timeout=300, check=False)
    (record / "SHA256SUMS").write_bytes(sums)
    file.write_bytes(whole)
    name, said = file.relative_to(record), done.stderr.decode(errors="replace").strip()
    # a changed version number reads like a later format, which audit says it can't check (exit 2)
    kind, _, what = said.partition(": ") if done.returncode == 6 else said.partition("check ")
    if (done.returncode, kind) not in {(6, "WRONG"), (2, "Can't ")} or ": " not in what:
        sys.exit(f"bit {bit} of {name} was flipped, and audit exits with {done.returncode}: {said or 'nothing'}")
    return f"{name}, bit {bit}{', sums anew' if hide else ''}: {what}"


def main() -> None:
    """Makes a record, and checks it whole, then changed."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mycel", type=Path, default=Path("zig-out/bin/mycel"))
    parser.add_argument("--record", type=Path, help="a record that exists; it is changed and restored")
    parser.add_argument("--flips", type=int, default=12)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cc", default=os.environ.get("CC", "cc"))
    options = parser.parse_args()
    program, *flags = options.cc.split()
    compiler = [program, "-O2", *flags]  # unoptimised replays take longer than optimising does
    with tempfile.TemporaryDirectory(prefix="mycel-audit-") as name:
        folder = Path(name)
        audit = folder / "audit"
        run(*compiler, SOURCE, "-o", audit)
        check_vectors(compiler, folder)
        check_receipt(audit, folder)
        if not options.record:
            check_runs_alone(Alone(options.mycel.resolve(), audit, folder))
        record = options.record or make_record(options.mycel.resolve(), folder)
        run(options.mycel, "record", "verify", record, "--replay")
        said = run(audit, record)
        if "The same bits" not in said:
            sys.exit(f"audit computed nothing again:\n{said}")
        newest = re.search(r"in round (\d+), slot (\d+)", said)
        if not newest or run(audit, record, "/".join(newest.groups())) != said:
            sys.exit("audit computes another part when the newest is asked for by its name")
        for words in ("one/two",), ("0/1",), ("999/1",), ("3/1", "more"):
            run(audit, record, *words, expect=2)
        run(audit, folder / "nothing.json", expect=2)
        add_witnesses(record, lambda: run(audit, record))
        chance = random.Random(options.seed)
        for count in range(options.flips):
            print(flip(audit, record, chance, hide=count % 2 == 1))
    print(f"audit agrees with mycel, and named {options.flips} of {options.flips} flipped bits")


if __name__ == "__main__":
    main()
