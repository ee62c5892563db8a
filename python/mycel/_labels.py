"""Labelled results of `map_reduce`: pandas' Series and DataFrames, and named tuples. Totals merge dicts by key, and all else by position. So a
worker writes a labelled value as entries of a dict (`flatten`), and the caller rebuilds it from their total (`restore`). Values that hold more
than their numbers and can't be merged, such as those with units, are refused. It travels as a text, like mycel/_worker.py.

An entry's key is MARK and a JSON list. Its first item is the key under which the value stood in a dict, or null:

    [key, "kind", class]            all results must agree on it ..
    [key, "levels", names ..]       .. and on the names of each axis' levels
    [key, "cell", labels ..]        a number, with its label on each axis
    [key, "place", axis, label]     only from the first input: the label's position ..
    [key, "name", label]            .. and the name of a Series
"""
import datetime
import itertools
import json
import math
import sys
from typing import Any

MARK = "\x1f"
SIMPLE = {int, float, bool}
# Attributes of values that are more than an array of numbers, and what to return instead.
REFUSED = (("nnz", "is sparse: return its toarray()"),
           ("unit", "has a unit: return its numbers in one unit"), ("units", "has a unit: return its numbers in one unit"),
           ("dims", "has labelled dimensions: return its to_series() to merge by label, or its values to add by position"),
           ("axes", "has labelled axes: return a Series or a dict to merge by label, or an array to add by position"))


def _is_pandas(value: Any) -> bool:
    pandas = sys.modules.get("pandas")
    return pandas is not None and isinstance(value, pandas.Series | pandas.DataFrame)


def _is_labelled(value: Any) -> bool:
    return _is_pandas(value) or isinstance(value, tuple) and bool(value) and len(getattr(value, "_fields", ())) == len(value)


def _why_not_plain(value: Any) -> str:
    """What a sum of the value's numbers would lose; "" if nothing."""
    numpy, masked = sys.modules.get("numpy"), sys.modules.get("numpy.ma")
    if masked and isinstance(value, masked.MaskedArray):
        return "would lose its mask: return its filled(0)" if masked.is_masked(value) else _why_not_plain(value.data)
    for attribute, why in REFUSED:
        if hasattr(value, attribute):
            return why
    if numpy and isinstance(value, numpy.ndarray | numpy.generic):
        if value.dtype.kind in "mMV":
            return f"has elements of {value.dtype}: return plain numbers"
        if isinstance(value, numpy.ndarray) and type(value) not in (numpy.ndarray, numpy.memmap, numpy.matrix):
            return "may hold more than its numbers: return numpy.asarray() of it"
    elif isinstance(value, int | float) and getattr(value, "__dict__", None) and not hasattr(value, "_value_"):  # an enum is its number
        return "holds more than its number: return float() or int() of it"
    return ""


def _plain(value: Any, ranks: bool) -> Any:
    """The value, if it means no more than its numbers in their order. A ranking compares all numbers, whatever their labels."""
    if type(value) in SIMPLE:
        return value
    if _is_labelled(value) and not ranks:
        raise TypeError(f"a {type(value).__name__} is merged by its labels only as the result, or as a value of the result's dict")
    if isinstance(value, list | tuple):
        return value if set(map(type, value)) <= SIMPLE else (tuple if isinstance(value, tuple) else list)(_plain(one, ranks) for one in value)
    if isinstance(value, dict):
        return {key: _plain(one, ranks) for key, one in value.items()}
    if _is_pandas(value):
        return _plain(value.to_numpy(), ranks)
    if why := _why_not_plain(value):
        raise TypeError(f"the result can't be reduced, since a {type(value).__name__} {why}")
    return value.data if hasattr(value, "filled") else value


