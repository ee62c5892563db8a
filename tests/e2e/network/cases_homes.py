"""Homes behind routers that let nobody in, on an internet of their own (homes.py)."""
import json
import os
import sys
import time

from harness import case, equal, expect, sentences, tiny_run, until, wait_for_round
from support.llm.training import add_model
from support.network.homes import internet, reached
from support.network.paths import ways
from support.store import stored

COVERS = ("mesh",)
MAIN_CASES = ("homes_reach_each_other_through_members",)
LONG_CASES = ("homes_of_unequal_lines", "homes_of_all_kinds", "homes_train_as_if_ports_were_open")


@case
def homes_know_who_is_reached(world):
    """Who is reached from outside is known, not who tells an address; a forwarded port makes one of a home. All that have links to each
    other sum."""
    with internet(world) as net:
        net.public("p", 10)
        net.home("a", 21, hosts=2)
        net.home("b", 22)
        p = net.found("p")
        homes = [net.join(host, p) for host in ("a1", "a2", "b1")]
        reached(p, "yes")
        for peer in homes:
            reached(peer, "no")
        expect("not reachable from outside its network" in homes[0].run("status", status=None).out, "status says it")
        equal(p.json("status")["bulk_port"], 6174, "where bulk comes")
        until(lambda: all(sorted(way for way, _ in ways(peer).values()) == ["direct"] * 3 for peer in homes), "homes have links to each other")
        run = tiny_run(world, homes[0], 2)
        wait_for_round([p, *homes], run, 2)
        equal({name for peer in homes for name in peer.show(run)["owners"]}, {"p", "a1", "a2", "b1"}, "who sums")
        net.forward("b", 6173, 1)
        b = homes[2]
        b.run("down")
        net.up(b, "--advertise", "203.0.113.22:6173")
        reached(b, "yes")
        until(lambda: a_links_to(homes[0], "b1"), "a home dials the one whose port is let through")


def a_links_to(peer, name):
    return ways(peer).get(name) == ("direct", None)


def join_in_vain(net, host, inviter):
    """What a newcomer is told whose token leads nowhere, by lines."""
    home = net.world.path("in-vain")
    words = ("sh", "-c", '"$0" "$@" 2>&1; test $? -eq 5', net.world.binary, "--home", home, "join", "-", "--name", host)
    return net.run(host, *words, stdin=inviter.json("invite")["token"]).splitlines()


def joins_through(net, inviter):
    """From another home, with a token of somebody whom nobody reaches."""
    net.home("c", 23, "symmetric", v6=True)
    return net.join("c1", inviter)


KINDS = {"a": ("cone", False), "b": ("cone", False), "c": ("cgnat", False), "d": ("symmetric", False), "e": ("cone", True), "f": ("symmetric", True)}


def can_be_direct(one, other):
    """Two homes, by their names: both have IPv6, or neither router draws ports."""
    (kind, v6), (other_kind, other_v6) = KINDS[one[0]], KINDS[other[0]]
    return (v6 and other_v6) or "symmetric" not in (kind, other_kind)


@case
def homes_of_all_kinds(world):
    """A public peer and six homes, each behind another kind of router: who can be direct is within 10 s, two of them fetch at the speed
    of their lines, the relay passes on only what its pairs exchange, and a run goes on whoever is killed."""
    with internet(world) as net:
        net.public("p", 10, v6=True)
        for number, (home, (kind, v6)) in enumerate(KINDS.items(), 21):
            net.home(home, number, kind, v6=v6)
        p = net.found("p")
        homes = {f"{home}1": net.join(f"{home}1", p) for home in KINDS}
        joined = time.monotonic()

        def wrong():
            return [(one, other, way[0]) for one, peer in homes.items() for other, way in ways(peer).items()
                    if way[0] != "indirect" and way[0] != ("direct" if other == "p" or can_be_direct(one, other) else "relayed")]

        until(lambda: all(len(ways(peer)) == len(homes) for peer in homes.values()) and not wrong(), wrong)
        print(f"who can be direct is {time.monotonic() - joined:.1f} s after the last one joined")
        run = tiny_run(world, homes["a1"], 1000, "--deadline", "20s")
        wait_for_round([p, *homes.values()], run, 2)
        for home in "ab":
            net.line(home, 40)
        data = os.urandom(50_000_000)
        before = p.json("status")["links"]["carried_bytes"]
        homes["a1"].run("store", "put", world.file("kept", data), "--name", "kept", "--copies", "1")
        until(lambda: "kept" in homes["b1"].run("store", "ls", status=None).out, "another home knows of it")
        began = time.monotonic()
        homes["b1"].run("store", "get", "kept", "--output", world.path("got"))
        took = time.monotonic() - began
        with open(world.path("got"), "rb") as got:
            equal(got.read() == data, True, "what another home gets")
        print(f"50 MB between two cones at 40 Mbit/s: {took:.1f} s; p carried {p.json('status')['links']['carried_bytes'] - before} bytes meanwhile")
        everybody = {"p": p, **homes}
        for name, peer in everybody.items():
            others = [other for other in everybody.values() if other is not peer]
            at = max(other.round(run) for other in others)
            peer.kill()
            # Whose router draws ports has no way to others but by p, who can't be met elsewhere.
            wait_for_round([other for other in others if name != "p" or other not in (homes["d1"], homes["f1"])], run, at + 2)
            net.up(peer)
            until(lambda peer=peer: len(ways(peer)) == len(homes), f"{name} is back")


