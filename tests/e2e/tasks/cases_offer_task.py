"""`task run --data`: programs over the files that members offer, and the example of offers."""
import json
import math
import os
import pathlib
import subprocess

from harness import GUARD, ROOT, Peer, Result, World, case, equal, expect, files_with, until
from support.apps import environment

COVERS = ("node/steps", "tools/task", "examples/offers")
MAIN_CASES = ("programs_run_over_offers",)

COUNT = """import json, sys
numbers = [float(line) for line in open(sys.argv[1])]
print("a line before")
print(json.dumps({"rows": len(numbers), "first": numbers[0], "large": 2**62}))
"""
LARGE_ROW = "1.000E+16"  # It is sought in homes, where a key or a hash may have "1e16".
ROWS = {"ben": f"{LARGE_ROW}\n2\n", "cleo": "1\n", "dan": f"-{LARGE_ROW}\n3\n4\n"}


def offering(world: World, paths: dict[str, str]) -> tuple[Peer, dict[str, Peer]]:
    """Anna, and holders that lend nothing, and offer her these paths as `rows`."""
    anna = world.founder("anna")
    holders = {name: world.member(name, anna) for name in paths}
    for name, holder in holders.items():
        until(lambda p=holder: "anna" in p.states(), "the holder knows anna")
        holder.run("data", "offer", "rows", paths[name], "--to", "anna")
    until(lambda: list(anna.states().values()) == ["alive"] * (len(paths) + 1), "anna knows all")
    return anna, holders


def offering_rows(world: World) -> tuple[Peer, dict[str, Peer]]:
    return offering(world, {name: world.file(f"{name}.csv", text) for name, text in ROWS.items()})


def over(peer: Peer, *words: str, status: int = 0) -> Result:
    return peer.run("task", "run", "--data", "rows", *words, status=status)


def runs(marker: str) -> bool:
    return bool(subprocess.run(["pgrep", "-fx", marker], capture_output=True, check=False).stdout)


def find_traces(peer: Peer, texts: list[bytes]) -> list[str]:
    return [path for text in texts for path in files_with(peer.home, text)]


@case
def programs_run_over_offers(world: World) -> None:
    """An exact total, or each holder's output and files. No task is made, no home keeps the output, and the owner's log has the code."""
    anna, holders = offering_rows(world)
    world.file("count.py", COUNT)
    count = "--send", "count.py", "--reduce", "sum", "--", "python3", "count.py", "{}"
    wanted = {"rows": 6, "first": math.fsum([1e16, 1, -1e16]), "large": 3 * 2**62}
    equal(over(anna, *count).json, wanted, "the total")
    equal(over(anna, "--json", *count).json, {"schema": 1, "total": wanted, "holders": list(ROWS), "missing": {}, "failed": []}, "--json")
    equal(over(anna, "--holders", "cleo,dan", *count).json["rows"], 4, "the rows of two")
    equal(over(anna, "--reduce", "top:1", "--shell", "--", "wc -l < {}").json, [{"value": 3, "part": "dan"}], "a ranking")

    said = over(anna, "-k", "--tag", "-o", "got", "--shell", "--", "echo {/} | tr a-z A-Z; echo oh >&2; sort {} > sorted")
    equal(said.out, "".join(f"{name}\t{name.upper()}.CSV\n" for name in ROWS), "the output")
    expect("cleo\toh\n" in said.err, said.err)
    equal({str(path.relative_to(world.path("got"))): path.read_text() for path in pathlib.Path(world.path("got")).rglob("*") if path.is_file()},
          {f"{name}/sorted": "".join(sorted(text.splitlines(keepends=True))) for name, text in ROWS.items()}, "the files")

    traces = [f"{name.upper()}.CSV".encode() for name in ROWS] + [LARGE_ROW.encode()]
    for peer in (anna, *holders.values()):
        expect(not peer.json("task", "ls")["tasks"], "it made a task")
        until(lambda p=peer: not find_traces(p, traces), lambda p=peer: f"the removal of {find_traces(p, traces)}")
    entries = holders["cleo"].json("data", "log", "rows")["entries"]
    sources = [holders["cleo"].run("data", "log", "rows", "--source", entry["code"]).out for entry in entries]
    equal(sum(source.startswith("python3 count.py '{}'\n") and COUNT in source for source in sources), 1, f"count.py among {sources}")


