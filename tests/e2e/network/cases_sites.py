"""Sites that members find without `--site`, and the bytes that cross between them."""
from functools import partial

from harness import World, case, equal, expect, until
from support.network.homes import internet
from support.network.two_sites import Team, TwoSites

COVERS = ("gossip/site.c", "runs/group/gather.c")
MAIN_CASES = ()
LONG_CASES = ("a_running_group_takes_up_found_sites",)
SIZE = 1_000_000


@case
def sites_are_found_and_bytes_cross_once(world: World) -> None:
    """Two sites of three, 40 ms apart: `peers` and `map` show them as found, and a sum, a gather and a broadcast cross once."""
    lab = TwoSites(world, 3, "20ms")
    lab.wait_until_found()
    first, labels = lab.peers[0], lab.labels(lab.peers[0])
    expect(all(peer["site_found"] for peer in first.json("peers")["peers"]), "site_found")
    equal(first.json("status")["site"], labels[0], "the site in status")
    for verb in ("peers", "map"):
        shown = first.run(verb).out
        expect(labels[0].startswith("found:") and labels[0] in shown and labels[-1] in shown, f"{verb} shows both sites:\n{shown}")
    team = Team(world, lab.peers)
    for what, once in (("sum", SIZE), ("gather", 3 * SIZE), ("broadcast", SIZE)):
        crossed = lab.crossing(partial(team.do, what, SIZE))
        expect(once <= crossed[0] < 1.9 * once, f"a {what} of {SIZE} bytes: {crossed} crossed")


@case
def a_running_group_takes_up_found_sites(world: World) -> None:
    """A group begins in one room. Then half of its machines are 40 ms away, which their peers believe after some minutes."""
    lab = TwoSites(world, 3, "20ms", apart=False)
    team = Team(world, lab.peers)
    team.do("gather", SIZE)
    equal(set(lab.labels(lab.peers[0])), {""}, "sites in one room")
    lab.move_apart()
    lab.wait_until_found()
    until(lambda: lab.crossing(lambda: team.do("gather", SIZE))[0] < 1.9 * 3 * SIZE, "a gather crosses once", guard=30)


@case
def homes_with_a_lan_are_sites(world: World) -> None:
    """Two homes with two machines each, whose lines are as fast as their LANs. A machine with `--site` keeps that."""
    with internet(world) as net:
        net.public("p", 10)
        net.home("a", 21, hosts=2)
        net.home("b", 22, hosts=3)
        p = net.found("p")
        for host in ("a1", "a2", "b1", "b2"):
            net.join(host, p)
        net.join("b3", p, "--site", "attic")

        def sites() -> dict[str, str]:
            return {peer["name"]: peer["site"] for peer in p.json("peers")["peers"]}

        def found() -> bool:
            now = sites()
            return "" != now["a1"] == now["a2"] != now["b1"] == now["b2"] != ""

        until(found, sites, every=0.25)
        equal((sites()["p"], sites()["b3"]), ("", "attic"), "the lone peer's site, and the named one")
        equal({peer["name"] for peer in p.json("peers")["peers"] if not peer["site_found"]}, {"p", "b3"}, "sites that weren't found")
