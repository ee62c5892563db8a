"""Offers: files that stay with their owners (docs/tables.md), as a collection with a shard for each holder, and the source that the owners' logs
get."""
import ast
import contextlib
import ctypes
import dis
import functools
import inspect
import io
import types
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from mycel._base._errors import UsageError
from mycel._base._library import INT, U32, U64, Pointer, declare
from mycel._shards._steps import ITEMS, Collection, Holders, numpy

if TYPE_CHECKING:
    from mycel._mesh import Member, Mesh

ALLOW_MISSING = 1
SOURCE_MOST = 1 << 19  # bytes


class CHolder(ctypes.Structure):
    _fields_ = [("member", ctypes.c_uint8 * 32), ("name", ctypes.c_char_p), ("missing", ctypes.c_char_p), ("shard", U32), ("bytes", U64), ("version", U64)]


EACH = ctypes.CFUNCTYPE(None, Pointer, ctypes.POINTER(CHolder))
declare("mycel_offers_open", INT, Pointer, ctypes.c_char_p, ctypes.c_char_p, U32, EACH, Pointer, ctypes.POINTER(Pointer))


def open_offers(mesh: "Mesh", name: str, holders: "Iterable[str | Member] | None", allow_missing: bool) -> Collection:
    words = [one if isinstance(one, str) else one.id for one in ([holders] if isinstance(holders, str) else holders or ())]
    if not isinstance(name, str) or "\0" in name or (holders is not None and not (words and all(words))):
        raise UsageError("data takes the name of an offer, and holders= the names or ids of one or more members")
    found, handle = Holders(name), Pointer()

    def take(_: Any, pointer: Any) -> None:
        holder = pointer.contents
        found.add(bytes(holder.member), holder.name.decode(errors="replace"), (holder.missing or b"").decode(errors="replace"))
    mesh._call("mycel_offers_open", name.encode(), ",".join(words).encode(), ALLOW_MISSING * bool(allow_missing), EACH(take), None, ctypes.byref(handle))
    made = Collection(mesh, handle, ITEMS, len(found.keys))
    made.offers, made.is_files = found, True
    found.note_step({})
    return made


def row_type(rows: Any, items: Any) -> Any:
    """Checks `rows=` of `Mesh.load`."""
    if not isinstance(items, Collection) or not items.offers:
        raise UsageError("rows= is for offers; mesh.shard makes rows of your own data")
    with contextlib.suppress(TypeError, ValueError):
        row = numpy().dtype(rows)
        if row.itemsize and not row.hasobject:
            return row
    raise UsageError(f'invalid rows={rows!r}: expected the NumPy type of one row, such as "f8", or ("f4", 13) for 13 columns')


def _text_of(thing: Any) -> str:
    try:
        if getattr(thing, "__name__", "") != "<lambda>":
            return inspect.getsource(thing)
        tree = ast.parse("".join(inspect.findsource(thing)[0]))  # the rest of its line may have values
        return "".join(f"{ast.unparse(node)}\n" for node in ast.walk(tree) if isinstance(node, ast.Lambda) and node.lineno == thing.__code__.co_firstlineno)
    except (OSError, TypeError, SyntaxError):  # it was typed at a prompt, or is built in
        listing = io.StringIO()
        if isinstance(thing, types.FunctionType):
            dis.dis(thing, file=listing)
        return f"# {getattr(thing, '__module__', '')}.{getattr(thing, '__qualname__', type(thing).__qualname__)}, without a source\n{listing.getvalue()}"


def _names(code: types.CodeType) -> list[str]:
    return [*code.co_names, *(name for inner in code.co_consts if isinstance(inner, types.CodeType) for name in _names(inner))]


def source_of(function: Any) -> bytes:
    """The function, and the functions and classes of its module that it names. The rest of a script stays here: it may have the values."""
    while isinstance(function, functools.partial):
        function = function.func
    first = getattr(function, "__func__", function) if inspect.isroutine(function) or inspect.isclass(function) else type(function)
    found = [first]
    for one in found:
        if isinstance(one, types.FunctionType):
            named = [one.__globals__.get(name) for name in _names(one.__code__)]
            for cell in one.__closure__ or ():
                with contextlib.suppress(ValueError):  # it is empty
                    named.append(cell.cell_contents)
            for other in named:
                if isinstance(other, types.FunctionType | type) and other.__module__ == first.__module__ and other not in found:
                    found.append(other)
    return "\n".join(map(_text_of, found)).encode(errors="replace")[:SOURCE_MOST]
