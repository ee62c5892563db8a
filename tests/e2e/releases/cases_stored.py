"""Work and files that released programs left (tests/fixtures/stored): all opens whole, and unfinished work goes on."""
import json
import os
import pathlib
import struct
import subprocess

from harness import (GUARD, ROOT, Failed, Peer, Skipped, World, await_lending, case, equal, expect, free_port, hashes,
                     until)
from support import pytorch, stored_data
from support.kept_homes import NAMES, expect_readable, expect_whole_journals, journal_record, start
from support.reach_world import give
from support.records import verify
from support.releases import case_for, named
from support.stored_data import (KERNEL_THREADS, PARTS, PUBLIC_ROUNDS, STEWARDS, SWEEP, SWEEP_FOLDER, TEXTS,
                                 TOGETHER_ROWS, VERSIONS, unpack)
from support.tasks import came

COVERS = ("runs", "node", "mesh/identity", "mesh/store", "hip/user/formats", "hip/user/cpu", "tools",
          "python/mycel/_scripts", "python/mycel/torch", "python/mycel/_ranks", "llm/node/public",
          "tests/fixtures/stored")
MAIN_CASES = ()
GATE_CASES = (*(name for kind, versions in VERSIONS.items() for name in named(f"stored_{kind}", versions)),
              "a_spoiled_journal_fails_these_cases")


def start_without_lending(world: World) -> list[Peer]:
    """No part can run, so each result that the peers have is a stored one."""
    return start([world.peer(name) for name in NAMES], "--lend", "models")


def start_alone(peer: Peer, *flags: str) -> Peer:
    """It doesn't wait for the other members."""
    expect_whole_journals(peer)
    peer.up("--cpus", "1", *flags)
    return peer


def count_done(peer: Peer, task: str) -> int:
    return peer.json("task", "show", task)["task"]["counted"]


def lend(peer: Peer) -> None:
    peer.run("lend", "tasks")
    await_lending(peer)