def seconds_a_round(world, peers, rounds=5, begun=lambda: None):
    """Of a run whose sums are large for homes' lines."""
    data = world.file("text.txt", sentences(400_000))
    run = peers[1].json("train", "--data", data, "--model", "small", "--rounds", str(rounds + 2), "--inner-steps", "1", "--seed", "1",
                        "--deadline", "120s", "--detach")["run"]
    wait_for_round(peers, run, 2)
    begun()
    began = time.monotonic()
    wait_for_round(peers, run, rounds + 2)
    return (time.monotonic() - began) / rounds


@case
def homes_train_as_if_ports_were_open(world):
    """Rounds among homes of 20 Mbit/s take at most 1.2 times as long as with all ports open, however fast the one is who is reached."""
    lines = (20, 40)
    with internet(world) as net:
        net.public("p", 10)
        for number, home in enumerate("abc", 21):
            net.home(home, number)
            net.line(home, 20)
        p = net.found("p")
        homes = [net.join(host, p) for host in ("a1", "b1", "c1")]
        peers = [p, *homes]

        def linked():
            return all(sorted(way for way, _ in ways(peer).values()) == ["direct"] * 3 for peer in peers)

        def rounds():
            for line in lines:
                net.line("p", line, public=True)
                yield seconds_a_round(world, peers)

        for peer in homes:
            reached(peer, "no")
        until(linked, "all are linked")
        behind = [*rounds()]
        for number, (home, peer) in enumerate(zip("abc", homes, strict=True), 21):
            for port in (6173, 6174):
                net.forward(home, port, 1)
            peer.run("down")
            net.up(peer, "--advertise", f"203.0.113.{number}:6173")
        for peer in homes:
            reached(peer, "yes")
        until(linked, "all are linked with open ports")
        opened = [*rounds()]
        for line, one, other in zip(lines, behind, opened, strict=True):
            print(f"beside {line} Mbit/s a round takes {one:.1f} s behind routers, {other:.1f} s with all ports open")
        expect(sum(behind) <= 1.2 * sum(opened), f"{behind} s, not {opened} s")


@case
def homes_of_unequal_lines(world):
    """A home whose router draws ports leaves the summing to the others, one with a slow line too; and that line brings it each sum once."""
    with internet(world) as net:
        net.public("p", 10)
        net.line("p", 20, public=True)
        for number, (home, kind) in enumerate(zip("abcde", ("cone", "cone", "cone", "cone", "symmetric"), strict=True), 21):
            net.home(home, number, kind)
            net.line(home, 20)
        p = net.found("p")
        homes = [net.join(f"{home}1", p) for home in "abcde"]
        for peer in homes:
            reached(peer, "no")
        until(lambda: all(sorted(way for way, _ in ways(peer).values()) == ["direct"] * 4 + ["relayed"] for peer in homes[:4]), "all are linked")
        print(f"beside one whose router draws ports a round takes {seconds_a_round(world, [p, *homes]):.1f} s")
        run = p.json("runs")["runs"][-1]["id"]
        equal(set(p.show(run)["owners"]), {"p", "a1", "b1", "c1", "d1"}, "who sums")
        for peer in homes[2:]:
            peer.run("down")
        net.line("b", 2)
        net.line("p", 50, public=True)
        peers = [p, *homes[:2]]
        seconds_a_round(world, peers, 2)  # what the line takes is known by then
        took = seconds_a_round(world, peers, begun=lambda: net.count((10, 22), (21, 22)))
        came = sum(size for pair, size in net.counted().items() if pair.endswith(">22")) / 5
        print(f"beside one with 2 Mbit/s a round takes {took:.1f} s, and brings it {came / 1e6:.1f} MB")
        expect(came < 2.8e6, "a sum of 0.8 million parameters has 1.6 MB")


