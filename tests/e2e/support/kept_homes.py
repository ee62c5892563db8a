"""The homes of tests/fixtures/homes, two of each release: what was trained in them, how they are opened, and what a program finds in them.

Two peers of one mesh, killed while a run went on. They listen on loopback addresses of their own, since each knows the
other by its address, and one key must never run twice: a lock keeps copies apart.
"""
import fcntl
import glob
import hashlib
import json
import os
import pathlib
import re
import signal
import struct
import tarfile
import tempfile

from harness import ROOT, Peer, World, expect, hashes, sentences, until, wait_for_round
from released import FIRST

FOLDER = os.path.join(ROOT, "tests", "fixtures", "homes")
NAMES = {"p1": "127.77.1.1:17061", "p2": "127.77.1.2:17061"}
ALONE = os.path.join(tempfile.gettempdir(), "mycel-kept-homes.lock")
TEXT = sentences(8000)
MODEL = "layers = 1\nwidth = 4\nheads = 1\ninner = 4\ncontext = 16\nbatch = 2\ntied = yes\n"
STEPS = 1000  # a round takes long enough to be stopped in
# Name -> seed, rounds. `done` came to its end, `paused` was paused, `stopped` was running when the peers were killed.
RUNS = {"done": (1, 2), "paused": (2, 5), "stopped": (3, 6)}
JOB_FIELDS = ("id", "title", "command", "state", "status", "cause", "created", "started", "ended", "restarts", "gpus")


def has_jobs(version: str) -> bool:
    """Jobs leave records from 1.7 on."""
    return tuple(map(int, version.split("."))) >= (1, 7)


def expected(version: str) -> dict:
    """What that release's own program found in its homes."""
    with open(os.path.join(FOLDER, version, "expected.json")) as file:
        return json.load(file)


def alone(world: World) -> None:
    """Waits until no other test runs these homes; holds them until the world ends."""
    lock = open(ALONE, "a")

    def free() -> bool:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        except OSError:
            return False

    until(free, "other tests are done with the same homes", guard=1800)
    world.locks.append(lock)


def train(world: World, peer: Peer, name: str) -> str:
    """Starts a run of RUNS; its id."""
    seed, rounds = RUNS[name]
    return peer.json("train", "--data", world.file("text.txt", TEXT), "--model", world.file("kept.model", MODEL), "--rounds",
                     str(rounds), "--inner-steps", str(STEPS), "--seed", str(seed), "--detach",
                     "--deadline", "0s")["run"]  # nobody is too late


def kill_at_once(peers: list[Peer]) -> None:
    """As in a power cut: none sees another's end."""
    pids = [peer.pid() for peer in peers]
    for number in (signal.SIGSTOP, signal.SIGKILL):
        for pid in pids:
            os.kill(pid, number)
    until(lambda: not any(peer.pid() for peer in peers), "the peers have ended")


