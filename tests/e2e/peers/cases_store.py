"""The store: objects that the mesh keeps, whatever happens to single disks and processes."""
import contextlib
import glob
import hashlib
import json
import os
import pty
import random
import re
import select
import shutil
import signal
import stat
import subprocess
import unicodedata

from harness import (GUARD, Failed, Skipped, case, dying_disk, equal, expect, free_port, next_line, sentences, size_of,
                     tiny_run, until)
from support.store import chunk_files, noise, objects, stored

COVERS = ("mesh/store",)
FULL = bool(os.environ.get("MYCEL_FULL"))
KILLS = 200 if FULL else 6


def same_files(a, b):
    """Whether two folders hold the same files, with the same bytes."""
    found = [{os.path.relpath(os.path.join(folder, f), top) for folder, _, files in os.walk(top) for f in files} for top in (a, b)]
    return found[0] == found[1] and all(
        open(os.path.join(a, f), "rb").read() == open(os.path.join(b, f), "rb").read() for f in found[0])


@case
def store_keeps_what_it_is_given(world):
    """Files and folders are kept by two peers, read by all, copied again when a disk is lost (in full), and gone once let go."""
    first = world.founder()
    peers = {"p1": first} | {name: world.member(name, first) for name in ("p2", "p3", "p4")}
    world.file("letters.txt", noise(9_000_000))
    os.makedirs(world.path("folder/inner/empty"))
    for name, size in (("inner/ä b", 70_000), ("top", 0), ("run.sh", 20)):
        world.file(f"folder/{name}", noise(size, 2))
    os.chmod(world.path("folder/run.sh"), 0o755)
    with open(os.fsencode(world.path("folder")) + b"/any \xff\n\x1b bytes", "w") as odd:
        odd.write("odd")
    os.mkfifo(world.path("folder/pipe"))
    put = stored(first, world.path("letters.txt"), "--name", "letters")
    equal((put["copies"], put["kept"], put["here"]), (2, True, True), "what put promises")
    folder = peers["p2"].run("store", "put", world.path("folder"), status=(0, 7))
    expect("Left out: 1" in folder.err, f"a pipe in the folder: {folder.err}")
    stored(peers["p2"], world.path("folder"))
    os.remove(world.path("folder/pipe"))
    for name, peer in peers.items():
        until(lambda: len(objects(peer)) == 2, f"{name} sees both objects")
        peer.run("store", "get", "letters", "-o", world.path(f"{name}.txt"))
        peer.run("store", "get", "folder", "-o", world.path(f"{name}-folder"))
        expect(open(world.path(f"{name}.txt"), "rb").read() == noise(9_000_000), f"{name} reads other bytes")
        expect(same_files(world.path("folder"), world.path(f"{name}-folder")), f"{name} reads another folder")
        expect(os.stat(world.path(f"{name}-folder/run.sh")).st_mode & stat.S_IXUSR, "a program comes out as a file")
        expect(os.path.isdir(world.path(f"{name}-folder/inner/empty")), "an empty folder is lost")
    # Killed while it writes the folder's files (none may be that large), get leaves no half of one under its name.
    cut = ["bash", "-c", 'ulimit -f 1; exec "$@"', "bash", world.binary, "--home", first.home, "store", "get", "folder", "-o", world.path("cut")]
    expect(subprocess.run(cut, env=world.env, capture_output=True, check=False).returncode, "files as large as they like")
    first.run("store", "get", "folder", "-o", world.path("cut"))
    expect(same_files(world.path("folder"), world.path("cut")), "half a folder")
    rest = list(peers.values())
    if FULL:  # 15 s are waited for a peer that is gone; mycel sim store and tests/unit/mesh/store/keep.c know more of it
        holder = next(name for name in put["on"] if name != "p1")
        rest.remove(peers[holder])
        peers[holder].kill()
        shutil.rmtree(peers[holder].home)

        def whole():
            return all(o["copies"] >= 2 and o["kept"] and holder not in o["on"] for o in objects(first).values())
        until(whole, lambda: f"two copies of all again: {objects(first)}")
    refused = rest[1].run("store", "rm", "letters", status=4)
    expect("only the members that named" in refused.err, refused.err)
    first.run("store", "rm", "letters")
    until(lambda: all(put["object"] not in objects(p) for p in rest), "the object is forgotten")
    until(lambda: all(sum(map(size_of, chunk_files(p))) < 9_000_000 for p in rest), "its bytes leave the disks")


