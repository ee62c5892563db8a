"""The founding of a public mesh, its link, and what a guest's peer does and refuses."""

import base64
import hashlib
import json
import signal
import subprocess

from harness import Result, World, case, equal, expect, until
from support.network.homes import NET, internet
from public.meshes import await_stewards, card, found, guest, link_of, links, with_cards

COVERS = (
    "mesh/identity",
    "mesh/links_guests.c",
    "node/home/public_home.c",
    "node/home/public_join.c",
    "node/net/steward_links.c",
    "node/control/verbs_public.c",
    "tools/public_mesh.c",
)
MAIN_CASES = ("stewards_found_a_public_mesh_and_a_guest_joins",)
GATE_CASES = ("founding_a_public_mesh_explains_its_errors",)


def says(result: Result, text: str) -> None:
    expect(text in " ".join(result.err.split()), f"{text!r} in: {result.err}")


@case
def stewards_found_a_public_mesh_and_a_guest_joins(world: World) -> None:
    """Four stewards get one mesh and one link. A guest joins through the only one that runs, finds the others later,
    and is no member."""
    stewards, cards = map(list, zip(*(card(world, f"s{k}") for k in range(1, 5)), strict=True))
    orders = [
        with_cards(cards),
        with_cards(cards[::-1]),
        with_cards(cards[:2] + cards[3:]),
        ["--with", world.file("cards", "\n".join(cards))],
    ]
    meshes = {
        peer.json("init", "commons", "--public", *order)["mesh"] for peer, order in zip(stewards, orders, strict=True)
    }
    equal(len(meshes), 1, "mesh ids")
    stewards[0].up("--cpus", "1")
    link = link_of(stewards[0])
    visitor = world.peer("guest")
    says(visitor.run("join", link, "--detach", "--cpus", "1"), "stewards see this machine's address")
    for peer in stewards[1:]:
        peer.up("--cpus", "1")
    await_stewards(stewards)
    equal({link_of(peer) for peer in stewards}, {link}, "the stewards' links")
    until(lambda: links(visitor)["stewards_linked"] == 4, "the guest links to all stewards")
    status = visitor.json("status")
    equal((status["role"], status["name"], status["port"]), ("guest", f"guest-{status['id'][:6]}", 0), "the guest")
    equal((status["mesh"], status["problems"]), (meshes.pop(), []), "its mesh and its problems")
    for peer in stewards:
        equal(links(peer)["guests_linked"], 1, "a steward's guests")
        equal(sorted(peer.states()), ["s1", "s2", "s3", "s4"], "the members")
        equal(peer.json("status")["refused"], 0, "messages that a steward refused")
        expect(status["id"][:8] not in peer.log(), "the guest is in a steward's log")
    says(stewards[0].run("invite", status=2), "`mycel invite --public`")
    says(stewards[0].run("store", "put", world.path("cards"), status=None), "a public mesh stores only")
    says(visitor.run("invite", "--public", status=None), "a guest invites nobody")
    says(visitor.run("task", "run", "--", "true", status=None), "a public mesh runs no tasks")
    says(stewards[0].run("leave", status=4), "a steward leaves only by a vote")
    visitor.run("leave")
    until(lambda: links(stewards[0])["guests_linked"] == 0, "the guest's link ends")


@case
def founding_a_public_mesh_explains_its_errors(world: World) -> None:
    """Too few, foreign, damaged and repeated cards found nothing, and a home without a mesh doesn't start."""
    (peer, own), *others = (card(world, f"s{k}") for k in range(1, 5))
    cards = [text for _, text in others]
    middle = len(cards[0]) // 2
    damaged = cards[0][:middle] + ("a" if cards[0][middle] != "a" else "b") + cards[0][middle + 1 :]
    for given, cause in (
        (cards[:2], "4 to 16 stewards, not 3"),
        ([*cards, card(world, "s5", mesh="other")[1]], "the card of s5 is for the mesh 'other'"),
        ([*cards[1:], damaged], "card 3 of --with: the card is corrupt"),
        ([cards[0][:-9], *cards[1:]], "card 1 of --with: the card is truncated"),
        ([*cards, cards[1]], "two cards have the key of s3"),
        (["nothing"], "is no card"),
    ):
        result = peer.run("init", "commons", "--public", *with_cards(given), status=None)
        expect(result.status != 0, f"it founded a mesh in spite of: {cause}")
        says(result, cause)
    says(peer.run("up", "--detach", status=None), "has a steward's card, but no mesh yet")
    equal(peer.json("init", "commons", "--public")["card"], own, "the card, asked for again")
    says(peer.run("init", "commons", "--public", "--name", "other", status=None), "with another --name")
    says(
        world.peer("new").run("init", "commons", "--public", *with_cards([own, *cards]), status=None), "had no card yet"
    )
    says(world.founder().run("invite", "--public", status=2), "this mesh is private")


