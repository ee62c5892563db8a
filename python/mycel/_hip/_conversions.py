"""Conversion of a kernel's arguments whose bytes depend on the parameter's type: tuples or lists of numbers, and memoryviews.

A parameter is a dict, as mycel_code_describe has it (hip/arrays/queue/named.c)."""
import itertools
import logging
import numbers
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

from mycel._base._errors import UsageError
from mycel._shards._steps import numpy

FORMATS = {"i1": "b", "u1": "B", "i2": "h", "u2": "H", "i4": "i", "u4": "I", "i8": "q", "u8": "Q", "f4": "f", "f8": "d", "b1": "B"}
BYTE_FORMATS = ("B", "b", "c")  # of a memoryview
log = logging.getLogger("mycel")


class Member(NamedTuple):
    """One number of a struct."""
    offset: int
    kind: str
    name: str


def needs_parameter(value: Any) -> bool:
    """Whether `convert` may change the value."""
    return isinstance(value, tuple | list) or (isinstance(value, memoryview) and value.format not in BYTE_FORMATS)


def convert(parameter: dict[str, Any], value: Any) -> Any:
    """Returns an array or bytes where the parameter decides what the value means, and otherwise the value."""
    if not needs_parameter(value):
        return value
    return _from_memoryview(parameter, value) if isinstance(value, memoryview) else _from_numbers(parameter, value)


def fit_number(kind: str, value: Any) -> int | float | None:
    """The value as a number of that NumPy type. None: it is no number, or doesn't fit."""
    if not isinstance(value, numbers.Real | numpy().bool_):
        return None
    try:
        is_whole = isinstance(value, numbers.Integral | numpy().bool_) or float(value).is_integer()
        if kind[0] != "f" and not is_whole:
            return None
        number = float(value) if kind[0] == "f" else int(value)  # type: ignore[arg-type]
        struct.pack("<" + FORMATS[kind], number)
    except (struct.error, OverflowError):
        return None
    return number if kind != "b1" or number in (0, 1) else None


def _refuse(parameter: dict[str, Any], why: str) -> UsageError:
    return UsageError(f"invalid argument {parameter['name']}: {why}")


# ---- numbers ----

def _leaves(value: Any) -> Iterator[Any]:
    if isinstance(value, tuple | list):
        for one in value:
            yield from _leaves(one)
    else:
        yield value


def _members(parameter: dict[str, Any]) -> list[Member]:
    """In the order of the struct. Empty: they aren't known, or lie in unions or bit fields."""
    if parameter["type"]:
        return [Member(0, parameter["type"], parameter["name"])] if parameter["symbol"] else []
    if any(is_loose for *_, is_loose in parameter["fields"]):
        return []
    return [Member(offset + k * int(kind[1:]), kind, name)
            for (offset, count, kind, _), name in zip(parameter["fields"], parameter["names"], strict=True) for k in range(count)]


def _with_padding(parameter: dict[str, Any], members: list[Member]) -> list[Member]:
    """The struct as an array of its members' type, which also covers the padding. If they have several types, only the members."""
    kind, *others = {member.kind for member in members}
    if others or parameter["type"]:
        return members
    named = {member.offset: member for member in members}
    return [named.get(offset, Member(offset, kind, "the padding")) for offset in range(0, parameter["size"], int(kind[1:]))]


def _filled_members(parameter: dict[str, Any], members: list[Member], value: tuple[Any, ...] | list[Any], count: int) -> list[Member]:
    """The places for the `count` numbers of the value. The padding is among them only if the numbers fit no whole structs without it."""
    padded = _with_padding(parameter, members)
    row_lengths = {sum(1 for _ in _leaves(row)) for row in value}
    row_length = row_lengths.pop() if len(row_lengths) == 1 else 1
    rows_cross_structs = row_length % len(members) and len(members) % row_length
    if rows_cross_structs and row_length == len(padded):
        return padded
    if not parameter["pointer"]:
        return padded if count == len(padded) * parameter["length"] else members
    if count % len(members) and not count % len(padded) and row_length == 1:
        log.warning("%s: each %s takes %d numbers here, with its padding, but %d from a list whose length is a multiple of that. Give it a NumPy array",
                    parameter["name"], parameter["c"], len(padded), len(members))
        return padded
    if rows_cross_structs and not count % len(members):
        log.warning("%s: each %s has %d numbers, so rows of %d run together", parameter["name"], parameter["c"], len(members), row_length)
    return members