@case
def store_keeps_each_file(world):
    """Many files at once, each an object of its own; what can't be stored is named; `ls` on a terminal shows a screen of them."""
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: list(first.states().values()) == ["alive"] * 2, "the two see each other")
    os.mkdir(world.path("many"))
    files = {f"file {n}": noise(10 + 7 * n, n) for n in range(3000)} | {"large": noise(5_000_000), "empty": b""}
    for name, data in files.items():
        world.file(f"many/{name}", data)
    put = until(lambda: next((r for r in [first.run("store", "put", world.path("many"), "--each", "--json", status=(0, 7))] if r.status == 0), None),
                "all are kept").json
    equal((put["files"], put["kept_files"], put["bytes"]), (len(files), len(files), sum(map(len, files.values()))), "what is kept")
    there = {n["name"]: o for o in objects(second).values() for n in o["names"]}
    equal((there.keys(), {o["kept"] for o in there.values()}), (files.keys(), {True}), "objects that the other peer knows")
    # The same command again, as after Ctrl-C, goes on with what is new: a file more, and one that has changed.
    files["a new one"] = noise(50, 1)
    world.file("many/a new one", files["a new one"])
    world.file("many/large", noise(5_000_000, 4))
    again = first.run("store", "put", world.path("many"), "--each", "--json", status=7).json
    equal((again["before"], again["stored"], again["refused"]), (len(files) - 2, len(files) - 1, 1), "files there before, and now")
    first.kill()
    for name in ("file 0", "file 2999", "large", "empty"):
        second.run("store", "get", name, "-o", world.path("out"))
        expect(open(world.path("out"), "rb").read() == files[name], f"{name} comes back with other bytes")
        os.remove(world.path("out"))
    first.up("--cpus", "1")
    os.mkdir(world.path("odd"))
    world.file("odd/file 1", b"another one")
    world.file("odd/-" + "x" * 65, b"x")
    world.file("odd/good", b"good")
    os.mkfifo(world.path("odd/pipe"))
    with open(os.fsencode(world.path("odd")) + b"/\xff\x1b", "w"):
        pass
    odd = first.run("store", "put", world.path("odd"), "--each", status=7)
    for text in ("Left out: 1", "'file 1' isn't stored: another object already has this name", "invalid object name"):
        expect(text in odd.err, f"no {text}: {odd.err}")
    expect(odd.out.startswith("1 file "), odd.out)
    ours, theirs = pty.openpty()
    subprocess.run([world.binary, "--home", first.home, "store", "ls"], env=world.env, stdout=theirs, stderr=theirs, check=True)
    os.close(theirs)
    shown = b""
    with open(ours, "rb", buffering=0) as terminal, contextlib.suppress(OSError):  # EIO: all is read
        while some := terminal.read(4096):
            shown += some
    expect(shown.count(b"\n") < 20 and b" more of %d objects" % (len(files) + 1) in shown, f"ls on a terminal: {shown}")


