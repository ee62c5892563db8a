"""Tasks: programs over many parts, run by whatever peers lend themselves."""
import hashlib
import json
import os
import pty
import select
import shutil
import signal
import subprocess
import tempfile
import urllib.request

from harness import (GUARD, Skipped, await_lending, case, equal, expect, next_line, sentences, single_job_case,
                     tiny_run, until, wait_for_round)
from support.tasks import came, lenders, objects

COVERS = ("runs/task", "node/task", "node/sandbox")
LONG_CASES = ("task_needs_a_lender",)  # 5 s pass before a wait is told
HOSTILE = "\x1b[31m\u202e\nhealthy<img>"
SUM = "sha256sum < {} > {}.sum; echo of {}"


def letters(world, count):
    """Files to work on, and what must come of them."""
    wanted = {}
    for n in range(count):
        data = f"letter {n}\n" * (n + 1)
        world.file(f"letter {n}.txt", data)
        wanted[f"letter {n}.txt.sum"] = hashlib.sha256(data.encode()).hexdigest() + "  -\n"
    return wanted


def tree(hashes):
    """Neighbours join, and one without a neighbour goes up as it is."""
    while len(hashes) > 1:
        pairs = [hashlib.blake2b(b"\1" + a + b, digest_size=32).digest() for a, b in zip(hashes[::2], hashes[1::2], strict=False)]
        hashes = pairs + hashes[len(hashes) & ~1:]
    return hashes[0]


def hashes_files(world, peer, count):
    """mycel's own code over the same files, by whoever is there: hashlib finds the same, part by part and in all."""
    own = [hashlib.blake2b(open(world.path(f"letter {n}.txt"), "rb").read(), digest_size=32).digest() for n in range(count)]
    lines = peer.run("task", "run", "--each", "letter*.txt", "--", "mycel", "hash", "{}").out.splitlines()
    equal(sorted(lines[:-1]), sorted(f"{h.hex()}  letter {n}.txt" for n, h in enumerate(own)), "hashes")
    equal(lines[-1], f"{tree(own).hex()}  total", "the hash of all")


def agrees(peer):
    """Two peers do each part: one that throws dice differs from itself, and both are named."""
    dice = "echo {}; test {} != 2 || cat /proc/sys/kernel/random/uuid"
    done = peer.run("task", "run", "--each", "1-4", "--replicas", "2", "--", "sh", "-c", dice, status=7)
    equal(sorted(done.out.split()), ["1", "3", "4"], "what both say")
    expect("'2': p2 and p3 came to" in done.err or "'2': p3 and p2 came to" in done.err, f"who differs: {done.err}")


def brings_what_links_lead_to(world, peer):
    """A link to a result is one, a link to the peer's own files is told; a part may lie elsewhere, and be named by a whole path."""
    os.mkdir(world.path("near"))
    world.file("near/one.txt", "1")
    script = "cp {} {}.new; mkdir run; ln -s ../{}.new run/last; ln -s /task/run all; ln -s /etc/passwd {}.out"
    with tempfile.TemporaryDirectory() as far:
        shutil.copy(world.path("near/one.txt"), far)
        done = peer.run("task", "run", "--each", f"{far}/*.txt", "-o", "links", "--", "sh", "-c", script)
    wanted = dict.fromkeys(("one.txt.new", "run/last", "all/last"), "1")
    equal(came(world, wanted, "links"), wanted, "what links lead to")
    expect(not os.path.lexists(world.path("links/one.txt.out")) and "'one.txt.out'" in done.err, f"a link that leads out: {done.err}")
    equal(peer.run("task", "run", "--each", "./near/*.txt", "--", "cat", "{}").out, "1", "a path from here")
    equal(sorted(peer.run("task", "run", "--each", "09-10", "--", "echo", "{}").out.split()), ["09", "10"], "numbers with zeros")


@case
def task_runs_a_program_over_files(world):
    """Each file's result comes here, and nothing of the task stays with anybody."""
    first, rest = lenders(world, 3)
    wanted = letters(world, 5)
    world.file("work.sh", "#!/bin/sh\nsha256sum < \"$1\" > \"$1.sum\"\necho \"of $1\"\n")
    os.chmod(world.path("work.sh"), 0o755)
    done = first.run("task", "run", "--each", "letter*.txt", "--send", "work.sh", "--", "./work.sh", "{}")
    equal(came(world, wanted), wanted, "results")
    equal(sorted(done.out.splitlines()), sorted(f"of {name[:-4]}" for name in wanted), "what the programs said")
    until(lambda: [(t["state"], t["counted"], t["failed"]) for t in first.json("task", "ls")["tasks"]] == [("done", 5, 0)],
          "the task is done")
    ran = {r["peer"] for r in first.json("task", "show", first.json("task", "ls")["tasks"][0]["id"])["results"]}
    expect(ran <= {"p2", "p3"}, f"nobody lent p1: {ran}")
    credited = {m["name"]: m["parts"] for m in first.json("credits")["members"]}
    equal((sum(c["gave"] for c in credited.values()), credited["p1"]["took"]), (5, 5), "parts that are credited")
    hashes_files(world, first, 5)
    agrees(first)
    brings_what_links_lead_to(world, first)
    for peer in (first, *rest):
        until(lambda p=peer: not objects(p), lambda p=peer: f"what it left is let go of: {objects(p)}")