def states(peers):
    """What each holds the others for; whoever was suspected has another incarnation since."""
    return [{p["name"]: (p["state"], p["incarnation"]) for p in peer.json("peers")["peers"] if not p["self"]} for peer in peers]


def sent_by_relays(peers):
    """Bytes that these have sent over links that others carry."""
    return sum(p["tx_bytes"] for peer in peers for p in peer.json("peers")["peers"] if p["path"] == "relayed")


@case
def homes_reach_each_other_through_members(world):
    """Homes that nobody reaches have links to each other: direct ones where their routers allow it, else over a member that both
    reach, and over the next one when that dies. A run goes on, what one keeps another gets."""
    with internet(world) as net:
        net.public("p", 10)
        net.public("q", 11)
        for number, kind in enumerate(("cone", "cgnat", "symmetric"), 21):
            net.home("abc"[number - 21], number, kind)
        p = net.found("p")
        q, *homes = peers = [net.join(host, p) for host in ("q", "a1", "b1", "c1")]
        for peer in homes:
            reached(peer, "no")

        def all_linked(*by):
            """Each home to the other two, and to as many of those who can be reached as there are names in `by`."""
            return all(len(seen) == 2 + len(by) and all(path == "direct" or through in by for path, through in seen.values())
                       for seen in map(ways, homes))

        until(lambda: all_linked("p", "q"), lambda: f"all homes are linked: {[ways(h) for h in homes]}")
        for verb in ("peers", "map"):
            expect("relayed by " in homes[2].run(verb).out, f"{verb} says by whom")
        equal(ways(homes[0])["b1"], ("direct", None), "two routers that keep their ports")
        equal(ways(homes[2])["b1"][0], "relayed", "one that draws them")
        everybody = (10, 11, 21, 22, 23)
        for number in everybody:
            net.strays(number, *everybody)
        run = tiny_run(world, homes[0], 10_000, "--deadline", "20s")
        wait_for_round(peers, run, 2)
        p.kill()
        until(lambda: all_linked("q"), lambda: f"the other one passes on: {[ways(h) for h in homes]}")
        at = max(peer.round(run) for peer in peers)
        wait_for_round(peers, run, at + 2)
        data = os.urandom(3_000_000)
        sent, carried = sent_by_relays(homes), q.json("status")["links"]["carried_bytes"]
        homes[1].run("store", "put", world.file("kept", data), "--name", "kept")
        until(lambda: "kept" in homes[2].run("store", "ls", status=None).out, "another home knows of it")
        homes[2].run("store", "get", "kept", "--output", world.path("got"))
        with open(world.path("got"), "rb") as got:
            equal(got.read() == data, True, "what another home gets")
        links = q.json("status")["links"]
        sent, carried = sent_by_relays(homes) - sent, links["carried_bytes"] - carried
        expect(links["carried"] > 0, "q says that it carries")
        expect(0 < carried <= 1.05 * sent + 65536, f"q passes on what its pairs exchange: {carried} bytes, of which they sent {sent}")
        before = states(homes)
        net.router("rc", "cone")
        until(lambda: all(way == ("direct", None) for home in homes for way in ways(home).values()),
              lambda: f"a router that keeps its ports by now: {[ways(h) for h in homes]}")
        until(lambda: q.json("status")["links"]["carried"] == 0, "q carries nothing any more")
        at = max(peer.round(run) for peer in homes)
        wait_for_round([q, *homes], run, at + 1)
        equal(states(homes), before, "who was lost meanwhile")
        for number in everybody:
            equal(net.strayed(number), 0, f"bytes that 203.0.113.{number} sent to who is no member")