@case
def a_guest_listens_nowhere_and_returns_to_its_stewards(world: World) -> None:
    """It has no listening socket, its doctor is content, it redials a restarted steward, and a home with a card isn't
    made a guest. Guests and stewards report a missing quorum."""
    stewards = found(world)
    link = link_of(stewards[0])
    visitor = guest(world, link, "g1")
    until(lambda: links(visitor)["stewards_linked"] == 4, "the guest links to all stewards")
    listening = subprocess.run(["ss", "-Hltunp"], capture_output=True, text=True, check=True).stdout
    expect(f"pid={stewards[0].pid()}," in listening and f"pid={visitor.pid()}," not in listening, listening)
    for peer in (visitor, stewards[0]):
        lines = [
            line
            for line in peer.json("doctor", status=None)["checks"]
            if line["check"] in ("mesh", "address", "certificate", "home", "port")
        ]
        expect(lines and all(line["state"] in ("pass", "skip") for line in lines), f"doctor: {lines}")
    stewards[1].kill()
    until(lambda: links(visitor)["stewards_linked"] == 3, "the guest misses the steward")
    stewards[1].up("--cpus", "1")
    until(lambda: links(stewards[1])["guests_linked"] == 1, "the guest redials")
    visitor.run("down")
    says(visitor.run("join", link, "--detach", "--cpus", "1"), "Already a guest")
    says(visitor.run("join", link, "--listen", "127.0.0.1:1", status=2), "a guest only dials")
    newcomer, _ = card(world, "s5")
    says(newcomer.run("join", link, "--detach", status=None), "haven't voted it in")
    says(world.peer("g2").run("join", link[:-20], status=None), "the link is truncated")
    for peer in stewards[2:]:
        peer.run("down")
    for peer in (visitor, stewards[0]):
        until(lambda p=peer: "only 2 of 4 stewards" in str(p.json("status")["problems"]), "the quorum is missed")
        equal(peer.json("status")["healthy"], False, "the health without a quorum")
    stewards[2].up("--cpus", "1")
    until(lambda: visitor.json("status")["healthy"] and stewards[0].json("status")["healthy"], "the quorum is back")
    for peer in stewards[:3]:
        peer.run("down")
    until(lambda: "no steward answers" in str(visitor.json("status")["problems"]), "the guest reports that it is alone")


def body_of(link: str) -> bytes:
    text = link.removeprefix("mycelpublic1").upper()
    return base64.b32decode(text + "=" * (-len(text) % 8))[2:-4]


def link_with(body: bytes) -> str:
    """A link as docs/specs/wire-format.md has it."""
    framed = (len(body) + 6).to_bytes(2, "little") + body
    framed += hashlib.blake2b(framed, digest_size=32).digest()[:4]
    return "mycelpublic1" + base64.b32encode(framed).decode().lower().rstrip("=")


def stewards_of(body: bytes) -> list[bytes]:
    rest, found_ones = body[37:], []
    while rest:
        found_ones.append(rest[: 33 + rest[32]])
        rest = rest[33 + rest[32] :]
    return found_ones


@case
def silent_and_wrong_stewards_stop_no_guest(world: World) -> None:
    """One right answer is enough among silent stewards and those of another mesh, and a roster older than the link's is
    none."""
    stewards = found(world)
    body = body_of(link_of(stewards[0]))
    equal(link_with(body), link_of(stewards[0]), "the link, made by its specification")
    strangers, cards = zip(*(card(world, f"x{k}") for k in range(4)), strict=True)
    for peer in strangers:
        peer.run("init", "commons", "--public", *with_cards(list(cards)))
        peer.up("--cpus", "1")
    newer = link_with(body[:32] + (1).to_bytes(4, "little") + body[36:])
    says(
        world.peer("g0").run("join", newer, "--detach", status=None),
        "none of the link's 4 stewards gave a valid answer",
    )
    mixed = link_with(
        body[:36] + b"\x08" + b"".join(sorted(stewards_of(body) + stewards_of(body_of(link_of(strangers[0])))))
    )
    mesh = stewards[0].json("status")["mesh"]
    for peer in stewards[1:]:
        peer.kill(signal.SIGSTOP)
    try:
        for k in range(1, 5):  # each guest begins with another steward
            status = guest(world, mixed, f"g{k}").json("status")
            equal((status["mesh"], status["public_links"]["stewards"]), (mesh, 4), "the guest's mesh and its stewards")
    finally:
        for peer in stewards[1:]:
            peer.kill(signal.SIGCONT)


@case
def guests_behind_one_router_share_an_address_block(world: World) -> None:
    """Cards get their machines' public addresses by themselves. A steward links 16 guests of one home, and logs none's
    address."""
    with internet(world) as net:
        stewards, cards = [world.peer(f"s{k}") for k in range(4)], []
        for k, peer in enumerate(stewards):
            net.public(f"s{k}", 10 + k)
            made = json.loads(net.mycel(f"s{k}", peer, "init", "commons", "--public", "--name", f"s{k}", "--json"))
            equal(made["addresses"], [f"{NET}.{10 + k}:6173"], "a card's addresses")
            cards.append(made["card"])
        for k, peer in enumerate(stewards):
            net.mycel(f"s{k}", peer, "init", "commons", "--public", *with_cards(cards))
            net.mycel(f"s{k}", peer, "up", "--detach", "--cpus", "1")
        await_stewards(stewards)
        net.home("a", 21, kind="symmetric")
        for k in range(17):
            net.mycel("a1", world.peer(f"g{k}"), "join", link_of(stewards[0]), "--detach", "--cpus", "1")
        for peer in stewards:
            until(
                lambda p=peer: p.json("status")["refused_by"]["links"].get("LIMIT"), "a steward refuses the 17th guest"
            )
            equal(links(peer)["guests_linked"], 16, "a steward's guests")
            expect(f"{NET}.21" not in peer.log(), "a guest's address is in a steward's log")
