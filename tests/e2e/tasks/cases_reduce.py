"""Reduced tasks: the mesh adds up the parts' values, and only the total comes back."""
import glob
import itertools
import json
import math
import os
import shutil
import subprocess

from harness import GUARD, ROOT, Peer, Result, Skipped, World, case, equal, expect, next_line, until
from support.apps import environment
from support.interpreter import PYTHON
from support.tasks import lenders, objects

COVERS = ("runs/task", "node/task", "tools/task", "python/mycel/_shards/_reduce.py", "python/mycel/_workers/_labels.py")

# Words as `tr -cs` finds them.
COUNT = """LC_ALL=C tr -cs A-Za-z '\\n' < "$0" | awk 'NF { n[$0]++ } END { printf "{"; for (w in n) printf "%s\\"%s\\": %d", c++ ? "," : "", w, n[w]; print "}" }'"""


def reduce(peer: Peer, each: str, how: str, script: str, *flags: str, status: int = 0) -> Result:
    return peer.run("task", "run", "--each", each, "--reduce", how, *flags, "--", "sh", "-c", script, "{}", status=status)


@case
def totals_are_exact(world: World) -> None:
    """Floats add up as math.fsum has it, and the best parts are named."""
    first, _ = lenders(world, 3)
    numbers = [float(f"{'-' * (n % 2)}1.{n}e{n * 7 % 40}") for n in range(1, 31)]
    *_, rounded = itertools.accumulate(numbers)  # sum() compensates its errors from Python 3.12 on
    expect(rounded != math.fsum(numbers), "these numbers don't tell exact sums from others")
    script = 'echo working; test $(($0 % 2)) = 0 || printf -; echo "1.$0e$(($0 * 7 % 40))"'
    equal(json.loads(reduce(first, "1-30", "sum", script).out), math.fsum(numbers), "the sum")
    equal(json.loads(reduce(first, "1-9", "top:2", "echo $(($0 % 4))").out), [{"value": 3, "part": 3}, {"value": 3, "part": 7}], "the best")
    equal(objects(first), [], "objects of the parts")
    until(lambda: [t["state"] for t in first.json("task", "ls")["tasks"]] == ["done", "done"], "both tasks are done")


@case
def parts_that_fail_are_named(world: World) -> None:
    """A program's failure, no JSON and another shape each leave their part out."""
    first, _ = lenders(world, 3)
    script = 'case $0 in 2) echo broken >&2; exit 3;; 3) echo many;; 4) echo "[1, 2, 3]";; *) echo "[$0, 1]";; esac'
    done = reduce(first, "1-6", "sum", script, "--retries", "0", status=7)
    equal(json.loads(done.out), [12, 3], "the total")
    for words in ("broken", "invalid JSON", "4: its value is a list of 3 numbers", "lacks 3 failed parts"):
        expect(words in " ".join(done.err.split()), f"{words!r} is missing: {done.err}")
    last = json.loads(reduce(first, "1-6", "max", script, "--retries", "0", "--json", status=7).out.splitlines()[-1])
    equal((last["total"], last["parts"], sorted(last["failed"])), ([6, 1], 3, ["2", "3", "4"]), "the last line")
    dice = "test $0 = 2 && od -An -tu4 -N4 /dev/urandom || echo $0"
    equal(json.loads(reduce(first, "1-4", "sum", dice, "--replicas", "2", status=7).out), 8, "what two peers agree on")
    expect("top:K" in reduce(first, "1-2", "median", "echo $0", status=2).err, "the ways to reduce are listed")