def _write_label(label: Any) -> Any:
    """Labels that pandas takes for equal, such as 1 and 1.0, are written alike."""
    if type(label) in (str, int, bool):
        return label
    pandas, numpy = sys.modules["pandas"], sys.modules["numpy"]
    if isinstance(label, tuple):
        return ["tuple", *map(_write_label, label)]
    if pandas.isna(label) is True:
        return None
    if isinstance(label, datetime.datetime):
        return ["time", label.isoformat(), getattr(label.tzinfo, "key", None) or getattr(label.tzinfo, "zone", None)]
    if isinstance(label, datetime.date):
        return ["date", label.isoformat()]
    if isinstance(label, datetime.timedelta | numpy.timedelta64):
        return ["duration", pandas.Timedelta(label).value]
    if isinstance(label, pandas.Period):
        return ["period", label.ordinal, label.freqstr]
    if isinstance(label, pandas.Interval):
        return ["interval", _write_label(label.left), _write_label(label.right), label.closed]
    if isinstance(label, numpy.number | numpy.bool_ | numpy.str_):
        label = label.item()
    if type(label) in (str, int, bool, float):
        return int(label) if type(label) is float and label.is_integer() else label
    raise TypeError(f"labels must be texts, numbers, times, intervals or tuples of these, not {label!r}")


def _read_label(written: Any) -> Any:
    if not isinstance(written, list):
        return math.nan if written is None else written
    import pandas  # type: ignore[import-not-found, import-untyped, unused-ignore]

    from mycel._values import zones
    match written:
        case ["tuple", *labels]:
            return tuple(map(_read_label, labels))
        case ["time", text, zone]:  # any other zone would be a path to open
            return pandas.Timestamp(text).tz_convert(zone) if zone in zones() else pandas.Timestamp(text)
        case ["date", text]:
            return datetime.date.fromisoformat(text)
        case ["duration", nanoseconds]:
            return pandas.Timedelta(nanoseconds)
        case ["period", ordinal, frequency]:
            return pandas.Period(ordinal=ordinal, freq=frequency)
        case ["interval", left, right, closed]:
            return pandas.Interval(_read_label(left), _read_label(right), closed)
    raise ValueError(f"invalid label {written!r}")


def _entries(value: Any, first: bool) -> list[tuple[list[Any], Any]]:
    """A labelled value's keys, without their first item, and their numbers."""
    if isinstance(value, tuple):
        kind, axes, numbers = "tuple", [list(value._fields)], list(value)  # type: ignore[attr-defined]
    else:
        kind, axes = "Series" if value.ndim == 1 else "DataFrame", [list(map(_write_label, axis)) for axis in value.axes]
        columns = [value.tolist()] if value.ndim == 1 else [column.tolist() for _, column in value.items()]
        numbers = list(itertools.chain.from_iterable(zip(*columns, strict=True)))
        for axis in value.axes:
            if not axis.is_unique:
                raise ValueError(f"the result has the label {axis[axis.duplicated()][0]!r} twice: group by its labels first")
    entries: list[tuple[list[Any], Any]] = [(["kind", kind], 0)]
    for labels, cell in zip(itertools.product(*axes), numbers, strict=True):
        number = _plain(cell, False)
        number = number.tolist() if getattr(number, "ndim", None) == 0 else number
        if not isinstance(number, int | float) or not math.isfinite(number):
            raise ValueError(f"the result has {cell!r} under the label {', '.join(map(repr, labels))}: expected a finite number")
        entries.append((["cell", *labels], number))
    if numbers and kind != "tuple":
        entries.append((["levels", *([_write_label(name) for name in axis.names] for axis in value.axes)], 0))
    if first:
        entries += [(["place", axis, label], place) for axis, labels in enumerate(axes) for place, label in enumerate(labels)]
        entries += [(["name", _write_label(value.name)], 0)] if kind == "Series" and value.name is not None else []
    return entries


