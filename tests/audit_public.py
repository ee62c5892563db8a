"""The stranger's check (llm/audit/audit.c) agrees with mycel on the records of public runs.

    python3 tests/audit_public.py --mycel zig-out/bin/mycel [--histories 20] [--seed 1] [--large] [--cc 'clang -O2']

It checks two stored records of 2.0: a real run with a dispute, and one that goes back, which it also changes. A third
is a followed record of 2.1, with Muon, vouched guests of which one cheats, and votes on the rounds and the deadline.
Then it invents histories under both releases' rules, in which guests cheat and are late and stewards disagree. The
rules in audit.c make their manifests, and mycel has to accept these: two programs that share no line come to the same
bytes. Both have to refuse a manifest that the stewards changed together. At last the histories seed the fuzzer
llm/audit/fuzz.c, which needs clang.
"""

import argparse
import ctypes
import hashlib
import itertools
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable
from pathlib import Path

from audit import SOURCE, flip, run
from audit_history import FEATURES, LARGE_KINDS, RULES, History, write_sums

FIXTURES = SOURCE.parents[2] / "tests" / "fixtures"
PLANS = (("", 1), ("", 2), ("plot", 2), ("", 1), ("", 2), ("throng", 2))  # kinds of histories, and their versions


def unpack(name: str, folder: Path, release: str = "2.0") -> Path:
    with tarfile.open(FIXTURES / f"{name}-{release}.tar.xz") as tar:
        tar.extractall(folder / name, filter="data")
    return folder / name / "record"


class Checkers:
    """Both programs."""

    def __init__(self, audit: Path, mycel: Path) -> None:
        self.audit, self.mycel = audit, mycel

    def refuse(self, record: Path, words: str = "") -> None:
        """Both call the record wrong, and audit says these words."""
        run(self.mycel, "record", "verify", record, expect=6)
        said = run(self.audit, record, expect=6)
        if words not in said:
            sys.exit(f"audit doesn't say '{words}':\n{said}")

    def compare_credit(self, record: Path, said: str) -> None:
        """The guests have the same credit in what audit has said, and in `mycel credits`."""
        listed = subprocess.run(
            [self.mycel, "credits", record, "--json"], capture_output=True, timeout=300, check=False
        )
        theirs = {(one["id"][:8], str(one["tokens"])) for one in json.loads(listed.stdout)["members"] if one["tokens"]}
        if different := theirs ^ set(re.findall(r"\((\w{8})\) trained in .* credit for ([1-9]\d*) token", said)):
            sys.exit(f"audit and mycel give different credit: {sorted(different)}")


def check_stored(both: Checkers, stored: Path) -> None:
    """Each counted unit and each step comes out again, but for the units that the stewards have overturned."""
    run(both.mycel, "record", "verify", stored, "all", "--replay")
    shown = json.loads(run(both.mycel, "record", "show", stored, "--json"))
    said = run(both.audit, stored)
    if "The same bits" not in said or shown["params"][:16] not in said:
        sys.exit(f"audit computed nothing again, or names another model than {shown['params']}:\n{said}")
    both.compare_credit(stored, said)
    for past in shown["history"]:
        overturned = [
            one for one in shown["verdicts"] if (one["round"], one["finding"]) == (past["round"], "overturned")
        ]
        said = run(both.audit, stored, str(past["round"]), expect=0 if past["counted"] else 2)
        found = said.count("The same bits"), said.count("Other bits"), "step is the sum" in said or past["void"]
        if past["counted"] and found != (len(past["counted"]) - len(overturned), len(overturned), True):
            sys.exit(f"audit on {past}:\n{said}")
    for part in "0", "999", "1/63", "1/64", "1/":
        run(both.audit, stored, part, expect=2)


def check_followed(both: Checkers, record: Path) -> None:
    """The record of 2.1 replays before and after its votes. Both refuse it with another object as its outer state."""
    run(both.mycel, "record", "verify", record, "all", "--replay")
    history = json.loads(run(both.mycel, "record", "show", record, "--json"))["history"]
    shared = [past for past in history if len(past["counted"]) > 1]
    for past in shared[0], shared[-1]:
        said = run(both.audit, record, str(past["round"]))
        if said.count("The same bits") != len(past["counted"]) or "step is the sum" not in said:
            sys.exit(f"audit on {past}:\n{said}")
    both.compare_credit(record, said)
    for end in "", ".index":
        shutil.copy(record / f"latest{end}", record / f"outer{end}")
    write_sums(record)
    both.refuse(record, "outer")


