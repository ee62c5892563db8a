"""What members decide together, and how a mesh whose majority is gone gets out of that."""
import os

from harness import Peer, World, case, equal, expect, free_port, sentences, tiny_run, until
from support.council import decided, proposals, vote
from support.llm.tiny_model import tiny_gguf
from support.records import flip, sum_anew, verify
from support.store import objects, stored

COVERS = ("runs/council", "node/council")


@case
def a_mesh_decides(world: World) -> None:
    """Three members begin a run, end one and name an object by vote; a majority that is gone for good doesn't lock the mesh."""
    anna = world.founder("anna")
    ben, carl = world.member("ben", anna), world.member("carl", anna)
    all_three = [anna, ben, carl]
    until(lambda: all(list(p.states().values()).count("alive") == 3 for p in all_three), "all see each other")
    equal((anna.json("council", "ls")["turn"], anna.json("status")["record_height"]), (0, 0), "no council before the first proposal")

    data = world.file("text.txt", sentences(20_000))
    model = world.file("tiny.model", "layers = 1\nwidth = 32\nheads = 2\ninner = 64\ncontext = 32\nbatch = 2\ntied = yes\n")
    asked = ben.json("train", "--data", data, "--model", model, "--rounds", "1", "--inner-steps", "2", "--propose")
    until(lambda: asked["proposal"] in proposals(carl), "carl sees the proposal")
    equal(len(carl.json("status")["council"]), 1, "open proposals in carl's status")
    expect("0 of 3 say yes" in " ".join(carl.run("status", status=None).out.split()), "what is open isn't told")
    equal(carl.closed(asked["run"]), {}, "the run before it is decided")
    vote([ben, carl], asked["proposal"], "yes")
    equal(decided(all_three, asked["proposal"]), "adopted", "the run")
    until(lambda: all(p.closed(asked["run"]).get("state") == "done" for p in all_three), "it ran at all three")
    told = " ".join(anna.run("record", "show", asked["run"]).out.split())
    expect("decided to start it: ben, carl (2 of 3)" in told or "decided to start it: carl, ben (2 of 3)" in told, told)

    folder = world.path("record")
    anna.run("record", "export", asked["run"], "-o", folder, "--no-objects")
    told = " ".join(world.run("record", "show", folder).good().out.split())
    expect("decided to start it: ben, carl (2 of 3)" in told or "decided to start it: carl, ben (2 of 3)" in told, told)
    flip(f"{folder}/council", 8 * os.path.getsize(f"{folder}/council") // 2)
    sum_anew(folder)
    expect(verify(world, folder).status == 6, "another vote in the record isn't found")

    carl.kill()  # and comes back to all that it knew
    carl.up("--cpus", "1")
    equal(until(lambda: proposals(carl), "carl has the council again")[asked["proposal"]]["yes"], 2, "votes after a restart")
    until(lambda: all(list(p.states().values()).count("alive") == 3 for p in all_three), "all see each other again")

    run = tiny_run(world, anna, 10_000, text=sentences(20_000))
    until(lambda: carl.round(run) >= 1, "carl has parameters of the long run")
    change = carl.json("train", "--from", run, "--inner-steps", "3", "--rounds", "9999", "--name", "slower", "--propose")
    equal(change["changes"], run, "what other settings are proposed for")
    vote([anna, ben], change["proposal"], "yes")
    until(lambda: all(p.closed(run).get("state") == "cancelled" for p in all_three), "the run ends at all three")
    until(lambda: all(p.round("slower") >= 1 for p in all_three), "it goes on as another")
    old, run = run, carl.closed("slower")["id"]
    after = carl.closed(run)["spec"]
    equal((after["from"]["run"], after["from"]["round"]), (old, carl.closed(old)["round"]), "where that begins")
    equal(len([r for r in anna.json("runs")["runs"] if r["name"] == "slower"]), 1, "runs that go on from it")
    end = carl.json("council", "propose", "end", run)["id"]
    vote([anna, ben], end, "yes")
    equal(decided(all_three, end), "adopted", "the run's end")
    until(lambda: all(p.closed(run).get("state") == "cancelled" for p in all_three), "it ended at all three")

    task = anna.run("task", "run", "--detach", "--each", "1-1", "--", "cat", "{}").out.strip()  # that nobody can run
    until(lambda: any(t["id"] == task for t in ben.json("task", "ls")["tasks"]), "ben knows the task")
    ben.run("task", "cancel", task, status=4)
    end = ben.json("council", "propose", "end", task[:8])["id"]
    vote([ben, carl], end, "yes")
    until(lambda: {t["state"] for p in all_three for t in p.json("task", "ls")["tasks"]} == {"cancelled"}, "the task ended at all three")

    again = carl.json("train", "--from", run, "--rounds", "1", "--detach")["run"]  # the way out
    until(lambda: all(p.closed(again).get("state") == "done" for p in all_three), "somebody goes on from it")
    equal({m["name"] for m in anna.json("credits")["members"] if m["units"]}, {"anna", "ben", "carl"}, "who is credited")

    names = [p.json("store", "put", world.file(f"{i}.txt", f"text {i}"), "--name", f"mine-{i}")["object"] for i, p in enumerate([anna, carl])]
    rivals = [p.json("council", "propose", "adopt", o, "--name", "letters")["id"] for o, p in zip(names, [anna, carl], strict=True)]
    for rival in rivals:
        vote(all_three, rival, "yes")
    equal(sorted(decided(all_three, r) for r in rivals), ["adopted", "void"], "two that want one name")
    winner = next(p["object"] for p in proposals(ben).values() if p["outcome"] == "adopted" and p["act"] == "adopt")
    until(lambda: ben.run("store", "get", "letters", "-o", world.path("got"), status=None).status == 0, "the name is the mesh's")
    with open(world.path("got"), encoding="ascii") as got:
        equal(got.read(), f"text {names.index(winner)}", "what it names")

    refused = anna.json("council", "propose", "adopt", names[0], "--name", "other")["id"]
    vote([ben, carl], refused, "no")
    equal(decided(all_three, refused), "refused", "what most don't want")
    anna.run("council", "vote", refused, "yes", status=4)
    anna.run("council", "propose", "adopt", names[0], "--name", "a\u202eb", status=2)
    expect("marry" in anna.run("council", "propose", "marry", "dora", status=2).err, "what can't be decided isn't named")
    anna.run("council", "propose", "adopt", names[0], "--name", "other", "--anew", status=4)  # its majority is there
    expect("has ended" in anna.run("council", "propose", "end", run, status=4).err, "a run that has ended is to end")
    again = anna.json("council", "propose", "adopt", names[0], "--name", "other")["id"]
    vote([ben, carl], again, "yes")
    equal(decided(all_three, again), "adopted", "what was refused, proposed again")
    loser = names[1 - names.index(winner)]
    expect("drop" in anna.run("council", "propose", "adopt", loser, "--name", "letters", status=4).err, "how a name is freed isn't told")
    for words in ["drop", "letters"], ["adopt", loser, "--name", "letters"]:
        adopt(carl, all_three, *words)
    until(lambda: all((p.ask("store_show", object="letters") or {}).get("object") == loser for p in all_three), "the name goes over")

    for peer in ben, carl:
        peer.kill()
    until(lambda: anna.json("council", "ls")["there"] == 1, "anna is alone")
    waits = anna.json("council", "propose", "adopt", names[0], "--name", "later")
    equal(waits["outcome"], "waiting", "a proposal without a majority")
    anew = anna.json("council", "propose", "adopt", names[0], "--name", "later", "--anew")["id"]
    vote([anna], anew, "yes")
    equal(decided([anna], anew), "adopted", "by the founder, anew")


def is_sponsor(peers: list[Peer], name: str, expected: bool) -> None:
    """All of them soon say so, without a restart."""
    def roles() -> list[str]:
        return [p["role"] for peer in peers for p in peer.json("peers")["peers"] if p["name"] == name]
    until(lambda: roles() == ["sponsor" if expected else "member"] * len(peers), lambda: f"the role of {name} at all: {roles()}")


def adopt(by: Peer, voters: list[Peer], *what: str) -> str:
    proposal = by.json("council", "propose", *what)["id"]
    vote(voters, proposal, "yes")
    equal(decided(voters, proposal), "adopted", " ".join(what))
    return proposal


@case
def a_mesh_decides_about_its_members(world: World) -> None:
    """A founder lets the council decide: it admits somebody, makes a sponsor, shuts one out; and he comes back."""
    anna = world.founder("anna")
    ben, carl = world.member("ben", anna), world.member("carl", anna)
    dora = world.member("dora", anna)
    until(lambda: all(list(p.states().values()).count("alive") == 4 for p in (anna, ben, carl, dora)), "all see each other")
    expect("founder" in ben.run("council", "propose", "shut-out", "carl", status=4).err, "what is missing isn't named")
    ben.run("council", "propose", "trust", "yes", status=4)
    ben.run("council", "propose", "admit", "eve", status=4)
    equal(anna.json("council", "propose", "trust", "yes")["outcome"], "adopted", "the founder's word alone")
    until(lambda: (ben.ask("council_ls") or {}).get("signed"), "ben knows that she signs")
    ben.run("council", "propose", "shut-out", "anna", status=4)
    ben.run("council", "propose", "admit", "e\u202eve", status=2)
    expect((ben.ask("council_propose", act="admit", of="e" * 10_000_000) or {"exit": 2})["exit"] != 0, "10 MB are proposed")
    expect(ben.run("council", "propose", "end", "nothing", status=None).status != 0, "a run that nobody knows is to end")
    equal(len([p for p in proposals(ben).values() if p["act"] != "trust"]), 0, "proposals that can't be carried out")

    admits = adopt(ben, [anna, ben, dora], "admit", "eve")
    token = until(lambda: proposals(ben)[admits].get("join"), "ben gets the invitation")
    equal([p for p in (anna, carl) if "join" in proposals(p)[admits]], [], "who else can read it")
    eve = world.peer("eve")
    eve.run("join", "-", "--name", "eve", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token)
    until(lambda: anna.states().get("eve") == "alive", "eve is a member")

    ben.run("invite", status=4)
    adopt(carl, [anna, ben, carl], "sponsor", "ben")
    is_sponsor([ben, anna, carl, dora, eve], "ben", True)
    ben.run("council", "propose", "sponsor", "ben", status=4)

    adopt(ben, [anna, ben, eve], "shut-out", "carl")
    for peer in anna, ben, eve, dora:
        until(lambda p=peer: "carl" not in p.states(), "carl is no member any more")
    back = world.member("carl-again", ben)  # the way out: another key
    until(lambda: anna.states().get("carl-again") == back.states().get("anna") == "alive", "he comes back")
    late = ben.json("invite")["token"]
    adopt(eve, [anna, ben, eve, back], "unsponsor", "ben")
    is_sponsor([ben, anna, dora, eve, back], "ben", False)
    ben.run("invite", status=4)
    fred = world.peer("fred")
    fred.run("join", "-", "--name", "fred", "--listen", f"127.0.0.1:{free_port()}", "--detach", stdin=late, status=4)
    equal(anna.states()["carl-again"], "alive", "whom ben invited before")
    anna.json("council", "propose", "trust", "no")
    until(lambda: not (ben.ask("council_ls") or {"signed": True})["signed"], "ben knows that she signs no longer")
    ben.run("council", "propose", "admit", "fred", status=4)
    seats = anna.json("council", "ls")["seats"]
    back.run("leave")
    until(lambda: anna.json("council", "ls")["seats"] == seats - 1, "who leaves gives the seat back")


@case
def who_is_shut_out_holds_no_copy(world: World) -> None:
    """The store makes another copy in place of that which a member has who was shut out."""
    anna = world.founder("anna")
    ben, carl = world.member("ben", anna), world.member("carl", anna)
    until(lambda: all(list(p.states().values()).count("alive") == 3 for p in (anna, ben, carl)), "all see each other")
    put = stored(carl, world.file("letters", "of which carl has a copy"))
    expect("carl" in put["on"], "who gives an object holds it")
    anna.json("council", "propose", "trust", "yes")
    until(lambda: (ben.ask("council_ls") or {}).get("signed"), "ben knows that she signs")
    adopt(ben, [anna, ben], "shut-out", "carl")
    for peer in anna, ben:
        until(lambda p=peer: objects(p)[put["object"]]["on"] in (["anna", "ben"], ["ben", "anna"]),
              lambda p=peer: f"two who are members have it: {objects(p)}")


@case
def adopted_names_serve(world: World) -> None:
    """A text and a model get names of the mesh; another member trains on the text, teaches the model and answers with it."""
    anna = world.founder("anna")
    ben = world.member("ben", anna)
    until(lambda: anna.states().get("ben") == ben.states().get("anna") == "alive", "they see each other")
    things = {"letters.txt": sentences(20_000), "pupil": tiny_gguf()}
    for name, bytes_of in things.items():
        thing = anna.json("store", "put", world.file(f"anna-{name}", bytes_of), "--name", f"anna-{name}")["object"]
        adopt(anna, [anna, ben], "adopt", thing, "--name", name)
    until(lambda: all((ben.ask("store_show", object=name) or {"exit": 1})["exit"] == 0 for name in things), "ben knows the names")
    run = ben.json("train", "--data", "letters.txt", "--model", "pupil", "--rounds", "1", "--inner-steps", "1", "--detach")["run"]
    until(lambda: anna.closed(run).get("state") == "done", "the run on both ends")
    equal(anna.json("serve", "pupil", "--listen", "127.0.0.1:0")["state"], "ready", "anna, who has no model called so, answers with it")
