"""The identity of a script's model, rows and settings, by which a joining script finds its first difference from a run.

It is public, and has at most IDENTITY_MOST bytes. So texts appear as hashes, and a long list as an *outline*: its length, its hash, and
a short mark for each group of items. The hash decides whether two lists differ, and the marks tell where.
"""

from __future__ import annotations

import base64
import enum
import hashlib
import itertools
import json
import numbers
import sys
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import torch

from .precision import differ_by_rounding, sample_weights
from .spellings import is_of_transformers, normalise_config, normalise_settings
from .state import State

Outline = dict[str, Any]
_MARK = 2  # characters
_OLD_TENSOR_MARKS, _TENSOR_MARKS = 768, 512
_COMPARED = {"base", "settings", "tensors", "frozen", "layers", "rows"}  # all that an identity of 1.5 has
_LIBRARIES = ("torch", "transformers", "peft", "trl")
_SECTION_BYTES = 1100  # An identity has at most three sections of settings.
_DEVICE_OPTIONS = ("params", "param_names", "initial_lr", "fused", "foreach", "capturable")
_LAYER_OPTIONS = ("p", "dropout", "eps", "momentum", "stride", "padding", "dilation", "num_heads", "negative_slope")


def make_outline(items: Iterable[bytes], count: int, marks_most: int) -> Outline:
    """The outline of `count` items. Groups have a power of two of them, so lists of similar lengths can be compared."""
    group = 1
    while group * marks_most < count:
        group *= 2
    whole, marks, remaining = hashlib.sha256(), "", iter(items)
    for _ in range(0, count, group):
        digest = hashlib.sha256()
        for item in itertools.islice(remaining, group):
            digest.update(len(item).to_bytes(8, "little") + item)
        whole.update(digest.digest())
        marks += base64.urlsafe_b64encode(digest.digest()).decode()[:_MARK]
    return {"count": count, "group": group, "marks": marks, "hash": whole.hexdigest()[:32]}


def _locate(own: Outline, run: Outline, names: Sequence[Any]) -> str:
    """Words for the first place where two outlines differ."""
    if own["group"] == run["group"]:
        for number, first in enumerate(range(0, own["count"], own["group"])):
            mark = slice(number * _MARK, (number + 1) * _MARK)
            if own["marks"][mark] != run["marks"][mark]:
                group = names[first:first + own["group"]]
                return f", first at {group[0]}" if len(group) == 1 else f", first between {group[0]} and {group[-1]}"
    return f": it has {own['count']}, and the run has {run['count']}" if own["count"] != run["count"] else ""


def _hash_text(text: str) -> str:
    return "#" + hashlib.sha256(text.encode(errors="replace")).hexdigest()[:8]


def _show(value: Any) -> str:
    """A setting's public form, which is the same in every process."""
    if isinstance(value, enum.Enum):
        return str(value.value)
    if value is None or isinstance(value, bool):
        return str(value)
    if isinstance(value, numbers.Real):
        return f"{float(value):.12g}"
    if isinstance(value, str):
        return _hash_text(value)
    if isinstance(value, torch.Tensor):
        return _show(value.tolist())
    if isinstance(value, Mapping):
        parts = sorted(_show(item) for item in value.items())
    elif isinstance(value, set | frozenset):
        parts = sorted(map(_show, value))
    elif isinstance(value, list | tuple):
        parts = list(map(_show, value))
    else:
        return str(getattr(value, "__name__", type(value).__name__))
    text = f"({', '.join(parts)})"
    return text if len(text) <= 32 and "#" not in text else _hash_text(text)


def _show_section(settings: Mapping[str, Any]) -> dict[str, str]:
    """Leaves out what is switched off, so that another version of a library may have more options."""
    shown: dict[str, str] = {}
    further: dict[str, str] = {}
    for key, value in settings.items():
        text = _show(value)
        if text in ("None", "False", "()"):
            continue
        if not further and len(json.dumps({**shown, key: text})) <= _SECTION_BYTES:
            shown[key] = text
        else:
            further[key] = text
    return {**shown, "a further setting": _show(further)} if further else shown


def describe_optimizer(optimizer: torch.optim.Optimizer) -> dict[str, Any]:
    """The optimizer's settings of learning. Later groups of parameters list what they don't share with the first."""
    settings: dict[str, Any] = {"the optimizer": type(optimizer)}
    for number, group in enumerate(optimizer.param_groups):
        options = {**group, "lr": group.get("initial_lr", group.get("lr")), "the number of optimized tensors": len(group["params"])}
        for key, value in options.items():
            if key not in _DEVICE_OPTIONS and _show(value) != _show(settings.get(key)):
                settings[f"{key} of group {number}" if number else key] = value
    return settings


