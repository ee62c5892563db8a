"""Limits of a peer (docs/limits.md): each refusal names its cause and number, shows in `status`, and ends with its cause."""
import contextlib
import ctypes
import ctypes.util
import hashlib
import os
import random
import resource
import struct

from harness import Peer, Skipped, World, case, equal, expect, until
from support.apps import answer
from support.store import chunk_files, noise, objects

COVERS = ("mesh/store", "node")


def limits_reached(peer: Peer) -> str:
    return "; ".join(p["cause"] for p in peer.json("status")["problems"] if p["trouble"] == "limit-reached")


@case
def programs_leave_room_for_the_owner(world: World) -> None:
    """1,024 programs connect. The next one hears that it is a limit, and the owner's commands work."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < 4096:
        raise Skipped(f"only {hard} open files are allowed")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    peer = world.founder("anna")
    with contextlib.ExitStack() as programs:
        for number in range(1024):
            last = programs.enter_context(peer.request("connect", version=2))
            expect(b'"connected"' in last.readline(), f"program {number + 1} is connected")
        equal(limits_reached(peer), "", "limits before a refusal")
        said = answer(world, peer, "")
        expect("Limit" in said and "at most 1024 connections of programs" in said, f"the next program is told: {said}")
        equal(peer.states(), {"anna": "alive"}, "a command of the owner")
        expect("at most 1024 connections of programs at a time: 1 refused" in limits_reached(peer), limits_reached(peer))
        expect("connections of programs" in peer.run("status").out, "`status` prints it")
        last.close()
        equal(answer(world, peer, "print('connected')"), "connected", "a program after another one has ended")


def blocks_of_objects(peer: Peer) -> int:
    total = 0
    for path in chunk_files(peer, ("chunks", "objects", "kept")):
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(path).st_blocks * 512
    return total


@case
def small_objects_count_as_their_blocks(world: World) -> None:
    """Files of a few bytes fill --disk with the blocks that they take: the owner's own, and copies for others."""
    anna = world.peer("anna")
    anna.run("init", "test", "--name", "anna", "--listen", "127.0.0.1:0")
    anna.up("--cpus", "1", "--disk", "200kB")
    os.mkdir(world.path("notes"))
    for number in range(400):
        world.file(f"notes/{number}", f"note {number}")
    anna.run("store", "put", world.path("notes"), "--each", "--copies", "1", status=None)
    expect(0 < len(objects(anna)) < 400, f"some of them fit: {len(objects(anna))}")
    until(lambda: blocks_of_objects(anna) <= 200_000, lambda: f"anna's objects take {blocks_of_objects(anna)} bytes")
    expect("at most 200000 bytes of the disk" in limits_reached(anna).replace(",", ""), f"status: {limits_reached(anna)}")

    ben = world.member("ben", anna, "--disk", "50kB")
    until(lambda: len(objects(ben)) == len(objects(anna)), "ben knows the objects")
    for name in [n["name"] for o in objects(anna).values() for n in o["names"]]:  # each with a second copy
        with open(world.path("notes", name), "rb") as file:
            anna.request("store_put", file=file.fileno(), name=name).close()
    until(lambda: ben.json("store", "ls")["free_bytes"] < 8192, lambda: f"ben is full: {ben.json('store', 'ls')}")
    expect(blocks_of_objects(ben) <= 50_000, f"ben's copies take {blocks_of_objects(ben)} bytes")


@case
def incomplete_copies_go_with_their_object(world: World) -> None:
    """A copy that can't be finished is deleted with its object, also after a crash."""
    anna = world.founder("anna")
    anna.run("store", "put", world.file("letters", noise(3_000_000)))
    os.unlink(chunk_files(anna)[0])
    ben = world.member("ben", anna)
    until(lambda: len(chunk_files(ben)) == 2, lambda: f"ben has the two chunks that are left: {chunk_files(ben)}")
    ben.kill()
    anna.run("store", "rm", "letters")
    ben.up("--cpus", "1")
    for peer in (ben, anna):
        until(lambda peer=peer: not chunk_files(peer, ("chunks", "objects", "partial")), f"{peer.home} is empty")