@case
def sent_and_offered_folders_reach_the_program(world: World) -> None:
    """Both are read-only. A sent program runs, and what was sent doesn't come back. --json has the whole output."""
    for folder in ("site/inner", "tools"):
        os.makedirs(world.path(folder))
    world.file("site/inner/a b.txt", "x" * 20_000)
    world.file("tools/words", "from the folder\n")
    world.file("empty", "")
    os.chmod(world.file("show.sh", '#!/bin/sh\ncat tools/words empty "$1"/inner/*\n! touch tools/new && ! touch "$1"/new\n'), 0o755)
    anna, holders = offering(world, {"ben": world.path("site")})
    said = over(anna, "--json", "--send", "show.sh", "--send", "tools", "--send", "empty", "--", "./show.sh", "{}")
    first = json.loads(said.out.splitlines()[0])
    equal((first["holder"], first["status"], first["out"], first["files"]), ("ben", 0, "from the folder\n" + "x" * 20_000, []), "the result")
    source = holders["ben"].json("data", "log", "rows")["entries"][0]["code"]
    expect("==> tools/words (16 bytes) <==\nfrom the folder" in holders["ben"].run("data", "log", "rows", "--source", source).out, "no source")
    many = [word for number in range(50) for word in ("--send", world.file(f"{number}.part", f"{number}\n"))]
    equal(over(anna, *many, "--reduce", "sum", "--shell", "--", "test -d {} && cat *.part | wc -l").json, 50, "many sent files")


@case
def a_failure_at_a_holder_is_never_a_smaller_total(world: World) -> None:
    """A failed or late program, an invalid value, another shape, a changed file and a missing holder are errors that name the holder."""
    anna, holders = offering_rows(world)

    def at_cleo(hers: str, others: str, *flags: str, status: int = 1) -> Result:
        return over(anna, *flags, "--shell", "--", f"if [ {{/}} = cleo.csv ]; then {hers}; else {others}; fi", status=status)

    for hers, others, wanted in (("echo broken >&2; exit 3", "echo 1", "broken\nmycel: the program failed at cleo with status 3"),
                                 ("echo many", "echo 1", "at cleo with status 65"),
                                 ("echo [1,2]", "echo 1", "cleo's value is a list of 2 numbers, and another holder's a number"),
                                 ("""echo '{ "n": [1] }'""", """echo '{ "n": 1 }'""", "under the key 'n', cleo's value has another shape")):
        said = at_cleo(hers, others, "--reduce", "sum", "--allow-missing")
        expect(wanted in said.err and not said.out, f"{hers}: {said.out}{said.err}")
    expect("at cleo with status 124" in at_cleo("sleep 999", "echo 1", "--holders", "cleo", "--reduce", "sum", "--timeout", "1s").err, "--timeout")
    said = at_cleo("exit 3", "echo fine", status=7)
    expect(said.out == "fine\n" * 2 and "the program failed at cleo" in said.err, said.err)
    said = over(anna, "--holders", "ben", "--", "no-such-program", "{}", status=4)
    expect("ben" in said.err and "has no 'no-such-program'" in said.err, said.err)

    lines = "--reduce", "sum", "--shell", "--", "wc -l < {}"
    world.file("cleo.csv", "1\n2\n")
    said = over(anna, *lines, status=6)
    expect("cleo" in said.err and not said.out, said.err)
    holders["dan"].kill()
    answer = over(anna, "--allow-missing", "--json", *lines).json
    equal((answer["total"], answer["holders"], sorted(answer["missing"])), (2, ["ben"], ["cleo", "dan"]), "--allow-missing")
    expect("1 of 3 holders counted: ben" in over(anna, "--allow-missing", "-q", *lines).err, "who counted")
    expect("dan" in over(anna, "--holders", "ben,dan", *lines, status=5).err, "the missing holder's name")