@case
def store_mends_what_a_disk_spoils(world):
    """A flipped bit is never handed out, and is found and mended from the others; a cut file and a lost one too."""
    first = world.founder()
    second = world.member("p2", first)
    data = noise(6_000_000)
    world.file("data", data)
    put = stored(first, world.path("data"))
    equal(sorted(put["on"]), ["p1", "p2"], "holders")
    spoilt = max(chunk_files(first), key=size_of)
    os.chmod(spoilt, 0o600)
    with open(spoilt, "r+b") as file:
        file.seek(2_500_000)
        byte = file.read(1)
        file.seek(2_500_000)
        file.write(bytes([byte[0] ^ 1]))
    # Not the same piece on both.
    name = hashlib.blake2b(b"\0" + data[2 << 20:3 << 20], digest_size=32).hexdigest()
    cut, lost = [f for f in chunk_files(second) if os.path.basename(f) != name][:2]
    os.truncate(cut, 100)
    os.remove(lost)
    until(lambda: "store.mended" in first.log() and "store.mended" in second.log(), "both are mended")
    # Whoever reads an object just while it is spoilt mends a part of it, and the rest a second later.
    until(lambda: size_of(cut) > 100 and os.path.exists(lost), "the cut file and the lost one are whole")
    for peer, other in ((first, second), (second, first)):
        other.kill(signal.SIGSTOP)
        peer.run("store", "get", "data", "-o", world.path(f"of-{peer.pid()}"))
        expect(open(world.path(f"of-{peer.pid()}"), "rb").read() == data, "other bytes come out")
        other.kill(signal.SIGCONT)


@case
def store_survives_kills(world):
    """kill -9 at random moments while files are put: what was acknowledged is there, byte for byte."""
    first = world.founder()
    second = world.member("p2", first)
    rng = random.Random(5)
    kept = {}
    for n in range(KILLS):
        size = rng.choice((10, 100_000, 5_000_000))
        world.file(f"f{n}", noise(size, n))
        victim = rng.choice((first, second))
        command = subprocess.Popen([world.binary, "--home", first.home, "store", "put", world.path(f"f{n}"), "--json"],
                                   env=world.env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        try:
            command.wait(rng.random() * 0.4)
        except subprocess.TimeoutExpired:
            pass
        victim.kill()
        victim.up("--cpus", "1")
        out = command.communicate(timeout=GUARD)[0]
        if command.returncode == 0:
            kept[f"f{n}"] = (size, n)
        expect(b'"kept":true' in out or command.returncode, f"exit 0 without a promise: {out}")
    expect(kept, "nothing was acknowledged")
    for name, (size, seed) in kept.items():
        first.run("store", "get", name, "-o", world.path(f"{name}.out"))
        expect(open(world.path(f"{name}.out"), "rb").read() == noise(size, seed), f"{name} comes back with other bytes")


def named(peer, name):
    """The object that somebody calls so; empty for none."""
    return next((o for o in objects(peer).values() if name in [n["name"] for n in o["names"]]), {})


@case
def store_keeps_what_runs_need(world):
    """A run's data is kept by two peers while it goes on, its result afterwards, until the run is removed."""
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: list(first.states().values()) == ["alive"] * 2, "the two see each other")
    before = tiny_run(world, first, 100_000, text=sentences(20_000, seed=2))
    run = tiny_run(world, first, 20, "--name", "verses")  # its turn comes when the other one is over
    until(lambda: sorted(named(first, "verses.data").get("on", [])) == ["p1", "p2"], lambda: f"two keep the data: {objects(first)}")
    first.run("runs", "cancel", before)
    result = until(lambda: (o := named(second, "verses")).get("kept") and o["copies"] == 2 and o,  # 1 is enough while a peer seems lost
                   lambda: f"two keep the result: {objects(second)}")
    equal(result["object"], first.closed(run)["params_hash"], "the result")
    until(lambda: not named(second, "verses.data"), "the data is let go")
    first.run("store", "get", "verses", "-o", world.path("result"))
    equal(os.path.getsize(world.path("result")), result["bytes"], "bytes of the result")
    for peer in (first, second):
        peer.run("runs", "rm", run)
    until(lambda: not named(first, "verses"), "the result is let go")


