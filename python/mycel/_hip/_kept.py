"""Results of `Array` and `InOut` with keep=True. Each is a value that later launches don't change: an earlier array, its *base*, and a patch
(gossip/reduce/patch.h). Members keep the base, so a launch that changes little sends only patches, and takes the caller little time. Once the patch
has grown too large, the elements become a new base."""
import ctypes
import hashlib
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from mycel._base._library import SIZE, Pointer, declare, library
from mycel._shards._steps import WHOLE, Collection, numpy, open_collection, write_all

if TYPE_CHECKING:
    from mycel._mesh import Mesh

PATCH_MOST = 1 << 20

declare("mycel_patch_apply", None, ctypes.c_char_p, SIZE, Pointer)


class CKept(ctypes.Structure):
    _fields_ = [("base", Pointer), ("whole", Pointer), ("bytes", SIZE), ("patch", Pointer), ("patch_bytes", SIZE), ("patch_room", SIZE),
                ("total_at", SIZE), ("is_whole", ctypes.c_bool)]


def copy_of(array: Any) -> Any:
    """Of an array in C order, with the padding of its records: a launch's hash covers that, and NumPy's `copy` leaves it unset."""
    return array.reshape(-1).view("u1").copy().view(array.dtype).reshape(array.shape)


@dataclass(frozen=True, eq=False)
class Elements:
    base: Any  # nobody else has this array, and nobody changes it
    patch: bytes = b""

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> Any:
        array = copy_of(self.base)
        library.mycel_patch_apply(self.patch, len(self.patch), array.ctypes.data)
        return array

    def as_bytes(self) -> Any:
        return (numpy().asarray(self) if self.patch else self.base).reshape(-1).view("u1")


def _open(mesh: "Mesh", elements: Elements) -> Collection:
    """Nothing travels until a step reads it."""
    base = elements.base
    made = open_collection(mesh, WHOLE, len(base) if base.ndim else 1, base.nbytes, lambda _first, _count, file: write_all(file, [elements.as_bytes()]),
                           base.dtype, base.shape)
    made.written, made.is_placed = elements, True
    return made


def keep(mesh: "Mesh", elements: Elements, base: Collection | None = None) -> Collection:
    """A launcher patches a base in place. So that is a collection apart, which no other argument of the launch can be."""
    made = _open(mesh, elements)
    made.base = base
    return made


def with_bases(mesh: "Mesh", given: dict[str, Collection]) -> dict[str, Collection]:
    """The same values, for one launch: each has a base of its own."""
    ready: dict[str, Collection] = {}
    for name, one in given.items():
        is_taken = any(other.base is one.base for other in ready.values())
        if is_taken or one.mesh is not mesh:
            one = keep(mesh, Elements(numpy().asarray(one.written)))
        one.base = one.base or _open(mesh, Elements(one.written.base))
        ready[name] = one
    return ready


class Change:
    """One array of a launch, from its value before to the result."""

    def __init__(self, before: Elements, base: Collection | None) -> None:
        self.before, self.base = before, base
        self.whole, self.patch = numpy().empty_like(before.base), numpy().empty(min(PATCH_MOST, before.base.nbytes // 2), "u1")
        ctypes.memmove(self.patch.ctypes.data, before.patch, len(before.patch))
        self.c = CKept(before.base.ctypes.data, self.whole.ctypes.data, self.whole.nbytes, self.patch.ctypes.data, len(before.patch), self.patch.size)

    def result(self, mesh: "Mesh") -> Collection:
        if self.c.is_whole:
            return keep(mesh, Elements(self.whole))
        return keep(mesh, Elements(self.before.base, self.patch[:self.c.patch_bytes].tobytes()), self.base)


def launch_hash(total: bytes, arrays: list[tuple[int, Elements]]) -> str:
    """That of the launch's `total` behind its devices, with each array's bytes at its place."""
    hashed, begin = hashlib.blake2b(digest_size=32), 4 + int.from_bytes(total[:4], "little")
    for at, elements in sorted(arrays, key=lambda one: one[0]):
        hashed.update(total[begin:at])
        hashed.update(elements.as_bytes())
        begin = at
    hashed.update(total[begin:])
    return hashed.hexdigest()
