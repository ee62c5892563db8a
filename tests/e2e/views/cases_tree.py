"""Aggregation trees: every member that contributed to a total, under its host and site, with its parts and subtotal."""
import re
import subprocess
import sys
from typing import Any

from harness import GUARD, ROOT, Peer, World, await_lending, case, equal, expect, next_line, until
from support.apps import environment

COVERS = ("node/atlas", "node/look", "node/task/total", "node/steps/loops.c", "node/steps/step_accounts.c", "node/net/sum_traffic.c")
MAIN_CASES = ("tree_has_every_worker",)
Json = dict[str, Any]


def two_sites(world: World, *flags: str) -> list[Peer]:
    """anna and ben in the north, cleo and dora in the south."""
    anna = world.peer("anna")
    anna.run("init", "test", "--name", "anna", "--listen", "127.0.0.1:0")
    anna.up("--cpus", "1", "--site", "north")
    rest = [world.member(name, anna, "--site", site, "--rest", "never", *flags)
            for name, site in (("ben", "north"), ("cleo", "south"), ("dora", "south"))]
    until(lambda: all(list(p.states().values()) == ["alive"] * 4 for p in (anna, *rest)), "all see all")
    if "tasks" in flags:
        await_lending(*rest)
    return [anna, *rest]


def members(total: Json) -> dict[str, Json]:
    return {m["name"]: {**m, "site": site["site"]} for site in total["sites"] for host in site["hosts"] for m in host["members"]}


def sent(total: Json) -> dict[tuple[str, str], int]:
    return {(site["site"], to["site"]): to["bytes"] for site in total["sites"] for to in site["sent"]}


def tree(peer: Peer, *flags: str) -> Json:
    total: Json = peer.json("map", *flags)["total"]
    return total


def workers_of(peer: Peer, task: str) -> dict[str, list[int]]:
    """The parts' numbers by their workers, from `task show`."""
    found: dict[str, list[int]] = {}
    for row in peer.json("task", "show", task, "--parts")["results"]:
        found.setdefault(row["peer"], []).append(int(row["name"]))
    return found


def start_sum(anna: Peer) -> str:
    """Part 1 takes longest, so the last cut usually has only its worker. The cases hold for any division of the parts."""
    script = "sleep $(($0 == 1 ? 4 : 1)); echo $(($0 * $0))"
    task: str = anna.run("task", "run", "--detach", "--each", "1-6", "--reduce", "sum", "--", "sh", "-c", script, "{}").out.strip()
    return task


@case
def tree_has_every_worker(world: World) -> None:
    """A task's tree has the workers of all cuts, while it runs and afterwards, and is the same at every member."""
    anna, ben, cleo, _ = two_sites(world, "--lend", "tasks")
    task = start_sum(anna)
    running = until(lambda: (done := anna.run("map", "--task", task, "--json", status=None)).status == 0 and done.json["total"], "a first total")
    equal(sum(m["parts"] for m in members(running).values()), running["parts"], "parts of the running task")
    equal(anna.run("task", "get", task).json, 91, "the sum of six squares")

    ran = workers_of(anna, task)
    wanted = {name: ("north" if name == "ben" else "south", len(parts), str(sum(p * p for p in parts))) for name, parts in ran.items()}
    total = tree(anna, "--task", task)
    equal({name: (m["site"], m["parts"], m["subtotal"]) for name, m in members(total).items()}, wanted, "members")
    equal((total["parts"], total["value"], sum(int(site["subtotal"]) for site in total["sites"])), (6, "91", 91), "the total")
    if "south" in {site["site"] for site in total["sites"]}:
        between = until(lambda: sent(tree(anna, "--task", task)), "bytes between the sites")
        expect(set(between) == {("south", "north")} and 0 < between["south", "north"] < 2000, f"bytes between the sites: {between}")
    for peer in ben, cleo:  # the bytes may still grow, since a member sends its last subtotal when it hears of the last cut
        until(lambda p=peer: tree(p, "--task", task) == tree(anna, "--task", task), "another member has the same tree")
        equal(members(tree(peer, "--task", task)), members(total), "members in another member's tree")

    kept = world.path("tree.json")
    anna.run("map", "--task", task, "-o", kept)
    text = anna.run("map", "--from", kept).out.partition("aggregation tree")[2]
    for name, (_, parts, subtotal) in wanted.items():
        expect(re.search(rf"{name}: {parts} parts?, {subtotal}\b", text), f"{name} in:\n{text}")
    flows = anna.json("map", "--task", task)["flows"]
    senders = [f["from"] for f in flows]
    equal((len(set(senders)), len({f["to"] for f in flows} - set(senders))), (len(ran), 1), "parents and roots")
    equal({f["from"] for f in anna.ask("task_timeline", task=task)["tree"]}, set(ran), "senders in the time line")
    expect("not found" in anna.run("map", "--task", "ffffffff", status=1).err, "a task that isn't there")


