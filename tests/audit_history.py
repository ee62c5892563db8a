"""Invented histories of public runs for audit_public.py, as records without parameters (docs/specs/public-runs.md).

All that guests and stewards say is drawn by chance, and signed with keys made here. Results are no real work.
"""

import base64
import ctypes
import ctypes.util
import hashlib
import itertools
import random
import shutil
import struct
from collections.abc import Callable
from pathlib import Path

NONE = 2**64 - 1
FEATURES = ("vouched units", "warm-up", "check", "derived copies")  # of version 2
LARGE_KINDS = ("siege", "crowd", "feud")
PLAN = struct.Struct("<4IBIQ")  # the end of a manifest of version 2
SODIUM = ctypes.CDLL(ctypes.util.find_library("sodium"))
# The rules of audit.c as a library, with a writer of the manifests that they derive.
RULES = """
#define AUDIT_WITHOUT_MAIN
#include "audit.c"

void begin(const uint8_t *description, size_t size, const char *name, const uint8_t *id, const uint8_t *roster)
{
    memset(&commons, 0, sizeof commons), memset(&run, 0, sizeof run);
    curve_start();
    strcpy(history.name, name);
    memcpy(mesh.id, id, 32);
    commons.roster[commons.rosters++] = take_roster(&(struct bytes){roster, 1 + 32 * roster[0]});
    commons.quorum = 1 + 2 * roster[0] / 3, commons.enough = 1 + (roster[0] - 1) / 3;
    read_public_description((struct bytes){description, size});
}

void play(const uint8_t *slices, size_t size, const uint8_t *seals_hash)
{
    struct bytes from = {slices, size};
    memcpy(commons.seals_hash, seals_hash, 32);
    for (int i = 0; i < commons.quorum; i++) read_seals(take_slice(&from), i);
    sort(commons.entry, commons.entries, sizeof *commons.entry, compare_seals);
    make_entries();
    for (int i = 0; i < commons.quorum; i++) read_openings(take_slice(&from));
    for (int i = 0; i < commons.quorum; i++) commons.report[i] = read_report(take_slice(&from), CUT);
    close_public_round();
    commons.roster[0] = commons.stewards;
}

size_t write_manifest(uint8_t *out)
{
    const struct public_round *m = commons.round + commons.r;
    struct text text = {0, 0, 0}, *t = &text;
    uint8_t zeros[32] = {0}, state[32] = {0};
    int has_step = m->counted && m->back == NONE;
    if (commons.r) state_root(state);
    add_number(t, commons.version, 2), text_add(t, run.id, 32), add_number(t, commons.r, 8);
    text_add(t, commons.r ? m[-1].hash : zeros, 32);
    add_number(t, m->time, 8), add_number(t, m->stage, 1), add_number(t, m->ending, 1);
    add_number(t, commons.stewards.count, 1), text_add(t, commons.stewards.id, 32 * commons.stewards.count);
    add_number(t, m->serial, 8), add_number(t, m->honest, 4), add_number(t, m->delivered, 4);
    add_number(t, m->guests, 4), add_number(t, commons.cases, 4), add_number(t, m->units, 1);
    add_number(t, m->wrong, 8), add_number(t, m->back, 8), add_number(t, m->counted, 8), add_number(t, m->disputed, 8);
    text_add(t, m->results, RESULT * count_slots(m->counted));
    add_number(t, commons.verdict_count, 1), text_add(t, commons.verdict, VERDICT * commons.verdict_count);
    text_add(t, has_step ? m[-1].hash : zeros, 32); /* any hash stands for a step, and for its parameters */
    add_number(t, m->trained, 4), add_number(t, m->units_trained, 8);
    text_add(t, has_step ? m[-1].hash : m->model, 32), text_add(t, m->model + 32, 32);
    add_number(t, run.exponents.left, 4), text_add(t, m->model + 64, run.exponents.left);
    add_number(t, 0, 8), text_add(t, state, 32);
    if (commons.version == 2) {
        add_number(t, m->rounds, 4), add_number(t, m->deadline, 4), add_number(t, m->ready, 4);
        add_number(t, m->vouched, 4), add_number(t, m->is_vouched_only, 1), add_number(t, m->warm_up, 4);
        add_number(t, m->unchecked, 8);
    }
    check_public_manifest((struct bytes){memcpy(out, text.at, text.size), text.size});
    free(text.at);
    return text.size;
}
"""