@case
def store_on_a_full_disk(world):
    """A disk fills up: put and pin say so, what was kept stays, and with space it goes on."""
    first = world.founder()
    os.mkdir(world.path("small"))
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", world.path("small")], capture_output=True)
    if mounted.returncode:
        raise Skipped("mounting a small tmpfs needs root: " + mounted.stderr.decode().strip())
    world.mounts.append(world.path("small"))
    second = world.peer("small/p2")
    second.run("join", "-", "--name", "p2", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1",
               stdin=first.json("invite")["token"])
    kept = {}
    for n in range(9):
        world.file(f"f{n}", noise(4_500_000, n))
        put = until(lambda k=n: next((r for r in [second.run("store", "put", world.path(f"f{k}"), "--json", status=None)] if r.status != 7), None),
                    "it is kept, or there is no space")  # nobody promises it while the other one seems lost
        if put.status:
            expect("space" in put.err, f"why it can't be stored: {put.err}")
            break
        kept[f"f{n}"] = n
    expect(2 <= len(kept) <= 5, f"{len(kept)} files of 4.5 MB fit 24 MB")
    for name, seed in kept.items():
        first.run("store", "get", name, "-o", world.path(f"{name}.out"))
        expect(open(world.path(f"{name}.out"), "rb").read() == noise(4_500_000, seed), f"{name} comes back with other bytes")
    second.run("store", "rm", "f0")
    until(lambda: second.run("store", "put", world.path(f"f{len(kept)}"), status=None).status == 0, "there is space again")
    subprocess.run(["dd", "if=/dev/zero", "of=" + world.path("small/rest"), "bs=4k"], stderr=subprocess.DEVNULL)
    # Records still fit into the last block of the inventory's file.
    refused = until(lambda: next((r for r in [second.run("store", "pin", "f1", status=None)] if r.status), None), "it is full")
    expect("free some space" in refused.err, f"why it can't be pinned: {refused.err}")
    os.unlink(world.path("small/rest"))
    until(lambda: second.run("store", "pin", "f1", status=None).status == 0, "it can be pinned")


@case
def store_outlives_a_disk(world):
    """A peer whose whole disk fails says so and ends; what it kept is copied again by the others (in full)."""
    first = world.founder()
    second = world.member("p2", first)
    put = stored(second, world.file("data", noise(3_000_000)))
    equal(sorted(put["on"]), ["p1", "p2"], "holders")
    third = world.member("p3", first)
    second.run("down")
    peer = subprocess.Popen([world.binary, "--home", second.home, "up", "--cpus", "1"], text=True, stderr=subprocess.PIPE,
                            env={**world.env, **dying_disk(world), "TEST_DISK": second.home})
    world.processes.append(peer)
    until(lambda: second.ask("status"), "it runs again")
    world.file("dead", "")
    second.run("store", "pin", "data", status=None)  # it has something to write
    said = peer.communicate(timeout=GUARD)[1]
    equal(peer.returncode, 1, f"how it ends: {said[-2000:]}")
    expect(f"the disk with the home {second.home} has failed" in said, f"why it ended: {said[-2000:]}")
    until(lambda: first.states()["p2"] not in ("alive", "suspect"), "the others miss it")
    if FULL:  # 15 s are waited for a peer that is gone
        until(lambda: sorted(named(third, "data")["on"]) == ["p1", "p3"], lambda: f"two copies again: {objects(third)}")


