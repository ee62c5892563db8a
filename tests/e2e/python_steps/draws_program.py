"""A user's program for cases_steps.py, which draws parameters and noise with and without the keyword `draws`."""
import collections
import importlib
import itertools
import logging
import os
import pathlib
import random
import sys
import time

import joblib
import numpy as np

import mycel
import mycel.joblib

mesh = mycel.connect()
warnings, modules, serials = [], [], itertools.count()
LAZY = """import functools, os, random, time, numpy
random.seed(0)
numpy.random.seed(0)
own = numpy.random.default_rng(0)
WORKER = os.urandom(8).hex()

@functools.cache
def weight():
    return {draw}

def score(_):
    time.sleep(0.01)
    return {{(WORKER, weight()): 1}}

def noise(_):
    time.sleep(0.01)
    return {{(WORKER, {draw}): 1}}
"""


def note_warning(record):
    if not record.getMessage().startswith("waiting:"):  # on a busy machine, members answer late
        warnings.append(record.getMessage())
    return True


def warned(*words):
    """Once, since the last look."""
    assert len(warnings) == bool(words) and all(word in warnings[0] for word in words), f"{words} aren't the one warning: {warnings}"
    warnings.clear()


class Walker:
    def __init__(self):
        self.noise = np.random.default_rng(2)

    def __call__(self, _):
        return {self.noise.normal(): 1}


def lazy_module(draw):
    name = f"lazy_{len(modules)}"
    pathlib.Path(f"{name}.py").write_text(LAZY.format(draw=draw))
    importlib.invalidate_caches()
    modules.append(importlib.import_module(name))
    return modules[-1]


def closure(draw):
    """Like a module's `score`, but its state travels with it."""
    kept = []

    def call(_):
        time.sleep(0.01)
        kept.extend(() if kept else [os.urandom(8).hex(), draw()])
        return {tuple(kept): 1}
    call.__qualname__ = f"closure_{next(serials)}"  # mycel keeps reports by the name
    return call


def projection():
    own = np.random.default_rng(5)
    return closure(lambda: own.random())


def by_map(function, inputs, **options):
    return sum(map(collections.Counter, mesh.map(function, inputs, here=0, **options)), collections.Counter())


def on_several_workers(make_function, way=mesh.map_reduce, **options):
    """Counts the numbers of a try in which two workers have made two calls each, since a worker reports its draws after the second.

    On a busy machine one worker may finish before another starts. Only that causes another try, with more calls."""
    for calls in (60 << doublings for doublings in range(8)):
        function = make_function()
        workers, numbers = zip(*collections.Counter(way(function, range(calls), **options)).elements(), strict=True)
        assert len(numbers) == calls
        if sum(count >= 2 for count in collections.Counter(workers).values()) >= 2:
            return collections.Counter(numbers)
    raise AssertionError("no second worker takes part")


def fails(make_function, *words, **options):
    try:
        numbers = on_several_workers(make_function, **options)
    except mycel.TaskError as error:
        assert all(word in str(error) for word in words), error
    else:
        raise AssertionError(f"no error with {words}, but {numbers}")


def lazy_parameters():
    """Weights that are drawn at their first use fail, and with the keyword are those of a loop. Noise passes."""
    for way in (mesh.map_reduce, by_map):
        assert set(on_several_workers(projection, way, draws="parameters")) == {np.random.default_rng(5).random()}
        warned()
    for way in (mesh.map_reduce, by_map):
        fails(projection, 'draws="parameters"', 'draws="noise"', way=way)
    assert len(on_several_workers(projection, draws="noise")) > 1
    warned()
    for draw in ("numpy.random.rand()", "random.random()"):
        fails(lambda draw=draw: lazy_module(draw).score, "first call", 'draws="parameters"')
        assert max(on_several_workers(lambda: modules[-1].noise).values()) == 1
        warned()
    assert set(on_several_workers(lambda: modules[-1].score, draws="parameters")) == {random.Random(0).random()}, "workers with other weights are used"
    warned()
    assert set(on_several_workers(lambda: lazy_module("numpy.random.seed(3) or numpy.random.rand()").score)) == {np.random.RandomState(3).rand()}
    warned()
    np.random.seed(0)
    fails(lambda: closure(lambda: np.random.rand()), "has no effect in them", draws="parameters")
    assert len(mesh.map_reduce(lambda _: {np.random.rand(): 1}, range(60), draws="parameters")) == 60
    warned()
    try:
        mesh.map(abs, [1], draws=True)
        raise AssertionError("draws=True is taken")
    except mycel.UsageError as error:
        assert 'expected "noise"' in str(error), error


def declared_noise():
    """With the keyword, no two calls draw the same numbers, also where mycel otherwise raises, or doesn't look."""
    shards, module = mesh.shard(list(range(12))), lazy_module("(random.random(), numpy.random.rand(), own.random())")
    for function, args in ((Walker(), ()), (lambda _, own: {own.random(): 1}, (np.random.default_rng(1),))):
        total = mesh.map_reduce(function, shards, args=args, draws="noise")
        assert len(total) == 12 and total == mesh.map_reduce(function, shards, args=args, draws="noise")
        assert len(set().union(*mesh.map(function, range(50), *([one] * 50 for one in args), here=0, draws="noise"))) == 50
        assert len(mesh.map_reduce(function, shards, args=args, draws="parameters")) == 1
    for drawn in (set().union(*mesh.map(module.noise, range(200), here=0, draws="noise")), mesh.map_reduce(module.noise, mesh.shard(list(range(200))), draws="noise")):
        assert len({number for _, numbers in drawn for number in numbers}) == 600
    with joblib.parallel_config("mycel", mesh=mesh, here=0, draws="noise"):
        walker = Walker()
        assert len(set().union(*joblib.Parallel(batch_size=2)(joblib.delayed(walker)(one) for one in range(12)))) == 12
    warned()


def declared_draws():
    lazy_parameters()
    declared_noise()


logging.getLogger("mycel").addFilter(note_warning)
globals()[sys.argv[1]]()
