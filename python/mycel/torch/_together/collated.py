"""Hashes of some collated batches. Equal rows may give other batches, as when a script numbers its words by a set.

Each *field* of a batch has a hash, under a name such as "batch['labels']". Integers are labels and tokens, and must be
equal. Floats and pixels also differ between processors and decoders.
"""

from __future__ import annotations

import collections
import contextlib
import copy
import functools
from collections.abc import Callable, Iterator, Mapping

import numpy
import torch
from torch.utils.data import DataLoader, Dataset, get_worker_info

from mycel._scripts._launch_code import digest

from .batches import Batches
from .seeds import fixed_seeds
from .state import bytes_of

Hashes = dict[str, str]
ADVICE = "If the script numbers words or labels by a set, sort them, or set PYTHONHASHSEED"
_EXACT, _LOOSE = "=", "~"  # begin a hash
PADDING = "the padding"  # A collator's options for it may follow the device.
_BATCHES, _MAX_FIELDS, _MAX_DEPTH = 8, 256, 6


def _find_tensors(value: object, name: str, depth: int = 0) -> Iterator[tuple[str, torch.Tensor]]:
    if isinstance(value, torch.Tensor):
        yield name, value.to_dense()
    elif isinstance(value, int | float | numpy.ndarray | numpy.number):
        with contextlib.suppress(TypeError):  # an array of texts
            yield name, torch.from_numpy(numpy.array(value))
    elif depth < _MAX_DEPTH and isinstance(value, list | tuple):
        for number, item in enumerate(value):
            yield from _find_tensors(item, name if depth else f"{name}[{number}]", depth + 1)
    elif depth < _MAX_DEPTH:
        for key, item in (value if isinstance(value, Mapping) else getattr(value, "__dict__", {})).items():
            yield from _find_tensors(item, f"{name}[{key!r}]", depth + 1)


def _hash_once(dataset: Dataset[object], keys: list[object], collate: Callable[..., object], batched: bool) -> Hashes:
    fields: dict[str, list[bytes]] = collections.defaultdict(list)
    loose = set()
    with fixed_seeds():
        order = {"batch_sampler": keys} if batched else {"sampler": keys, "batch_size": None}
        # A collator may change its rows in place.
        for batch in DataLoader(dataset, collate_fn=lambda rows: collate(_copy_rows(rows)), **order):
            for name, tensor in _find_tensors(batch, "batch"):
                is_float = tensor.is_floating_point() or tensor.is_complex()
                if is_float or (tensor.dtype == torch.uint8 and tensor.dim() > 2):
                    loose.add(name)
                values = tensor.real.bfloat16() if is_float else tensor.long()
                fields[name].append(digest([str(tuple(tensor.shape)).encode(), bytes_of(values)]).encode())
    return {name: (_LOOSE if name in loose else _EXACT) + digest(fields[name]) for name in sorted(fields)[:_MAX_FIELDS]}


def _copy_rows(value: object) -> object:
    """Unlike a deep copy, it doesn't copy the whole data set of which a row is a view."""
    if isinstance(value, torch.Tensor):
        return value.detach().clone()
    if isinstance(value, list | tuple) and type(value) in (list, tuple):
        return type(value)(map(_copy_rows, value))
    if type(value) is dict:
        return {key: _copy_rows(item) for key, item in value.items()}
    return copy.copy(value)


def _hash_twice(keys: list[object], collate: Callable[..., object], batched: bool, dataset: Dataset[object]) -> Hashes:
    """Leaves out the fields that this script can't repeat. A worker has its own copy of the data set."""
    worker = get_worker_info()
    first, second = (_hash_once(worker.dataset if worker else dataset, keys, collate, batched) for _ in range(2))
    return {name: found for name, found in first.items() if second.get(name) == found}


def hash_batches(batches: Batches) -> Hashes:
    """Reads batches from all over an epoch, in a worker if the loader has any (see rows.py)."""
    loader = batches.original
    steps = sorted({number * batches.epoch_steps // _BATCHES for number in range(_BATCHES)})
    keys: list[object] = [batch for step in steps for batch in batches.split(batches.step_at(step))[:1]]
    if not batches.is_repeatable:
        return {}
    batched = loader.batch_sampler is not None
    read = functools.partial(_hash_twice, keys, loader.collate_fn, batched)
    try:
        if loader.num_workers:
            order = {"batch_sampler": keys[:1]} if batched else {"sampler": keys[:1], "batch_size": None}
            with fixed_seeds():
                (hashes,) = DataLoader(loader.dataset, collate_fn=read, num_workers=1, **order,
                                       worker_init_fn=loader.worker_init_fn,
                                       multiprocessing_context=loader.multiprocessing_context)
        else:
            hashes = read(loader.dataset)
    except Exception:  # The script may complete its data set only after `together`.
        return {}
    padding = [getattr(loader.collate_fn, option, None) or None for option in ("pad_to_multiple_of", "padding_free")]
    return {**hashes, PADDING: f"{_LOOSE}{padding}"}


def summarise(hashes: Hashes) -> str:
    """One hash of all integers, for the run's identity. Empty: there are none."""
    exact = [found.encode() for found in hashes.values() if found.startswith(_EXACT)]
    return digest(exact) if exact else ""


def find_differences(own: Hashes, starter: Hashes) -> tuple[list[str], list[str]]:
    """The fields with other integers than the starter's, and those that differ in another way."""
    differing = [name for name in starter if own.get(name) != starter[name]]
    wrong = [name for name in differing if starter[name][0] == own.get(name, _LOOSE)[0] == _EXACT]
    if PADDING in differing:
        wrong = []
    return wrong, [name for name in differing if name not in wrong]