@case
def one_request_reduces(world: World) -> None:
    """The request of docs/c.md gets the total, and ends the task."""
    first, _ = lenders(world, 2)
    with first.request("task_run", program=["expr", "{}", "*", "{}"], first=1, parts=100, reduce="sum", take=True) as answers:
        lines = [json.loads(line) for line in answers]
    equal("".join(line.get("total_text", "") for line in lines), str(100 * 101 * 201 // 6), "the sum of squares")
    equal((lines[-1]["exit"], lines[-1]["state"]), (0, "done"), "the end")


@case
def words_are_counted_with_a_peer_killed(world: World) -> None:
    """This project's own files, as sort and uniq count them. MYCEL_FULL: 1,000 files."""
    first, rest = lenders(world, 4)
    found = sorted(f for folder in ("docs", "gossip", "runs", "mesh", "node", "tests/unit", "tools")
                   for ending in ("md", "c", "h") for f in glob.glob(f"{ROOT}/{folder}/**/*.{ending}", recursive=True))
    count = 1000 if os.environ.get("MYCEL_FULL") else 120
    for number in range(count):
        shutil.copy(found[number], world.path(f"{number}.txt"))
    counted = subprocess.run("awk 1 *.txt | tr -cs A-Za-z '\\n' | grep . | sort | uniq -c", shell=True, cwd=world.folder, capture_output=True, text=True,
                             check=True, env={**os.environ, "LC_ALL": "C"}).stdout
    task = world.start("--home", first.home, "task", "run", "--each", "*.txt", "--reduce", "sum", "--json", "--", "sh", "-c", COUNT, "{}")
    name = until(lambda: first.json("task", "ls")["tasks"], "the task is made")[0]["id"]
    until(lambda: first.json("task", "show", name)["task"]["counted"] >= 10, "some parts count")
    rest[0].kill()
    while "total" not in (last := json.loads(next_line(task.stdout, guard=3 * GUARD))):
        pass
    equal(task.wait(GUARD), 0, "exit status")
    equal((last["parts"], last["total"]), (count, {word: int(n) for n, word in map(str.split, counted.splitlines())}), "the words")


@case
def a_total_waits_for_its_maker(world: World) -> None:
    """The peer that gave the task is killed, and so are the others later: a large total comes back from their disks."""
    first, rest = lenders(world, 3)
    script = "echo [$(seq -s, $0 $(($0 + 4999)))]"
    name = reduce(first, "1-12", "sum", script, "--detach").out.strip()
    until(lambda: all(peer.json("task", "ls")["tasks"] for peer in rest), "the others know the task")
    first.kill()
    until(lambda: rest[0].json("task", "show", name)["task"]["state"] == "ready", "the total is made", guard=3 * GUARD)
    for peer in rest:
        peer.kill()
    for peer in (first, *rest):
        peer.up()
    equal(json.loads(reduce(first, "1-12", "sum", script).out), [78 + 12 * k for k in range(5000)], "the total")
    equal(len(first.json("task", "ls")["tasks"]), 1, "tasks")


CALLS = """
import collections, math, mycel, numpy as np
import calls
mesh = mycel.connect()
assert mesh.map_reduce(math.sqrt, range(8)) == math.fsum(map(math.sqrt, range(8)))
assert mesh.map_reduce(collections.Counter, ["abc", "cd"]) == {"a": 1, "b": 1, "c": 2, "d": 1}
assert mesh.map_reduce(len, ["a", "abc", "ab"], "top:2") == [(3, "abc"), (2, "ab")]
total = mesh.map_reduce(calls.grid, [1e100, 1, -1e100])
assert total.dtype == "float64" and total.tolist() == [[0, 3], [1, 4], [2, 5]], total
assert mesh.map_reduce(calls.by_number, [-1, 3, -1]) == {-0.5: 2, 1.5: 1}
for function, words in ((math.sqrt, "math domain error"), (calls.by_set, "frozenset")):
    try:
        mesh.map_reduce(function, [-1])
        raise SystemExit("no error")
    except mycel.TaskError as error:
        assert words in str(error) and "input 0" in str(error), error
"""


@case
def python_reduces_numbers_arrays_and_dicts(world: World) -> None:
    """mesh.map_reduce, and what it raises."""
    folder = os.path.join(ROOT, ".cache", "numpy")
    if not os.path.isdir(folder):
        raise Skipped("NO numpy PACKAGE HERE: ./run-tests --only e2e fetches it from PyPI")
    first, _ = lenders(world, 2)
    world.file("calls.py", "import numpy\ndef grid(x): return numpy.arange(6.0).reshape(2, 3).T * x\ndef by_number(x): return {x / 2: 1}\n"
               "def by_set(x): return {frozenset([x]): 1}\n")
    os.symlink(folder, world.path("site-packages"))  # only an installed package takes its libraries along
    env = environment(world, first)
    ran = subprocess.run([PYTHON, "-c", CALLS], capture_output=True, text=True, timeout=3 * GUARD, check=False,
                         cwd=world.folder, env={**env, "PYTHONPATH": f"{world.path('site-packages')}:{env['PYTHONPATH']}"})
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-800:]})")


@case
def python_reduces_by_label(world: World) -> None:
    """pandas' results and named tuples merge by label; masks, units and other things that a sum would lose are refused."""
    folders = [os.path.join(ROOT, ".cache", name) for name in ("pandas", "cloudpickle")]
    expect(all(map(os.path.isdir, folders)), "pandas or cloudpickle is missing: ./run-tests --only e2e fetches them from PyPI")
    env = environment(world, lenders(world, 2)[0])
    ran = subprocess.run([PYTHON, os.path.join(ROOT, "tests/e2e/tasks/labelled_program.py")], capture_output=True,
                         text=True, timeout=3 * GUARD, check=False, cwd=world.folder, env={**env, "PYTHONPATH": ":".join([*folders, env["PYTHONPATH"]])})
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-1500:]})")
