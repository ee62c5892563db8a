"""The votes of a public mesh's stewards: their quorum, and the replacement of one of them."""

import os

from harness import TINY_MODEL, Peer, World, case, equal, expect, sentences, until
from support.council import decided, proposals, vote
from public.meshes import await_stewards, card, found, guest, link_of, links
from support.records import ended, follow

COVERS = ("runs/council", "node/council", "mesh/identity/roster.c", "tools/council.c")
GATE_CASES = ("three_of_four_stewards_replace_the_first",)


def refused(peer: Peer, cause: str, *words: str) -> None:
    result = peer.run(*words, status=None)
    expect(
        result.status != 0 and cause in " ".join(result.err.split()), f"{words} is refused with {cause!r}: {result.err}"
    )


def propose(peer: Peer, *words: str) -> str:
    return peer.json("council", "propose", *words)["id"]


def members(peer: Peer) -> list[str]:
    return sorted(peer.states())


def join(newcomer: Peer, link: str) -> None:
    newcomer.run("join", link, "--detach", "--cpus", "1")


@case
def three_of_four_stewards_replace_the_first(world: World) -> None:
    """Two can't. Three can while the first is gone for good, a guest follows to the newcomer, and the newcomer
    votes."""
    first, *others = stewards = found(world)
    link = link_of(first)
    visitor = guest(world, link, "g1")
    newcomer, text = card(world, "s5")
    for words, cause in (
        (("propose", "trust", "yes"), "doesn't vote on 'trust'"),
        (("propose", "shut-out", "s2"), "doesn't vote on 'shut-out'"),
        (("propose", "replace", "s2", text, "--anew"), "has no --anew"),
        (("shut-out", "s2"), "has no shut-out"),
        (("heirs", "auto"), "has no heirs"),
        (("propose", "honest", "none", "5"), "adopted no run 'none'"),
        (("propose", "replace", "s9", text), "steward 's9' not found"),
        (("propose", "replace", "s2", text[:-9]), "the card is truncated"),
        (("propose", "replace", "s2", card(world, "s6", mesh="other")[1]), "is for the mesh 'other'"),
    ):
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
    """The first newcomer completes the second replacement's quorum, and a steward and a guest that were off learn of
    it."""
    s1, s2, s3, s4 = found(world)
    link = link_of(s1)
    visitor = guest(world, link, "g1")
    (s5, fifth), (s6, sixth) = card(world, "s5"), card(world, "s6")
    visitor.run("down")
    vote([s2, s3, s4], propose(s2, "replace", "s1", fifth), "yes")
    until(
        lambda: "steward-replaced" in str(s1.ask("status")["problems"]),
        lambda: f"s1 is told: {s1.ask('status')['problems']}",
    )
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


def start(world: World, stewards: list[Peer], name: str) -> str:
    """An adopted run whose rounds last longer than the signing of two replacements."""
    proposed = stewards[0].json(
        "train",
        "--data",
        world.file("text.txt", sentences(50_000)),
        "--model",
        world.file("tiny.model", TINY_MODEL),
        "--rounds",
        "1000",
        "--inner-steps",
        "2",
        "--deadline",
        "7s",
        "--honest",
        "28",
        "--name",
        name,
        "--propose",
    )
    proposal = until(
        lambda: [p for p in proposals(stewards[1]).values() if p["name"] == name], "the proposal is opened"
    )[0]
    equal(
        {key: proposal["plan"][key] for key in ("rounds", "honest", "units")},
        {"rounds": 1000, "honest": 28, "units": 2},
        "its plan",
    )
    equal(proposal["plan"]["wrong_chance"], 0.5**28, "the chance that all 28 miss one of two units")
    vote(stewards, proposal["id"], "yes")
    return proposed["run"]


@case
def stewards_steer_a_run_and_replace_two_in_a_row(world: World) -> None:
    """Votes change a run's guests and take it back. It survives two quick replacements, which make a queued run
    void."""
    s1, s2, s3, s4 = found(world)
    link = link_of(s1)
    run, queued = start(world, [s2, s3, s4], "first"), start(world, [s2, s3, s4], "second")
    until(lambda: s2.round(run) >= 2, "two rounds close")
    refused(s2, "expected the number of honest guests, from 0 to 4096", "council", "propose", "honest", "first", "4097")
    refused(s2, "expected the first round that becomes void, from 1 to", "council", "propose", "back", "first", "999")
    refused(s2, "no closed round", "council", "propose", "back", "second", "1")
    vote([s1, s2, s3], propose(s2, "honest", "first", "14"), "yes")
    vote([s1, s2, s3], propose(s2, "back", "first", "2"), "yes")
    until(lambda: s2.closed(run)["public"]["honest"] == 14, "the run counts on 14 guests")
    until(lambda: s2.json("runs", "show", run, "--round", "2")["void"], "round 2 is void")
    refused(s2, "round 2 is void already", "council", "propose", "back", "first", "2")

    follower = follow(world, s1, run)
    until(lambda: os.path.exists(world.path("record", "SHA256SUMS")), "the first steward publishes the record")
    (s5, fifth), (s6, sixth) = card(world, "s5"), card(world, "s6")
    both = propose(s3, "replace", "s1", fifth), propose(s3, "replace", "s2", sixth)
    vote([s3, s4], both[0], "yes")
    vote([s3, s4], both[1], "yes")
    now = s3.round(run)
    until(lambda: s3.round(run) > now, "a round begins")
    vote([s2], both[0], "yes")
    equal(decided([s2], both[0]), "adopted", "the first replacement")
    vote([s2], both[1], "yes")
    ended(follower, 4)
    until(lambda: s5.run("join", link, "--detach", "--cpus", "1", status=None).status == 0, "the first newcomer joins")
    until(lambda: "s2" not in members(s3), "the second steward leaves the members")
    until(lambda: s6.run("join", link, "--detach", "--cpus", "1", status=None).status == 0, "the second newcomer joins")
    now = s3.round(run)
    until(lambda: s6.round(run) >= now + 2, "the run goes on with both newcomers")

    equal(s3.json("runs", "show", queued)["state"], "void", "the queued run")
    s3.run("runs", "rm", queued)
    vote([s4, s5, s6], propose(s6, "end", "first"), "yes")
    ends = [
        until(lambda p=peer: (shown := p.closed(run)).get("state") == "cancelled" and shown, "the run ends")
        for peer in (s3, s4, s5, s6)
    ]
    equal(len({end["params_hash"] for end in ends}), 1, "the stewards' models")
    expect(queued not in str(s3.json("runs")), "the removed run stays away")
    for honest in range(4):
        propose(s4, "honest", "first", str(honest))
    refused(s4, "too many open proposals", "council", "propose", "honest", "first", "4")
