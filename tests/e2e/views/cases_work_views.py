"""Views of work: long queues, narrow terminals, a task's tree, hints, and the records of old jobs."""
import os
import re
import shutil

from harness import Peer, World, await_lending, before_libc, case, equal, expect, until
from support.tasks import submit
from support.views.terminal import Terminal

COVERS = ("tools/look", "node/look/work_list.c", "node/task/task_rows.c", "tools/task/task_record.c", "node/atlas/sum_tree.c")
NO_SEARCH = """#include <dlfcn.h>
#include <string.h>
#include <unistd.h>
void *opendir(const char *path)
{
    if (strstr(path, "task-logs")) _exit(99);
    return ((void *(*)(const char *))dlsym(RTLD_NEXT, "opendir"))(path);
}
"""


def lender(world: World) -> Peer:
    anna = world.founder("anna")
    anna.run("lend", "tasks")
    await_lending(anna)
    return anna


def printed(peer: Peer, *words: str, columns: int = 80) -> str:
    terminal = Terminal(peer, *words, columns=columns)
    until(terminal.ended, f"{words} ends")
    equal(terminal.status, 0, "its exit status")
    return terminal.text.replace("\r", "")


def work_lines(peer: Peer) -> str:
    return re.search(r"^work +(.*(\n .*)*)", peer.run("status").out, re.M)[1]


def enqueue(peer: Peer, *program: str) -> str:
    return peer.ask("task_run", program=program, parts=1, retries=0, may_queue=True, detach=True)["id"]


@case
def a_long_queue_is_one_line(world: World) -> None:
    """From the sixth job on, with exact counts also beyond the list's 100 rows. `top` opens it, and cancels one job."""
    anna = lender(world)
    jobs = [enqueue(anna, *words) for words in (["true"], ["false"], ["sleep", "600"], ["echo", "fourth"], ["echo", "fifth"])]
    equal(({job[:8] in work_lines(anna) for job in jobs}, anna.json("status")["folded"]), ({True}, None), "five jobs have their rows")
    jobs.append(enqueue(anna, "echo", "sixth"))
    until(lambda: work_lines(anna) == "queue for anna: 1 runs, 1 ready, 1 failed, 3 wait: workers are busy", lambda: work_lines(anna))
    equal({row["id"] for row in anna.json("status")["work"]}, set(jobs), "jobs in JSON")

    top = Terminal(anna, "top", columns=100)
    top.press("4")
    top.shows("1 failed, 3 wait: workers are busy")
    expect("fourth" not in top.text, f"a job of the closed queue: {top.text}")
    for keys, text in (("c", "Enter opens the queue"), ("\n", "echo sixth"), ("\x1b", "Enter jobs"), ("\njjc", f"Cancel task {jobs[4][:8]}")):
        top.press(keys)
        top.shows(text)
    top.press("y")
    until(lambda: [task["id"] for task in anna.json("task", "ls")["tasks"] if task["state"] == "cancelled"] == [jobs[4]], "one job is cancelled")
    top.press("q")
    until(top.ended, "q ends it")

    jobs += [enqueue(anna, "echo", str(n)) for n in range(120)]
    other = submit(anna, "--each", "1-2", "--", "echo", "{}")
    expect("122 wait: workers are busy\n" in work_lines(anna) + "\n" and other[:8] in work_lines(anna), f"the queue, and a task behind it: {work_lines(anna)}")
    (queue,) = (row for row in anna.json("status")["folded"]["work"] if row["kind"] == "queue")
    equal(([row["id"] for row in queue["work"]], queue["work_omitted"]), (jobs[2:4] + jobs[5:104], 24), "its jobs, in their order")
    equal(len(anna.json("task", "ls")["tasks"]), 127, "rows of task ls")
    anna.run("task", "cancel", other, *jobs[8:])
    enqueue(anna, "no-such-program")
    until(lambda: f"5 wait: workers are busy (job {jobs[3][:8]})" in " ".join(work_lines(anna).split()), lambda: f"reasons differ: {work_lines(anna)}")


