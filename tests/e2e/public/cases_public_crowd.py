"""Public runs with enough real guests for two units."""

import os
import shutil

from harness import GUARD, TINY_MODEL, World, case, equal, expect, sentences, until
from support.council import vote
from support.network.homes import NET, Internet, internet
from public.meshes import await_stewards, link_of, links, with_cards

COVERS = ("runs/train/public", "llm/node/public", "tools/lab/lab_public.c")

HONEST, CHEATS = 28, 10


def home_in_own_block(net: Internet, number: int) -> str:
    """A machine behind a router whose outer address is alone in its /24 (of RFC 2544's range). Returns its host."""
    net.home(f"h{number}-", 100 + number)
    net.run(
        f"rh{number}-",
        "nft",
        "insert",
        "rule",
        "ip",
        "nat",
        "postrouting",
        "oifname",
        "wan",
        "snat",
        "to",
        f"198.18.{number}.1",
    )
    net.ip("net", f"route add 198.18.{number}.0/24 via {NET}.{100 + number}")
    return f"h{number}-1"


def found_on_internet(world: World, net: Internet) -> list:
    stewards = [world.peer(f"s{k}") for k in range(1, 5)]
    cards = []
    for k, peer in enumerate(stewards, 1):
        net.public(f"s{k}", k)
        cards.append(net.mycel(f"s{k}", peer, "init", "commons", "--public", "--name", f"s{k}", "-q").strip())
    for k, peer in enumerate(stewards, 1):
        net.mycel(f"s{k}", peer, "init", "commons", "--public", *with_cards(cards))
        net.mycel(f"s{k}", peer, "up", "--detach", "--cpus", "1")
    await_stewards(stewards)
    return stewards


@case
def strangers_behind_routers_train_an_honest_model(world: World) -> None:
    """Ten cheats collude against 28 honest guests, and the run's creator leaves for good. The model has the bits of a
    replay of all its units, and an outsider gets it from the followed record alone."""
    site = world.path("site")
    with internet(world) as net:
        net.ip(
            "net", "link set br0 address 02:00:00:00:00:01"
        )  # the gateway's would otherwise change with each lower port's
        net.run("net", "sysctl", "-qw", "net.ipv4.ip_forward=1")
        creator, *others = stewards = found_on_internet(world, net)
        link = link_of(others[0])
        for number in range(1, HONEST + CHEATS + 1):
            name, fault = (f"g{number}", "") if number <= HONEST else (f"cheat{number}", "cheat")
            net.run(
                home_in_own_block(net, number),
                "env",
                f"MYCEL_FAULT={fault}",
                world.binary,
                "--home",
                world.peer(name).home,
                "join",
                link,
                "--name",
                name,
                "--detach",
                "--cpus",
                "1",
                "--rest",
                "never",
            )
        until(
            lambda: all(links(peer).get("guests_linked") == HONEST + CHEATS for peer in stewards),
            "all guests link to all stewards",
        )
        proposed = creator.json(
            "train",
            "--data",
            world.file("text.txt", sentences(50_000)),
            "--model",
            world.file("tiny.model", TINY_MODEL),
            "--rounds",
            "8",
            "--inner-steps",
            "2",
            "--deadline",
            "5s",
            "--honest",
            str(HONEST),
            "--propose",
        )
        run = proposed["run"]
        equal(proposed["plan"]["units"], 4, "the planned units")  # 8 * 3 * 0.75^28 is below 0.01
        vote(stewards[:3], proposed["proposal"], "yes")
        until(lambda: all(peer.round(run) >= 1 for peer in stewards), "the first round closes")
        creator.kill()
        shutil.rmtree(creator.home)
        others[0].run("record", "export", run, "--follow", "-o", site, guard=4 * GUARD)
        end = others[1].closed(run)
        others[2].run("model", "export", run, "-o", world.path("stewards.gguf"))

    expect(any(entry["counted"] >= 2 for entry in end["history"]), f"a guests' unit is summed: {end['history']}")
    expect(any(entry["disputed"] for entry in end["history"]), f"the cheats dispute a unit: {end['history']}")
    equal(end["public"]["guests"]["excluded"], CHEATS, "the excluded guests")
    outsider = world.peer("outsider")
    outsider.run("record", "verify", site, "all", "--replay")
    outsider.run("model", "export", site, "-o", world.path("outsider.gguf"))
    with open(world.path("outsider.gguf"), "rb") as got, open(world.path("stewards.gguf"), "rb") as wanted:
        expect(got.read() == wanted.read(), "the outsider's model is the stewards'")
    expect(not os.path.exists(os.path.join(outsider.home, "key")), "the outsider has no peer")


@case
def the_lab_shows_a_public_run_with_a_cheat(world: World) -> None:
    """One command founds the mesh, excludes the cheat, replays the record and stops all peers."""
    home = world.peer("lab-home")
    shown = home.json("lab", "public", guard=4 * GUARD)
    expect(shown["cheat_excluded"], f"the cheat is excluded: {shown}")
    home.run("record", "verify", shown["record"])
    expect(not any(peer.pid() for peer in world.homes()), "a peer still runs")