@case
def tasks_are_lent_and_taken_back_while_a_peer_runs(world):
    """A task that waits for somebody is run as soon as a peer lends itself by `lend tasks`; by `lend models` it gets its part back."""
    first, (second,) = lenders(world, 2)
    second.run("lend", "models")
    until(lambda: second.json("status")["lending"] is None, "nothing is lent")
    task = first.run("task", "run", "--detach", "--each", "1-2", "--", "sh", "-c", "echo {}; sleep 300").out.strip()

    def looks():
        return [w["peer"] for w in first.json("task", "ls")["tasks"][0]["workers"] if w["parts"]]
    equal(looks(), [], "who runs it")
    second.run("lend", "tasks")
    until(lambda: looks() == ["p2"] and second.json("status")["tasks"][0]["running_here"], "it is run")
    second.run("lend", "models")
    until(lambda: looks() == [] and not second.json("status")["tasks"][0]["running_here"], "it is given back")
    second.run("down")
    os.remove(os.path.join(second.home, "network"))  # as a home of before, where `--lend none` makes no helper
    second.up("--cpus", "1", "--lend", "none")
    equal(second.json("lend")["lend"], "none", "what is lent")
    second.run("lend", "tasks")
    until(lambda: looks() == ["p2"], "it is run again")
    first.run("task", "cancel", task)


@case
def task_survives_a_killed_worker(world):
    """Three peers; the one that gave the task is killed in the middle, and a worker too (in full for good): each part has one result, the right one."""
    first, rest = lenders(world, 3)
    command = ("--home", first.home, "task", "run", "--each", "1-20", "-o", "out", "--", "sh", "-c",
               "sleep 0.2; echo $(({} * {})) > {}")
    wanted = {str(n): f"{n * n}\n" for n in range(1, 21)}
    begun = world.start(*command)
    until(lambda: came(world, wanted, "out"), "a first result")
    begun.send_signal(signal.SIGINT)
    left = begun.wait(timeout=GUARD)  # 0 only where this case slept through the whole task
    expect(left == 0 or (left == 130 and "continues" in begun.stderr.read()), f"exit {left} after Ctrl-C")
    first.kill()
    rest[0].kill()
    first.up("--cpus", "1")
    if not os.environ.get("MYCEL_FULL"):  # for good: what it had is copied again after 15 s
        rest[0].up("--cpus", "1", "--lend", "tasks")
    again = world.run(*command).good()
    expect("Task" in again.err, again.err)
    equal(came(world, wanted, "out"), wanted, "results")
    until(lambda: {(t["state"], t["counted"], t["failed"]) for t in first.json("task", "ls")["tasks"]} == {("done", 20, 0)},
          lambda: f"it is done: {first.json('task', 'ls')}")
    tasks = first.json("task", "ls")["tasks"]
    equal(len(tasks), 1 if left else 2, "tasks")
    task = tasks[-1]["id"]
    parts = [r["part"] for r in first.json("task", "show", task)["results"]]
    equal(sorted(parts), list(range(20)), "each part once")


@case
def a_newcomers_result_outlives_it(world):
    """A worker that has only just joined is killed as soon as its result counts: the result has its second copy by then."""
    first = world.founder()
    # However long the part takes, the worker's store is as it would be in its first second.
    newcomer = world.member("p2", first, "--lend", "tasks", env={"MYCEL_FAULT": "drowsy"})
    await_lending(newcomer)
    task = first.run("task", "run", "--detach", "--", "sh", "-c", "head -c 30000000 /dev/urandom > noise").out.strip()
    until(lambda: "task.counted" in first.log(), "the result counts", every=0.001)
    newcomer.kill()
    first.run("task", "get", task)
    equal(os.path.getsize(world.path("noise")), 30_000_000, "bytes of the result")


