"""A permission hangs on a key or a hash: members that take another's name, or an object's, get nothing by it."""
import os

from harness import Peer, World, case, equal, expect, free_port, until
from support.llm.model_server import ModelServer
from support.llm.serving import ASK, answer_of, serve
from support.llm.training import teach

COVERS = ("node/task", "llm/node/serve")
MAIN_CASES = ("a_shared_name_permits_nothing",)


def join_as(world: World, home: str, name: str, sponsor: Peer) -> tuple[Peer, str]:
    """A new member with that name, and its id, once the sponsor knows it."""
    peer = world.peer(home)
    peer.run("join", sponsor.json("invite")["token"], "--name", name, "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1")
    member = peer.json("status")["id"]
    until(lambda: state(sponsor, member) == "alive", f"the sponsor knows {home}")
    return peer, member


def state(peer: Peer, member: str) -> str | None:
    return next((p["state"] for p in peer.json("peers")["peers"] if p["id"] == member), None)


def stop(peer: Peer, member: str, witness: Peer) -> None:
    peer.run("down")
    until(lambda: state(witness, member) not in ("alive", "suspect"), "its stop is known")


def sees_model(peer: Peer) -> bool:
    return bool(peer.json("serve", "ls")["elsewhere"])


def problems(peer: Peer) -> list[dict[str, str]]:
    return [p for p in peer.json("status")["problems"] if p["trouble"].startswith("lend-")]


@case
def a_lent_name_stays_with_its_first_bearer(world: World) -> None:
    """Lent to ben before he joins: a later ben gets nothing while he is off, after a restart, or when the name is repeated."""
    anna, server = world.founder("anna"), ModelServer()

    def lend(*whom: str) -> None:
        anna.run("serve", "--from", server.url, "--listen", "127.0.0.1:0", *(word for name in whom for word in ("--lend-to", name)))

    lend("ben")
    ben, ben_id = join_as(world, "ben", "ben", anna)
    until(lambda: sees_model(ben), "the first ben is offered the model")
    other, _ = join_as(world, "other", "ben", anna)
    stop(ben, ben_id, anna)
    anna.run("down")
    anna.up("--cpus", "1")
    forger, _ = join_as(world, "forger", ben_id[:16], anna)
    carl, _ = join_as(world, "carl", "carl", anna)
    until(lambda: anna.json("status")["peers_up"] == 3, "the others are back")
    lend("ben", ben_id[:16], "carl")
    until(lambda: sees_model(carl), "carl is offered the model, in the same pass as the others would be")
    equal((sees_model(other), sees_model(forger)), (False, False), "offers to a namesake and to a member called by ben's id")
    ben.up("--cpus", "1")
    until(lambda: sees_model(ben), "the first ben is offered it again")
    equal(problems(anna), [], "problems")
    ben.run("leave")
    until(lambda: [p["trouble"] for p in problems(anna)] == ["lend-namesake"], "status says that the name's member is gone")
    server.close()


@case
def a_shared_name_permits_nothing(world: World) -> None:
    """Two bens, one of them off: the name lends to neither, `status` lists their ids, and other commands refuse it."""
    anna = world.founder("anna")
    ben, ben_id = join_as(world, "ben", "ben", anna)
    other, other_id = join_as(world, "other", "ben", anna)
    other.run("store", "put", world.file("tool", "theirs"))
    stop(ben, ben_id, anna)
    anna.run("lend", "tasks", "--lend-to", "ben")
    (shared,) = problems(anna)
    expect(shared["trouble"] == "lend-shared" and ben_id[:16] in shared["remedy"] and other_id[:16] in shared["remedy"], shared)
    other.run("task", "run", "--each", "1-1", "--detach", "--", "echo", "{}")
    for words in (("mine", "ben"), ("council", "heirs", "ben"), ("store", "get", "ben/tool", "-o", "got")):
        refused = anna.run(*words, status=2)
        expect(ben_id[:8] in refused.err and other_id[:8] in refused.err, refused.err)
    anna.run("store", "get", f"{other_id}/tool", "-o", "got")
    anna.run("ping", "ben", "--count", "1")
    until(lambda: "lends itself to others" in str(other.json("task", "ls")), lambda: f"anna refuses: {other.json('task', 'ls')}", guard=20)
    anna.run("down")
    anna.up("--cpus", "1")
    equal([p["trouble"] for p in problems(anna)], ["lend-shared"], "after a restart")
    anna.run("lend", "tasks", "--lend-to", other_id[:16])
    equal(problems(anna), [], "problems with an id")
    anna.run("down")
    world.file(os.path.join("anna", "borrowers"), "{")
    anna.up("--cpus", "1", "--lend", "tasks", "--lend-to", "ben")
    equal([p["trouble"] for p in problems(anna)], ["lend-damaged"], "with a damaged file")


@case
def a_task_takes_no_others_object_by_a_bare_name(world: World) -> None:
    """Ben took the name first: `--stored` wants ben/NAME, `store get` fetches it, and a name can't stand in for a hash."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    own = anna.json("store", "put", world.file("own", "anna's"))["object"]
    ben.run("store", "put", world.file("tool", "ben's"))
    ben.run("store", "put", world.path("tool"), "--name", own[:8])
    until(lambda: all(anna.ask("store_show", object=f"ben/{name}")["exit"] == 0 for name in ("tool", own[:8])), "anna knows them")
    run = ("task", "run", "--each", "1-1", "--detach", "--stored")
    refused = anna.run(*run, "tool", "--", "echo", "{}", status=None)
    expect(refused.status and "ben/tool" in refused.err, f"exit {refused.status}: {refused.err}")
    for name in ("ben/tool", "own", own):
        anna.run(*run, name, "--", "echo", "{}")
    anna.run("store", "get", "tool", "-o", "got")
    with open(world.path("got"), encoding="utf-8") as got:
        equal(got.read(), "ben's", "what `store get` fetches")
    expect("whole hash" in anna.run("store", "get", own[:8], "-o", "hashed", status=2).err, "the digits of her own object")


@case
def anothers_run_takes_no_served_name(world: World) -> None:
    """Anna's programs ask for her run by its name: a later run of ben with that name doesn't answer in its place."""
    anna = world.founder("anna")
    at = serve(world, anna)

    def taught(peer: Peer, rate: str) -> str:
        run = teach(world, peer, "--name", "kalo", "--rate", rate, rounds=2)
        until(lambda: anna.closed(run).get("state") == "done", "the run is done")
        return run

    def answer(model: str) -> str:
        return str(answer_of(at, {**ASK, "temperature": 0, "model": model}))

    hers = taught(anna, "0.05")
    ben = world.member("ben", anna)
    until(lambda: ben.ask("store_show", object="tiny")["exit"] == 0, "ben knows the model")
    his = taught(ben, "0.000001")
    anna.run("serve", "kalo")  # brings the names up to date
    expect(answer(f"tiny:{hers}") != answer(f"tiny:{his}"), "both runs answer alike")
    equal(answer("kalo"), answer(f"tiny:{hers}"), "the answer by the name")
