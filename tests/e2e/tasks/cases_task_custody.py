"""Who gets a task's data, and how long its results stay: --host, results that nobody fetches, and cancelling."""
import os
import re
from concurrent.futures import ThreadPoolExecutor

from harness import Peer, World, await_lending, case, equal, expect, files_with, until
from support.doctor import fill, small_disk
from support.tasks import came, lenders, objects, state_of, submit

COVERS = ("node/task", "node/store", "mesh/store", "runs/task", "tools/task")
MAIN_CASES = ("host_bounds_who_gets_the_data", "cancel_keeps_results")
HASTY = {"MYCEL_FAULT": "hasty"}  # a day lasts a second


def stored_with(peer: Peer, text: bytes) -> list[str]:
    return files_with(os.path.join(peer.home, "store"), text)


def listed(peer: Peer) -> dict[str, str]:
    return {task["id"]: task["state"] for task in peer.json("task", "ls")["tasks"]}


@case
def host_bounds_who_gets_the_data(world: World) -> None:
    """The third member stores nothing of it, and gets nothing by hash, after a restart or by a task of its own."""
    anna, (ben, cleo) = lenders(world, 3)
    world.file("small.txt", "salary of anna\n")
    world.file("large.txt", "salary of ben\n" * 400_000)  # an object with a file of its own
    script = 'head -n 1 "$0" | tr a-z A-Z; echo "$WORD" | rev'
    flags = ("--host", "p2", "--env", "WORD=drowssap")
    many = submit(anna, *flags, "--each", "*.txt", "--", "sh", "-c", script, "{}")
    queued = submit(anna, *flags, "--each", "small.txt", "--", "sh", "-c", script, "{}")
    total = submit(anna, "--host", "p2", "--each", "1-2", "--reduce", "sum", "--", "expr", "{}", "*", "1234567")
    until(lambda: all(listed(cleo).get(task) == "ready" for task in (many, queued, total)), "all have finished")
    expect(anna.json("task", "show", queued)["task"]["queue"], "a task with --host and --env joins a queue")
    hashes = [found["object"] for found in objects(cleo)]
    expect(len(hashes) >= 6, f"lists, inputs and results: {hashes}")
    texts = (b"salary of ben", b"SALARY OF BEN")
    until(lambda: all(stored_with(peer, text) for peer in (anna, ben) for text in texts), "two copies")
    for peer in (anna, ben):
        peer.keep_port()
        peer.run("down")
        peer.up(*(("--lend", "tasks") if peer is ben else ()))
    await_lending(ben)
    until(lambda: set(cleo.states().values()) == {"alive"}, "they are back")
    with ThreadPoolExecutor(len(hashes)) as pool:  # each asks all members for some seconds
        for refused in pool.map(lambda found: cleo.run("store", "get", found, "-o", "-", status=4), hashes):
            expect("permission denied" in refused.err, "a fetch by hash")
    expect("permission denied" in cleo.run("task", "get", many, status=4).err, "a fetch by the task")
    shown = cleo.json("task", "show", total)["task"]
    equal((shown["summed"], shown["preview"]), (2, None), "the total on the third member")

    small = next(found["object"] for found in objects(anna) if found["bytes"] == len("salary of anna\n"))
    anna.run("store", "get", small, "-o", "-")
    theirs = submit(cleo, "--host", "p2", "--stored", small, "--", "sh", "-c", "cat *")
    until(lambda: "can't fetch" in cleo.run("task", "show", theirs).out, "a host refuses another member's task")
    for text in (b"salary", b"SALARY", b"password", b"drowssap"):
        equal(files_with(cleo.home, text), [], "the third member's files")

    lines = anna.run("task", "get", many).out.splitlines()
    equal(sorted(lines), ["SALARY OF ANNA", "SALARY OF BEN", "password", "password"], "results")
    equal(anna.run("task", "get", queued).out.splitlines(), ["SALARY OF ANNA", "password"], "the queued one's")
    equal(anna.run("task", "get", total).out.strip(), str(3 * 1234567), "the total")


@case
def cancel_keeps_results(world: World) -> None:
    """Those of a finished task, and of the finished parts of another, unless the command says --delete."""
    anna, (ben, _) = lenders(world, 3)
    script = 'test $0 = 2 && exec sleep 300; echo "result-$0" | tr a-z A-Z > $0.out'
    finished, deleted = (submit(anna, "--each", parts, "--", "sh", "-c", script, "{}") for parts in ("3-3", "4-5"))
    until(lambda: {state_of(anna, task) for task in (finished, deleted)} == {"ready"}, "both have finished")
    expect("its results stay" in anna.run("task", "cancel", finished, deleted).err, "the command says so")
    equal(anna.ask("task_cancel", task=finished)["state"], "ready", "the answer to programs")
    anna.run("task", "cancel", "--delete", deleted)
    anna.run("task", "get", finished)
    expect("deleted" in anna.run("task", "get", deleted, status=1).err, "a task that was deleted")

    halfway = submit(anna, "--each", "1-2", "--", "sh", "-c", script, "{}")
    until(lambda: anna.json("task", "show", halfway)["task"]["counted"], "one part has finished")
    equal(anna.json("task", "cancel", halfway)["kept"], 1, "kept results")
    until(lambda: state_of(ben, halfway) == "cancelled", "the task has ended in the mesh")
    anna.run("down")
    anna.up()
    expect("cancelled" in anna.run("task", "get", halfway, status=4).err, "the task isn't complete")
    equal(came(world, [f"{n}.out" for n in range(1, 6)]), {"1.out": "RESULT-1\n", "3.out": "RESULT-3\n"}, "the files")
    until(lambda: not objects(anna), "fetched results are released")