def blake(*parts: bytes) -> bytes:
    return hashlib.blake2b(b"".join(parts), digest_size=32).digest()


def u8(value: int) -> bytes:
    return bytes([value])


def u64(value: int) -> bytes:
    return struct.pack("<Q", value)


def sliced(*parts: bytes) -> bytes:
    return b"".join(struct.pack("<I", len(part)) + part for part in parts)


def short(text: bytes) -> bytes:
    return u8(len(text)) + text


def sha256(text: bytes) -> bytes:
    return hashlib.sha256(text).digest()


def tree(hashes: list[bytes], join: Callable[[bytes], bytes] = blake) -> bytes:
    if len(hashes) == 1:
        return hashes[0]
    half = 1 << (len(hashes) - 1).bit_length() - 1
    return join(b"\1" + tree(hashes[:half], join) + tree(hashes[half:], join))


def fields_of(description: bytes) -> dict[int, bytes]:
    fields, at = {}, 44
    while at < len(description) - 64:
        tag, size = struct.unpack_from("<HI", description, at)
        fields[tag], at = description[at + 6 : at + 6 + size], at + 6 + size
    return fields


def write_sums(record: Path) -> None:
    """Writes all checksums anew, into one file."""
    shutil.rmtree(record / "sums", ignore_errors=True)
    files = sorted(path for path in record.rglob("*") if path.is_file() and path.name != "SHA256SUMS")
    lines = (f"{sha256(path.read_bytes()).hex()}  {path.relative_to(record)}\n" for path in files)
    (record / "SHA256SUMS").write_text("".join(lines))


class Key:
    """A steward or a guest."""

    def __init__(self, name: str) -> None:
        public, self.secret = ctypes.create_string_buffer(32), ctypes.create_string_buffer(64)
        SODIUM.crypto_sign_seed_keypair(public, self.secret, blake(name.encode()))
        self.id, self.name = public.raw, short(name.encode())
        self.details = self.name + short(b"\1" + short(b"steward.example:1"))
        self.block = 0

    def sign_text(self, text: bytes) -> bytes:
        signature = ctypes.create_string_buffer(64)
        SODIUM.crypto_sign_detached(signature, None, text, ctypes.c_ulonglong(len(text)), self.secret)
        return signature.raw

    def sign(self, domain: str, *parts: bytes) -> bytes:
        return self.sign_text(blake(short(f"mycel {domain}".encode()), *parts))

    def card(self) -> bytes:
        body = b"\1" + self.id + short(b"commons") + self.details
        return body + self.sign("card v1", body)

    def describe(self, head: bytes, fields: dict[int, bytes]) -> bytes:
        body = (
            head[:4]
            + self.id
            + u64(1000)
            + b"".join(struct.pack("<H", tag) + sliced(fields[tag]) for tag in sorted(fields))
        )
        return body + self.sign("job v3", body)


