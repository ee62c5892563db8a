"""A mesh whose only founder's machine is away, or lost."""
from harness import Peer, World, case, equal, expect, free_port, until
from support.council import decided, proposals, vote

COVERS = ("node/council", "mesh")
MAIN_CASES = ("heirs_let_others_in",)
LONG_CASES = ("a_renamed_heir_inherits",)


@case
def decisions_name_whom_they_wait_for(world: World) -> None:
    """A sponsor is decided while the founder is away: everybody is told that it waits for her, and it happens when she is back."""
    anna = world.founder("anna")
    ben, carl = world.member("ben", anna), world.member("carl", anna)
    until(lambda: all(list(p.states().values()).count("alive") == 3 for p in (anna, ben, carl)), "all see each other")
    expect("ask anna" in ben.run("invite", status=4).err, "who may invite isn't named")
    anna.json("council", "propose", "trust", "yes")
    def seated(peer: Peer) -> bool:
        told = peer.ask("council_ls") or {}
        return told.get("seats") == 3 and told["signed"]
    until(lambda: seated(ben) and seated(carl), "both have a seat, and know that she signs")
    until(lambda: all(set(heirs(p).get("holders", [])) == {"ben", "carl"} for p in (ben, carl)), "both hold a share of her key")
    anna.run("down")
    until(lambda: ben.states()["anna"] != "alive" and carl.states()["anna"] != "alive", "she is missed")
    asked = ben.json("council", "propose", "sponsor", "ben")["id"]
    until(lambda: proposals(ben)[asked].get("waits_for") == "anna", "whose signature it takes")
    vote([ben, carl], asked, "yes")
    equal(decided([ben, carl], asked), "adopted", "the others decide without her")
    until(lambda: [proposals(p)[asked].get("waits_for") for p in (ben, carl)] == ["anna", "anna"], "whom it waits for")
    told = " ".join(carl.run("council", "ls").out.split())
    heirs_can = [f"after 14 days without anna, {two} can invite members" for two in ("ben, carl", "carl, ben")]
    expect("waits for anna" in told and any(words in told for words in heirs_can), f"people aren't told: {told}")
    expect("anna" in ben.run("invite", status=4).err, "nor why ben can't invite")
    anna.up()
    until(lambda: ben.json("status")["role"] == "sponsor", "she signs it")
    until(lambda: "waits_for" not in proposals(carl)[asked], "it waits for nobody")
    equal(len(ben.json("invite")["addresses"]) > 0, True, "ben invites")


@case
def heirs_carry_out_who_is_admitted(world: World) -> None:
    """Members admit somebody after their founder was lost: one of her heirs makes the invitation."""
    hasty = {"MYCEL_FAULT": "hasty"}
    anna = world.founder("anna", env=hasty)
    ben, carl = world.member("ben", anna, env=hasty), world.member("carl", anna, env=hasty)
    until(lambda: all(set(heirs(p).get("holders", [])) == {"ben", "carl"} for p in (anna, ben, carl)), "both hold a share")
    anna.json("council", "heirs", "ben")
    anna.json("council", "propose", "trust", "yes")
    until(lambda: all((p.ask("council_ls") or {}).get("signed") and heirs(p)["heirs"] == ["ben"] for p in (ben, carl)), "they know")
    anna.kill()
    asked, role = (carl.json("council", "propose", "admit", "dora", *more)["id"] for more in ([], ["--role", "sponsor"]))
    for each in asked, role:
        vote([ben, carl], each, "yes")
        equal(decided([ben, carl], each), "adopted", "both say yes")
    token = until(lambda: proposals(carl)[asked].get("join"), "carl gets the invitation from an heir")
    expect("waits_for" not in proposals(carl)[asked], "it waits for nobody")
    equal(proposals(carl)[role].get("waits_for"), "anna", "an heir can't make sponsors")
    equal("join" in proposals(ben)[asked], False, "who else can read it")
    dora = world.peer("dora")
    dora.run("join", "-", "--name", "dora", "--listen", f"127.0.0.1:{free_port()}", "--detach", "--cpus", "1", stdin=token)
    until(lambda: carl.states().get("dora") == "alive", "dora is a member")


def heirs(peer: Peer) -> dict:
    return peer.ask("council_heirs") or {}


@case
def heirs_let_others_in(world: World) -> None:
    """The only founder's machine is lost: after 14 days, here of a second, her heirs invite."""
    hasty = {"MYCEL_FAULT": "hasty"}
    anna = world.founder("anna", env=hasty)
    ben, carl, dora, eve = (world.member(name, anna, env=hasty) for name in ("ben", "carl", "dora", "eve"))
    rest = [ben, carl, dora, eve]
    until(lambda: all(set(heirs(p).get("holders", [])) == {"ben", "carl", "dora", "eve"} for p in [anna, *rest]), "all hold a share")
    equal(len(heirs(ben)["heirs"]), 3, "heirs, as she named none")
    equal(heirs(ben)["threshold"], 3, "more than half")
    ben.run("council", "heirs", "ben", status=4)
    anna.run("council", "heirs", "nobody-known", status=None)
    equal(anna.json("council", "heirs", "ben", "eve")["heirs"], ["ben", "eve"], "whom she names")
    until(lambda: heirs(carl)["heirs"] == ["ben", "eve"], "carl hears it")
    anna.kill()
    until(lambda: all(p.json("status")["role"] == "sponsor" for p in (ben, eve)), "they are sponsors")
    equal([p.json("status")["role"] for p in (carl, dora)], ["member"] * 2, "and nobody else is")
    fred = world.member("fred", ben)
    until(lambda: all(p.states().get("fred") == "alive" for p in rest), "fred is a member for all")
    expect("ben, eve can invite others" in carl.run("council", "heirs").out, "people aren't told")
    ben.run("down")
    ben.up()
    equal(ben.json("status")["role"], "sponsor", "after a restart")
    equal(fred.json("status")["role"], "member", "whom an heir lets in")
    carl.run("council", "shut-out", "dora", status=4)
    ben.run("council", "shut-out", "anna", status=4)
    equal(eve.json("council", "shut-out", "dora")["name"], "dora", "whom an heir shuts out")
    until(lambda: not [p for p in (ben, carl, fred) if "dora" in p.states()], "dora is no member for anybody")


@case
def a_renamed_heir_inherits(world: World) -> None:
    """Its sealed certificate has its earlier name, under which the others then know it again."""
    hasty = {"MYCEL_FAULT": "hasty"}
    anna = world.founder("anna", env=hasty)
    ben, carl = world.member("ben", anna, env=hasty), world.member("carl", anna, env=hasty)
    anna.json("council", "heirs", "ben")
    until(lambda: all(heirs(p).get("heirs") == ["ben"] and len(heirs(p)["holders"]) == 2 for p in (ben, carl)), "both know the will")
    ben.run("down")
    ben.run("rename", "attic", "--token", anna.json("invite")["token"])
    anna.kill()
    ben.up(env=hasty)
    until(lambda: ben.json("status")["role"] == "sponsor" and carl.states().get("ben") == "alive", "it inherits")
