"""What Python calls take to other members and bring back: modules, the interpreter, exceptions and data."""
import glob
import os
import shutil
import subprocess
import sys

from harness import GUARD, ROOT, Peer, Skipped, World, c_compiler, case, equal, expect
from support.apps import environment
from support.python_calls import CLOUDPICKLE, need_cloudpickle, write
from support.tasks import lend

COVERS = ("python",)
MAIN_CASES = ("exceptions_and_data_arrive", "modules_go_along", "wheels_without_a_list_of_modules_go_whole", "an_old_joblib_runs_loops")


def run(world: World, peer: Peer, text: str, python: str = sys.executable, more: tuple[str, ...] = ()) -> list[str]:
    """The lines that a script prints, with cloudpickle and the folders `more` on its path."""
    env = environment(world, peer)
    done = subprocess.run([python, world.file("script.py", text)], env={**env, "PYTHONPATH": ":".join((env["PYTHONPATH"], CLOUDPICKLE, *more))},
                          cwd=world.folder, capture_output=True, text=True, timeout=2 * GUARD, check=False)
    equal(done.returncode, 0, f"the script's exit status ({done.stdout[-500:]}{done.stderr[-1500:]})")
    return done.stdout.splitlines()


@case
def values_of_strangers_run_no_code(world: World) -> None:
    """Each kind of value and exception, each way to name a class, and a seeded fuzzer of the decoder (values_program.py)."""
    rounds = 200_000 if os.environ.get("MYCEL_FULL") else 3000
    done = subprocess.run([sys.executable, os.path.join(ROOT, "tests/e2e/python_calls/values_program.py"), "1",
                           str(rounds)],
                          env=environment(world, world.peer("none")), capture_output=True, text=True, timeout=4 * GUARD, check=False)
    equal((done.returncode, done.stdout, done.stderr[-1500:]), (0, "", ""), "what the checks say")


@case
def exceptions_and_data_arrive(world: World) -> None:
    """From a member that isn't trusted: a library's exception, the script's own, one of a module that the caller hasn't loaded, and data."""
    need_cloudpickle()
    anna = world.founder("anna")
    lend(world.member("ben", anna))
    world.file("unloaded.py", "class Rare(LookupError): pass\n")
    equal(run(world, anna, """
import collections, datetime, decimal, json, sys, mycel
Row = collections.namedtuple("Row", "day price words")
class Overdrawn(Exception):
    def __init__(self, account, amount):
        super().__init__(f"{account} lacks {amount}")
        self.amount = amount
def pay(): raise Overdrawn("anna", 3)
def rare():
    import unloaded
    raise unloaded.Rare("seldom")
def row(): return Row(datetime.date(2026, 1, 2), decimal.Decimal("1.10"), collections.Counter("aab"))
with mycel.connect().executor() as executor:
    futures = [executor.submit(json.loads, "{"), *map(executor.submit, (pay, rare, row))]
decoding, overdrawn, seldom = (future.exception() for future in futures[:3])
print(isinstance(decoding, json.JSONDecodeError), decoding.pos, "on ben" in str(decoding.__cause__), "raw_decode" in str(decoding.__cause__))
print(isinstance(overdrawn, Overdrawn), overdrawn, overdrawn.amount)
print(type(seldom).__name__, seldom, isinstance(seldom, LookupError), "unloaded" in sys.modules)
print(all(isinstance(error, mycel.Refused) for error in (decoding, overdrawn, seldom)), type(futures[3].result()) is Row, futures[3].result() == row())
"""), ["True 1 True True", "True anna lacks 3 3", "Rare seldom True False", "True True True"], "what arrived")