@case
def an_attached_task_ends_with_its_input(world):
    """`--attached` on a terminal: what is typed is ignored, and Ctrl-D cancels the task."""
    first, _ = lenders(world, 2)
    keys, terminal = pty.openpty()
    begun = subprocess.Popen([world.binary, "--home", first.home, "task", "run", "--attached", "--each", "1-2", "--", "sh", "-c",
                              "until [ -e never ]; do sleep 0.1; done; echo {}"], env=world.env, stdin=terminal, stderr=subprocess.DEVNULL, cwd=world.folder)
    world.processes.append(begun)
    until(lambda: first.json("task", "ls")["tasks"], "there is a task")
    os.write(keys, b"typed by chance\n")
    until(lambda: not select.select([terminal], [], [], 0)[0], "it has read that")
    equal((begun.poll(), first.json("task", "ls")["tasks"][0]["state"]), (None, "running"), "after a line")
    os.write(keys, b"\x04")
    equal(begun.wait(timeout=GUARD), 130, "exit status after Ctrl-D")
    until(lambda: first.json("task", "ls")["tasks"][0]["state"] == "cancelled", "it is cancelled")
    os.close(keys)
    os.close(terminal)


@case
def own_code_survives_a_killed_worker(world):
    """Losses and vectors by a model, while a peer that works on them is killed: the bits of peers that nobody disturbs."""
    peers = world.lab(3)
    text = sentences(60_000)
    run = tiny_run(world, peers[0], 2, text=text)
    wait_for_round(peers, run, 2)
    for k in range(60):
        world.file(f"piece{k:02}.txt", text[k * 900:][:600 + k])

    def asked(what, killed):
        """Its results by part, and their total; without who worked."""
        running = world.start("--home", peers[0].home, "task", "run", "--json", "--each", "piece*.txt", "--", "mycel", what, run, "{}")
        lines = [next_line(running.stdout), next_line(running.stdout)]
        if killed:
            killed.kill()
        lines += running.stdout.read().splitlines()
        unusual = [line for line in lines[1:] if json.loads(line).get("state") != "done"]
        equal(running.wait(timeout=GUARD), 0, f"{what}: exit status after {unusual[-3:]} {running.stderr.read()!r}")
        told = [json.loads(line) for line in lines[1:]]
        parts = sorted((r["part"], r["state"], r["object"], json.dumps(r.get("found"))) for r in told if "part" in r)
        equal([p[0] for p in parts], list(range(60)), f"{what}: each part once")
        return parts, [r for r in told if "total" in r]

    for what, killed in (("evaluate", peers[2]), ("embed", peers[1])):
        disturbed = asked(what, killed)
        equal(asked(what, None), disturbed, f"{what}: the bits of those who are left")


def is_seen(peer, task):
    """Who runs what for whom stands in status, top and the metrics of another peer, and steers nothing."""
    wanted = {"by": "p1", "program": f"no-such-program {{}} {HOSTILE}".replace("\n", " "), "parts": 1, "counted": 0, "running_here": 0, "workers": []}

    def seen():
        return next(({k: t[k] for k in wanted} for t in peer.json("status")["tasks"] if t["id"] == task), None)

    until(lambda: seen() == wanted, lambda: f"the task in status is {seen()}, not {wanted}")
    for command in (("status",), ("top", "--once")):
        def told(words=command):
            """The daemon may have been silent for the seconds that it is given."""
            said = peer.run(*words, status=None).out
            line = next((s for s in said.splitlines() if task[:8] in s), "")
            # With the other jobs it is in a long queue, whose row names it as the oldest that waits.
            has_row = line and ("queue " in said if peer.world.others else "0/1" in line.replace(" of ", "/"))
            return "p1" in said and "no-such-program" in said and has_row and said

        said = until(told, f"{command} tells of the task")
        expect("\nhealthy<" not in said and "\x1b" not in said and "\u202e" not in said, f"{command} lets a stranger's text through: {said!r}")
    with urllib.request.urlopen(f"http://127.0.0.1:{peer.json('status')['http']}/metrics", timeout=GUARD) as answer:
        metrics = answer.read().decode()
    expect(f'mycel_task_parts{{task="{task[:12]}",by="p1",program="no-such-program"}} 1\n' in metrics, metrics)


