"""Groups' sums of floats: each element is the exact sum, rounded once. The reference is Python's fractions."""
import math
import random
import struct
from fractions import Fraction
from typing import Any

from harness import World, case, equal, expect
from support.groups import Program, all_ask, mesh_of, opened, same

COVERS = ("gossip/reduce", "runs/group", "node/group")
MAIN_CASES = ("group_rounds_exact_sums_once",)
FORMATS = {"f16": ("H", 10, 5), "bf16": ("H", 7, 8), "f32": ("I", 23, 8), "f64": ("Q", 52, 11)}  # bits of fraction and exponent
NAN, CHECKED = 4, 8
COLUMNS = 200


def value_of(bits: int, kind: str) -> Fraction:
    """By the definition in IEEE 754; infinity counts as the next power of two, as in rounding."""
    _, fraction, exponent = FORMATS[kind]
    field, digits = bits >> fraction & (1 << exponent) - 1, bits & (1 << fraction) - 1
    size = (digits + (bool(field) << fraction)) * Fraction(2) ** (max(field, 1) - (1 << exponent - 1) + 1 - fraction)
    return -size if bits >> fraction + exponent else size


def is_nearest(bits: int, exact: Fraction, kind: str) -> bool:
    """No neighbour is nearer, and of two that are as near it is the even one."""
    _, fraction, exponent = FORMATS[kind]
    sign, infinity = 1 << fraction + exponent, (1 << exponent) - 1 << fraction
    size = bits & sign - 1
    error = abs(value_of(size, kind) - abs(exact))
    others = [abs(value_of(other, kind) - abs(exact)) for other in (size - 1, size + 1) if 0 <= other <= infinity]
    return size <= infinity and bool(bits & sign) == (exact < 0) and all(error < other or error == other and size % 2 == 0 for other in others)


def reduced(programs: list[Program], kind: str, op: str, flags: int, times: int, vectors: list[bytes]) -> list[dict[str, Any]]:
    return list(all_ask(programs, "bits", kind, op, flags, times, each=lambda k: (vectors[k].hex(),)))


def result(programs: list[Program], kind: str, op: str, flags: int, times: int, vectors: list[bytes]) -> bytes:
    got = same(reduced(programs, kind, op, flags, times, vectors))
    expect(got["repeats"], f"equal columns of a {op} of {kind} have different results")
    return bytes.fromhex(got["bits"])


def column(draw: random.Random, kind: str, count: int) -> list[int]:
    """Ties, cancellation, the least and the largest numbers."""
    _, fraction, exponent = FORMATS[kind]
    top = (1 << exponent) - 2
    base = draw.choice((1, top, draw.randint(0, top), draw.randint(0, top)))
    bits = [draw.getrandbits(1) << fraction + exponent | max(base - draw.choice((0, 0, 1, fraction + 1, 60, 120, 900)), 0) << fraction |
            draw.choice((0, 0, 1, (1 << fraction) - 1, draw.getrandbits(fraction))) for _ in range(count)]
    if draw.random() < 0.3:
        bits[-1] = bits[0] ^ 1 << fraction + exponent
    return bits


def check_sums(programs: list[Program], flags: int) -> None:
    """Vectors that go along whole, and the same columns in vectors that go through the tree."""
    draw, count = random.Random(len(programs)), len(programs)
    for kind, (letter, _, _) in FORMATS.items():
        for op in ("sum", "mean"):
            columns = [column(draw, kind, count) for _ in range(COLUMNS)]
            vectors = [struct.pack(f"{COLUMNS}{letter}", *row) for row in zip(*columns, strict=True)]
            small, large = (result(programs, kind, op, flags, times, vectors) for times in (1, 101))
            for given, got in zip(columns, struct.unpack(f"{COLUMNS}{letter}", large), strict=True):
                wanted = sum((value_of(bits, kind) for bits in given), Fraction()) / (count if op == "mean" else 1)
                expect(is_nearest(got, wanted, kind), f"the {op} of {kind} {[hex(bits) for bits in given]} is {got:#x}")
            equal(small.hex(), large.hex(), f"the {op} of a small and of a large vector of {kind}")


@case
def group_rounds_exact_sums_once(world: World) -> None:
    """Five programs on three peers: three of them share one, which sends their partial sum."""
    peers = mesh_of(world, 3)
    programs = opened([*peers, peers[0], peers[0]])
    check_sums(programs, NAN)
    equal(all_ask(programs, "exact"), [{"exact": True}] * 5, "what the programs learn")


