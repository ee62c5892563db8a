"""A user's program for cases_steps.py, which draws parameters and noise with and without the keyword `draws`."""
import collections
import glob
import importlib
import logging
import pathlib
import random
import sys
import time

import joblib
import numpy as np

import mycel
import mycel.joblib

mesh = mycel.connect()
warnings = []
LAZY = """import functools, random, time, numpy
random.seed(0)
numpy.random.seed(0)
own = numpy.random.default_rng(0)

@functools.cache
def weight():
    return {draw}

def score(_):
    time.sleep(0.01)
    return {{weight(): 1}}

def noise(_):
    time.sleep(0.01)
    return {{{draw}: 1}}
"""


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
    name = f"lazy_{len(glob.glob('lazy_*.py'))}"
    pathlib.Path(f"{name}.py").write_text(LAZY.format(draw=draw))
    importlib.invalidate_caches()
    return importlib.import_module(name)


def lazy_parameters():
    """Weights that are drawn at their first use get a warning, and with the keyword the numbers of a loop. Noise gets no warning."""
    def projection():
        own, kept = np.random.default_rng(5), []

        def project(_):
            time.sleep(0.01)
            kept.extend(() if kept else [own.random()])
            return {kept[0]: 1}
        return project

    def by_map(function, inputs, **options):
        return sum(map(collections.Counter, mesh.map(function, inputs, here=0, **options)), collections.Counter())
    for way in (mesh.map_reduce, by_map):
        assert way(projection(), range(60), draws="parameters") == {np.random.default_rng(5).random(): 60}
        warned()
    mesh.map_reduce(projection(), range(60))
    warned('draws="parameters"', 'draws="noise"')
    project = projection()
    deadline = time.monotonic() + 120
    while len(by_map(lambda one: project(one), range(200))) == 1 or not warnings:  # until a second worker has made two calls
        assert time.monotonic() < deadline, "a map gives no warning"
    warned('draws="parameters"')
    assert len(mesh.map_reduce(projection(), range(60), draws="noise")) > 1
    warned()
    modules = [lazy_module(draw) for draw in ("random.random()", "numpy.random.rand()")]
    for module in modules:
        assert len(mesh.map_reduce(module.score, range(60))) > 1
        warned("first call", 'draws="parameters"')
        assert len(mesh.map_reduce(module.noise, range(60))) == 60
        warned()
    assert mesh.map_reduce(modules[0].score, range(60), draws="parameters") == {random.Random(0).random(): 60}, "workers with other weights are used"
    warned()
    for _ in range(5):  # Only two workers' reports show that a call seeds itself, and on a busy machine there may be one.
        warnings.clear()
        seeded = lazy_module("numpy.random.seed(3) or numpy.random.rand()")
        assert mesh.map_reduce(seeded.score, range(60)) == {np.random.RandomState(3).rand(): 60}
        if not warnings:
            break
    warned()
    kept = []

    def from_the_scripts_seed(_):
        time.sleep(0.01)
        kept.extend(() if kept else [np.random.rand()])
        return {kept[0]: 1}
    np.random.seed(0)
    assert len(mesh.map_reduce(from_the_scripts_seed, range(60), draws="parameters")) > 1
    warned("doesn't reach them")
    assert len(mesh.map_reduce(lambda _: {np.random.rand(): 1}, range(60), draws="parameters")) == 60
    warned()
    try:
        mesh.map(abs, [1], draws=True)
        raise AssertionError("draws=True is taken")
    except mycel.UsageError as error:
        assert 'expected "noise"' in str(error), error


def declared_noise():
    """With the keyword, no two calls draw the same numbers, also where mycel otherwise only warns, or doesn't look."""
    shards, module = mesh.shard(list(range(12))), lazy_module("(random.random(), numpy.random.rand(), own.random())")
    for function, args in ((Walker(), ()), (lambda _, own: {own.random(): 1}, (np.random.default_rng(1),))):
        total = mesh.map_reduce(function, shards, args=args, draws="noise")
        assert len(total) == 12 and total == mesh.map_reduce(function, shards, args=args, draws="noise")
        assert len(set().union(*mesh.map(function, range(50), *([one] * 50 for one in args), here=0, draws="noise"))) == 50
        assert len(mesh.map_reduce(function, shards, args=args, draws="parameters")) == 1
    for drawn in (set().union(*mesh.map(module.noise, range(200), here=0, draws="noise")), mesh.map_reduce(module.noise, mesh.shard(list(range(200))), draws="noise")):
        assert len({number for numbers in drawn for number in numbers}) == 600
    with joblib.parallel_config("mycel", mesh=mesh, here=0, draws="noise"):
        walker = Walker()
        assert len(set().union(*joblib.Parallel(batch_size=2)(joblib.delayed(walker)(one) for one in range(12)))) == 12
    warned()


def declared_draws():
    lazy_parameters()
    declared_noise()


logging.getLogger("mycel").addFilter(lambda record: warnings.append(record.getMessage()) or True)
globals()[sys.argv[1]]()