@case
def store_refuses_what_it_cannot_keep(world):
    """Bad names, no files, an object that nobody has, no room: each says what is wrong, and loses nothing."""
    first = world.peer("p1")
    first.run("init", "test", "--name", "p1", "--listen", "127.0.0.1:0")
    first.up("--cpus", "1", "--disk", "20MB")
    world.file("small", noise(1000))
    world.file("large", noise(30_000_000))
    for words, status, text in (
            (("put", "/dev/null"), 2, "neither a file nor a folder"),
            (("put", world.path("missing")), 1, "cannot be read"),
            (("put", world.path("small"), "--name", "a/b"), 2, "invalid object name"),
            (("put", world.path("small"), "--name", "x" * 256), 2, "invalid object name"),
            (("put", world.path("small"), "--copies", "9"), 2, "at most 8"),
            (("put", world.path("large")), 1, "exceeds this peer's disk quota"),
            (("get", "nothing"), 1, "object 'nothing' not found"),
            (("get", "ab" * 32, "-o", world.path("out")), 1, "no peer has the object"),
            (("get", "small", "-o", world.path("small")), 4, "already exists"),
            (("rm", "nothing"), 1, "object 'nothing' not found"),
            (("unpin", "ab" * 32), 1, "isn't pinned")):
        refused = first.run("store", *words, status=None)
        equal(refused.status, status, f"store {' '.join(words)[:40]}: {refused.err.strip()}; exit")
        expect(text in refused.err, f"store {' '.join(words)[:40]} says: {refused.err}")
    expect(not os.path.exists(world.path("out.part")), "an empty file is left")
    strange = os.fsdecode(os.fsencode(world.path("strange")) + b"\xff")
    with open(strange, "w") as file:
        file.write("strange")
    expect("name isn't valid text; give --name" in first.run("store", "put", strange, status=2).err, "a name that isn't text")
    world.file("half", noise(14_900_000, 3))
    for _ in range(2):  # again, as after Ctrl-C, it takes no more of the disk
        first.run("store", "put", world.path("half"))
    os.mkdir(world.path("each"))
    for n in range(10):
        world.file(f"each/part {n}", noise(1_000_000, 10 + n))
    world.file("each/half", noise(1_000_000, 10))  # what "part 0" is, under a name that is taken
    some = first.run("store", "put", world.path("each"), "--each", "--json", status=7).json
    equal((some["stored"], some["kept_files"], some["refused"]), (5, 5, 6), "what still fits 20 MB")
    first.run("store", "get", "part 0", "-o", world.path("part"))
    expect(open(world.path("part"), "rb").read() == noise(1_000_000, 10), "part 0 comes back with other bytes")
    for name in ("half", *(f"part {n}" for n in range(5))):
        first.run("store", "rm", name)
    until(lambda: not objects(first), lambda: f"they are gone: {objects(first)}")
    first.run("store", "put", strange, "--name", "plain")
    first.run("store", "put", world.path("small"))
    world.file("other", noise(1000, 2))
    expect("another object already has the name" in first.run("store", "put", world.path("other"), "--name", "small", status=4).err, "a name twice")
    equal(sorted(n["name"] for o in objects(first).values() for n in o["names"]), ["plain", "small"], "objects")


@case
def store_stays_within_its_disk(world):
    """What a peer has itself counts before others' copies come: these find no more room than is left."""
    first = world.founder("p1")
    second = world.member("p2", first, "--disk", "20MB")
    stored(second, world.file("own", noise(14_000_000)))
    put = first.run("store", "put", world.file("large", noise(9_000_000, 2)), status=7)
    expect("No other peer has enough space" in put.err, f"why it isn't kept: {put.err}")
    stored(first, world.file("small", noise(4_000_000, 3)))


READ_OF_IT = 8_000_000, 20_000_000  # bytes, of more, when a file is caught in the middle: it counts by some million


def half_read(peer):
    """Whether a part of something lies there that is being put; of a folder its first file."""
    return any(READ_OF_IT[0] < size_of(draft) < READ_OF_IT[1] for draft in glob.glob(os.path.join(peer.home, "store", "tmp", "*")))


def stopped(pid):
    """Whether all of its threads are."""
    return all(open(task).read().rsplit(")", 1)[1].split()[0] == "T" for task in glob.glob(f"/proc/{pid}/task/*/stat"))