def pack(world: World, names: list[str], archive: pathlib.Path) -> None:
    """Packs these files and folders of the world, without their owner and what a home tells of its machine."""
    def keep(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = "root"
        return None if entry.name.partition("/")[2] in ("log", "lock", "rates") else entry

    with tarfile.open(archive, "w:xz", preset=9) as tar:
        for name in names:
            tar.add(world.path(name), name, filter=keep)


def journal_record(kind: int, payload: bytes) -> bytes:
    """As node/home/journal.h describes it."""
    checksum = hashlib.blake2b(struct.pack("<I", kind) + payload, digest_size=32).digest()[:8]
    return struct.pack("<II", len(payload), kind) + checksum + payload


def expect_whole_journals(peer: Peer) -> None:
    """A starting peer takes a damaged record for a crash's torn end, and silently drops it with all that follows."""
    for journal in pathlib.Path(peer.home).glob("runs/*/journal"):
        rest = journal.read_bytes()
        while rest:
            size, kind = struct.unpack_from("<II", rest)
            record = journal_record(kind, rest[16:16 + size])
            expect(rest.startswith(record), f"{journal} has a damaged record")
            rest = rest[len(record):]


def expect_readable(*peers: Peer) -> None:
    """A peer starts in spite of a file that it can't read, and only logs that."""
    for peer in peers:
        problems = re.findall(r"problem\.(?:journal|members|tombstones|heirs) .*", peer.log())
        expect(not problems, f"{os.path.basename(peer.home)} can't read its home: {problems}")


def unpacked(world: World, version: str) -> None:
    with tarfile.open(os.path.join(FOLDER, version, "homes.tar.xz")) as tar:
        tar.extractall(world.folder)
    for name in NAMES:
        os.chmod(world.path(name), 0o700)  # newer Pythons drop a folder's mode
    for record in glob.glob(world.path("*/job-logs/*")):
        os.utime(record)  # A peer deletes those that are older than 30 days.


def start(peers: list[Peer], *flags: str) -> list[Peer]:
    for peer in peers:
        expect_whole_journals(peer)
        peer.up("--cpus", "1", *flags)
    expect_readable(*peers)
    for peer in peers:
        until(lambda p=peer: list(p.states().values()) == ["alive"] * len(peers), "the peers find each other")
    return peers


def opened(world: World, version: str) -> list[Peer]:
    """A copy of the homes, both running."""
    alone(world)
    unpacked(world, version)
    return start([world.peer(name) for name in NAMES])


def run_of(peer: Peer, run: str) -> dict:
    """What is the same for ever of a run that came to its end."""
    shown = peer.show(run)
    rounds = shown["round"]
    return {"id": run, "state": shown["state"], "val_loss": shown["val_loss"], "params_hashes": hashes(peer, run, range(1, rounds + 1))}


def ended_jobs(peer: Peer) -> dict:
    """Each job's row, output, and exit status of `job wait`, by its name."""
    jobs = {}
    for row in peer.json("job", "ls")["jobs"]:
        jobs[row["title"]] = {field: row[field] for field in JOB_FIELDS} | {
            "hosts": [host["peer"] for host in row["hosts"]], "output": peer.run("job", "logs", row["id"]).out,
            "wait": peer.run("job", "wait", row["id"], status=None).status}
    return jobs


def story(peers: list[Peer], ids: dict[str, str], version: str) -> dict:
    """What a program finds in the homes and makes of them: all of it has to be the same in every version."""
    first, second = peers
    status = first.json("status", status=None)
    told = {"mesh": status["mesh"], "peers": {p["name"]: [p["id"], p["role"]] for p in second.json("peers")["peers"]}}
    listed = {r["id"]: r for r in second.json("runs")["runs"]}
    told["listed"] = {name: [listed[ids[name]][key] for key in ("state", "round", "val_loss")] for name in ("done", "paused")}
    expect(set(listed) == set(ids.values()), f"the runs are {list(listed)}")
    told["text"] = first.run("generate", "--run", ids["done"], "--prompt", "Ka", "--max-tokens", "60", "--seed", "3").out
    told["verified"] = first.json("runs", "verify", ids["done"])["equal"]
    if version != FIRST:  # which had neither a store for people's files nor a council
        second.run("store", "get", "letters", "-o", second.world.path("letters"))
        with open(second.world.path("letters")) as file:
            expect(file.read() == TEXT, "the stored file is another")
        told["council"] = [[p["act"], p["outcome"]] for p in second.json("council", "ls")["proposals"]]
    if has_jobs(version):
        told["jobs"] = ended_jobs(first)
    wait_for_round(peers, ids["stopped"], RUNS["stopped"][1])
    second.run("runs", "resume", ids["paused"])
    wait_for_round(peers, ids["paused"], RUNS["paused"][1])
    for name, run in ids.items():
        told[name] = run_of(first, run)
        expect(run_of(second, run) == told[name], f"the peers tell the run {name} differently")
    expect_readable(*peers)
    return told