@case
def group_exact_sums_of_two_and_four(world: World) -> None:
    """Two floats and means by a power of two have ways of their own. Checked sums are exact, too."""
    peers = mesh_of(world, 2)
    programs = opened(peers)
    check_sums(programs, NAN)
    programs = [*programs, *(Program(peer) for peer in peers)]
    all_ask(programs, "open", "four", 4, 0)
    check_sums(programs, NAN | CHECKED)


@case
def group_sums_large_vectors_exactly_in_place(world: World) -> None:
    """Above 1 MiB a result isn't hashed, and goes from the sums to the programs' memory. Scales of f32 lie up to 2^34 apart."""
    peers = mesh_of(world, 3)
    programs = opened([*peers, peers[0]])
    draw = random.Random(1)
    for span in (0, 26, 27, 28, 29, 30, 31, 34):  # around the limit up to which doubles hold every sum: ties that the last bit breaks
        rows = [[1.0, 2.0 ** -24 - 2.0 ** -span * (span > 24), 2.0 ** -span * (1 + draw.choice((0, 2.0 ** -23))), 0] for _ in range(COLUMNS)]
        for row in rows:
            row[1], row[3] = row[1] * draw.choice((1, 0.5)), draw.choice((0, 1, 2.0 ** -22))
            draw.shuffle(row)
        vectors = [struct.pack(f"{COLUMNS}f", *row) for row in zip(*rows, strict=True)]
        columns = zip(*(struct.unpack(f"{COLUMNS}I", vector) for vector in vectors), strict=True)
        small, large = (result(programs, "f32", "sum", span % 2 * NAN, times, vectors) for times in (1, 5400))
        for given, got in zip(columns, struct.unpack(f"{COLUMNS}I", large), strict=True):
            expect(is_nearest(got, sum((value_of(bits, "f32") for bits in given), Fraction()), "f32"), f"the sum of {given} is {got:#x}")
        equal(small.hex(), large.hex(), "the sum of a small and of a large vector")
    too_large = [struct.pack("2f", 1, 2.0 ** 126)] * 4
    equal({a.get("error") for a in reduced(programs, "f32", "sum", 0, 200000, too_large)}, {"SumOverflow"}, "a sum beyond the type")


@case
def group_keeps_nan_in_its_element(world: World) -> None:
    """With the flag NAN; without it the operation ends with NOT_FINITE, or OVERFLOW if the exact sum is too large."""
    peers = mesh_of(world, 2)
    programs = opened([*peers, peers[0]])
    inf, nan = math.inf, math.nan
    for kind, letter, most in (("f16", "e", 65504), ("f32", "f", 2.0 ** 127), ("f64", "d", 2.0 ** 1023)):
        def pack(*rows: tuple[float, ...], letter: str = letter) -> list[bytes]:
            return [struct.pack(f"{len(row)}{letter}", *row) for row in rows]

        vectors = pack((inf, inf, -nan, most, 0.0, 1), (1, -inf, 1, most, -0.0, 2), (1, 1, 1, -inf, 0.0, 4))
        for times in (1, 1000):
            for op, wanted in (("sum", (inf, nan, nan, -inf, 0.0, 7)), ("min", (1, -inf, nan, -inf, -0.0, 1)), ("max", (inf, inf, nan, most, 0.0, 4))):
                got = struct.unpack(f"6{letter}", result(programs, kind, op, NAN, times, vectors))
                equal([repr(x) for x in got], [repr(float(x)) for x in wanted], f"the {op} of {kind}")
            equal({a.get("error") for a in reduced(programs, kind, "sum", 0, times, vectors)}, {"NotFinite"}, "without the flag")
            too_large = pack((most, 1, 1), (most, 1, 1), (1, 1, 1))
            equal({a.get("error") for a in reduced(programs, kind, "sum", 0, times, too_large)}, {"SumOverflow"}, "a sum beyond the type")
            back = pack((most, most, -most), (most, -most, most), (-most, most, most))
            equal(result(programs, kind, "sum", 0, times, back), pack((most,) * 3)[0], "a sum that is too large only on its way")


@case
def group_keeps_a_small_number_beside_a_large_one(world: World) -> None:
    """Its programs can learn that sums are exact."""
    programs = opened(mesh_of(world, 2))
    vector = struct.pack("2f", 2.0 ** 30, 2.0 ** -20)
    equal(all_ask(programs, "exact"), [{"exact": True}] * 2, "what the programs learn")
    equal(struct.unpack("2f", result(programs, "f32", "sum", 0, 1000, [vector] * 2)), (2.0 ** 31, 2.0 ** -19), "an exact sum")
