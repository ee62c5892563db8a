"""The outline of a data set's rows, from one pass before their random transforms. A path stands for its file, wherever that lies."""

from __future__ import annotations

import copy
import hashlib
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, TypeVar

import numpy
import torch
from torch.utils.data import ConcatDataset, DataLoader, Subset

from .identity import Outline, make_outline
from .seeds import fixed_seeds
from .state import bytes_of

_Rows = TypeVar("_Rows")
_BLOCK = 1 << 14  # bytes
_DEPTH_MOST = 8  # A row's objects may refer to each other.


def hash_file(path: str | os.PathLike[str]) -> bytes:
    """Hashes the size and 64 blocks that are spread over the file, which is all of a file up to 1 MiB."""
    size = os.path.getsize(path)
    digest = hashlib.sha256(str(size).encode())
    with open(path, "rb") as file:
        for at in range(0, size, max(_BLOCK, size // 64)):
            digest.update(os.pread(file.fileno(), _BLOCK, at))
    return digest.digest()


def _encode(value: Any, depth: int = 0) -> bytes:
    if isinstance(value, torch.Tensor):
        return str(tuple(value.shape)).encode() + bytes_of(value.to_dense())
    if isinstance(value, bytes):
        return value
    if value is None or isinstance(value, int | float | str | os.PathLike):
        return str(value).encode(errors="replace") if not _is_path(value) else os.fsencode(os.path.basename(str(value)))
    if depth == _DEPTH_MOST:
        return b""
    if isinstance(value, Mapping):
        if set(value) == {"bytes", "path"}:  # This is how `datasets` keeps an image or a sound.
            is_file = value["bytes"] is None and os.path.isfile(value["path"])
            return hash_file(value["path"]) if is_file else _encode(value["bytes"] or os.path.basename(value["path"]))
        return _encode([(key, value[key]) for key in sorted(value, key=str)], depth + 1)
    if isinstance(value, list | tuple):
        if set(map(type, value)) <= {int, float}:
            return repr(value).encode()
        return b"[" + b",".join(_encode(item, depth + 1) for item in value) + b"]"
    if hasattr(value, "__array__") or hasattr(type(value), "__array_interface__"):
        array = numpy.asarray(value)
        return _encode(array.tolist(), depth + 1) if array.dtype.hasobject else str(array.shape).encode() + array.tobytes()
    return _encode(getattr(value, "__dict__", type(value).__name__), depth + 1)


def _is_path(value: Any) -> bool:
    """It goes by the text alone, because a column may name files that only one member has."""
    if isinstance(value, str):
        return value.startswith("/") and len(value.split()) == 1 and bool(os.path.splitext(value)[1])
    return isinstance(value, os.PathLike)


def _is_instance(value: Any, module: str, name: str) -> bool:
    """Tests for a class of a library without importing it."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def _pass_on(*values: Any, **named: Any) -> Any:
    """Stands in for a transform."""
    return named or (values[0] if len(values) == 1 else values)


def _copy_shallowly(dataset: _Rows, **replaced: object) -> _Rows:
    """A copy with its own containers, since any of them may be a cache of transformed rows."""
    twin = copy.copy(dataset)
    containers = {name: value for name, value in vars(twin).items() if isinstance(value, dict | list | set)}
    vars(twin).update({name: copy.copy(value) for name, value in containers.items()}, **replaced)
    return twin


def _shares_cache(whole: Sequence[object], bare: Sequence[object]) -> bool:
    """Tests whether `bare` gives a row that `whole` has transformed, as from a cache on disk or in an array."""
    for row in {0, len(whole) // 2, len(whole) - 1}:
        if _encode(whole[row]) == _encode(bare[row]):
            return True
    return False


def _without_transforms(dataset: Any) -> Any:
    """A shallow copy that reads the stored rows, or the data set itself if it needs its transforms.

    None: the copy would fill the data set's cache with raw rows."""
    if type(dataset) is Subset:
        inner = _without_transforms(dataset.dataset)
        return None if inner is None else Subset(inner, dataset.indices)
    if type(dataset) is ConcatDataset:
        parts = [_without_transforms(part) for part in dataset.datasets]
        return None if any(part is None for part in parts) else ConcatDataset(parts)
    names = [name for name in ("transform", "transforms") if callable(getattr(dataset, "__dict__", {}).get(name))]
    if not names:
        return dataset
    try:
        bare = _copy_shallowly(dataset, **dict.fromkeys(names, _pass_on))
        if _shares_cache(_copy_shallowly(dataset), bare):
            return None
        if _is_instance(bare, "torchvision.datasets", "DatasetFolder"):
            bare.loader = hash_file  # Decoding is slow, and decoders differ.
        bare[0]
    except Exception:
        return dataset
    return bare


def _read(dataset: Any, rows: Sequence[int]) -> Iterator[bytes]:
    if type(dataset) is Subset:
        yield from _read(dataset.dataset, [int(dataset.indices[row]) for row in rows])
    elif _is_instance(dataset, "datasets", "Dataset"):
        stored = dataset.with_format("arrow")
        for at in range(0, len(rows), 64):
            yield from map(_encode, stored[rows[at:at + 64]].to_pylist())
    else:
        yield from (_encode(dataset[row]) for row in rows)


def outline_rows(loader: Any) -> Outline | None:
    """Reads in a worker if the loader has any. A data set may open its file at the first read, and later workers would share that one's position."""
    if not loader.num_workers:
        return _outline(loader.dataset)
    whole: Any = [loader.dataset]
    with fixed_seeds():
        outlines: list[Outline | None] = list(DataLoader(whole, batch_size=None, collate_fn=_outline, num_workers=1,
                                                         multiprocessing_context=loader.multiprocessing_context))
    return outlines[0]


def _outline(dataset: Any) -> Outline | None:
    """Returns None if the rows come from a cache, or differ between two reads with the same global seeds."""
    rows = range(len(dataset))
    with fixed_seeds():
        bare = _without_transforms(dataset)
    if bare is None:
        return None
    with fixed_seeds():
        first = list(_read(bare, rows[:16]))
    with fixed_seeds():
        if first != list(_read(bare, rows[:16])):
            return None
    with fixed_seeds():
        return make_outline(_read(bare, rows), len(rows), 128)
