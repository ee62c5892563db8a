"""Tasks as users of GNU parallel and Slurm give them: lists and tables, logs, and results after logging out."""
import csv
import glob
import io
import json
import os
import pty
import signal
import subprocess
import time

from harness import GUARD, case, equal, expect, next_line, single_job_case, until
from support.reach_world import give, on_disk, ready
from support.tasks import came, last_task, lenders, state_of

COVERS = ("tools/task", "node/task")
MAIN_CASES = ("parts_come_from_lists_and_tables", "results_and_logs_outlive_their_command")
HOSTILE = ["two words", "it's", '"', "$(touch ran)", "`touch ran`", "a;touch ran", "two\nlines", "-n", "*", "\\", "{}", "é"]


def names_stay_text(world, run):
    """Whatever a name holds, the program gets it as one word, also in a shell's script and inside its quotes."""
    wanted = "".join(f"{name}|{name}|{name}|" for name in HOSTILE)
    script = "printf '%s|' {} \"{}\" '{}'"
    equal(run("--lines", "-", "-0", "--shell", "--", script, stdin="\0".join(HOSTILE)).out, wanted, "texts in a script")
    os.mkdir(world.path("odd"))
    for name in HOSTILE:
        world.file(f"odd/{name}", name)
    equal(sorted(run("--each", "odd/?*", "--", "sh", "-c", "cat {}; printf '\\0'").out.split("\0")[:-1]), sorted(HOSTILE), "files in a script")
    equal(glob.glob(world.path("**/ran"), recursive=True), [], "files that names have made")


@case
def parts_come_from_lists_and_tables(world):
    """Every source of parts, and the placeholders."""
    first, _ = lenders(world, 2)

    def run(*words, **rest):
        return first.run("task", "run", "-q", "--keep-order", *words, **rest)

    os.mkdir(world.path("in"))
    world.file("in/a.b.txt", "A")
    equal(run("--files", "-", "--", "echo", "{.}", "{/}", "{//}", "{/.}", "{#}", "${#}", stdin="in/a.b.txt\n").out,
          "in/a.b a.b.txt in a.b 1 ${#}\n", "placeholders")
    equal(run("--each", "in/*", "--list", "x,y", "--tag", "--shell", "--", "cat {1};", "echo {2}").out,
          "in/a.b.txt x\tAx\nin/a.b.txt y\tAy\n", "combinations")
    equal(run("--each", "01-50:20,7", "--literal", "--", "echo", "{}{#}").out.split(), ["01{#}", "21{#}", "41{#}", "7{#}"], "steps")
    world.file("runs.csv", '\ufeffid;rate\r\nfast;0,5\r\n"a;b";-1\r\n')
    equal(run("--table", "runs.csv", "--", "echo", "{rate}:{id}").out, "0,5:fast\n-1:a;b\n", "a table")
    equal(run("--", "echo", "once").out, "once\n", "a single command")
    equal(run("--dry-run", "--list", "it's", "--", "echo", "{}", "{#}").out, "echo 'it'\\''s' 1\n", "a dry run")
    total = run("--list", "3,9,5", "--reduce", "top:1", "--", "echo", "{}").out
    equal(json.loads(total), [{"value": 9, "part": "9"}], "the best of a list")
    names_stay_text(world, run)
    for words, why in ((("--each", "a,b", "--", "echo", "{}"), "--list"), (("--table", "runs.csv", "--", "echo", "{id}", "{rte}"), "no column 'rte'"),
                       (("--list", "a", "--list", "b", "--", "echo", "{}"), "name one"), (("--each", "1-2", "--", "echo", "{}{%}"), "{%}"),
                       (("--each", "1-2", "--", "echo {} | wc"), "--shell")):
        said = run(*words, status=2).err
        expect(why in said, f"{words}: {said}")


@case
def a_placeholder_means_the_same_from_every_source(world):
    """Also after --resume, which turns a range into a table."""
    first, _ = lenders(world, 2)

    def run(script, *parts, **rest):
        return first.run("task", "run", "-k", *parts, "--shell", "--", script, **rest)

    for name in ("2", "3", "a,b"):
        world.file(name, "")
    for parts in (("--list", "2,3"), ("--each", "2-3"), ("--each", "[23]"), ("--lines", "-")):
        equal(run("v=x; echo {1..{}} $v{} {}>&1", *parts, stdin="2\n3\n").out, "1 2 x2 2\n1 2 3 x3 3\n", f"by {parts}")
    equal([run("echo {1..{}}", "--resume", "--each", each).out for each in ("2-2", "2-3")], ["1 2\n", "1 2 3\n"], "resumed")
    equal(run("echo {x,{}}", "--each", "a,b").out, "x a,b\n", "a file's name in braces")
    expect("integers" in run("echo {1..{}}", "--list", "3,4.0", status=2).err, "a range to no integer")
    for value in ("a.txt", "a b"):
        equal(run("cat <<E\n{}\nE", "--list", value).out, f"{value}\n", f"'{value}' in a here-document")


