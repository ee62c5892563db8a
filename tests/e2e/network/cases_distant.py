"""Machines of one owner in different networks: routers and broken lines between them."""
import re
import signal
import threading
import time

from harness import GUARD, Peer, World, case, equal, expect, until
from support.apps import answer, start
from support.llm.training import add_model
from support.network.homes import Internet, internet, reached
from support.network.paths import ways
from support.own_machines import states

COVERS = ("mesh", "llm/node/serve")
MAIN_CASES = ()


@case
def a_desktops_model_answers_behind_any_router(world: World) -> None:
    """`invite --mine` and `chat` between homes that nobody reaches, by a friend's peer; the desktop sleeps, is missed at once, and wakes."""
    kinds = {"b": "cone", "c": "cgnat", "d": "symmetric", "e": "cone"}
    with internet(world) as net:
        net.public("p", 10)
        net.home("a", 21, v6=True)
        for number, (home, kind) in enumerate(kinds.items(), 22):
            net.home(home, number, kind, v6=home == "e")
        friend = net.found("p")
        desktop = net.join("a1", friend, role="sponsor")
        reached(desktop, "no")
        add_model(world, desktop, context=4096)
        net.mycel("a1", desktop, "serve", "tiny")
        asked = ("chat", "tiny", "--prompt", "Hello", "--max-tokens", "12", "--seed", "3")
        said = desktop.run(*asked).out
        laptops = {}
        for home, kind in kinds.items():
            laptop = laptops[home] = world.peer(f"{home}1")
            net.where[laptop.home] = f"{home}1"
            began = time.monotonic()
            net.mycel(f"{home}1", laptop, "join", "-", "--mine", "--name", f"{home}1", "--detach", "--cpus", "1", stdin=desktop.json("invite", "--mine")["token"])
            until(lambda laptop=laptop: laptop.json("serve", "ls")["elsewhere"], f"{home}1 hears of the model")
            print(f"{kind}: the model is there {time.monotonic() - began:.1f} s after the join began")
            equal(laptop.run(*asked).out, said, f"a chat from {home}1")
        desktop.kill(signal.SIGSTOP)
        net.ip("ra", "link set p1 down")
        for home, laptop in laptops.items():
            began = time.monotonic()
            refused = laptop.run(*asked, status=None)
            print(f"{kinds[home]}: after {time.monotonic() - began:.1f} s: exit {refused.status}, {refused.err.strip()}")
        until(lambda: all(not laptop.json("serve", "ls")["elsewhere"][0]["present"] for laptop in laptops.values()), "all miss the desktop")
        refused = laptops["b"].run(*asked, status=None)
        expect(refused.status and re.search(r"\ba1\b", refused.err), f"who is missed: {refused.err}")
        net.ip("ra", "link set p1 up")
        desktop.kill(signal.SIGCONT)
        for home, laptop in laptops.items():
            began = time.monotonic()
            until(lambda laptop=laptop: laptop.run(*asked, status=None).out == said, f"{home}1 gets answers again")
            print(f"{kinds[home]}: answers {time.monotonic() - began:.1f} s after the desktop woke")
        for home, laptop in laptops.items():  # the other way round, once both owners have said it anew
            desktop.run("mine", "rm", f"{home}1")
            until(lambda laptop=laptop: not states(laptop), f"{home}1 hears of the end")
            laptop.run("mine", "a1")
            desktop.run("mine", f"{home}1")
            add_model(world, laptop, context=4096)
            net.mycel(f"{home}1", laptop, "serve", "tiny")
            until(lambda home=home: f"{home}1" in [m["machine"] for m in desktop.json("serve", "ls")["elsewhere"]], f"a1 hears of {home}1's model")
            equal(desktop.run("chat", f"{home}1/tiny", *asked[2:]).out, said, f"a chat with {home}1's model")


@case
def a_question_outlives_a_slow_dial(world: World) -> None:
    """The line between two machines breaks, and the way by a third one takes longer than messages wait: the chat ends."""
    with internet(world) as net:
        for host, number in (("p", 10), ("a", 20), ("b", 30)):
            net.public(host, number, v6=True)
        friend = net.found("p")
        anna = net.join("a", friend, role="sponsor")
        add_model(world, anna, context=4096)
        net.mycel("a", anna, "serve", "tiny")
        ben = world.peer("b")
        net.where[ben.home] = "b"
        net.mycel("b", ben, "join", "-", "--mine", "--name", "b", "--detach", "--cpus", "1", stdin=anna.json("invite", "--mine")["token"])
        until(lambda: ben.json("serve", "ls")["elsewhere"], "ben hears of the model")
        asked = ("chat", "tiny", "--prompt", "Hello", "--max-tokens", "12", "--seed", "3")
        said = ben.run(*asked).out
        net.rules("b", "table inet cut {\n chain out { type filter hook output priority 0\n"
                  + "".join(f" {to} ct state established reject with tcp reset\n {to} drop\n" for to in ("ip daddr 203.0.113.20", "ip6 daddr 2001:db8::20"))
                  + " }\n chain in { type filter hook input priority 0\n ip saddr 203.0.113.20 drop\n ip6 saddr 2001:db8::20 drop\n }\n}\n")
        expect("a, which can't be reached" in ben.run(*asked, status=None).err, "the line breaks in the middle of a question")
        line = threading.Timer(5.5, net.rules, ("b", "delete table inet cut\n"))
        line.start()
        try:
            equal(ben.run(*asked, guard=60).out, said, "a question that waits for its link")
        finally:
            line.join()