@case
def homes_meet(world):
    """Two peers of one home, each with the same port inside, get direct links to other homes, and their bulk does, too: the one
    who introduced them carries nothing. A router reboots and has another address, a laptop is carried to another home: the run goes on.
    When the one who introduced them is gone, it does, too, also after a line broke."""
    with internet(world) as net:
        net.public("p", 10)
        net.home("a", 21, hosts=2)
        net.home("b", 22)
        net.home("c", 23, "cgnat")
        p = net.found("p")
        homes = [net.join(host, p) for host in ("a1", "a2", "b1", "c1")]

        def direct(count):
            return all(sorted(way for way, _ in ways(home).values()) == ["direct"] * count for home in homes)

        until(lambda: direct(4), lambda: f"all are linked directly: {[ways(home) for home in homes]}")
        run = tiny_run(world, homes[1], 10_000, "--deadline", "20s")
        wait_for_round([p, *homes], run, 2)
        data = os.urandom(3_000_000)
        homes[3].run("store", "put", world.file("kept", data), "--name", "kept")
        before = p.json("status")["links"]["carried_bytes"]
        for home in homes[:3]:
            home.run("store", "get", "kept", "--output", world.path("got"), "--replace")
            with open(world.path("got"), "rb") as got:
                equal(got.read() == data, True, "what another home gets")
        equal((before, p.json("status")["links"]["carried_bytes"]), (0, 0), "bytes that went over the one who introduced them")
        net.reboot("b")
        net.readdress("b", 22, 32)
        net.carry("a2", "c")
        at = max(peer.round(run) for peer in (p, *homes))
        wait_for_round([p, *homes], run, at + 2)
        until(lambda: direct(4), lambda: f"all are linked again after two are somewhere else: {[ways(home) for home in homes]}")
        p.kill()
        until(lambda: direct(3), lambda: f"they are linked without it: {[ways(home) for home in homes]}")
        net.ip("rb", "link set p1 down")
        until(lambda: not direct(3), "a line breaks")
        net.ip("rb", "link set p1 up")
        until(lambda: direct(3), lambda: f"they find each other again without anybody in between: {[ways(home) for home in homes]}")
        at = max(home.round(run) for home in homes)
        wait_for_round(homes, run, at + 2)


@case
def homes_answer_together(world):
    """A model's layers lie on three homes, one of which has a router that draws ports: its answer is the one that a single home gives."""
    asks = "import sys, urllib.request as u; print(u.urlopen(u.Request(*sys.argv[1:2], sys.argv[2].encode())).read().decode())"
    with internet(world) as net:
        net.public("p", 10)
        for number, kind in enumerate(("cone", "cone", "symmetric"), 21):
            net.home("abc"[number - 21], number, kind)
        p = net.found("p", "homes", "--lend", "none")
        homes = [net.join(host, p) for host in ("a1", "b1", "c1")]
        until(lambda: sorted(way for way, _ in ways(homes[0]).values()) == ["direct", "direct", "relayed"], lambda: f"all are linked: {ways(homes[0])}")
        add_model(world, homes[0], layers=6)
        said, layers = [], []
        for more in ((), ("--spread", "3", "--only", "b1", "--only", "c1")):
            served = homes[0].json("serve", "tiny", "--listen", "127.0.0.1:0", *more)
            body = {"model": "tiny", "messages": [{"role": "user", "content": "Question? a b c"}], "max_tokens": 32, "seed": 3}
            answer = json.loads(net.run("a1", sys.executable, "-c", asks, served["url"] + "/v1/chat/completions", json.dumps(body)))
            said.append(answer["choices"][0]["message"]["content"])
            layers.append(sorted(part["peer"] for part in served["parts"]))
            homes[0].run("serve", "stop", "tiny")
        equal(layers, [["a1"], ["a1", "b1", "c1"]], "who computes")
        equal(said[1], said[0], "an answer by three homes")