@case
def store_takes_no_half_changed_file(world):
    """A file that changes while it is read isn't stored, alone or in a folder; once it rests it is."""
    first = world.founder()
    os.mkdir(world.path("folder"))
    for name in ("folder/a", "folder/b"):
        world.file(name, noise(24_000_000))
    if subprocess.run(["cp", "--reflink=always", world.path("folder/a"), world.path("shared")], capture_output=True, check=False).returncode == 0:
        raise Skipped("this disk shares blocks between files: what is stored is read at one moment")

    def refused(path):
        """What the command says when the file changes; None where the peer had read it before it could be stopped."""
        put = world.start("--home", first.home, "store", "put", world.path(path))
        until(lambda: half_read(first) or put.poll() is not None, "it is being read", every=0)
        pid = first.kill(signal.SIGSTOP)
        try:
            until(lambda: stopped(pid), "the peer stops", every=0)
            amid = half_read(first)
            if amid:
                with open(world.path("folder/b"), "r+b") as file:
                    file.write(b"x")
        finally:
            os.kill(pid, signal.SIGCONT)
        said = put.communicate(timeout=GUARD)[1]
        if amid:
            return put.returncode, said
        first.run("store", "rm", os.path.basename(path), status=None)
        return None

    for path in ("folder/b", "folder"):
        status, said = until(lambda p=path: refused(p), f"{path} is caught while it is read")
        expect(status and "changed while it was read" in said, f"{path}: exit {status}, {said}")
        equal(objects(first), {}, f"objects after {path}")
    until(lambda: not chunk_files(first), lambda: f"nothing is left of them: {chunk_files(first)}")
    first.run("store", "put", world.path("folder"))
    first.run("store", "get", "folder", "-o", world.path("out"))
    expect(same_files(world.path("folder"), world.path("out")), "another folder comes back")