def _from_numbers(parameter: dict[str, Any], value: tuple[Any, ...] | list[Any]) -> Any:
    """Structs are filled member by member. NumPy would give all numbers one type, and so an `int` the bits of a double."""
    members = _members(parameter)
    given = list(_leaves(value)) if members else []
    if not given or not all(isinstance(one, numbers.Real | numpy().bool_) for one in given):
        return value  # arrays and records keep their bits
    # hip/user/device/half.inc holds the bits of halves in such a member.
    may_have_halves = any(member.kind == "u2" and member.name.endswith("data") for member in members)
    if may_have_halves and all(member.kind == "u2" for member in members):
        return value  # the check of its type takes NumPy's float16
    if may_have_halves:
        raise _refuse(parameter, f"{parameter['c']} may have floats of 16 bits, so give it a NumPy array or record instead of numbers")
    members = _filled_members(parameter, members, value, len(given))
    if parameter["pointer"] and len(given) % len(members):
        raise _refuse(parameter, f"each {parameter['c']} has {len(members)} numbers, and {len(given)} are no multiple of that")
    if not parameter["pointer"] and len(given) > len(members) * parameter["length"]:
        raise _refuse(parameter, f"it takes {len(members) * parameter['length']} numbers, not {len(given)}")
    if len(given) % len(members):
        log.warning("%s: %s has %d numbers, so those from %s on are zeros", parameter["name"], parameter["c"], len(members), members[len(given) % len(members)].name)
    size = parameter["size"] or int(parameter["type"][1:])
    packed = bytearray(-(-len(given) // len(members)) * size)
    for index, (member, one) in enumerate(zip(itertools.cycle(members), given, strict=False)):
        number = fit_number(member.kind, one)
        if number is None:
            raise _refuse(parameter, f"{one!r} doesn't fit {member.name}, whose type is {numpy().dtype(member.kind)}")
        struct.pack_into("<" + FORMATS[member.kind], packed, index // len(members) * size + member.offset, number)
    return numpy().frombuffer(packed, parameter["type"] or "u1")


# ---- memoryviews ----

def _from_memoryview(parameter: dict[str, Any], view: memoryview) -> Any:
    """Its bytes go to a parameter of another type where C programs cast so, with a warning if that changes numbers."""
    np = numpy()
    kinds = {parameter["type"]} if parameter["type"] else {kind for _, _, kind, _ in parameter["fields"]}
    if not kinds:  # void *, or a struct whose members aren't known
        return view.tobytes()
    array = np.asarray(view)
    if len(kinds) > 1 or array.dtype.kind not in "biuf" or array.dtype.str[1:] in kinds:
        return array
    wanted = np.dtype(kinds.pop())
    differs_in_sign = {array.dtype.kind, wanted.kind} == {"i", "u"} and array.dtype.itemsize == wanted.itemsize
    reads_bits = wanted.itemsize == 1 or wanted.kind == "u"
    if not differs_in_sign and not reads_bits:
        return array  # the check of its type refuses it
    keeps_numbers = differs_in_sign and array.dtype.isnative and not (array.view(f"i{wanted.itemsize}") < 0).any()
    if not keeps_numbers:
        log.warning("%s: the memoryview has numbers of %s, and the kernel reads their bits as %s. If you mean that, pass its cast('B')",
                    parameter["name"], array.dtype, parameter["c"])
    return view.tobytes()