def flatten(result: Any, op: str, first: bool) -> Any:
    """The result without labelled values. `first`: it is that of the first input. TypeError, ValueError: it can't be reduced."""
    ranks = ":" in op
    if isinstance(result, dict):
        if set(map(type, result.values())) <= SIMPLE:
            return result
        if odd := [key for key in result if not isinstance(key, str) and not hasattr(key, "__index__")]:
            raise TypeError(f"the result's keys must be texts or integers, not {odd[0]!r}")
    elif ranks or not _is_labelled(result):
        return _plain(result, ranks)
    flat: dict[Any, Any] = {}
    for key, value in result.items() if isinstance(result, dict) else [(None, result)]:
        if _is_labelled(value) and not ranks:
            name = key if key is None or isinstance(key, str) else int(key)
            flat |= {MARK + json.dumps([name, *rest], separators=(",", ":")): number for rest, number in _entries(value, first)}
        else:
            flat[key] = _plain(value, ranks)
    return flat


def _order(labels: set[str], places: dict[str, Any]) -> list[str]:
    """As pandas aligns: the first result's order if it has all labels, else sorted. Labels are JSON here."""
    if labels <= places.keys():
        return sorted(places, key=places.__getitem__)
    try:
        return sorted(sorted(labels | places.keys()), key=lambda label: (label == "null", _read_label(json.loads(label))))
    except TypeError:  # texts beside numbers
        return sorted(labels | places.keys())


def _index(labels: list[str], names: list[Any]) -> Any:
    import pandas
    values, names = [_read_label(json.loads(label)) for label in labels], [None if name is None else _read_label(name) for name in names]
    index = pandas.MultiIndex.from_tuples(values, names=names) if len(names) > 1 else pandas.Index(values, name=names[0], tupleize_cols=False)
    if not index.is_unique:
        raise ValueError(f"the results have the label {index[index.duplicated()][0]!r} in several forms")
    return index


def _rebuild(entries: dict[str, list[tuple[list[Any], Any]]]) -> Any:
    for role, what in (("kind", "types"), ("levels", "names of their index levels")):
        if len(found := entries.get(role, [])) > 1:
            raise ValueError(f"the results have different {what}: {found[0][0]} and {found[1][0]}")
    kind = entries["kind"][0][0][0]
    cells = {tuple(map(json.dumps, labels)): number for labels, number in entries.get("cell", [])}
    places = [{json.dumps(label): place for (its, label), place in entries.get("place", []) if its == axis} for axis in range(1 + (kind == "DataFrame"))]
    axes = [_order({labels[axis] for labels in cells}, its) for axis, its in enumerate(places)]
    if kind == "tuple":
        if extra := set(axes[0]) - places[0].keys():
            raise ValueError(f"the first result lacks the field {min(extra)} of another")
        return [cells[field,] for field in axes[0]]
    import pandas
    index = list(map(_index, axes, entries["levels"][0][0] if cells else [[None], [None]]))
    if kind == "Series":
        name = _read_label(entries["name"][0][0][0]) if "name" in entries else None
        return pandas.Series([cells[label,] for label in axes[0]], index[0], name=name)
    return pandas.DataFrame([[cells.get((row, column), math.nan) for column in axes[1]] for row in axes[0]], *index)


def restore(total: Any) -> Any:
    """The total with its labelled values. ValueError: the results don't fit each other; that or another error for a false total."""
    if not isinstance(total, dict) or not (marked := [key for key in total if isinstance(key, str) and key.startswith(f"{MARK}[")]):
        return total
    values: dict[str | int | None, dict[str, list[tuple[list[Any], Any]]]] = {}
    for written in marked:
        key, role, *rest = json.loads(written[1:])
        values.setdefault(key, {}).setdefault(role, []).append((rest, total.pop(written)))
    if values.keys() & total.keys() or None in values and (total or len(values) > 1):
        raise ValueError("some results have labels, and others don't")
    total |= {key: _rebuild(entries) for key, entries in values.items()}
    from mycel._totals import in_order
    return total[None] if None in total else in_order(total)