@case
def store_put_reads_on_after_ctrl_c(world):
    """Ctrl-C ends the command alone: the peer reads on, a folder too, and whoever gives the same file follows it."""
    first = world.founder()
    os.mkdir(world.path("folder"))
    for name in ("folder/a", "file"):
        world.file(name, noise(48_000_000))

    def caught(name):
        """Whether it was half read at Ctrl-C, which a terminal gives to all of the command's processes."""
        put = subprocess.Popen([world.binary, "--home", first.home, "store", "put", world.path(name), "--copies", "1"], env=world.env,
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
        until(lambda: half_read(first) or put.poll() is not None, "it is being read", every=0)
        pid = first.kill(signal.SIGSTOP)
        until(lambda: stopped(pid), "the peer stops", every=0)
        amid = half_read(first) and put.poll() is None
        if amid:
            os.killpg(put.pid, signal.SIGINT)
            equal(put.wait(GUARD), 130, "put after Ctrl-C")
        if amid and name == "file":
            with open(world.path(name), "rb") as file:
                answers = first.request("store_put", file=file.fileno(), name=name, copies=1)
            os.kill(pid, signal.SIGCONT)
            with answers:
                said = json.loads(answers.readline())
            expect(said.get("progress", {}).get("done") != 0, f"it is read from its beginning: {said}")
        os.kill(pid, signal.SIGCONT)
        until(lambda: named(first, name).get("kept"), f"{name} is kept")
        first.run("store", "rm", name)
        return amid

    for name in ("file", "folder"):
        until(lambda n=name: caught(n), f"{name} is caught while it is read")


def blocks(path):
    """What the file has on the disk; 0 for none."""
    try:
        return os.stat(path).st_blocks
    except FileNotFoundError:
        return 0


@case
def store_put_shows_how_copies_come(world):
    """On a terminal: how much others have been given, how fast, how long the rest takes."""
    first = world.founder()
    second = world.member("p2", first)
    line = rb"copying to others: 1 of 2 copies: [1-9][\d.]* MB of 32\.0 MB, [\d.]+ .?B/s, [\dms. ]+ left"
    files = iter(range(1000))

    def sent():
        return (first.ask("status") or {"bulk_tx_bytes": 0})["bulk_tx_bytes"]  # at once: it may all be there in a moment

    def read_until(terminal, text):
        seen = b""
        while not re.search(text, seen):
            if not select.select([terminal], [], [], GUARD)[0]:
                raise Failed(f"no {text} within {GUARD} s: {seen[-400:]}")
            seen += terminal.read(4096)

    def shown():
        """The other peer rests before it has anything, and when it has some, unless it is too fast for that."""
        number = next(files)
        path = world.file(f"data{number}", noise(32_000_000, number))
        ours, theirs = pty.openpty()
        second.kill(signal.SIGSTOP)
        put = subprocess.Popen([world.binary, "--home", first.home, "store", "put", path], env=world.env | {"TERM": "xterm"},
                               stdout=subprocess.DEVNULL, stderr=theirs)
        os.close(theirs)
        found = False
        with open(ours, "rb", buffering=0) as terminal, contextlib.suppress(OSError):  # EIO: the command has ended
            read_until(terminal, b"copying to others: 1 of 2 copies")
            before = sent()
            second.kill(signal.SIGCONT)
            until(lambda: put.poll() is not None or sent() > before, "something is given", every=0)
            second.kill(signal.SIGSTOP)
            read_until(terminal, line)
            found = True
            second.kill(signal.SIGCONT)
            read_until(terminal, b"never shown")
        second.kill(signal.SIGCONT)
        return put.wait(GUARD) in (0, 7) and found  # 7: the other one rested until it seemed lost
    until(shown, "a line with bytes, a rate and a time")


@case
def store_goes_on_where_it_was(world):
    """No room anywhere; Ctrl-C and the same command again, for put and get; an object whose only holder is gone."""
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: list(first.states().values()) == ["alive"] * 2, "the two see each other")
    second.run("down")
    second.up("--cpus", "1", "--store", "none")  # it had room, and all know that
    size = 32_000_000
    data = noise(size)
    path = world.file("data", data)
    put = world.start("--home", first.home, "store", "put", path)
    expect("others copy it" in next_line(put.stderr), "what put says once it is here")
    put.send_signal(signal.SIGINT)
    equal((put.wait(GUARD), "continues with it" in put.stderr.read()), (130, True), "put after Ctrl-C")
    os.mkdir(world.path("each"))
    for name in "ab":
        world.file(f"each/{name}", name)
    waits = [world.start("--home", first.home, "store", "put", world.file("gone", "g")),
             world.start("--home", first.home, "store", "put", world.path("each"), "--each")]
    for name in ("a", "gone"):  # somebody removes what others wait for
        until(lambda n=name: first.run("store", "rm", n, status=None).status == 0, f"{name} is there, and removed")
    alone = first.run("store", "put", path, status=7)
    expect("NOT kept" in alone.out and "No other peer has enough space" in alone.err, f"no room anywhere: {alone.out}{alone.err}")
    equal([p.wait(GUARD) for p in waits], [4, 7], "what ends those that wait")
    told = [p.stderr.read() for p in waits]
    expect("removed before" in told[0] and "'a' isn't stored: it was removed" in told[1] and "'b'" not in told[1], f"{told}")
    part, out = world.path("out.part"), world.path("out")

    def interrupted():
        """The command is stopped while its file is half there, if it isn't too fast for that."""
        get = world.start("--home", second.home, "store", "get", "data", "-o", out)
        until(lambda: get.poll() is not None or blocks(part) * 512 > size / 2, "half of it comes", every=0)
        first.kill(signal.SIGSTOP)
        get.send_signal(signal.SIGINT)
        status = get.wait(GUARD)
        first.kill(signal.SIGCONT)
        if status == 0:
            os.remove(out)
            return False
        equal((status, "the same command continues" in get.stderr.read()), (130, True), "get after Ctrl-C")
        return True
    until(interrupted, "get is interrupted")
    had = os.stat(part).st_blocks * 512
    expect(0 < had < size, f"{had} bytes of {size} have come")
    before = second.json("status")["bulk_rx_bytes"]
    second.run("store", "get", "data", "-o", out)
    came = second.json("status")["bulk_rx_bytes"] - before
    expect(open(out, "rb").read() == data, "other bytes come out")
    # A chunk that is late is asked for again, and may come twice.
    expect(came < size, f"{came} bytes were fetched, though {had} of {size} were there")
    first.kill()
    until(lambda: second.states()["p1"] not in ("alive", "suspect"), "p1 is missed")
    late = second.run("store", "get", "data", "-o", world.path("late"), status=5)
    expect("p1 had it last" in late.err, f"who had it: {late.err}")
    expect(not os.path.exists(world.path("late.part")), "an empty file is left")