TRIPLE = "def triple(x): return 3 * x\n"
MODULES = {
    "bare/tools.py": TRIPLE, "bare/.env": "TOKEN=1", "bare/table.csv": "1,2", "later.py": TRIPLE, "inside.py": TRIPLE, "by_text.py": TRIPLE,
    "constants.py": "THREE = 3\n", "far.py": TRIPLE, "passwords.py": "KEY = 1\n",
    "own/__init__.py": "", "own/near.py": "def near(x):\n    from far import triple\n    return triple(x)\n",
    "own/work.py": """from constants import THREE
def helper(x):
    from .near import near
    return near(x)
def work(x): return helper(x) * THREE // 3
def main():
    import passwords
if __name__ == "__main__":
    import passwords
    main()
""",
    "target/lazy/__init__.py": "def triple(x):\n    import needed\n    return needed.triple(x)\n", "target/needed.py": TRIPLE,
    "target/optional.py": "", "target/tester.py": "", "target/sibling.py": "", "target/plug.py": TRIPLE,
    **{f"target/{wheel}-1.dist-info/{file}": text for wheel, top in (("lazy", "lazy\nsibling"), ("needed_thing", "needed"), ("optional", "optional"),
                                                                      ("plug_in", "plug"), ("tester", "tester"))
       for file, text in (("top_level.txt", top), ("METADATA", f"Name: {wheel}\nVersion: 1\n"))},
    "target/needed_thing-1.dist-info/top_level.txt": "", "target/needed_thing-1.dist-info/RECORD": "needed.py,,\n",
    "target/lazy-1.dist-info/METADATA": 'Name: lazy\nVersion: 1\nRequires-Dist: Needed-Thing>=1\nRequires-Dist: optional; extra == "all"\n'
                                        'Requires-Dist: tester; extra == "test"\nRequires-Dist: tester; extra == "all"\n',
}


@case
def modules_go_along(world: World) -> None:
    """Each way in which a call or its child reaches a module, with whole distributions and their extras; what it can't reach stays at home."""
    need_cloudpickle()
    anna = world.founder("anna")
    lend(anna)
    write(world, MODULES)
    equal(run(world, anna, """
import importlib, os, sys, mycel, later, lazy, own.work
from bare.tools import triple
def imports_inside(x):
    import inside
    return inside.triple(x)
def computed(x): return sum(importlib.import_module(name[::-1]).triple(x) for name in ("txet_yb", "gulp")) // 2
def sent(x):
    import importlib.util
    found = [name for name in ("sdrowssap", "lanoitpo", "retset", "gnilbis") if importlib.util.find_spec(name[::-1])]
    return found + [name for name in os.listdir(sys.modules["bare"].__path__[0]) if name not in ("tools.py", "__pycache__")]
def in_child(x):
    import subprocess
    return int(subprocess.check_output([sys.executable, "-c", f"import later, lazy; print(later.triple(lazy.triple({x})))"])) // 3
mesh = mycel.connect()
functions = [abs, later.triple, triple, imports_inside, own.work.work, lazy.triple, computed, in_child, sent]
print(list(mesh.map(lambda function: function(2), functions, chunk=9, packages=["by_text", "plug-in"], folders=[])))
print([name for name in ("inside", "far", "needed", "by_text", "plug") if name in sys.modules])
try:
    mesh.executor(packages=["no_such"])
except mycel.UsageError as error:
    print(str(error)[:27])
""", more=(world.path("target"),)), ["[2, 6, 6, 6, 6, 6, 6, 6, ['lanoitpo', 'gnilbis']]", "[]", "package 'no_such' not found"], "results")


@case
def wheels_without_a_list_of_modules_go_whole(world: World) -> None:
    """NumPy's wheel has no top_level.txt. Such a wheel's libraries go along, also if its only module is a compiled one."""
    write(world, {"site/solver/__init__.py": "", "site/fast.abi3.so": ""})
    for name, module in (("solver", "solver/__init__.py"), ("fast", "fast.abi3.so")):
        write(world, {f"site/{name}.libs/libcore.so": "", f"site/{name}-1.dist-info/METADATA": f"Name: {name}\nVersion: 1\n",
                      f"site/{name}-1.dist-info/RECORD": f"{module},,\n{name}.libs/libcore.so,,\n"})
    equal(run(world, world.peer("none"), """
import pathlib, mycel._shipping._packages
for name in ("solver", "fast"):
    print(*(path.name for path in mycel._shipping._packages._beside(name, pathlib.Path("site"))))
""", more=(world.path("site"),)), ["solver.libs solver-1.dist-info", "fast.libs fast-1.dist-info"], "what goes along")


