"""A peer whose disk was lost: it is back from the copy that docs/mesh.md advises, or from an older one of its home."""
import os
import shutil

from harness import Peer, World, case, equal, expect, until
from support.store import noise, objects, stored

COVERS = ("mesh/store",)
MAIN_CASES = ()
IDENTITY = ("key", "charter", "certificate", "settings", "members")


def given(peer: Peer, by: str) -> set[str]:
    """The names that a member gave, as `peer` knows them."""
    return {name["name"] for o in objects(peer).values() for name in o["names"] if name["member"] == by}


def copy_identity(world: World, peer: Peer) -> str:
    copy = world.path("copy")
    os.mkdir(copy, 0o700)
    until(lambda: os.path.exists(os.path.join(peer.home, "members")), "it has written whom it knows")
    for name in IDENTITY:
        shutil.copy(os.path.join(peer.home, name), copy)
    return copy


def copy_whole(world: World, peer: Peer) -> str:
    peer.run("down")
    copy = shutil.copytree(peer.home, world.path("copy"))
    peer.up()
    return copy


def lose(peer: Peer, copy: str) -> None:
    """Its disk fails; the copy takes the place of its home. It isn't up yet."""
    if peer.pid():
        peer.kill()
    shutil.rmtree(peer.home)
    shutil.move(copy, peer.home)


@case
def store_takes_back_what_a_lost_home_gave(world: World) -> None:
    """What a peer gave to the store since its last copy stays, and what it let go of stays gone."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    letters = [world.file(f"letter{n}", noise(3000, n)) for n in range(5)]
    stored(anna, letters[0])
    stored(anna, letters[1])
    for way in copy_identity, copy_whole:
        before = given(ben, "anna")
        copy = way(world, anna)
        stored(anna, letters[2], "--name", f"{way.__name__}-2")
        stored(anna, letters[3], "--name", f"{way.__name__}-3")
        anna.run("store", "rm", f"{way.__name__}-3")
        if way is copy_whole:
            anna.run("store", "rm", "letter1")
        expected = (before | {f"{way.__name__}-2"}) - ({"letter1"} if way is copy_whole else set())
        until(lambda names=expected: given(ben, "anna") == names, "ben knows what anna gives")
        lose(anna, copy)
        anna.up()
        stored(anna, letters[4], "--name", f"{way.__name__}-new")  # life goes on
        expected.add(f"{way.__name__}-new")
        for peer in anna, ben:
            until(lambda p=peer, names=expected: given(p, "anna") == names, lambda p=peer: f"what anna gave: {given(p, 'anna')}")
        for name in expected:
            anna.run("store", "get", name, "-o", world.path(f"{name}.{way.__name__}"))
    expect(open(world.path("copy_identity-2.copy_whole"), "rb").read() == noise(3000, 2), "other bytes")


@case
def store_takes_back_what_one_alone_knows(world: World) -> None:
    """Only a member who is away knows of an object: he keeps it, and its giver, who has lost her home meanwhile, takes it back from him."""
    anna = world.founder("anna")
    ben, carl = world.member("ben", anna), world.member("carl", anna)
    until(lambda: all(list(p.states().values()).count("alive") == 3 for p in (anna, ben, carl)), "all see each other")
    copy = copy_identity(world, anna)
    stored(anna, world.file("first", noise(3000, 1)), "--copies", "3")
    ben.run("down")
    until(lambda: anna.states()["ben"] not in ("alive", "suspect"), "ben is gone")
    equal(sorted(stored(anna, world.file("second", noise(3000, 2)))["on"]), ["anna", "carl"], "holders")
    carl.run("down")
    lose(anna, copy)
    anna.up()
    ben.up()
    until(lambda: given(anna, "anna") == {"first"}, lambda: f"ben gives back what he knows: {given(anna, 'anna')}")
    stored(anna, world.file("third", noise(3000, 3)))
    carl.up()
    for peer in anna, ben, carl:
        until(lambda p=peer: given(p, "anna") == {"first", "second", "third"}, lambda p=peer: f"what anna gave: {given(p, 'anna')}")
    ben.run("store", "get", "second", "-o", world.path("got"))
    expect(open(world.path("got"), "rb").read() == noise(3000, 2), "other bytes")