def check_changed(both: Checkers, stored: Path, record: Path) -> None:
    """Copies with missing, swapped or unlisted files, whose author has written the checksums anew."""

    def changed(change: Callable[[], object]) -> Path:
        shutil.rmtree(record, ignore_errors=True)
        shutil.copytree(stored, record)
        change()
        write_sums(record)
        return record

    def remove(name: str) -> None:
        (record / name).unlink()
        (record / f"{name}.index").unlink()

    first = max(
        (stored / "objects").glob("?" * 64), key=lambda path: path.stat().st_size == (stored / "latest").stat().st_size
    )
    for path in sorted((stored / "objects").glob("?" * 64)):
        both.refuse(changed(lambda name=path.name: remove(f"objects/{name}")), "it is missing")
    both.refuse(changed(lambda: remove("latest")), "latest")
    both.refuse(
        changed(lambda: [shutil.copy(f"{first}{end}", record / f"latest{end}") for end in ("", ".index")]), "latest"
    )
    both.refuse(changed(lambda: (record / "council").write_bytes(b"")), "no file of that name")

    sums = changed(lambda: None) / "SHA256SUMS"
    lines = sums.read_text().splitlines(keepends=True)
    sums.write_text("".join(line for line in lines if "model.gguf" not in line))
    both.refuse(record, "model.gguf")
    (record / "sums").mkdir(exist_ok=True)
    more = "".join(line for line in lines if "objects/" in line)
    (record / "sums" / "0").write_text(more)
    own = f"{hashlib.sha256(more.encode()).hexdigest()}  sums/0\n"
    sums.write_text(own + "".join(line for line in lines if "objects/" not in line))
    run(both.mycel, "record", "verify", record)
    run(both.audit, record)
    sums.write_text(own + "".join(lines))
    both.refuse(record, "listed twice")
    changed(lambda: None)


def check_history(both: Checkers, history: History, record: Path) -> None:
    """Mycel accepts the manifests that audit's rules made. Both refuse one with another byte, and all signatures."""
    history.write(record)
    status = 6 if history.holds_wrong_work else 0
    verified = run(both.mycel, "record", "verify", record, expect=status)
    shown = subprocess.run(
        [both.mycel, "record", "show", record, "--json"], capture_output=True, timeout=300, check=False
    )
    if not shown.stdout or json.loads(shown.stdout).get("entries") != len(history.entries):
        sys.exit(f"mycel refuses a history: {verified}")
    said = run(both.audit, record, expect=status or 2)
    if "Proven" not in said:
        sys.exit(f"audit refuses a history: {said}")
    both.compare_credit(record, said)
    history.change_manifest()
    history.write(record)
    both.refuse(record, f"height {len(history.entries) - 1}:")


def main() -> None:
    """Checks the stored records, then the histories, then fuzzes."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mycel", type=Path, default=Path("zig-out/bin/mycel"))
    parser.add_argument("--flips", type=int, default=40)
    parser.add_argument("--histories", type=int, default=20)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--large", action="store_true", help="add three histories that reach the rules' limits")
    parser.add_argument("--fuzz", type=int, default=1000, help="inputs for the fuzzer; 0: it isn't built")
    parser.add_argument("--seeds", type=Path, help="keep the fuzzer's seeds in this folder")
    parser.add_argument("--cc", default=os.environ.get("CC", "cc") + " -O2")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="mycel-audit-") as name:
        folder = Path(name)
        both, record, seeds = (
            Checkers(folder / "audit", options.mycel),
            folder / "record",
            options.seeds or folder / "seeds",
        )
        run(*options.cc.split(), SOURCE, "-o", both.audit)
        stored = unpack("public_record_back", folder)
        check_stored(both, unpack("public_record", folder))
        check_stored(both, stored)
        check_followed(both, unpack("public_record", folder / "followed", "2.1"))
        check_changed(both, stored, record)
        chance = random.Random(options.seed)
        for count in range(options.flips):
            flip(both.audit, record, chance, hide=count % 2 == 1)

        (folder / "rules.c").write_text(RULES)
        run(
            *options.cc.split(),
            "-w",
            "-shared",
            "-fPIC",
            "-I",
            SOURCE.parent,
            folder / "rules.c",
            "-o",
            folder / "rules.so",
        )
        rules = ctypes.CDLL(str(folder / "rules.so"))
        seeds.mkdir(exist_ok=True)
        plans = [*itertools.islice(itertools.cycle(PLANS), options.histories)]
        plans += [*zip(LARGE_KINDS, (2, 2, 1), strict=True)] * options.large
        unseen = set(FEATURES)
        for seed, (kind, version) in enumerate(plans, options.seed):
            print(f"history {seed} of version {version} {kind}", flush=True)
            history = History(rules, stored, seed, kind, version)
            unseen -= history.seen
            (seeds / f"public-{seed}").write_bytes(history.fuzzer_seed)
            check_history(both, history, record)
        if unseen and options.histories >= 2 * len(PLANS):
            sys.exit(f"no history has shown {sorted(unseen)}; take more of them, or another seed")
        if options.fuzz:
            sanitizers = "-fsanitize=fuzzer,address,undefined", "-fno-sanitize-recover"
            run("clang", "-w", *sanitizers, SOURCE.with_name("fuzz.c"), "-o", folder / "fuzz")
            run(folder / "fuzz", f"-runs={options.fuzz}", f"-seed={options.seed}", f"-artifact_prefix={seeds}/", seeds)
    print(f"audit agrees with mycel on the stored records, changed copies and {options.histories} histories")


if __name__ == "__main__":
    main()
