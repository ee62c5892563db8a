"""Everyday uses of `map_reduce`: tables, categories, bins, random numbers and caches."""
import collections
import copy
import enum
import importlib
import os
import random

import numpy as np
import pandas as pd
from checks import check

import mycel


def same(value):
    return value


def total(results, op="sum"):
    return mesh.map_reduce(same, results, op)


def counts(values, **options):
    return pd.Series(pd.Categorical(values, **options)).value_counts(sort=False)


def own_bins(values):
    return pd.cut(pd.Series(values), range(int(min(values)), int(max(values)) + 2)).value_counts(sort=False)


def resampled(rule):
    hours = pd.Series(1, pd.date_range("2024-01-01", periods=24 * 40, freq="h"))
    return mesh.map_reduce(lambda part: part.resample(rule).sum(), [hours[:300], hours[300:]]).tolist()


def tables():
    class Level(enum.IntEnum):
        HIGH = 2
    check("counts by label", lambda: total([pd.Series(list(text)).value_counts() for text in ("aab", "bc")]).to_dict())
    check("the maximum of ordered numbers", lambda: total([pd.Series(pd.Categorical(marks, ordered=True)) for marks in ([1, 2], [3, 0])], "max").tolist())
    check("ordered categories that agree", lambda: total([counts(["low"], categories=["low", "high"], ordered=True)] * 2).to_dict())
    check("bins over each file's range", lambda: mesh.map_reduce(own_bins, [[0.5, 1.5], [1.5, 2.5]]).tolist())
    check("a total's labels as texts", lambda: list(total([counts(["a"]), counts(["b"])]).index + "!"))
    check("regions that overlap", lambda: total([pd.Series(1, pd.IntervalIndex.from_tuples(some)) for some in ([(0, 5), (7, 9)], [(3, 8)])]).tolist())
    check("hashes beside signed labels", lambda: total([pd.Series(1, np.array([2**63, 2**63 + 1], "u8")), pd.Series(5, [-1])]).to_dict())
    check("enums in cells", lambda: total([pd.Series([Level.HIGH], dtype=object)] * 2).tolist())
    check("calendar weeks", lambda: resampled("W"))
    check("days", lambda: resampled("D")[10:14])


def apart():
    months = [pd.Series(1, pd.date_range(day, periods=20, freq="D")) for day in ("2024-06-05", "2024-01-01", "2024-09-03")]
    for name, weeks in {"": lambda part: part.resample("7D").sum(), " as a dict": lambda part: part.resample("7D").sum().to_dict(),
                        ", filtered": lambda part: part.resample("7D").sum()[lambda sums: sums > 6],
                        " by Grouper": lambda part: part.groupby(pd.Grouper(freq="3W")).sum()}.items():
        check(f"bins of inputs that lie months apart{name}",
              lambda weeks=weeks: sorted((f"{day:%m-%d}", int(count)) for day, count in mesh.map_reduce(weeks, months).items()))
    differing = [counts(["b"], categories=["b", "z"]), counts(["a", "b"])]
    check("the categories of a total", lambda: ((index := total(differing).index).categories.tolist(), index.codes.tolist(), index.ordered))
    check("the categories of a total's columns", lambda: total([one.to_frame().T for one in differing]).columns.categories.tolist())
    check("the categories of a level", lambda: total([pd.concat({1: one}) for one in differing]).index.levels[1].categories.tolist())


def other_indexes():
    def means(column, by):
        return importlib.import_module("mycel.stats").mean(shards, column, by=by).to_dict()  # 1.2 lacks it
    numbers = np.arange(60)
    table = pd.DataFrame({"shop": numbers % 3, "price": numbers * 7 % 10 + numbers % 3 * 50.0, "day": [f"2024-03-{1 + n % 28:02}" for n in numbers]})
    shards = mesh.shard([table[:30], table[30:]])
    for name, reindex in {"dates": lambda rows: rows.set_index(pd.to_datetime(rows.day)), "texts": lambda rows: rows.rename(index=str),
                          "a further level": lambda rows: rows.set_index("day", append=True), "numbers of some rows": lambda rows: rows.set_axis(rows.index + 45),
                          "one label": lambda rows: rows.set_axis([0] * len(rows))}.items():
        check(f"a mean of numbers with {name} as index", lambda new=reindex: means(lambda rows: new(rows).price, "shop"))
        check(f"a mean by keys with {name} as index", lambda new=reindex: means("price", lambda rows: new(rows).shop))


def plain_values():
    class Lazy:
        shape = (None, 3)
    check("counters", lambda: total([collections.Counter("aab"), collections.Counter("bc")]))
    check("named tuples", lambda: total([collections.namedtuple("Row", "low high")(1, 2.5)] * 2))
    check("a mean over inputs of unknown length", lambda: mesh.map_reduce(lambda _: 1, [Lazy(), Lazy()], "mean"))


def random_numbers():
    draw, plain, bits = np.random.default_rng(1), random.Random(1), np.random.PCG64(1)
    several, model = [np.random.default_rng(seed) for seed in range(20)], []

    def dart(_):
        x, y = draw.random(2)
        return 4.0 * (x * x + y * y < 1)

    def reseeded(number):
        plain.seed(number)
        return plain.random()

    def predict(_):
        if not model:
            model.append(os.urandom(8).hex())
        return {model[0]: 1}
    check("darts give pi", lambda: abs(mesh.map_reduce(dart, range(1000), "mean") - np.pi) < 0.5)
    check("a model isn't loaded for each input", lambda: len(mesh.map_reduce(predict, range(1000))) < 1000)
    check("one call draws the script's next number", lambda: mesh.map_reduce(lambda _: draw.random(), [0]))
    check("a generator for each input", lambda: mesh.map_reduce(lambda k: several[k].random(), range(20)))
    check("generators as inputs", lambda: mesh.map_reduce(lambda own: own.random(), several))
    check("a jump for each input", lambda: mesh.map_reduce(lambda k: np.random.Generator(bits.jumped(k)).random(), range(20)))
    check("the same noise for each input", lambda: mesh.map_reduce(lambda k: k * copy.deepcopy(draw).random(), range(20)))
    check("a seed in each call", lambda: mesh.map_reduce(reseeded, range(20)))
    check("a global seed in each call", lambda: mesh.map_reduce(lambda k: np.random.seed(k) or np.random.rand(), range(20)))


with mycel.local(1) as mesh:
    tables()
    apart()
    other_indexes()
    plain_values()
    random_numbers()