@case
def store_keeps_long_names(world):
    """Names beyond 64 bytes get shorter ones in the mesh, which are told; `get` takes and gives the whole ones, on any peer."""
    first = world.founder()
    second = world.member("p2", first)
    until(lambda: list(first.states().values()) == ["alive"] * 2, "the two see each other")
    japanese, korean = "町内会の総会議事録_令和五年四月十五日_最終版", unicodedata.normalize("NFD", "한국어로 쓴 아주 긴 파일 이름입니다 그렇지요")
    minutes = "2023-04-15 Minutes of the annual general meeting of the choir"
    files = {f"{japanese}.txt": b"a", f"{minutes} (draft).tar.gz": b"b", f"{minutes} (final).tar.gz": noise(3_000_000), f"{korean}.txt": b"",
             "x" * 251 + ".txt": b"c", "short.txt": b"d"}
    os.makedirs(world.path("in"))
    for name, data in files.items():
        world.file(f"in/{name}", data)
    put = until(lambda: next((r for r in [first.run("store", "put", "in", "--each", "--json", status=(0, 7))] if r.status == 0), None), "all are kept").json
    called = {pair["name"]: pair["called"] for pair in put["shortened"]}
    equal(called.keys(), files.keys() - {"short.txt"}, "names that were too long")
    equal(len(set(called.values())), len(called), "different ones")
    for name, short in called.items():
        stem, ending = short.split("~")
        expect(len(short.encode()) <= 64 and name.startswith(stem) and name.endswith(ending[8:]) and "." in ending, f"{name} is called {short}")
        rest = name[len(stem):]
        expect(not unicodedata.combining(rest[0]) and not "\u1160" <= rest[0] < "\u1200", f"{short} ends within a letter")
    until(lambda: {n["name"] for o in objects(second).values() for n in o["names"]} == {*called.values(), "short.txt"}, "the other peer knows them")
    here = world.path("here")
    os.mkdir(here)
    for name, data in files.items():
        for word, path in ((name, None), (called.get(name, name), None), (name, "out"), (f"p1/{name}", "out")):
            command = [world.binary, "--home", second.home, "store", "get", word, *(["-o", path] if path else [])]
            subprocess.run(command, env=world.env, cwd=here, check=True, capture_output=True)
            equal(os.listdir(here), [path or name], f"what {word[:40]} is written as")
            expect(open(os.path.join(here, path or name), "rb").read() == data, f"{word[:40]} comes back with other bytes")
            os.remove(os.path.join(here, path or name))
    equal(second.run("store", "get", f"{japanese}.txt", "-o", "-").out, "a", "a file on standard output")
    second.run("store", "get", "short.txt", "-o", "taken")
    expect("--replace" in second.run("store", "get", f"{japanese}.txt", "-o", "taken", status=4).err, "a file is replaced")
    second.run("store", "get", f"{japanese}.txt", "-o", "taken", "--replace")
    equal(open(world.path("taken"), "rb").read(), b"a", "what took its place")
    # A folder, with the same letters in front as a file; and again, which changes nothing.
    folder = f"{minutes} and all that was sung"
    os.makedirs(world.path(folder, "inner"))
    world.file(f"{folder}/inner/song", b"la la")
    told = [stored(first, folder)["object"] for _ in range(2)]
    equal(told[0], told[1], "the same folder")
    expect("in the mesh" in first.run("store", "put", folder, status=(0, 7)).err, "its name isn't told")
    for words in ((folder,), (folder, "-o", "out")):
        subprocess.run([world.binary, "--home", second.home, "store", "get", *words], env=world.env, cwd=here, check=True, capture_output=True)
        expect(same_files(world.path(folder), os.path.join(here, words[-1])), f"another folder: {words}")
    first.run("store", "rm", f"{japanese}.txt")
    until(lambda: called[f"{japanese}.txt"] not in [n["name"] for o in objects(first).values() for n in o["names"]], "its name is gone")