@case
def the_submitter_keeps_unfetched_results(world: World) -> None:
    """After a week they move to the submitter's peer alone. They outlast its restart, and newer tasks."""
    anna = world.founder(env=HASTY)
    others = [world.member(name, anna, "--lend", "tasks", env=HASTY) for name in ("p2", "p3")]
    await_lending(*others)
    world.file("a.txt", "input-a")
    world.file("b.txt", "input-b")
    many = submit(anna, "--each", "*.txt", "--", "sh", "-c", 'tr a-z A-Z < "$0" > "$0.up"', "{}")
    queued = [submit(anna, "--", "sh", "-c", f"echo input-{n} | tr a-z A-Z") for n in range(3)]
    numbers = 'echo "[$(seq -s, $0 $(($0 + 1999)))]"'
    total = submit(anna, "--each", "1-3", "--reduce", "sum", "--", "sh", "-c", numbers, "{}")
    tasks = [many, *queued, total]
    until(lambda: all(listed(others[0]).get(task) == "done" for task in tasks), "they have ended in the mesh")
    until(lambda: not any(stored_with(peer, b"INPUT-") for peer in others), "the others delete their copies")
    until(lambda: not stored_with(anna, b"input-a"), "the inputs are deleted")
    equal(anna.json("status")["jobs"]["unfinished"], 0, "work that counts against the limit")
    for _ in range(20):  # more ended tasks than a peer remembers
        anna.run("task", "run", "--each", "1-2", "--", "true", "{}")
    until(lambda: many not in listed(others[0]), "the others forget them")
    equal(anna.run("task", "get", queued[0]).out, "INPUT-0\n", "an entry")
    for peer in (*others, anna):
        peer.run("down")
    anna.up()
    equal([listed(anna).get(task) for task in tasks], ["ready", "done", "ready", "ready", "ready"], "after a restart")
    anna.run("task", "get", many)
    equal(came(world, ["a.txt.up", "b.txt.up"]), {"a.txt.up": "INPUT-A", "b.txt.up": "INPUT-B"}, "the files")
    equal(anna.run("task", "get", queued[1]).out, "INPUT-1\n", "another entry")
    anna.run("task", "cancel", "--delete", queued[2])
    sums = re.findall(r"\d+", anna.run("task", "get", total).out)
    equal(list(map(int, sums)), list(range(6, 6006, 3)), "a large total")
    expect("ready" not in listed(anna).values(), "nothing waits any more")
    until(lambda: not stored_with(anna, b"INPUT-"), "fetched results are deleted")


@case
def orphans_stay_until_the_disk_is_short(world: World) -> None:
    """A lost member's file, and the results that it hasn't fetched, outlast 30 days. They go when space runs out."""
    disk = small_disk(world, "small", 2 << 30, "ext4")  # others' objects need a free gigabyte
    anna = world.peer("small/anna")
    anna.run("init", "test", "--name", "anna", "--listen", "127.0.0.1:0")
    anna.up("--cpus", "1", "--lend", "tasks", env=HASTY)
    await_lending(anna)
    ben = world.member("ben", anna)
    ben.run("store", "put", world.file("letter.txt", "dear anna"))
    task = submit(ben, "--each", "1-2", "--", "sh", "-c", "echo result-$0 | tr a-z A-Z", "{}")
    until(lambda: listed(anna).get(task) == "ready", "the task has finished")
    ben.kill()
    until(lambda: anna.states()["ben"] == "dead", "ben is lost")
    end_s = anna.json("status")["uptime_s"] + 45  # 30 days, and more than an unwanted object lingers
    until(lambda: anna.json("status")["uptime_s"] > end_s, "45 days have passed")
    equal(anna.run("store", "get", "letter.txt", "-o", "-").out, "dear anna", "the file")
    expect(stored_with(anna, b"RESULT-1") and stored_with(anna, b"RESULT-2"), "the results stay")
    fill(disk, 50 << 20)
    until(lambda: not stored_with(anna, b"dear anna") and not stored_with(anna, b"RESULT-"), "the orphans are deleted")