@single_job_case
def task_says_what_fails(world):
    """A part that fails everywhere, results that would overwrite files, programs that nobody has, files that aren't there."""
    first, rest = lenders(world, 2, "--http", "0")

    def run(*words, **rest):
        return first.run("task", "run", *words, **rest)

    waits = world.start("--home", first.home, "task", "run", "--each", "1-1", "--", "no-such-program", "{}", HOSTILE)
    until(lambda: first.json("task", "ls")["tasks"], "it is there")
    script = "test {} != 2 || { echo bad luck >&2; exit 5; }; echo {} > {}"
    command = ("--each", "1-3", "--retries", "1", "--", "sh", "-c", script)
    task = run("--detach", *command).out.strip()
    until(lambda: any(t["state"] == "ready" for t in first.json("task", "ls")["tasks"]), "every part has ended")
    expect("bad luck" in first.run("task", "logs", task, "2").err, "what a part said")
    failed = run(*command, status=7)
    expect("2: failed at p2 with status 5, tried 2 times" in failed.err and "bad luck" in failed.err, failed.err)
    equal(came(world, "123"), {"1": "1\n", "3": "3\n"}, "the others' results")

    world.file("5", "mine")
    taken = run("--each", "5-5", "--", "sh", "-c", "echo {} > {}", status=4)
    expect("'./5' already exists" in taken.err, taken.err)
    equal(came(world, "5"), {"5": "mine"}, "a person's file")
    run("--each", "5-5", "-o", "other", "--", "sh", "-c", "echo {} > {}")
    equal(came(world, "5", "other"), {"5": "5\n"}, "the same task's result")

    world.file("-n", "x")
    equal(run("--each", "[-]n", "--", "wc", "-c", "{}").out, "1 ./-n\n", "what is done with a file that looks like an option")
    late = run("--each", "1-1", "--timeout", "1s", "--retries", "0", "--", "sleep", "3{}", status=7)
    expect("longer than --timeout" in late.err, late.err)
    for each, words, why in (("1-2", "hash {}", "take only files"), ("5", "hash a {}", "invalid arguments"), ("5", "evaluate nobody {}", "'nobody'")):
        expect(why in run("--each", each, "--", "mycel", *words.split(), status=None).err, f"{words}: {why}")
    for words, why in ((("--each", "*.none"), "no file matches"), (("--each", "../x"), "no file matches"),
                       ((), "missing --each"), (("--each", "9-1"), "ascending")):
        expect(why in run(*words, "--", "cat", "{}", status=2).err, why)
    expect("{}" in run("--each", "1-2", "--", "true", status=2).err, "a command without {}")
    expect("take no resource requirements" in run("--each", "1-2", "--cpus", "1", "--", "mycel", "nothing", "{}", status=2).err, "needs of mycel's own code")
    alone = run("--each", "1-2", "--cpus", "1", "--memory", "64M", "-o", "other", "--", "sh", "-c", "echo {} $(nproc)")
    equal(sorted(alone.out.split("\n")), ["", "1 1", "2 1"], "parts with a processor each")
    large = world.start("--home", first.home, "task", "run", "--each", "1-1", "--gpu", "--", "true", "{}")
    told = []

    def lacks_gpus():
        told.append(next_line(large.stderr))
        return "lends no GPU" in " ".join("".join(told).split())

    until(lacks_gpus, lambda: f"it is told who lends no GPU: {told}", every=0)
    large.send_signal(signal.SIGINT)
    large.wait(timeout=GUARD)
    told = []

    def lacks():
        """It may have waited for something else before."""
        told.append(next_line(waits.stderr))
        expect(told[-1], f"who lacks the program isn't told: {told}")
        return "no peer that accepts tasks has 'no-such-program': p2" in " ".join("".join(told).split())

    until(lacks, lambda: f"it is told who lacks the program: {told}", every=0)
    waits.send_signal(signal.SIGINT)
    waits.wait(timeout=GUARD)
    waiting = next(t for t in first.json("task", "ls")["tasks"] if t["state"] == "running")
    is_seen(rest[0], waiting["id"])
    refused = rest[0].run("task", "cancel", waiting["id"][:8], status=4).err
    expect("the task is p1's" in " ".join(refused.split()), f"whose task it is: {refused}")
    first.run("task", "cancel", waiting["id"][:8])


@case
def task_needs_a_lender(world):
    """Nobody runs others' programs unless he says so; who waits is told."""
    first = world.founder()
    waits = subprocess.Popen([world.binary, "--home", first.home, "task", "run", "--each", "1-1", "--", "touch", "{}"],
                             env=world.env, cwd=world.folder, stderr=subprocess.PIPE, text=True)
    world.processes.append(waits)
    lines = [next_line(waits.stderr), next_line(waits.stderr)]
    expect("no peer accepts tasks" in "".join(lines), str(lines))
    equal(os.path.exists(world.path("1")), False, "it ran")


@case
def peers_of_a_host_lend_different_processors(world):
    """Each runs its parts on its own share of the machine."""
    if len(os.sched_getaffinity(0)) < 2:
        raise Skipped("ONE PROCESSOR HERE: the division of a host was NOT tested")
    first, (second,) = lenders(world, 2)

    def processors():
        return first.run("task", "run", "--each", "1-1", "--", "grep", "-e", "{}x", "-e", "Cpus_allowed_list", "/proc/self/status").out.split()[-1]

    def differ():
        of_second = processors()
        second.run("lend", "none")
        first.run("lend", "tasks")
        of_first = processors()
        first.run("lend", "none")
        second.run("lend", "tasks")
        return of_first.isdigit() and of_second.isdigit() and of_first != of_second
    until(differ, "the two run parts on one processor each, and not on the same")