def run_command(world: World, *words: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(words, env=world.env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=GUARD, check=False)
    equal(done.returncode, 0, f"the exit status after {done.stderr[-2000:]}")
    return done


@case_for(VERSIONS["tasks"])
def stored_tasks(world: World, version: str) -> None:
    """Unfetched files and a total come back. Two unfinished tasks end, by their release's rules for placeholders."""
    facts = unpack(world, "tasks", version)
    ids = facts["ids"]
    first, second = start_without_lending(world)
    equal(sorted(first.run("task", "get", ids["files"]).out.splitlines(True)), sorted(TEXTS.values()), "the output")
    files = {f"{name}.up": text.upper() for name, text in TEXTS.items()}
    equal(came(world, files), files, "the parts' files")
    equal(json.loads(first.run("task", "get", ids["total"]).out), sum(k * k for k in range(1, 11)), "the total")
    until(lambda: count_done(first, ids["begun"]) >= facts["done"], "the parts that were done still are")
    expect(count_done(first, ids["begun"]) < PARTS, "the task was finished")

    lend(second)
    numbers = range(1, PARTS + 1)
    for name, lines in (("begun", [f"{k}" for k in numbers]),
                        ("later", [f"{k} {'{#}' if version == '1.1' else k}" for k in numbers])):
        equal(sorted(first.run("task", "get", ids[name]).out.splitlines()), sorted(lines), f"the lines of '{name}'")
    expect_readable(first, second)


@case_for(VERSIONS["queue"])
def stored_queue(world: World, version: str) -> None:
    """Its finished jobs have their results. The others run with their variables, or are cancelled, beside a new one."""
    facts = unpack(world, "queue", version)
    *jobs, cancelled = facts["ids"]
    first, second = start_without_lending(world)
    for k in facts["done"]:
        equal(first.run("task", "get", jobs[k]).out, f"job {k}\n", "a finished job's line")
    first.run("task", "cancel", cancelled)
    equal(first.json("task", "show", facts["after"])["task"]["state"], "paused", "the job that follows another")

    lend(second)
    for k in sorted(set(range(len(jobs))) - set(facts["done"])):
        equal(first.run("task", "get", jobs[k]).out, f"job {k}\n", "a waiting job's line")
    equal(first.run("task", "get", facts["after"]).out, "last\n", "the line of the job that follows another")
    equal(count_done(first, cancelled), 0, "the results of the cancelled job")
    equal(first.run("task", "run", "--", "printenv", "MYCEL_WORKER").out, "p2\n", "a new job")
    expect_readable(first, second)


def open_together(world: World, version: str, *flags: str) -> tuple[Peer, dict]:
    if not os.path.exists(f"{pytorch.FOLDER}/ready"):
        raise Skipped("NO PyTorch HERE: ./run-tests --gate fetches it from PyPI")
    facts = unpack(world, "together", version)
    peer, = start([world.peer("p1")], *flags)
    equal(peer.show(facts["run"], facts["round"])["params_hash"], facts["params_hash"], "the last stored round")
    return peer, facts


def expect_fit(script: subprocess.CompletedProcess[str]) -> None:
    """At the stored step, the weights are still more than 0.1 away from those of the data."""
    weights = json.loads(script.stdout)
    expect(abs(weights[0] - 2) < 0.1 and abs(weights[1] + 3) < 0.1, f"the weights are {weights}, not 2 and -3")


@case_for(VERSIONS["together"])
def stored_together(world: World, version: str) -> None:
    """The same script goes on from the stored step and weights, and trains exactly the rows that are left."""
    peer, facts = open_together(world, version)
    script = run_command(world, *stored_data.together_command(world, ROOT))
    steps = stored_data.read_steps(world)
    equal((steps[0]["step"], steps[0]["weights"]), (facts["step"], facts["weights"]), "the first step and its weights")
    rows = facts["rows"] + [row for note in steps for row in note["rows"]]
    equal(sorted(rows), list(range(TOGETHER_ROWS)), "the rows of both scripts")
    expect_fit(script)
    expect("goes on with" not in script.stderr, f"the script seems changed: {script.stderr}")
    equal("rules of mycel 1.5" in script.stderr, version == "1.5", f"the warning of old rules in {script.stderr}")
    equal(peer.show(facts["run"])["state"], "done", "the run's state")
    expect_readable(peer)


@case_for(VERSIONS["together"])
def stored_scripts_go_on_by_themselves(world: World, version: str) -> None:
    """A lender starts the run's stored script, with the release's Python package. Today's script fetches the result."""
    peer, facts = open_together(world, version, "--lend", "tasks", "--rest", "never", "--lend-python", pytorch.FOLDER)
    until(lambda: peer.closed(facts["run"])["state"] == "done", lambda: peer.run("runs", "show", facts["run"]).out)
    expect_fit(run_command(world, *stored_data.together_command(world, ROOT)))


@case_for(VERSIONS["sweep"])
def stored_sweep(world: World, version: str) -> None:
    """Its record stays. --resume runs the two jobs that are left, with the code that was submitted."""
    sweep = unpack(world, "sweep", version)["id"]
    with stored_data.sweep_project(world) as job_run:
        peer, = start([world.peer("p1")])
        row, = peer.json("job", "ls", sweep)["jobs"]
        equal([job["state"] for job in row["jobs"]], ["done", "done", "lost", "lost"], "the jobs' states")
        expect("b by the submitted code" in peer.run("job", "logs", f"{sweep}.2").out, "a job has lost its output")

        (SWEEP_FOLDER / "train.sh").write_text('echo "$1 by later code" >>results\n')
        run_command(world, *job_run, "--resume", *SWEEP)
        equal(peer.json("job", "wait", sweep)["sweep"]["done"], 4, "the jobs that are done")
        equal((SWEEP_FOLDER / "results").read_text().splitlines(), [f"{name} by the submitted code" for name in "abcd"],
              "the results")


@case_for(VERSIONS["spool"])
def stored_spool(world: World, version: str) -> None:
    """Two ended jobs' results come home without a second run. A killed job restarts, and its successor runs."""
    stored_data.move_to_spool_folder(world, ROOT)
    ids = unpack(world, "spool", version)["ids"]
    give(world.folder)
    project = pathlib.Path(world.path("project"))
    expect(not (project / "result").exists(), "the results were collected")
    host = start_alone(world.peer("p2"), "--lend", "tasks", "--rest", "never", "--lend-share", "100")
    starter = start_alone(world.peer("p1"))

    for name, status in ("ends", 0), ("fails", 3), ("runs", 0), ("waits", 0):
        starter.run("job", "wait", ids[name], status=status)
    files = {"data": "spores\n", "result": "SPORES\n", "notes": "new\n", "half": "partial\n", "copy": "SPORES\n",
             "summary": "SPORES\nnew\n", "began": "", "go": "", "again": "",
             "starts": "ends\nfails\nruns\nruns\nwaits\n"}
    equal({path.name: path.is_file() and path.read_text() for path in project.iterdir()}, files, "the project's files")
    expect("wrote\n" in starter.run("job", "logs", ids["ends"]).out, "a job has lost its output")
    expect_readable(starter, host)


@case_for(VERSIONS["public_run"])
def stored_public_run(world: World, version: str) -> None:
    """The stewards keep their rounds and the guest's credit, and finish the run. One record has both releases' work."""
    facts = unpack(world, "public_run", version)
    run, stored_rounds = facts["run"], len(facts["params_hashes"])
    *stewards, guest = peers = [world.peer(name) for name in (*STEWARDS, "guest")]
    first = stewards[0]
    start_alone(first)  # One steward closes no round.
    equal(hashes(first, run, range(1, stored_rounds + 1)), facts["params_hashes"], "the stored rounds")
    expect(first.round(run) < PUBLIC_ROUNDS, "the run was finished")

    start_alone(guest, "--rest", "never")
    for peer in stewards[1:]:
        start_alone(peer)
    for peer in stewards:
        until(lambda p=peer: p.closed(run).get("state") == "done", lambda p=peer: p.run("runs", "show", run).out)
    equal(len({tuple(hashes(peer, run, range(1, PUBLIC_ROUNDS + 1))) for peer in stewards}), 1, "the stewards' models")
    row, = first.json("credits")["public_runs"][0]["guests"]
    expect(row["name"] == "guest" and row["credit"] >= facts["credit"], f"the guest has lost credit: {row}")
    until(lambda: guest.json("status")["public_links"]["stewards_linked"], "the guest links to a steward")

    until(lambda: first.closed(run)["public"]["archived_round"] == PUBLIC_ROUNDS, "the record is whole")
    first.run("record", "export", run, "-o", "record")
    equal(verify(world, "record", "--json").good().json["round"], PUBLIC_ROUNDS, "the record's last round")
    for number in stored_rounds, PUBLIC_ROUNDS:
        expect(first.json("runs", "verify", run, "--round", str(number), "--unit", "0")["equal"], f"round {number}")
    expect_readable(*peers)


@case_for(VERSIONS["run_record"])
def stored_run_record(world: World, version: str) -> None:
    """It verifies to the release's log, and a trainer's work gives the same bits again."""
    facts = unpack(world, "run_record", version)
    told = verify(world, "record", "2/1", "--replay", "--json").good().json
    equal({key: told[key] for key in facts}, facts, "the run, its last round and its log")
    equal(told["replay"]["equal"], True, "the replay")


@case_for(VERSIONS["kernel_records"])
def stored_kernel_records(world: World, version: str) -> None:
    """Records with each form of a launch and of a bundle verify, and their replays give the right sums."""
    facts = unpack(world, "kernel_records", version)
    threads = range(KERNEL_THREADS)
    for name, total in (("plain", sum(3 * i for i in threads)), ("structs", sum(i * i for i in threads))):
        told = verify(world, name, "--json").good().json
        equal({key: told[key] for key in facts[name]}, facts[name], f"the task, hash and log of {name}")
        said = verify(world, name, "--replay").good().out
        expect(f"sum = {total}\n" in said and f"hash {facts[name]['hash']}\n" in said, said)


@case_for(VERSIONS["admission"])
def stored_admission(world: World, version: str) -> None:
    """A mycel.conf has the same effect. An invitation and a cluster's file admit new members."""
    facts = unpack(world, "admission", version)
    first, guest, desk, host = map(world.peer, ("p1", "guest", "desk", "host"))
    equal({row["key"]: row["value"] for row in first.json("conf")["conf"] if row["from"] == "home"}, facts["conf"],
          "the values of mycel.conf")
    first.up()
    equal((first.json("status")["site"], first.json("hw")["peer"]["limits"]["share_percent"]), ("cellar", 50),
          "the peer's site and share")

    guest.run("join", "-", "--name", "guest", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1",
              stdin=pathlib.Path(world.path("token")).read_text())
    equal([guest.json("status")[key] for key in ("mesh", "role")], [facts["mesh"], "sponsor"], "the guest")
    until(lambda: first.states().get("guest") == "alive", "the guest is a member")

    desk.up()
    host.up("--cluster", "lab.cluster", "--name", "host", "--listen", f"127.0.0.1:{free_port()}")
    equal([host.json("status")[key] for key in ("mesh", "site")], [facts["cluster"], "attic"], "the new host")
    until(lambda: desk.states().get("host") == "alive", "the host is a member")
    expect_readable(first, desk)


@case
def a_spoiled_journal_fails_these_cases(world: World) -> None:
    """One journal gets a flipped bit, and then a record that is cut short. The other peer's copy could hide both."""
    task = unpack(world, "tasks", "1.8")["ids"]["begun"]
    journal = pathlib.Path(world.path("p2", "runs", task, "journal"))
    whole = journal.read_bytes()
    size, kind = struct.unpack_from("<II", whole)
    flipped = whole[:20] + bytes([whole[20] ^ 1]) + whole[21:]
    short = journal_record(kind, whole[16:16 + size // 2]) + whole[16 + size:]
    for spoiled, failure in ((flipped, "has a damaged record"), (short, "p2 can't read its home: ['problem.journal")):
        journal.write_bytes(spoiled)
        try:
            start([world.peer("p2")])
        except Failed as why:
            expect(failure in str(why), str(why))
        else:
            raise Failed("the home seems whole")