class History:
    """A run whose guests and stewards behave as the seed says. It trains the model of the stored record.

    Three large kinds reach the rules' limits: a feud has many claims on a unit, a siege many units, challenges and
    verdicts, and a crowd more guests than the state holds. Version 1 has the rules of 2.0, and version 2 those of 2.1.
    Two small kinds reach rare rules of 2.1: in a plot few vouched guests confirm units and are excluded later, and a
    throng has enough honest guests for derived copies.
    """

    def __init__(self, rules: ctypes.CDLL, stored: Path, seed: int, kind: str, version: int) -> None:
        self.rules, self.chance, self.kind, self.version = rules, random.Random(seed), kind, version
        self.is_large = kind in LARGE_KINDS
        self.seen: set[str] = set()  # the features that its manifests have shown
        pick = self.chance.choice
        count = {"crowd": 4, "siege": 6}.get(kind) or pick((4, 4, 5, 6, 7))
        self.stewards = sorted((Key(f"steward-{n}") for n in range(count)), key=lambda key: key.id)
        self.quorum, self.signer = 1 + 2 * count // 3, self.stewards[0]
        guests = {"crowd": 30000, "siege": 700, "feud": 200, "plot": 8, "throng": 60}.get(kind)
        guests = guests or pick((5, 12, 40, 100))
        self.guests = [Key(f"guest-{n}") for n in range(guests)]
        blocks = guests // (1 if kind else pick((1, 1, 2, 6))) + 1
        for guest in self.guests:
            guest.block = self.chance.randrange(blocks)
        self.cheats, self.late = pick((0, 0.01, 0.05, 0.3)), pick((0.03, 0.2, 0.5))
        self.conspiracies, self.replays, self.motions = pick((0, 0.1, 0.8)), pick((0, 1, 4, 30)), pick((0, 0.1, 0.4))
        self.first_unit, rounds = 0.3, pick((8, 25, 25, 70 if guests < 40 else 25))
        if kind in {"plot", "throng"}:
            self.cheats, rounds = (0.1, 25) if kind == "plot" else (0, 5)
            self.conspiracies, self.late, self.replays, self.motions = 0, 0.03, 1, 0
        if self.is_large:
            self.cheats, self.conspiracies, self.replays, self.motions = 0.001, 0.9, 0, 0
            self.first_unit, self.late, rounds = (0.9, 0.03, 6) if kind == "crowd" else (0.4, 0.25, 22)
        self.time, self.withheld = 1000, []
        self.entries, self.certificates, self.objects, self.replacements = [], [], {}, []
        self.begin(stored)
        for number in range(rounds):
            if self.is_large and number == 17:
                self.replays = 45
            self.play(number)

    def happens(self, often: float) -> bool:
        return self.chance.random() < often

    def roster(self) -> bytes:
        return u8(len(self.stewards)) + b"".join(key.id for key in self.stewards)

    def begin(self, stored: Path) -> None:
        body = (
            b"\3\2\3\1" + bytes(25) + short(b"commons") + self.roster() + b"".join(key.details for key in self.stewards)
        )
        self.mesh, self.charter = blake(body), body + b"".join(key.card()[-64:] for key in self.stewards)
        bundle = next((stored / "tile" / "entries").rglob("000*/*")).read_bytes()
        sample = bundle[2 : 2 + int.from_bytes(bundle[:2], "big")]
        fields, honest, copies = (
            fields_of(sample),
            self.chance.choice((4, 30, 200)),
            self.chance.choice((1, 2, 3, 8, 40)),
        )
        rounds = self.chance.choice((6, 20, 100, 100))
        if self.is_large:
            honest, copies, rounds = 6 if self.kind == "feud" else 200, 2, 100
        elif self.kind:
            honest, copies, rounds = (0, 0, 100) if self.kind == "plot" else (200, 0, 6)
        if self.version == 2:
            fields[9] = blake(b"key object")
            copies = 0 if self.happens(0.4) and not self.kind else copies
        training = self.signer.describe(fields[1], fields_of(fields[1]) | {9: u64(rounds)})
        description = self.signer.describe(
            sample, fields | {1: training, 2: self.mesh, 3: self.roster(), 4: u64(honest), 5: u64(copies)}
        )
        self.run = blake(description[:-64])
        self.log = f"mycel/{self.run.hex()}"
        self.rules.begin(description, len(description), self.log.encode(), self.mesh, self.roster())
        self.entries, self.certificates = [description], [b""]
        self.fuzzer_seed = b"\x80" + self.run + sliced(training) + self.roster()
        self.fuzzer_seed += bytes([self.version - 1, copies, honest])
        self.copies = copies
        self.decide_manifest()

    def decide(self, value: bytes) -> None:
        vote = b"\1\2" + self.run + u64(len(self.entries)) + bytes(4) + b"\xff" * 4 + blake(value)
        signatures = b"".join(key.sign("vote v1", vote, key.id) for key in self.stewards[: self.quorum])
        self.certificates.append(b"\1\2" + bytes(4) + u64(2**self.quorum - 1) + signatures)
        self.entries.append(value)

    def decide_manifest(self) -> None:
        buffer = ctypes.create_string_buffer(65535)
        size = self.rules.write_manifest(buffer)
        manifest = buffer.raw[:size]
        self.decide(manifest)
        self.voters = self.stewards
        self.serial, self.units, wrong = struct.unpack_from("<Q16xBQ", manifest, 84 + len(self.roster()))
        self.holds_wrong_work = wrong != NONE
        if self.version == 2:
            *_, vouched_only, warm_up, unchecked = PLAN.unpack(manifest[-PLAN.size :])
            self.holds_wrong_work |= unchecked > 0
            derived = not self.copies and not vouched_only and self.units > 1
            self.seen.update(itertools.compress(FEATURES, (vouched_only, warm_up > 1, unchecked, derived)))
        if self.roster() not in manifest:
            leaves = next(key for key in self.stewards if key.id not in manifest[84 : 84 + len(self.roster())])
            body = b"\1" + struct.pack("<I", len(self.replacements) + 1) + leaves.id + sliced(self.newcomer.card())
            signatures = b"".join(key.sign("replacement v1", self.mesh, body) for key in self.stewards[: self.quorum])
            self.replacements.append(body + struct.pack("<H", 2**self.quorum - 1) + signatures)
            self.stewards = sorted(({*self.stewards} - {leaves}) | {self.newcomer}, key=lambda key: key.id)

    def result(self, number: int, unit: int, lie: int = 0) -> bytes:
        return u8(unit) + blake(u64(number), u8(unit), u8(lie)) + struct.pack("<d", 2.5)

    def seal(self, guest: Key, number: int, result: bytes) -> tuple[bytes, bytes]:
        opening = guest.id + u64(number) + self.chance.randbytes(32) + result
        name = guest.name if self.happens(0.9) else short(b"renamed")
        body = guest.id + blake(b"mycel commitment v1\0", self.run, opening) + name
        return body + guest.sign("seal v1", self.run, u64(number), body), opening

    def guests_work(self, number: int) -> tuple[list[list[bytes]], list[list[bytes]]]:
        """Each reporter's seals and openings."""
        seals, openings = [{} for _ in range(self.quorum)], [{} for _ in range(self.quorum)]
        due = [opening for opening in self.withheld if self.happens(0.4)]
        self.withheld = [opening for opening in self.withheld if self.happens(0.8)]
        conspired = {unit for unit in range(1, 64) if self.happens(self.conspiracies)}
        for guest in self.chance.sample(self.guests, min(8192, round(len(self.guests) * self.chance.uniform(0.7, 1)))):
            unit = (
                0 if self.happens(self.first_unit) else self.chance.randrange(self.units + self.happens(0.05) or 1) % 64
            )
            is_late = self.happens(self.late)
            lie = self.chance.choice((1, 2)) if self.happens(self.cheats) else int(unit in conspired and not is_late)
            versions = [
                self.seal(guest, number, self.result(number, unit, lie + n)) for n in range(1 + self.happens(0.03))
            ]
            (self.withheld if is_late else due).extend(opening for _, opening in versions)
            for listed in seals:
                if self.happens(0.9):
                    block = self.chance.randrange(2) if self.happens(0.1) else guest.block
                    listed[guest.id] = self.chance.choice(versions)[0] + u64(block)
        for listed in openings:
            listed.update({(one[:32], one[32:40][::-1]): one for one in due if self.happens(0.7)})
        return [[one[key] for key in sorted(one)] for one in seals], [
            [one[key] for key in sorted(one)] for one in openings
        ]

    def vouches(self) -> bytes:
        """Most of the first guests, of which some share an owner or have none."""
        most, owners = (8, 50) if self.kind == "plot" else self.chance.choice(((3, 50), (20, 3), (64, 3), (64, 50)))
        guests = sorted(guest.id for guest in self.guests[:most] if self.happens(0.9))
        return u8(len(guests)) + b"".join(guest + u64(self.chance.randrange(owners)) for guest in guests)

    def motion(self, number: int) -> bytes:
        newer = (5, 6, 7, 7, 7) if self.version == 2 else ()
        kind = self.chance.choice((1, 1, 1, 2, 2, 2, 4, 4, self.chance.choice((1, 3)), *newer))
        leaves, joins = (
            self.chance.choice(self.stewards + self.guests[:1]),
            self.chance.choice([self.newcomer] * 4 + self.stewards[:1]),
        )
        details = {
            1: u64(self.chance.randrange(100)),
            2: u64(max(0, number + self.chance.randint(-6, 1))),
            3: b"",
            4: leaves.id + joins.id,
            5: u64(self.chance.choice((1, number + 3, 100, 2**24))),
            6: u64(self.chance.choice((100, 5000, 86_400_000))),
            7: self.vouches(),
        }
        return u8(kind) + u64(self.serial + self.chance.choice((0, 1, 1, 3)) or 1) + details[kind]

    def cuts(self, number: int) -> list[bytes]:
        """The fields of each reporter's report from `held` on."""
        self.time += 86_400_000 // 2 if self.happens(0.15) else 1000
        self.newcomer = Key(f"newcomer-{number}")
        motions = [self.motion(number) if self.happens(self.motions) else b"\0" for _ in range(2)]
        if self.version == 2 and number == 0 and self.happens({"plot": 1, "throng": 0}.get(self.kind, 0.5)):
            motions = [b"\7" + u64(1) + self.vouches()]
        if self.kind == "plot" and number % 8 == 7:  # the vote names guests again that have been excluded since
            motions = [b"\7" + u64(self.serial + 1) + self.vouches()]
        replays = {(number, 0)}
        for _ in range(self.replays):
            past, units = max(0, number - self.chance.randrange(-1, 8)), self.chance.choice((3, 12))
            if self.kind == "siege":
                past, units = 5, 64
            replays.add((past, self.chance.randrange(units)))
        replays = {one: 0 if self.kind else self.chance.choice((0,) * 30 + (1, None)) for one in sorted(replays)}
        cuts = []
        for _ in range(self.quorum):
            verdicts = []
            for (past, unit), lie in replays.items():
                result = u8(unit) + bytes(40) if lie is None else self.result(past, unit, lie + self.happens(0.1))
                verdicts += [u64(past) + result] * self.happens(0.9)
            if self.kind == "plot" and not cuts and number % 8 > 5:  # one steward differs, just in time or too late
                past = number - 4 - number % 2
                if min(replays) > (past, 0):
                    verdicts.insert(0, u64(past) + self.result(past, 0, 1))
            while len(verdicts) > 16:
                del verdicts[self.chance.randrange(len(verdicts) - 1)]
            held = u64(sum(self.happens(0.8) << unit for unit in range(64)))
            time = u64(self.time + self.chance.randrange(-900, 3000))
            motion = self.chance.choice(motions + motions[:1])
            cuts.append(held + time + motion + u8(len(verdicts)) + b"".join(verdicts) + self.waiting())
        return cuts

    def waiting(self) -> bytes:
        count = self.chance.choice((0, 1, 2, 13, 13 if self.kind else 300))
        return struct.pack("<I", count) if self.version == 2 else b""

    def store(self, content: bytes) -> bytes:
        chunks = [blake(b"\0", content[at : at + 2**20]) for at in range(0, len(content), 2**20)]
        root = blake(b"\2", u64(len(content)), tree(chunks))
        self.objects[f"objects/{root.hex()}"] = content
        self.objects[f"objects/{root.hex()}.index"] = b"\1\1\0\0\0" + u64(len(content)) + b"".join(chunks)
        return root

    def report(self, phase: int, bodies: list[bytes]) -> list[bytes]:
        reporters = sorted(self.chance.sample(self.stewards, self.quorum), key=lambda key: key.id)
        texts = [
            u8(self.version) + self.run + key.id + u64(len(self.entries)) + body
            for key, body in zip(reporters, bodies, strict=True)
        ]
        reports = [text + key.sign("report v1", text) for key, text in zip(reporters, texts, strict=True)]
        self.decide(bytes([1, phase, self.quorum]) + sliced(*reports))
        return reports

    def play(self, number: int) -> None:
        played = b""
        for phase, items in enumerate(self.guests_work(number), 1):
            lists = [bytes([1, phase]) + struct.pack("<I", len(one)) + b"".join(one) for one in items]
            self.report(phase, [self.store(one) + bytes(18) + self.waiting() for one in lists])
            played += sliced(*lists)
        played += sliced(*self.report(3, [bytes(32) + cut for cut in self.cuts(number)]))
        self.rules.play(played, len(played), blake(self.entries[-3]))
        self.decide_manifest()
        if len(self.fuzzer_seed) + len(played) < 50_000 and not self.is_large:
            self.fuzzer_seed += played + sliced(b"")

    def change_manifest(self) -> None:
        """The stewards sign another last manifest. The rules fix its bytes before the step and from the state on."""
        manifest = bytearray(self.entries.pop())
        end = 32 + (PLAN.size if self.version == 2 else 0)
        manifest[self.chance.choice([*range(2, 84 + len(self.roster()) + 58), *range(-end, 0)])] ^= 1
        self.certificates.pop()
        self.stewards = self.voters
        self.decide(bytes(manifest))

    def write(self, record: Path) -> None:
        """Writes the record of up to 65,535 entries anew."""
        leaves = [sha256(b"\0" + entry) for entry in self.entries]
        files = {"charter": self.charter, "replacements": sliced(*self.replacements), **self.objects}
        for at in range(0, len(leaves), 256):
            name = f"{at // 256:03}" + (f".p/{len(leaves) - at}" if len(leaves) - at < 256 else "")
            files[f"tile/entries/{name}"] = b"".join(
                struct.pack(">H", len(one)) + one for one in self.entries[at : at + 256]
            )
            files[f"tile/certificates/{name}"] = sliced(*self.certificates[at : at + 256])
            files[f"tile/0/{name}"] = b"".join(leaves[at : at + 256])
        if roots := [tree(leaves[at - 256 : at], sha256) for at in range(256, len(leaves) + 1, 256)]:
            files[f"tile/1/000.p/{len(roots)}"] = b"".join(roots)
        key = self.signer
        body = b"\1" + self.mesh + key.id + key.name + struct.pack("<IQQ", 33, 1, 0) + key.id
        files["members"] = sliced(body + key.sign("certificate v1", body) + sliced(b""))
        key_id = sha256(f"{self.log}\n\1".encode() + key.id)[:4]
        text = f"{self.log}\n{len(leaves)}\n".encode() + base64.b64encode(tree(leaves, sha256)) + b"\n"
        files["checkpoint"] = (
            text + f"\n\u2014 {self.log} ".encode() + base64.b64encode(key_id + key.sign_text(text)) + b"\n"
        )
        files["checkpoint.vkey"] = f"{self.log}+{key_id.hex()}+".encode() + base64.b64encode(b"\1" + key.id) + b"\n"
        shutil.rmtree(record, ignore_errors=True)
        for name, content in files.items():
            (record / name).parent.mkdir(parents=True, exist_ok=True)
            (record / name).write_bytes(content)
        write_sums(record)