@case
def a_helper_passes_on_and_does_nothing_else(world):
    """`up --lend none` on a machine that is reached: homes meet with its help and train without it; it keeps nothing of theirs."""
    with internet(world) as net:
        net.public("p", 10, v6=True)
        net.home("a", 21, hosts=2)
        net.home("b", 22, "symmetric", v6=True)
        lines = join_in_vain(net, "b1", net.found("a2", "alone"))
        equal([line[:2] for line in lines[-3:]], ["1.", "2.", "3."], f"how a machine with a public address helps: {lines}")
        expect("router blocks incoming connections" in lines[-4] and "`mycel up --lend none --detach`" in lines[-2], f"what a newcomer is told: {lines}")
        p = net.found("p", "homes", "--lend", "none")
        a, b = homes = [net.join(host, p, role="sponsor") for host in ("a1", "b1")]
        until(lambda: ways(a).get("b1") == ("relayed", "p"), lambda: f"it passes on: {ways(a)}")
        expect("helps    others" in p.run("status", status=None).out, "status says what it does")
        run = tiny_run(world, a, 2, "--deadline", "20s")
        wait_for_round(homes, run, 2)
        equal(sorted(m["peer"] for m in b.show(run)["slots"]), ["a1", "b1"], "who trains")
        c = joins_through(net, a)
        until(lambda: [ways(c).get(name, [None])[0] for name in ("a1", "b1")] == ["relayed", "direct"],
              lambda: f"a newcomer that one invited whom nobody reaches; routers that draw ports, one without IPv6: {ways(c)}")
        refused = p.run("train", "--data", world.file("text", "a" * 5000), "--rounds", "1", status=None)
        expect(refused.status != 0 and "only relays" in refused.err, f"it trains nothing: {refused.err}")


@case
def homes_meet_again_at_a_new_address(world):
    """The only home that is reached gets another address while the others are away: by notices in a DHT they find it again, without
    a new token. Without them, `status` and `invite` say what all depends on."""
    with internet(world) as net:
        first = net.dht(range(50, 62))
        for number, home in enumerate("abc", 21):
            net.home(home, number)
        net.forward("a", 6173, 1)
        advertise = ("--advertise", "203.0.113.21:6173")
        a = net.found("a1", "homes", *advertise)
        b, c = others = [net.join(host, a, "--find", first) for host in ("b1", "c1")]
        reached(a, "yes")
        for said in (a.run("status", status=None).out, a.run("invite").err):
            expect("203.0.113.21:6173 alone" in " ".join(said.split()) and "--find dht" in said, f"what all depends on: {said}")
        a.run("down")
        net.up(a, *advertise, "--find", first)
        until(lambda: a.json("status")["find"]["kept"] >= 4, lambda: f"nodes keep its notice: {a.json('status')['find']}")
        equal(a.json("status")["lone_address"], None, "what all depends on, with notices")
        for peer in others:
            peer.run("down")
        net.readdress("a", 21, 31)
        for peer in others:
            net.up(peer, "--find", first)
        until(lambda: all(ways(peer).get("a1") == ("direct", None) for peer in others),
              lambda: f"they find it: {[ways(peer) for peer in others]} {b.json('status')['find']} {a.json('status')['find']}")
        expect("203.0.113.31:6173" in a.json("status")["addresses"], f"what it tells: {a.json('status')['addresses']}")
        reached(a, "yes")
        until(lambda: all(len(ways(peer)) == 2 for peer in (a, b, c)), lambda: f"all are there: {[ways(peer) for peer in (a, b, c)]}")
        for peer in others:
            peer.run("down")
        a.kill()
        for peer in others:
            net.up(peer, "--find", first)
        until(lambda: all(ways(one).get(other) == ("direct", None) for one, other in ((b, "c1"), (c, "b1"))),
              lambda: f"two that nobody reaches find each other: {[(ways(peer), peer.json('status')['find']) for peer in others]}")
        data = os.urandom(3_000_000)
        b.run("store", "put", world.file("kept", data), "--name", "kept")
        c.run("store", "get", "kept", "--output", world.path("got"))
        with open(world.path("got"), "rb") as got:
            equal(got.read() == data, True, "what one gets from the other")
        net.router("ra", "cone")
        net.up(a, "--find", first)
        until(lambda: "direct" in {way for way, _ in ways(a).values()}, lambda: f"one that was away, and isn't reached any more: {ways(a)}")


