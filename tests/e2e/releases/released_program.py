"""Programs of earlier releases' users, for cases_released_python.py: `released_program.py NAME WORD...` runs the function NAME."""
import concurrent.futures
import contextlib
import importlib
import json
import logging
import math
import os
import pathlib
import sys
import threading
import time

import numpy as np

import mycel

GUARD = 180
warnings = []
logging.getLogger("mycel").addFilter(lambda record: bool(warnings.append(record.getMessage())))


def warned(*words):
    """Once, since the last look."""
    assert len(warnings) == bool(words) and all(word in warnings[0] for word in words), f"{words} aren't the one warning: {warnings}"
    warnings.clear()


def refused(work, words):
    try:
        found = list(work())
    except mycel.TaskError as error:
        assert words in str(error), error
    else:
        raise AssertionError(f"no error with {words!r}, but {found}")


# ---- the manuals ----

def given(home):
    """The names that the blocks take for granted."""
    return {"mycel": mycel, "np": np, "json": json, "mesh": mycel.connect(home), "gradient": np.ones(3), "plan": "A", "data": b"rose", "angles": [0, 1]}


def run_messages(block, homes):
    """Its loop never ends, and the rest of it may run before the loop has subscribed."""
    loop, rest = sorted(block.split("\n\n"), key=lambda part: not part.startswith("for "))
    heard = given(homes[2])
    threading.Thread(target=exec, args=(loop + "\n    done.set()", heard | {"done": (done := threading.Event())}), daemon=True).start()
    end, names = time.monotonic() + GUARD, given(homes[0])
    while not done.wait(0.05):
        assert time.monotonic() < end, f"no message came: {block}"
        with contextlib.suppress(mycel.NotFound):
            exec(rest, names)


def manuals(file, *homes):
    names = given(homes[0])
    for block in json.loads(pathlib.Path(file).read_text()):
        if "mesh.subscribe" in block:
            run_messages(block, homes)
        elif "mesh.group" in block:
            programs = [given(homes[k % 3]) for k in range(5 if "ranks=5" in block else 2)]
            with concurrent.futures.ThreadPoolExecutor(5) as threads:
                list(threads.map(exec, [block] * 5, programs))
            assert programs[0].get("total") == [2, 4, 6] or programs[0]["cents"] == 5 * 1_250_000
        else:
            exec(block, names)
            if "joblib.Parallel" in block:
                angles = names["angles"] if "in angles" in block else (0.5, 1, 1.5)
                assert np.allclose(names["results"], [math.hypot(x, 1) for x in angles]), block
            names["mesh"] = given(homes[0])["mesh"] if "mycel.local" in block else names["mesh"]
    assert names["best"] == 1 and names["angle"] == 0.5 and math.isclose(names["total"], sum(math.hypot(x, 1) for x in (0.5, 1, 1.5)))
    assert bytes(names["data"]) == b"rose" and "results" in names and names["counts"].sum() == 100_000


# ---- scripts ----

def on_member():
    return int("MYCEL_WORKER" in os.environ)


def level(number):
    return number * (os.environ.get("LOGLEVEL", "INFO") == os.getenv("LOGLEVEL", "INFO") == "INFO"), on_member()


def mode(number):
    return number * bool(os.environ.get("MODE", "slow")), on_member()


def folder(number):
    os.makedirs("plots/new", exist_ok=True)
    pathlib.Path("plots/more/deep").mkdir(parents=True, exist_ok=True)
    return number, on_member()


def scratch(number):
    """Two of these in one folder would read each other's file."""
    pathlib.Path("solver.in").write_text(str(number))
    time.sleep(0.05)
    return int(pathlib.Path("solver.in").read_text()), on_member()


def parses(number):
    return number * (len(sys.argv) > 0), on_member()


def scripts(lender):
    os.makedirs("plots/new")
    pathlib.Path("plots/old.png").touch()
    for function in (level, folder):
        mesh = mycel.connect()
        assert mesh.map_reduce(function, [1, 2]) == [3, 2] and list(mesh.executor().map(function, [1, 2])) == [(1, 1), (2, 1)], function
        warned()
    mesh = mycel.connect()
    mesh._workers()._children_most = 4
    assert list(mesh.executor().map(scratch, range(8))) == [(number, 0) for number in range(8)]
    warned("this machine alone, one at a time", "solver.in", "folders=[]")
    assert mesh.map_reduce(mode, [1, 2]) == [3, 0]
    warned("this machine alone", "env=['MODE']")
    assert list(mesh.map(parses, [1, 2], chunk=1)) == [(1, 0), (2, 0)]
    warned("this machine alone", "sys.argv")
    refused(lambda: mesh.map(mode, [1], here=0), "env=['MODE']")
    refused(lambda: mesh.executor(cpus=1).map(mode, [1]), "env=['MODE']")
    refused(lambda: mesh.map_reduce(mode, [1], cpus=1), "env=['MODE']")
    refused(lambda: mesh.map_reduce(mode, mesh.shard([1])), "env=['MODE']")
    assert [one.result() for one in mesh.executor().submit_all(originals=[(pow, (2, 3), {})])] == [8]

    pathlib.Path("solver.py").write_text("import os\nVERBOSE = True\ndef square(x):\n    return x * x, VERBOSE, 'MYCEL_WORKER' in os.environ\n")
    solver = importlib.import_module("solver")
    solver.VERBOSE = False
    started = pathlib.Path(lender, "log").read_text().count("task.worker_started")
    assert mycel.connect().executor().submit(solver.square, 3).result(GUARD) == (9, False, False)
    warned("this machine alone", "solver.VERBOSE")
    assert mycel.connect().map_reduce(solver.square, [1, 2]) == [5, 0, 0]
    warned("this machine alone", "solver.VERBOSE")
    assert pathlib.Path(lender, "log").read_text().count("task.worker_started") == started, "a member that isn't trusted got a setting"
    assert mycel.connect().executor(trust=["p2"]).submit(solver.square, 3).result(GUARD) == (9, False, True)
    warned()


globals()[sys.argv[1]](*sys.argv[2:])