@case
def programs_over_offers_end_with_their_caller_or_offer(world: World) -> None:
    """After `kill -9` of the command, and after `data rm`. A holder also stops while one runs."""
    anna, holders = offering(world, {name: world.file(f"{name}.csv", "1\n") for name in ("ben", "cleo")})
    sleep = f"sleep 9{os.getpid()}"

    def start(holder: str) -> "subprocess.Popen[str]":
        command = world.start("--home", anna.home, "task", "run", "--data", "rows", "--holders", holder, "--shell", "--", f"cat {{}}; {sleep}")
        until(lambda: runs(sleep), "the program runs")
        return command

    start("ben").kill()
    until(lambda: not runs(sleep), "the program ends with its caller")
    for name, words in (("ben", ("data", "rm", "rows")), ("cleo", ("down",))):
        command = start(name)
        holders[name].run(*words)
        out, err = command.communicate(timeout=GUARD)
        expect(command.returncode and name in err and not out, f"{words}: {command.returncode}, {out}{err}")
        until(lambda: not runs(sleep), "the program has ended")


@case
def flags_of_stored_tasks_are_refused_over_offers(world: World) -> None:
    """By name, before any peer is asked."""
    nobody = world.peer("nobody")
    for flag in (["--detach"], ["--replicas", "2"], ["--resume"], ["--retries", "1"], ["--each", "1-2"], ["--network"], ["--stored", "x"],
                 ["--folder", "/data"], ["--env", "A=1"], ["--gpu"], ["--live"], ["--dry-run"], ["--after", "ab"], ["--jobs", "1"]):
        expect(f"{flag[0]} doesn't go with --data" in over(nobody, *flag, "--", "cat", "{}", status=2).err, flag[0])
    expect("lacks {}" in over(nobody, "--", "ls", status=2).err, "a command without the offer")
    expect("--reduce must be" in over(nobody, "--reduce", "all", "--", "cat", "{}", status=2).err, "an unknown total")
    expect("give --data" in nobody.run("task", "run", "--allow-missing", "--", "ls", status=2).err, "--allow-missing alone")


SPLIT = """
import json, os, numpy as np
from sklearn.datasets import load_breast_cancer
from sklearn.linear_model import LogisticRegression
rows, labels = load_breast_cancer(return_X_y=True)
table = np.column_stack([(rows - rows.mean(0)) / rows.std(0), labels])
sites = dict(zip(("ben", "cleo", "dan"), np.split(table[np.argsort(rows[:, 1])], [60, 300])))  # unequal, and unlike each other
for name, site in sites.items():
    os.makedirs(f"sites/{name}")
    for file, part in (("train", site[::2]), ("test", site[1::2])):
        np.savetxt(f"sites/{name}/{file}.csv", part, delimiter=",", header="columns")
pooled = np.concatenate([site[::2] for site in sites.values()])
model = LogisticRegression(solver="newton-cholesky", tol=1e-12).fit(pooled[:, :-1], pooled[:, -1])
right = {name: (model.predict(site[1::2, :-1]) == site[1::2, -1]) for name, site in sites.items()}
print(json.dumps([[*model.coef_[0], *model.intercept_], [f"{name}: {each.sum()} of {len(each)} right" for name, each in right.items()]]))
"""


@case
def the_example_of_offers_gives_the_pooled_fit(world: World) -> None:
    """Three holders have scikit-learn's table of breast cancer; its fit to all their rows has the same weights and right answers."""
    folders = [os.path.join(ROOT, ".cache", one) for one in ("scikit_learn", "cloudpickle")]
    expect(all(map(os.path.isdir, folders)), "scikit-learn or cloudpickle is missing: ./run-tests --deep fetches them from PyPI")
    os.symlink(folders[0], world.path("site-packages"))  # only an installed package takes its libraries along

    def python(*words: str) -> str:
        env = environment(world, world.peer("anna"))
        env |= {"PYTHONPATH": ":".join([world.path("site-packages"), folders[1], env["PYTHONPATH"]]), "MYCEL_PROGRAM": world.binary}
        ran = subprocess.run([os.path.join(ROOT, ".venv", "bin", "python"), *words], env=env, cwd=world.folder, capture_output=True, text=True,
                             timeout=6 * GUARD, check=False)
        equal(ran.returncode, 0, f"exit status ({ran.stderr[-2500:]})")
        return ran.stdout

    weights, scores = json.loads(python("-c", SPLIT))
    offering(world, {name: world.path(f"sites/{name}") for name in ROWS})
    first, *rest = python(os.path.join(ROOT, "examples", "offers", "pooled_fit.py"), "rows").splitlines()
    equal(rest, scores, "right answers")
    expect(math.dist(map(float, first.split()[1:]), weights) < 1e-7, f"{first}, not {weights}")
