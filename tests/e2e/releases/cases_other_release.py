"""Peers of the last release beside today's: they can't talk, today's name them and keep their data, and all reunite."""
import pathlib
import re

from harness import Peer, World, await_lending, case, equal, expect, free_port, hashes, tiny_run, until, wait_for_round
from released import LAST
from support.releases import as_released

COVERS = ("gossip/gossip_release.c", "node/net/other_release.c", "node/doctor/checks_release.c")
MAIN_CASES = ()
RELEASES_NEEDED = dict.fromkeys(("members_of_another_release_are_named", "halves_of_a_mesh_reunite_after_six_weeks"),
                                LAST)
HASTY = {"MYCEL_FAULT": "hasty"}  # a day lasts a second
SIX_WEEKS_S = 42


def upgraded(world: World, name: str, peer: Peer, *flags: str, env: dict[str, str] | None = None) -> Peer:
    peer.run("down")
    today = world.peer(name)
    today.up("--cpus", "1", *flags, env=env)
    return today


def other_releases(peer: Peer) -> dict[str, str]:
    return {member["name"]: member["version"] for member in peer.json("status")["other_releases"]}


def await_reunion(peers: list[Peer]) -> None:
    for peer in peers:
        until(lambda p=peer: list(p.states().values()) == ["alive"] * len(peers), "all see all")
        equal(other_releases(peer), {}, "members with another release")


def in_one_line(text: str) -> str:
    return " ".join(text.split())


@case
def members_of_another_release_are_named(world: World) -> None:
    """By `status`, `peers`, `doctor` and `join`, with the remedy. They are found after their upgrade."""
    old = as_released(world, LAST)
    anna = old.founder("anna", port=free_port())
    ben = old.member("ben", anna)
    anna.run("store", "put", world.file("hers", "text"), "--copies", "1")
    until(lambda: "hers" in ben.run("store", "ls").out, "ben knows her object")
    until(lambda: anna.states() == ben.states() == {"anna": "alive", "ben": "alive"}, "both see both")
    ben = upgraded(world, "ben", ben)
    until(lambda: other_releases(ben) == {"anna": LAST} and ben.states()["anna"] == "dead", "ben names anna")

    equal([problem["trouble"] for problem in ben.json("status")["problems"]], ["mesh-older"], "ben's problems")
    for verb in "status", "doctor":
        said = in_one_line(ben.run(verb, status=None).out)
        for words in f"anna ({LAST})", "install this release there", "after 7 days", "after 14", "after 30":
            expect(words in said, f"{verb} lacks '{words}': {said}")
        without_ids = re.sub("[0-9a-f]{8,}", "", said)  # whose digits may spell "dead"
        expect("dead" not in without_ids and "out of reach" not in said, said)
    table = ben.run("peers")
    expect("other release" in table.out and f"anna runs mycel {LAST}: upgrade it" in table.err, table.out + table.err)

    for words in ("ping", "anna"), ("logs", "anna"), ("invite",), ("store", "get", "anna/hers", "-o", "copy"):
        refusal = ben.run(*words, status=None)
        expect(refusal.status and re.search("anna.* runs another release", in_one_line(refusal.err)), refusal.err)
    ben.run("task", "run", "--detach", "--host", "anna", "--", "true")
    until(lambda: "anna runs another release" in in_one_line(ben.run("status", status=None).out), "the task's cause")

    token = anna.json("invite")["token"]
    said = in_one_line(world.peer("cleo").run("join", token, "--name", "cleo", "--detach", status=4).err)
    expect("the sponsor runs an older release" in said and "install the same release" in said, said)

    anna = upgraded(world, "anna", anna)
    await_reunion([anna, ben])
    cleo = world.peer("cleo")
    cleo.run("join", token, "--name", "cleo", "--listen", "127.0.0.1:0", "--cpus", "1", "--detach")
    await_reunion([anna, ben, cleo])

    cleo.run("down")
    old.peer("cleo").up("--cpus", "1")  # as by a service that still has the former program
    until(lambda: other_releases(ben) == {"cleo": "<2.1"}, "ben knows that cleo's release is older")


def fetched(world: World, peer: Peer, name: str) -> str:
    path = pathlib.Path(world.path(f"{name}.fetched"))
    path.unlink(missing_ok=True)
    peer.run("store", "get", name, "-o", str(path))
    return path.read_text()


@case
def halves_of_a_mesh_reunite_after_six_weeks(world: World) -> None:
    """The upgraded half has the heirs and a majority of their shares. It keeps the founder's object and her place."""
    old = as_released(world, LAST)
    anna = old.founder("anna", port=free_port(), env=HASTY)
    ben, carl = (old.member(name, anna, env=HASTY) for name in ("ben", "carl"))
    dora = old.member("dora", anna, "--lend", "tasks", env=HASTY)
    peers = [anna, ben, carl, dora]
    until(lambda: all(len((p.ask("council_heirs") or {}).get("holders", [])) == 3 for p in peers), "all hold a share")
    for name, peer in ("annas", anna), ("bens", ben):
        peer.run("store", "put", world.file(name, f"{name} text"), "--name", name, "--copies", "4")
    await_lending(dora)
    task = anna.run("task", "run", "--detach", "--", "echo", "kept").out.strip()
    run = tiny_run(world, anna, 60)
    wait_for_round(peers, run, 1)

    ben, carl = upgraded(world, "ben", ben, env=HASTY), upgraded(world, "carl", carl, env=HASTY)
    until(lambda: carl.json("status")["uptime_s"] >= SIX_WEEKS_S, "six weeks have passed")
    for peer in ben, carl:
        equal(other_releases(peer), {"anna": LAST, "dora": LAST}, "members with another release")
        equal((peer.json("status")["role"], peer.ask("council_heirs")["away_s"]), ("member", 0), "an heir's state")
        equal(fetched(world, peer, "annas"), "annas text", "the founder's object in the upgraded half")

    anna, dora = upgraded(world, "anna", anna), upgraded(world, "dora", dora, "--lend", "tasks")
    peers = [anna, ben, carl, dora]
    await_reunion(peers)
    until(lambda: anna.run("store", "get", "bens", "-o", world.path("back"), status=None).status == 0, "ben's object")
    equal([fetched(world, dora, name) for name in ("annas", "bens")], ["annas text", "bens text"], "the objects")
    equal(anna.run("task", "get", task).out, "kept\n", "the task's result")
    for peer in peers:
        until(lambda p=peer: p.closed(run).get("state") == "done", "the run is done")
    equal(len({tuple(hashes(peer, run, range(60, 61))) for peer in peers}), 1, "different parameters at the run's end")
