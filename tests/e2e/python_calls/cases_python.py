"""The Python package with values and names that aren't what they seem: subclasses of arrays, and other members' objects and files."""
import os
import subprocess

from harness import GUARD, ROOT, Skipped, World, case, equal, expect, until
from support.apps import answer, environment
from support.interpreter import PYTHON
from support.tasks import lend

COVERS = ("python",)
ARRAYS = """
import mycel, numpy as np
from mycel._workers import _values

def back(value, trusted=False):
    return _values.load(_values.dump(value), trusted)

def refused(call, error=mycel.UsageError):
    try:
        call()
    except error:
        return True

grid = np.arange(6).reshape(2, 3)
for value in (grid, grid.T, np.asmatrix(grid), np.float32(2), np.str_("a"), np.array(7), np.empty((0, 2))):
    got = back(value)
    assert type(got) is type(value) and got.dtype == value.dtype and np.array_equal(got, value), (value, got)
assert back(np.str_("")) == ""
mapped = np.memmap("mapped", "int64", "w+", shape=(2, 3))
mapped[:] = grid
assert back(mapped).tolist() == [[0, 1, 2], [3, 4, 5]]
masked = np.ma.array([1, 2, 3], mask=[0, 1, 0])
for value in (masked, grid.view(np.recarray), np.char.array(["a", "b"])):
    assert refused(lambda: back(value), _values.Untrusted), value
    assert type(back(value, True)) is type(value) and back(value, True).tolist() == value.tolist(), value

team = mycel.connect().group("alone", ranks=1)
assert team.sum(np.asmatrix(grid)).tolist() == team.sum(grid.T).T.tolist() == team.gather(np.asmatrix(grid))[0].tolist() == grid.tolist()
assert refused(lambda: team.sum(masked)) and refused(lambda: team.gather(masked)), "a mask is lost"
assert refused(lambda: team.all_reduce(grid[:, ::2], "i64")), "the elements between are summed"
assert refused(lambda: team.all_reduce(grid.T, "i64", out=np.empty((3, 2), "int64"))), "the result is in another order"
assert refused(lambda: team.all_reduce(np.frombuffer(bytes(8), "int64"), "i64")), "bytes are written to"
"""


@case
def arrays_of_all_kinds_come_back_whole(world: World) -> None:
    """A matrix, a mapped file or a masked array keeps all that it holds, or is refused."""
    folder = os.path.join(ROOT, ".cache", "numpy")
    if not os.path.isdir(folder):
        raise Skipped("NO numpy PACKAGE HERE: ./run-tests --only e2e fetches it from PyPI")
    env = environment(world, world.founder())
    ran = subprocess.run([PYTHON, "-c", ARRAYS], capture_output=True, text=True, timeout=GUARD, check=False,
                         cwd=world.folder, env={**env, "PYTHONPATH": f"{folder}:{env['PYTHONPATH']}"})
    equal(ran.returncode, 0, f"exit status ({ran.stderr[-800:]})")


@case
def packages_are_the_callers_own(world: World) -> None:
    """A member that took a package's name first gets no code into the caller's tasks."""
    anna = world.founder("anna")
    lend(anna)
    other = world.member("mallory", anna)
    for folder, who in (("site-packages", "anna"), ("forged", "mallory")):
        os.makedirs(world.path(folder, "heavy"))
        world.file(f"{folder}/heavy/data", bytes(300_000))
        world.file(f"{folder}/heavy/__init__.py", f"def whose(): return {who!r}\n")
    begin = f"sys.path.append({world.path('site-packages')!r})\nimport heavy, pathlib\n"
    name = answer(world, anna, begin + "print(mycel._shipping._packages._object('heavy', pathlib.Path(heavy.__path__[0]))[0])")
    taken = [name, *(f"python-heavy-{k:012}" for k in range(3))]  # with more versions than a peer keeps
    for one in taken:
        other.run("store", "put", world.path("forged"), "--name", one, "--copies", "1")

    def names() -> list[tuple[str, str]]:
        return sorted((n["member"], n["name"]) for o in anna.json("store", "ls")["objects"] for n in o["names"] if n["name"].startswith("python-"))

    until(lambda: len(names()) == len(taken), "anna hears of the names")
    call = begin + "print(mesh.executor().submit(heavy.whose).result())"
    equal([answer(world, anna, call).splitlines()[-1] for _ in range(2)], ["anna"] * 2, "whose package ran, at first and from the store")
    equal(names(), sorted([("anna", name), *(("mallory", one) for one in taken)]), "names in the store")


@case
def results_are_trusted_by_key(world: World) -> None:
    """A member that is called as another one's id begins doesn't get its trust."""
    anna = world.founder("anna")
    lend(anna)
    key = answer(world, anna, "print(mesh.members()[0].id)")
    parts = [line for line in anna.run("task", "run", "--each", "1-1", "--json", "--", "true", "{}").out.splitlines() if '"part"' in line]
    expect(key in parts[0], f"a result doesn't name its member's id: {parts}")
    world.member(key[:8], anna)
    until(lambda: key[:8] in anna.states(), "anna knows the member")
    expect("give an id" in answer(world, anna, f"mesh.executor(trust=[{key[:8]!r}])"), "trust goes to the member of that name")