def announce_size(peer: Peer, root: bytes, size: int) -> None:
    """Replaces a stopped peer's inventory: it holds and wants one object of this size (docs/specs/wire-format.md)."""
    sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
    public, secret, signature = (ctypes.create_string_buffer(n) for n in (32, 64, 64))
    with open(os.path.join(peer.home, "key"), encoding="ascii") as file:
        sodium.crypto_sign_seed_keypair(public, secret, bytes.fromhex(file.read().split()[-1]))
    records = struct.pack("<B32sQ", 1, root, size) + struct.pack("<B32sQBBQI", 3, root, size, 2, 0, 0, 1) + b"x"
    batch = struct.pack("<B32sQQQQI", 1, public.raw, 1, 0, 0, 0, len(records)) + records
    digest = hashlib.blake2b(b"\x0emycel shelf v1" + batch, digest_size=32).digest()
    sodium.crypto_sign_detached(signature, None, digest, ctypes.c_ulonglong(32), secret)
    with open(os.path.join(peer.home, "store", "shelves", public.raw.hex()), "wb") as file:
        file.write(batch + signature.raw)


@case
def a_wrong_size_takes_no_more_than_the_disk_limit(world: World) -> None:
    """A copy stays within --disk, whatever size its owner has announced."""
    anna = world.founder("anna")
    root = anna.json("store", "put", world.file("letters", noise(3_000_000)))["object"]
    anna.run("down")
    announce_size(anna, bytes.fromhex(root), 1)
    anna.up("--cpus", "1")
    ben = world.member("ben", anna, "--disk", "1MB")
    until(lambda: chunk_files(ben) or "larger than announced" in limits_reached(ben), "ben has tried to copy it")
    equal(chunk_files(ben), [], "ben's chunks")
    ben.run("store", "pin", root)
    until(lambda: len(chunk_files(ben)) == 3, "ben has the object that he wants himself")


def restart_with_revocations(peer: Peer, count: int) -> None:
    peer.run("down")
    with open(os.path.join(peer.home, "revocations"), "wb") as file:
        file.write(random.Random(1).randbytes(32 * count))
    peer.up("--cpus", "1")


@case
def a_member_is_shut_out_or_the_limit_is_named(world: World) -> None:
    """`shut-out` never reports success without effect, and a sponsor can't use up the founder's room."""
    anna = world.founder("anna")
    ben = world.member("ben", anna, role="sponsor")
    world.member("carl", anna)
    until(lambda: "carl" in ben.states() and "carl" in anna.states(), "carl is known")
    restart_with_revocations(anna, 1024)
    anna.run("council", "shut-out", "carl")
    expect("carl" not in anna.states(), "carl is shut out after 1,024 others")
    world.member("dora", anna)
    until(lambda: "dora" in ben.states(), "dora is known")
    for peer in (anna, ben):
        restart_with_revocations(peer, 12288)
    said = ben.run("council", "shut-out", "dora", status=4).err
    expect("12288 members are shut out already" in said, f"the sponsor is told: {said}")
    expect("members that are shut out" in limits_reached(ben), f"status: {limits_reached(ben)}")
    anna.run("council", "shut-out", "ben")
    expect("ben" not in anna.states(), "the founder shuts the sponsor out")


@case
def invitations_and_proposals_name_their_limits(world: World) -> None:
    """The 65th open invitation, and a member's ninth undecided proposal."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    equal([anna.ask("invite")["exit"] for _ in range(64)], [0] * 64, "invitations")
    said = anna.run("invite", status=4).err
    expect("at most 64 open invitations" in said, f"one more: {said}")
    expect("at most 64 open invitations" in limits_reached(anna), f"status: {limits_reached(anna)}")

    until(lambda: anna.states().get("ben") == ben.states().get("anna") == "alive", "both are there")
    anna.run("store", "put", world.file("letters", "letters"), "--copies", "1")
    for number in range(4):  # without ben's votes they stay open
        anna.run("council", "propose", "adopt", "letters", "--name", f"open{number}")
    until(lambda: len(anna.json("council", "ls")["proposals"]) == 4, "four are open")
    for number in range(4):
        anna.request("council_propose", act="adopt", of="letters", name=f"waits{number}").close()
    until(lambda: anna.json("council", "ls")["waiting"] == 4, "four wait")
    said = anna.run("council", "propose", "adopt", "letters", "--name", "more", status=4).err
    expect("4 proposals wait" in said, f"one more: {said}")
    expect("at most 4 proposals" in limits_reached(anna), f"status: {limits_reached(anna)}")