@case
def top_fits_and_names_the_flag_for_load(world: World) -> None:
    """At 50 columns no line is longer or cut. `top` and `lend` name --show load where the load is private."""
    anna = lender(world)
    ben = world.member("ben", anna, "--show", "load")
    equal(["--show load" in peer.run("lend").out for peer in (anna, ben)], [True, False], "the hint of lend")
    enqueue(anna, "sleep", "600")
    until(lambda: [row["busy"] for row in ben.json("status")["work"]] == [1], "ben knows the job")
    text = until(lambda: "--show load" in (seen := printed(ben, "top", "--once", columns=50)) and seen, "the hint of top")
    equal([line for line in text.splitlines() if len(line) > 50 or line.endswith("..")], [], "lines that don't fit")
    expect(all(word in text for word in ("2 healthy", "1 private", "RECEIVED", "DOING", "sleep 600", "on anna (1)")), text)


@case
def a_tasks_map_is_its_tree(world: World) -> None:
    """The terminal gets only the tree, whose host has its members' names. A file and --all keep the map and the host's id."""
    anna = lender(world)
    task = submit(anna, "--each", "1-3", "--reduce", "sum", "--", "echo", "{}")
    anna.run("task", "get", task)
    first, *boxes = printed(anna, "map", "--task", task).splitlines()
    equal((first, [line.strip("╭╮╰╯│─◉ ") for line in boxes]),
          (f"aggregation tree of task {task[:8]}", ["total: 3 parts, 6", "host of anna", "anna: 3 parts, 6", "", ""]), "the picture")
    host = anna.json("map", "--task", task)["total"]["sites"][0]["hosts"][0]["host"]
    printed(anna, "map", "--task", task, "-o", "tree.txt")
    with open(world.path("tree.txt"), encoding="utf-8") as file:
        for text in file.read(), printed(anna, "map", "--task", task, "--all"):
            expect(text.startswith("test: 1 peer") and f"host {host[:6]}" in text, text)


@case
def a_replaced_program_gets_a_note(world: World) -> None:
    """`status` and `doctor` suggest a restart until it is done, and the peer stays healthy."""
    built, world.binary = world.binary, shutil.copy(world.binary, world.path("mycel"))
    anna = world.founder("anna")

    def notes() -> list[bool]:
        texts = [anna.run(verb).out for verb in ("status", "doctor")]
        expect(all(text.startswith("healthy") for text in texts) and anna.json("status")["healthy"], f"health: {texts}")
        return ["program was replaced; restart" in text for text in texts]

    equal(notes(), [False, False], "at first")
    os.rename(shutil.copy(built, world.path("mycel.new")), world.binary)
    equal(notes(), [True, True], "after an upgrade")
    anna.run("down")
    anna.up("--cpus", "1")
    equal(notes(), [False, False], "after the restart")


@case
def task_get_searches_no_records(world: World) -> None:
    """It lists no folder of records. A record without a link, as 1.4 leaves it, is found, and a link goes with its record."""
    anna = lender(world)
    records, no_search = f"{anna.home}/task-logs", before_libc(world, "no-search", NO_SEARCH)
    new, old = (submit(anna, "--", "echo", word) for word in ("new", "old"))
    equal(anna.run("task", "get", new[:8], env=no_search).out, "new\n", "the output")
    shutil.rmtree(f"{records}/.by-id")
    anna.run("task", "get", old, env=no_search, status=99)
    equal(anna.run("task", "get", old).out, "old\n", "the output of a record without a link")
    equal(anna.run("task", "logs", old, env=no_search).out, "old\n", "its log, after one search")
    for folder, _, names in os.walk(records):
        for name in names:
            os.utime(f"{folder}/{name}", (1, 1))
    last = submit(anna, "--", "true")
    equal([name[:8] for name in os.listdir(f"{records}/.by-id")], [last[:8]], "links, once the other records have expired")