@case
def tree_marks_what_it_lacks(world: World) -> None:
    """A member that is away or restarted stays in the tree with its parts, and no other's figures stand in."""
    anna, *rest = two_sites(world, "--lend", "tasks")
    task = start_sum(anna)
    anna.run("task", "get", task)
    parts = {name: len(numbers) for name, numbers in workers_of(anna, task).items()}

    def lacking() -> tuple[set[str], set[str]]:
        total = tree(anna, "--task", task)
        equal(({name: m["parts"] for name, m in members(total).items()}, total["value"]), (parts, "91"), "parts and total")
        for site in total["sites"]:
            is_whole = all(m["subtotal"] for m in members(total).values() if m["site"] == site["site"])
            equal((bool(site["subtotal"]), site["sent_is_partial"]), (is_whole, not is_whole), f"the sums of {site['site']}")
        return {name for name, m in members(total).items() if not m["answered"]}, {name for name, m in members(total).items() if not m["subtotal"]}

    equal(lacking(), (set(), set()), "members without an answer, and without a subtotal")
    name, peer = next((name, peer) for name, peer in zip(("ben", "cleo"), rest, strict=False) if name in parts)
    peer.run("down")
    equal(lacking(), ({name}, {name}), "the same while one is away")
    expect("* no figures from it" in anna.run("map", "--task", task).out, "the picture says so")
    peer.up("--cpus", "1")
    until(lambda: lacking() == (set(), {name}), "it answers without its subtotal")


@case
def tree_of_a_kernel(world: World) -> None:
    """A kernel's subtotals are its named numbers; a total that is a list has none."""
    anna, *_ = two_sites(world, "--lend", "tasks")
    anna.run("kernel", "run", f"{ROOT}/examples/kernels/primes.hip", "--over", "1e6", "count=sum:1")
    total = tree(anna, "--task", anna.json("task", "ls")["tasks"][0]["id"])
    equal((total["value"], sum(int(m["subtotal"].removeprefix("count = ")) for m in members(total).values())), ("count = 78498", 78498), "primes")
    task = anna.run("task", "run", "--detach", "--each", "1-3", "--reduce", "sum", "--", "echo", "[{},1]").out.strip()
    anna.run("task", "get", task)
    total = tree(anna, "--task", task)
    equal((total["parts"], total["value"], {m["subtotal"] for m in members(total).values()}), (3, None, {None}), "the tree of a list")


@case
def long_totals_are_shown_whole(world: World) -> None:
    """A kernel's totals that exceed a line, also singly, and so many that they exceed a subtotal's bytes."""
    anna, *_ = two_sites(world, "--lend", "tasks")
    for count, stem in (3, "sum_of_power"), (30, "sum"), (1, "s" * 50):
        names = [f"{stem}_{k}" for k in range(count)]
        body = "".join(f"atomicAdd({name}, {k} + 0x1p-20);" for k, name in enumerate(names))
        source = world.file("sums.hip", f"__global__ void sums(double *{', double *'.join(names)}) {{ {body} }}")
        task = anna.json("kernel", "run", source, "--over", "1024", *(f"{name}=fsum:1" for name in names))["id"]
        total, drawn = tree(anna, "--task", task), anna.run("map", "--task", task).out
        shown = dict(entry.split(" = ") for entry in total["value"].split(", "))
        equal([float(shown[name]) for name in names], [1024 * k + 2**-10 for k in range(count)], "the totals")
        joined = re.sub(r"\\[\s│|]+", "", drawn)
        expect(all(f"{name} = {text}" in joined for name, text in shown.items()), drawn)
        expect(count > 3 or all(names[-1] in m["subtotal"] for m in members(total).values()), "the subtotals")


@case
def subtotals_of_offers_are_the_analysts(world: World) -> None:
    """The analyst sees each holder's subtotal, also after the step. A holder tells it to no other member."""
    anna, ben, cleo, dora = two_sites(world)
    for peer, name, lines in (ben, "ben", 3), (cleo, "cleo", 40), (dora, "dora", 500):
        peer.run("data", "offer", "visits", world.file(f"{name}.csv", "x\n" * lines), "--to", "anna")
    counted = until(lambda: anna.run("task", "run", "--data", "visits", "--reduce", "sum", "--shell", "--", "wc -l < {}", status=None).out.strip() == "543",
                    "all three holders count")
    total = tree(anna, "--step")
    equal({name: (m["parts"], m["subtotal"]) for name, m in members(total).items()}, {"ben": (1, "3"), "cleo": (1, "40"), "dora": (1, "500")}, f"{counted}")
    equal(([site["subtotal"] for site in total["sites"]], set(sent(total))), (["3", "540"], {("south", "north")}), "sites")

    loop = bytes.fromhex(anna.ask("loops")["loops"][0]["id"])[::-1].hex()

    def told(asker: Peer) -> set[str]:
        return {asker.ask("member", what="subtotal", peer="cleo", of=loop, number=str(step))["subtotal"] for step in range(1, 5)} - {""}

    equal((len(told(anna)), told(ben)), (1, set()), "subtotals that cleo tells the analyst, and another holder")
    expect("no program of this peer" in ben.run("map", "--step", status=1).err, "a holder has no tree")


@case
def tree_of_a_private_sum_has_no_numbers(world: World) -> None:
    """A group's tree has its members and their traffic, but no subtotal for anybody."""
    peers = two_sites(world)[:3]
    text = "import sys, mycel\nteam = mycel.connect().group('clubs', ranks=3)\nprint(team.sum([7001], private=True)[0], flush=True)\nsys.stdin.read()"
    programs = [subprocess.Popen([sys.executable, "-c", text], env=environment(world, p), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) for p in peers]
    try:
        equal([next_line(p.stdout).strip() for p in programs], ["21003"] * 3, "the sums")
        for peer in peers:
            total = tree(peer, "--group", "clubs")
            equal({name: (m["parts"], m["subtotal"]) for name, m in members(total).items()}, dict.fromkeys(("anna", "ben", "cleo"), (1, None)), "members")
            equal((total["value"], set(sent(total))), (None, {("north", "south"), ("south", "north")}), "the total, and the ways between the sites")
    finally:
        for program in programs:
            program.communicate(timeout=GUARD)
    expect("not found" in peers[0].run("map", "--group", "others", status=1).err, "a group that isn't there")