def _describe_layer(layer: torch.nn.Module) -> bytes:
    return " ".join([type(layer).__name__, *(_show(getattr(layer, option, None)) for option in _LAYER_OPTIONS)]).encode()


def normalise(sections: Mapping[str, Mapping[str, object]], steps: int) -> dict[str, Mapping[str, object]]:
    """The sections under the new rules, in which known spellings don't count."""
    return {**sections, "model's configuration": normalise_config(dict(sections["model's configuration"])),
            "settings": normalise_settings(dict(sections["settings"]), steps)}


class Identity:
    """`sections` has settings by a title. `base` is a hash of the base model's files, and is empty if they aren't known."""

    def __init__(self, state: State, sections: Mapping[str, Mapping[str, Any]], rows: Outline | None, base: str,
                 has_old_rules: bool) -> None:
        layers = {name: layer for name, layer in state.model.named_modules() if type(layer).__module__.startswith("torch.nn.modules")}
        if not has_old_rules and any(map(is_of_transformers, state.model.modules())):
            # Its versions order the layers differently, and share or subclass embeddings.
            layers = {name: layers[name] for name in sorted(layers) if type(layers[name]) is not torch.nn.Embedding}
        marks = _OLD_TENSOR_MARKS if has_old_rules else _TENSOR_MARKS
        frozen = [slot for slot in state.slots if slot.hash]
        shapes = (f"{slot.name} {slot.shape} {bool(slot.hash)}".encode() for slot in state.slots)
        self._names = {"tensors": [slot.name for slot in state.slots], "frozen": [slot.name for slot in frozen], "layers": list(layers)}
        self.public: dict[str, Any] = {
            "base": base,
            "settings": {title: _show_section(settings) for title, settings in sections.items()},
            "tensors": make_outline(shapes, len(state.slots), marks),
            "frozen": make_outline((slot.hash for slot in frozen), len(frozen), marks),
            "layers": make_outline(map(_describe_layer, layers.values()), len(layers), 128),
            "rows": rows or make_outline((), 0, 1),
            "versions": [str(getattr(sys.modules.get(name), "__version__", ""))[:14] for name in _LIBRARIES],
        }
        if not has_old_rules:
            self.public["samples"] = sample_weights(frozen)

    def name_versions(self, run: Mapping[str, object]) -> str:
        """A remark on the libraries of which the run began with another version. It is empty without any."""
        theirs = run.get("versions")
        triples = zip(_LIBRARIES, self.public["versions"], theirs if isinstance(theirs, list) else [], strict=False)
        found = [f"{name} {own} against the run's {other}" for name, own, other in triples
                 if own and other and own != other and str(other).isprintable()]
        return f" ({', '.join(found)})" if found else ""

    def find_difference(self, run: Mapping[str, Any]) -> str | None:
        """A sentence about the first difference from a run's identity. Settings come early, since they cause other differences."""
        own = self.public
        if not _COMPARED.issubset(run):
            return "another kind of program has started the run"
        if own["base"] and run["base"] and own["base"] != run["base"]:
            return "its base model has other files of weights"
        for title, settings in own["settings"].items():
            if difference := _compare_settings(settings, run["settings"].get(title, {})):
                return f"in its {title}, {difference}"
        for key, sentence in (("tensors", "its model's tensors differ in name, shape or requires_grad"),
                              ("frozen", "its model's frozen weights differ"), ("layers", "its model's layers differ in kind or options")):
            is_rounded = key == "frozen" and differ_by_rounding(own.get("samples", {}), run.get("samples", {}))
            if own[key] != run[key] and not is_rounded:
                return sentence + _locate(own[key], run[key], self._names[key])
        count, run_count = own["rows"]["count"], run["rows"]["count"]
        if not count or not run_count:  # One side couldn't read its stored rows.
            return None
        advice = ". If the script shuffles, splits or draws its data, give that a seed"
        if count != run_count:
            return f"it has {count} rows, and the run has {run_count}{advice}"
        if own["rows"] != run["rows"]:
            return f"its rows differ{_locate(own['rows'], run['rows'], range(count))}{advice}"
        return None


def _compare_settings(own: Mapping[str, str], run: Mapping[str, str]) -> str | None:
    for key in [*own, *run]:
        here, there = own.get(key, "not set"), run.get(key, "not set")
        if here != there:
            return f"{key} differs" if "#" in here + there else f"{key} is {here}, and in the run it is {there}"
    return None