@case
def a_command_finds_its_task_under_stored_rules(world):
    """A task that a home of 1.8 holds may have the first rules for placeholders, as a request without any has."""
    first, _ = lenders(world, 2)
    task = first.ask("task_run", program=["echo", "{}"], parts=3, first=1, detach=True)["id"]

    def give(*flags):
        return first.run("task", "run", "--detach", *flags, "--each", "1-3", "--", "echo", "{}").out.strip()

    equal(give(), task, "the task that the same command gets")
    equal(first.run("task", "get", "-k", task).out, "1\n2\n3\n", "its results")
    expect(give() != give("--literal"), "other placeholders make another task")


def shows_parts(peer, task, began_s):
    rows = list(csv.DictReader(io.StringIO(peer.run("task", "show", task, "--csv").out)))
    equal([(r["number"], r["part"], r["state"], r["status"], r["host"]) for r in rows],
          [("1", "1.in", "done", "0", "p2"), ("2", "2.in", "failed", "1", "p2"), ("3", "3.in", "done", "0", "p2")], "the parts")
    for result in peer.json("task", "show", task)["results"]:
        expect(began_s - 1 <= result["start_ms"] / 1000 <= result["end_ms"] / 1000 <= time.time() + 1, f"its time: {result}")


@case
def results_and_logs_outlive_their_command(world):
    """A detached task is fetched by its id; its output stays; --resume runs what failed, changed or was lost."""
    first, _ = lenders(world, 2)
    for name, text in (("1.in", "good"), ("2.in", "bad"), ("3.in", "good")):
        world.file(name, text)
    script = "echo warning {#} >&2; seq 30 >&2; grep -q good {} && cat /proc/sys/kernel/random/uuid > {.}.out"
    command = ("task", "run", "--each", "*.in", "--retries", "0", "-o", "out", "--shell")
    began_s = time.time()
    task = first.run(*command, "--detach", "--", script).out.strip()
    world.file("4.in", "good")
    fetched = first.run("task", "get", task[:8], status=7)
    equal(sorted(os.listdir(world.path("out"))), ["1.out", "3.out"], "the files, in the task's folder")
    expect(all(f"warning {n}\n1\n" in fetched.err for n in (1, 2, 3)), f"all of stderr: {fetched.err}")
    until(lambda: state_of(first, task) == "done", "the task ends")
    expect("fetched before" in first.run("task", "get", task, status=1).err, "a second time")
    equal(first.run("task", "logs", task, "2.in").err, "warning 2\n" + "".join(f"{n}\n" for n in range(1, 31)), "the failed part's log")
    shows_parts(first, task, began_s)

    def resumed(*flags):
        said = first.run(*command, "--resume", *flags, "--", script).err
        return sorted(line for line in said.splitlines() if line.startswith("warning"))

    with open("/dev/full", "w") as full:
        unprinted = subprocess.run([world.binary, "--home", first.home, "task", "run", "--", "echo", "once"], env=world.env, stdout=full,
                                   stderr=subprocess.DEVNULL, timeout=GUARD, cwd=world.folder, check=False)
    equal((unprinted.returncode, first.run("task", "get", last_task(first)).out), (7, "once\n"), "output that a full disk has refused")

    kept = came(world, ["1.out"], "out")
    world.file("2.in", "good now")
    os.remove(world.path("out/3.out"))
    equal(resumed("--detach"), [], "output of a detached task")
    until(lambda: state_of(first, last_task(first)) == "ready", "it has run")
    equal(resumed(), ["warning 2", "warning 3", "warning 4"], "the parts that ran again, by their first numbers")
    equal((resumed(), len(first.json("task", "ls")["tasks"])), ([], 3), "parts and tasks, when all is done")
    equal((came(world, ["1.out"], "out"), len(os.listdir(world.path("out")))), (kept, 4), "the results")
    first.run("down")
    expect("warning 1" in first.run("task", "logs", task).err, "logs without a peer")


