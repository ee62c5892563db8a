"""The votes of a public mesh's stewards: their quorum, and the replacement of one of them."""
from harness import Peer, World, case, equal, expect, until
from support.council import decided, proposals, vote
from support.public_mesh import await_stewards, card, found, guest, link_of, links

COVERS = ("runs/council", "node/council", "mesh/identity/roster.c", "tools/council.c")
GATE_CASES = ("three_of_four_stewards_replace_the_first",)


def refused(peer: Peer, cause: str, *words: str) -> None:
    result = peer.run(*words, status=None)
    expect(result.status != 0 and cause in " ".join(result.err.split()), f"{words} is refused with {cause!r}: {result.err}")


def propose(peer: Peer, *words: str) -> str:
    return peer.json("council", "propose", *words)["id"]


def members(peer: Peer) -> list[str]:
    return sorted(peer.states())


def join(newcomer: Peer, link: str) -> None:
    newcomer.run("join", link, "--detach", "--cpus", "1")


@case
def three_of_four_stewards_replace_the_first(world: World) -> None:
    """Two can't. Three can while the first is gone for good, a guest follows to the newcomer, and the newcomer votes."""
    first, *others = stewards = found(world)
    link = link_of(first)
    visitor = guest(world, link, "g1")
    newcomer, text = card(world, "s5")
    for words, cause in ((("propose", "trust", "yes"), "doesn't vote on 'trust'"),
                         (("propose", "shut-out", "s2"), "doesn't vote on 'shut-out'"),
                         (("propose", "replace", "s2", text, "--anew"), "has no --anew"),
                         (("shut-out", "s2"), "has no shut-out"),
                         (("heirs", "auto"), "has no heirs"),
                         (("propose", "honest", "none", "5"), "adopted no run 'none'"),
                         (("propose", "replace", "s9", text), "steward 's9' not found"),
                         (("propose", "replace", "s2", text[:-9]), "the card is truncated"),
                         (("propose", "replace", "s2", card(world, "s6", mesh="other")[1]), "is for the mesh 'other'")):
        refused(first, cause, "council", *words)
    refused(visitor, "a guest has no part in the council", "council", "ls")

    lost = propose(others[0], "replace", "s1", text)
    vote(others[:2], lost, "yes")
    refused(others[0], "vote is final", "council", "vote", lost, "no")
    vote([first, others[2]], lost, "no")
    equal(decided(stewards, lost), "refused", "the votes of two")
    refused(newcomer, "haven't voted it in", "join", link, "--detach")

    won = propose(others[0], "replace", "s1", text)
    first.kill()
    vote(others, won, "yes")
    equal(decided(others, won), "adopted", "the votes of three")
    for peer in others:
        until(lambda p=peer: "s1" not in members(p), "the first steward leaves the members")
    join(newcomer, link)
    await_stewards([*others, newcomer])
    until(lambda: links(newcomer)["guests_linked"] == 1, "the guest follows to the newcomer")
    until(lambda: won in proposals(newcomer), "the newcomer catches up")
    expect("replace steward s1" in newcomer.run("council", "ls").out, "the newcomer's list of proposals")


@case
def a_replaced_steward_is_told_and_absent_peers_catch_up(world: World) -> None:
    """The first newcomer completes the second replacement's quorum, and a steward and a guest that were off learn of it."""
    s1, s2, s3, s4 = found(world)
    link = link_of(s1)
    visitor = guest(world, link, "g1")
    (s5, fifth), (s6, sixth) = card(world, "s5"), card(world, "s6")
    visitor.run("down")
    vote([s2, s3, s4], propose(s2, "replace", "s1", fifth), "yes")
    until(lambda: "steward-replaced" in str(s1.ask("status")["problems"]), lambda: f"s1 is told: {s1.ask('status')['problems']}")
    refused(s1, "have replaced this peer", "council", "propose", "replace", "s2", sixth)
    until(lambda: links(s1)["stewards_linked"] == 0, "its links close")
    s1.run("down")
    refused(s1, "is no steward any more", "up", "--detach")

    join(s5, link)
    await_stewards([s2, s3, s4, s5])
    s4.run("down")
    second = propose(s5, "replace", "s2", sixth)
    vote([s2, s3, s5], second, "yes")
    equal(decided([s3, s5], second), "adopted", "the second replacement")
    until(lambda: "s2" not in members(s3), "the second steward leaves the members")
    s3.run("down")
    for peer in (s3, s4, visitor):
        peer.up("--cpus", "1")
    join(s6, link)
    await_stewards([s3, s4, s5, s6])
    for peer in (s3, s4, s5, s6):
        until(lambda p=peer: members(p) == ["s3", "s4", "s5", "s6"], lambda p=peer: f"the new members: {members(p)}")
        until(lambda p=peer: links(p)["guests_linked"] == 1, "the guest links to each present steward")
    equal(decided([s3, s4, s5, s6], second), "adopted", "the second replacement everywhere")