@case
def a_caller_without_a_store_packs_once(world: World) -> None:
    """Also if a module inside of an installed package has a second name at the top level, as those of Cython do."""
    need_cloudpickle()
    anna = world.founder("anna")
    lend(world.member("ben", anna))
    anna.run("down")
    anna.up("--store", "none")
    world.env["TMPDIR"] = world.folder  # packing links the files only within one file system, and a link looked like an edit
    write(world, {"site-packages/heavy/__init__.py": "import sys\nfrom heavy import _inner\nsys.modules['_inner'] = _inner\n_inner.__name__ = '_inner'\n",
                  "site-packages/heavy/_inner.py": "", "site-packages/heavy/data": "x" * 3_000_000})
    equal(run(world, anna, """
import heavy, mycel, pathlib
def written(): return int(pathlib.Path("/proc/self/io").read_text().split("wchar:")[1].split()[0])
mesh, sizes = mycel.connect(), []
for _ in range(3):
    before = written()
    mesh.map_reduce(lambda _: len(heavy.__name__), [1])
    sizes.append(written() - before)
print(sizes[0] > 3_000_000, sizes[2] < 1_000_000)
""", more=(world.path("site-packages"),)), ["True True"], "whether the first step has packed the package, and the third hasn't")


@case
def an_old_joblib_runs_loops(world: World) -> None:
    """Before its version 1.5, joblib calls a backend by other names, and refuses options that it doesn't know."""
    equal(run(world, world.peer("none"), f"""
import os, joblib, mycel, mycel.joblib
os.environ["MYCEL_PROGRAM"] = {world.binary!r}
with mycel.local(1), joblib.parallel_config("mycel", initializer=os.umask, initargs=(0o27,)):
    print(joblib.__version__ < "1.5", joblib.Parallel()(joblib.delayed(os.umask)(0o27) for _ in range(3)))
    try:
        joblib.Parallel()(joblib.delayed(int)(text) for text in "1x")
    except ValueError:
        print("raised")
""", more=(os.path.join(ROOT, ".cache", "joblib"),)), ["True [23, 23, 23]", "raised"], "results")


@case
def libraries_of_a_prefix_go_along(world: World) -> None:
    """A package as conda installs it: its library lies in PREFIX/lib, under a link, and needs another one there."""
    anna = world.founder("anna")
    lend(anna)
    site = f"prefix/lib/python{sys.version_info.major}.{sys.version_info.minor}/site-packages"
    write(world, {f"{site}/fast/__init__.py": "import ctypes\ndef answer(): return ctypes.CDLL(__path__[0] + '/core.so').answer()\n",
                  "deep.c": "int deep(void) { return 40; }", "blas.c": "int deep(void); int blas(void) { return deep() + 1; }",
                  "core.c": "int blas(void); int answer(void) { return blas() + 1; }", "prefix/lib/libunused.so": ""})
    lib = world.path("prefix/lib")
    for source, out, *more in (("deep.c", f"{lib}/libdeep.so.1.2", "-Wl,-soname,libdeep.so.1"),
                               ("blas.c", f"{lib}/libblas.so", "-Wl,-soname,libblas.so", f"{lib}/libdeep.so.1.2", "-Wl,-rpath,$ORIGIN"),
                               ("core.c", world.path(site, "fast/core.so"), f"{lib}/libblas.so", "-Wl,-rpath,$ORIGIN/../../..")):
        subprocess.run([*c_compiler(), "-shared", "-fPIC", "-nostdlib", world.path(source), "-o", out, *more], check=True, cwd=ROOT, timeout=3 * GUARD)
    os.symlink("libdeep.so.1.2", f"{lib}/libdeep.so.1")
    equal(run(world, anna, "import fast, mycel\nprint(mycel.connect().executor().submit(fast.answer).result())", more=(world.path(site),)),
          ["42"], "the result")