def on_a_terminal(world, *words):
    screen, terminal = pty.openpty()
    with subprocess.Popen([world.binary, *words], env=world.env, stdout=terminal, stderr=terminal) as shown:
        shown.wait(timeout=GUARD)
    os.write(terminal, b"the end")
    text = b""
    while not text.endswith(b"the end"):
        text += os.read(screen, 65536)
    os.close(screen)
    os.close(terminal)
    return text.decode()


@case
def running_parts_are_followed(world):
    """The maker reads what a running part writes, each line once; other members don't."""
    first, (second,) = lenders(world, 2)
    task = first.run("task", "run", "--detach", "--shell", "--", r"printf '\033[2Jbegun\n'; echo careful >&2; sleep 300").out.strip()
    follower = world.start("--home", first.home, "task", "logs", "--follow", task)
    equal((next_line(follower.stdout), next_line(follower.stderr)), ("\x1b[2Jbegun\n", "careful\n"), "live lines")
    follower.send_signal(signal.SIGINT)
    shown = on_a_terminal(world, "--home", first.home, "task", "logs", task)
    expect("?[2Jbegun" in shown and "\x1b" not in shown, f"on a terminal: {shown!r}")
    equal(second.run("task", "logs", task).out, "", "what another member gets")
    equal([r["peer"] for r in first.json("task", "show", task)["running"]], ["p2"], "where it runs")
    first.run("task", "cancel", task)

    script = "x = bytes(range(256)) * 250000; print('a', flush=True); import time; time.sleep(1.5); print('b', end='')"
    equal(first.run("task", "run", "--live", "--", "python3", "-c", script).out, "a\nb", "live lines, and the rest")
    (result,) = first.json("task", "show", last_task(first))["results"]
    expect(result["seconds"] >= 1.5 and 64e6 <= result["memory_bytes"] < 200e6, f"its time and memory: {result}")


@single_job_case
def a_task_waits_for_another(world):
    """--after: a detached task begins once the earlier one has succeeded, also across a restart; after a failure never."""
    first, (second,) = lenders(world, 2)

    def detach(*words):
        return first.run("task", "run", "--detach", "--retries", "0", *words).out.strip()

    second.run("lend", "models")
    good, bad = detach("--", "sleep", "0.5"), detach("--", "false")
    later, never = detach("--after", good[:8], "--", "echo", "later"), detach("--after", good, "--after", bad, "--", "echo", "never")
    first.run("down")
    first.up("--cpus", "1")
    equal(state_of(first, later), "paused", "before the first has run")
    second.run("lend", "tasks")
    equal(first.run("task", "get", later).out, "later\n", "its output")
    (earlier,), (result,) = (first.json("task", "show", task)["results"] for task in (good, later))
    expect(earlier["end_ms"] <= result["start_ms"], f"their order: {earlier}, {result}")
    until(lambda: state_of(first, never) == "cancelled", "the other is cancelled")
    shown = first.json("task", "show", never)
    expect(bad[:8] in shown["task"]["failure"] and not shown["results"], f"why: {shown}")
    expect("has failed parts" in first.run("task", "run", "--after", bad, "--", "true", status=4).err, "after a task that has failed")


@case
def parts_write_a_shared_folder_once(world):
    """After --halt, and after a cancelled task that nobody fetched, --resume runs no part again that has written its line."""
    on_disk(world)
    os.mkdir(world.path("shared"))
    give(world.folder)
    first = world.founder()
    ready(world.member("lender", first, "--lend", "tasks", "--lend-folder", world.path("shared") + ":rw"))
    command = ("task", "run", "--list", "a,b,c,d,e", "--folder", "shared:rw", "--workdir", "shared", "--jobs", "1", "--halt", "1", "--retries", "0")
    script = ("--shell", "--", "test ! -e {}.bad && echo {} >> done")

    def fails_only(name):
        for path in glob.glob(world.path("shared/*.bad")):
            os.remove(path)
        world.file(f"shared/{name}.bad", "")

    fails_only("b")
    halted = first.run(*command, *script, status=7)
    expect("1 of 5 parts failed, and 3 didn't run" in halted.err, halted.err)
    until(lambda: state_of(first, last_task(first)) == "cancelled", "the halted task ends")
    fails_only("d")
    task = first.run(*command, "--resume", "--detach", *script).out.strip()
    until(lambda: state_of(first, task) == "halted", "it halts")
    first.run("task", "cancel", task)
    fails_only("none")
    first.run(*command, "--resume", *script)
    equal(came(world, ["done"], "shared")["done"].split(), list("abcde"), "the lines")