@case
def what_a_dying_link_swallows_is_told_again(world: World) -> None:
    """That a machine is the owner's, what it serves, and that it serves nothing: all is said while nothing arrives any more, and nobody has noticed yet."""
    with internet(world) as net:
        for host, number in (("p", 10), ("a", 20), ("b", 30)):
            net.public(host, number)
        friend = net.found("p")
        anna, ben = net.join("a", friend, role="sponsor"), net.join("b", friend)
        add_model(world, anna, context=4096)
        ben.run("mine", "a")
        until(lambda: states(anna) == {"b": "waits here"}, "anna hears of ben")

        def cut(what: str) -> None:
            net.rules("b", "table inet cut {\n chain in { type filter hook input priority 0\n ip saddr 203.0.113.20 drop\n }\n}\n")
            net.mycel("a", anna, *what.split())
            until(lambda: {p["name"]: p["path"] for p in anna.json("peers")["peers"]}["b"] != "direct", "anna misses the link")
            net.rules("b", "delete table inet cut\n")
        cut("mine b")
        until(lambda: states(ben) == {"a": "mine"}, "ben hears of anna", guard=60)
        cut("serve tiny")
        until(lambda: ben.json("serve", "ls")["elsewhere"], "ben hears of the model", guard=60)
        cut("serve stop tiny")
        until(lambda: not ben.json("serve", "ls")["elsewhere"], "ben hears that it has gone", guard=60)


def keep_apart(net: Internet) -> None:
    """Hosts a and b refuse each other's connections."""
    net.rules("b", "table inet cut {\n chain out { type filter hook output priority 0\n"
                   " ip daddr 203.0.113.20 tcp flags & rst == 0 reject with tcp reset\n }\n"
                   " chain in { type filter hook input priority 0\n ip saddr 203.0.113.20 tcp flags & rst == 0 reject with tcp reset\n }\n}\n")


def start_echo(world: World, peer: Peer) -> None:
    echo = start(world, peer, "-c", "requests = mesh.subscribe('echo', requests=True)\nprint('ready', flush=True)\n"
                                    "for request in requests: request.reply(request.value)")
    equal(echo.stdout.readline(), "ready\n", "the program that answers")


@case
def a_request_waits_for_its_link(world: World) -> None:
    """Dials fail while a member is alive: a request and a ping wait for a later one, and a request that never left says so."""
    with internet(world) as net:
        for host, number in (("p", 10), ("a", 20), ("b", 30)):
            net.public(host, number)
        keep_apart(net)
        friend = net.found("p", "homes", "--relay", "none")
        anna, ben = net.join("a", friend), net.join("b", friend)
        until(lambda: "b" in ways(anna), "anna hears of ben")
        start_echo(world, ben)
        request = start(world, anna, "-c", "print(mesh.request('b', 'echo', 7, timeout=60))")
        ping = world.start("--home", anna.home, "ping", "b", "-c", "1")
        said = answer(world, anna, "mesh.request('b', 'echo', 1, timeout=2.5)")
        expect("Unreachable: the request to b wasn't sent" in said, f"a request with little time: {said[-200:]}")
        net.rules("b", "delete table inet cut\n")
        equal(request.communicate(timeout=GUARD), ("7\n", ""), "a request with much time")
        equal(ping.wait(GUARD), 0, "the ping's exit status")


@case
def a_relay_that_hangs_is_replaced(world: World) -> None:
    """A stopped relay closes no connection. Once it is dead, its links go through another member."""
    with internet(world) as net:
        for host, number in (("p", 10), ("q", 11), ("a", 20), ("b", 30)):
            net.public(host, number)
        keep_apart(net)
        relays = {"p": net.found("p")}
        relays["q"], anna, ben = (net.join(host, relays["p"]) for host in "qab")
        until(lambda: "b" in ways(anna), "anna hears of ben")
        start_echo(world, ben)

        def answers() -> bool:
            return answer(world, anna, "print(mesh.request('b', 'echo', 7, timeout=2))") == "7"
        until(answers, "an answer through a relay")
        path, by = ways(anna)["b"]
        equal(path, "relayed", "the link")
        relays.pop(by).kill(signal.SIGSTOP)
        until(answers, "an answer through the other relay")
        equal(ways(anna)["b"], ("relayed", *relays), "the new link")