def other_python(world: World) -> str:
    """A virtual environment of a Python that /usr lacks: one of pyenv's or uv's, or the one that MYCEL_OTHER_PYTHON names."""
    places = ("~/.pyenv/versions/*/bin/python3.1?", "~/.local/share/uv/python/*/bin/python3.1?")
    found = [os.environ.get("MYCEL_OTHER_PYTHON", ""), *(path for place in places for path in sorted(glob.glob(os.path.expanduser(place))))]
    for python in filter(None, found):
        if not shutil.which(os.path.basename(python), path="/usr/local/bin:/usr/bin"):
            subprocess.run([python, "-m", "venv", "--without-pip", world.path("venv")], check=True, timeout=GUARD)
            return world.path("venv/bin/python")
    raise Skipped("NO PYTHON HERE that /usr lacks: name one in MYCEL_OTHER_PYTHON")


WHERE = """
import mycel, sys
def where(_):
    import ctypes, hashlib, os, sqlite3, ssl, subprocess, sysconfig, zlib
    child = subprocess.check_output([sys.executable, "-c", "print(6 * 7)"], text=True)
    return tuple(sys.version_info), sys.prefix.startswith("/task/"), int(child), zlib.crc32(b"123456789"), bool(sysconfig.get_config_vars())
mesh = mycel.connect()
print(set(mesh.map(where, range(1), chunk=1)) == {(tuple(sys.version_info), True, 42, 0xcbf43926, True)})
"""


@case
def own_python_goes_along(world: World) -> None:
    """Once, by the store; nothing else of its prefix does."""
    need_cloudpickle()
    python, anna = other_python(world), world.founder("anna")
    lend(world.member("ben", anna))
    world.file("venv/pip.conf", "[global]\nindex-url = https://anna:token@host/\n")
    equal(run(world, anna, WHERE + "print(mesh.map_reduce(lambda x: x * x, [3]))", python), ["True", "9"], "calls ran in the caller's Python")
    before = anna.json("status")["tx_bytes"]
    equal(run(world, anna, WHERE, python), ["True"], "the same for a second script")
    (name, size), = ((one["names"][0]["name"], one["bytes"]) for one in anna.json("store", "ls")["objects"]
                     if one["names"] and one["names"][0]["name"].startswith("python-3."))
    expect(anna.json("status")["tx_bytes"] - before < size / 2, "the Python was sent again")
    anna.run("store", "get", name, "-o", world.path("sent"))
    files = [os.path.relpath(os.path.join(folder, file), world.path("sent")) for folder, _, names in os.walk(world.path("sent")) for file in names]
    equal(sorted(file.partition("3")[0] for file in files if not file.endswith((".py", ".pyc")) and ".so" not in file), ["bin/python", "start"],
          "files that are neither modules nor libraries")
    equal([file for file in files if "site-packages" in file or "customize" in file or "/libc.so" in file], [], "files of others")


def spoil_python(peer: Peer) -> None:
    """Its unpacked executable becomes another kind of processor's."""
    with open(*glob.glob(f"{peer.home}/tasks/unpacked/*/bin/python*"), "rb") as file:
        data = file.read()
    os.unlink(file.name)  # a worker may still run it
    with open(os.open(file.name, os.O_WRONLY | os.O_CREAT, 0o755), "wb") as other:
        other.write(data[:18] + b"\x2b\0" + data[20:])  # e_machine: SPARC


CALL = "import json, mycel\nerror = mycel.connect().executor().submit(json.loads, '{').exception()\nprint(getattr(error, 'pos', error))"
SUM = "import mycel\nmesh = mycel.connect()\nprint(sum(mesh.map(abs, range(6), chunk=1)))\n"


def with_a_spoilt_member(world: World) -> tuple[str, Peer]:
    python, anna = other_python(world), world.founder("anna")
    lend(ben := world.member("ben", anna))
    equal(run(world, anna, CALL, python), ["1"], "the exception's attribute, while Python starts")
    spoil_python(ben)
    said = run(world, anna, CALL, python)
    expect("doesn't start" in " ".join(said), f"without any other member: {said}")
    return python, anna


@case
def members_where_python_does_not_start(world: World) -> None:
    """They take no part; if there are no others, the calls fail with the reason."""
    python, anna = with_a_spoilt_member(world)
    lend(anna)
    equal(run(world, anna, SUM + "print(mesh.map_reduce(abs, range(6)))", python), ["15", "15"], "results")