@case
def a_notice_is_left_again_where_few_keep_it(world):
    """Most nodes of the DHT lose a member's notice at first: soon they have it, though the member isn't alone."""
    with internet(world) as net:
        first = net.dht(range(50, 58), "--lose")
        for number, host in enumerate(("a1", "b1"), 21):
            net.public(host, number)
        a = net.found("a1")
        b = net.join("b1", a)
        a.run("down")
        net.up(a, "--find", first)
        until(lambda: ways(a).get("b1") == ("direct", None) and ways(b).get("a1") == ("direct", None), "they are linked")
        until(lambda: a.json("status")["find"]["kept"] == 8, lambda: f"all nodes keep its notice: {a.json('status')['find']}", guard=60)


@case
def homes_with_several_machines_meet_again(world):
    """A home's provider gives it another address while all run: links between its machines stay, and the others find it again all the
    same. When nobody is reached any more, a machine that is new in a home gets its own link to the other one. A home whose line is cut knows
    that it isn't the others'."""
    with internet(world) as net:
        first = net.dht(range(50, 62))
        net.home("a", 21, hosts=3)
        net.home("b", 22)
        for port in (6173, 6174):
            net.forward("a", port, 1)
        a = net.found("a1", "homes", "--advertise", "203.0.113.21:6173", "--advertise", "192.168.1.11:6173", "--find", first)
        a2, b = [net.join(host, a, "--find", first, role="sponsor") for host in ("a2", "b1")]
        until(lambda: a.json("status")["find"]["kept"] >= 4, lambda: f"nodes keep its notice: {a.json('status')['find']}")
        until(lambda: ways(b) == {"a1": ("direct", None), "a2": ("direct", None)},
              lambda: f"who reaches one machine of a home meets the others, too: {ways(b)}")
        net.readdress("a", 21, 31)
        until(lambda: "a1" not in ways(b), "the old address leads nowhere")
        equal(ways(a).get("a2"), ("direct", None), "links at home")
        until(lambda: ways(b).get("a1") == ("direct", None), lambda: f"it is found again: {ways(b)} {a.json('status')['find']}")
        a.kill()
        until(lambda: ways(b).get("a2") == ("direct", None), lambda: f"two that nobody reaches: {ways(b)} {a2.json('status')['find']}")
        new = net.join("a3", a2, "--find", first)
        until(lambda: ways(new).get("b1") == ("direct", None), lambda: f"the new machine's way to the other home: {ways(new)} {new.json('status')['find']}")
        reached(new, "no")
        equal([troubles(peer) for peer in (a2, b)], [["member-dead"]] * 2, "who was killed")
        net.cut("rb")
        until(lambda: troubles(b) == ["mesh-offline"], lambda: f"its own line is cut: {troubles(b)}")
        until(lambda: a2.states()["b1"] == "dead", "the others lost it, too")
        expect("mesh-offline" not in troubles(a2), f"it isn't their line: {troubles(a2)}")


def troubles(peer):
    return [p["trouble"] for p in peer.json("status", status=None)["problems"]]


@case
def one_port_is_forwarded(world):
    """A home's router lets only the first of two ports through: others join and fetch, but homes can't meet there. Its owner is told which
    port is missing, and no longer once that is forwarded, too."""
    with internet(world) as net:
        for home, number, kind in ("a", 21, "cone"), ("b", 22, "cone"), ("c", 23, "symmetric"):
            net.home(home, number, kind)
        net.forward("a", 6173, 1)
        a = net.found("a1", "homes", "--advertise", "203.0.113.21:6173")
        b, c = net.join("b1", a), net.join("c1", a)
        reached(a, "yes")
        until(lambda: a.json("status")["bulk_reached"] == "no", "the port for bulk data isn't reached")
        expect("others reach port 6173, but not 6174" in a.run("status", status=None).out, "status says which port")
        told = " ".join(a.run("doctor", status=None).out.split())
        expect("forward TCP port 6174" in told, f"doctor says what to do: {told}")
        until(lambda: ways(b).get("c1", ("",))[0] == "indirect", lambda: f"b and c have no link: {ways(b)}")
        c.run("store", "get", stored(b, world.file("text", os.urandom(100_000)))["object"], "-o", world.path("back"))
        net.forward("a", 6174, 1)
        a.run("down")
        net.up(a, "--advertise", "203.0.113.21:6173")
        until(lambda: a.json("status")["bulk_reached"] == "yes", "both ports are reached")
        until(lambda: ways(b).get("c1") == ("relayed", "a1"), lambda: f"b and c meet with a's help: {ways(b)}")
        expect("but not 6174" not in a.run("status", status=None).out, "nothing is missing")
