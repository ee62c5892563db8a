"""Inspecting the mesh from one peer: members' problems, load, hardware, checks and logs, and the path to them."""
import os
import signal
import subprocess

from harness import Peer, Skipped, World, case, equal, expect, free_port, shifted, until

COVERS = ("node/inspect", "tools/look")
MAIN_CASES = ("members_show_hardware_load_and_logs",)


def troubles(peer: Peer) -> set[tuple[str, str]]:
    """(member, trouble) of `status --all`, without what a busy machine or one without a sandbox adds."""
    members = peer.json("status", "--all", status=None)["members"]
    return {(m["name"], p["trouble"]) for m in members for p in m["problems"] if p["trouble"] not in ("cpu-starved", "disk-low")}


def all_see_all(peers: list[Peer]) -> None:
    until(lambda: all(list(p.states().values()) == ["alive"] * len(peers) for p in peers), "all see all")


@case
def members_show_hardware_load_and_logs(world: World) -> None:
    """Among friends hardware is public; load and logs need their owner's consent, which the founder can't replace."""
    anna = world.founder("anna")
    ben = world.member("ben", anna, "--show", "load,logs")
    cleo = world.member("cleo", anna)
    all_see_all([anna, ben, cleo])

    hw = cleo.json("hw", "ben")
    equal((hw["machine"]["cpus"], hw["peer"]["name"]), (os.cpu_count(), "ben"), "ben's hardware")
    expect(not {"busy", "doing"} & set(hw["peer"]["lanes"][0]), f"hardware has load: {hw['peer']}")

    until(lambda: anna.ask("load")["answered"] == 3, "three members answer")
    load = anna.ask("load")
    equal((load["members"], load["not_told"], load["private"]), (3, 0, 1), "counts")
    rows = {row["name"]: row for row in load["rows"]}
    equal(set(rows["cleo"]), {"name", "id", "private"}, "the row of a member that shows nothing")
    with open("/proc/meminfo") as memory:
        equal(rows["ben"]["memory_bytes"], int(memory.readline().split()[1]) * 1024, "ben's memory")
    equal([row["name"] for row in anna.ask("load", peers=[rows["ben"]["id"]])["rows"]], ["ben"], "the rows that were asked for")

    for words in ("logs", "ben"), ("doctor", "ben"):
        expect("permission denied" in anna.run(*words, status=None).err, f"a founder among friends: {words}")
    for one, other in (anna, "ben"), (ben, "anna"):
        one.run("mine", other)
    until(lambda: anna.run("logs", "ben", status=None).status == 0, "its owner's other machine may read")
    equal(anna.json("logs", "ben", "-n", "1000")["lines"][0], ben.log().splitlines()[0], "the log's first line")
    equal(len(ben.run("logs", "-n", "1").out.splitlines()), 1, "lines of its own log")
    expect("disk" in {line["check"] for line in anna.json("doctor", "ben", status=None)["checks"]}, "ben's checks")
    expect("permission denied" in ben.run("logs", "anna", status=None).err, "an own machine without the new consent")

    path = anna.json("ping", "cleo", "--path")
    equal((path["path"], path["out"]["connects"], path["in"]["connects"]), ("direct", "yes", "yes"), "the path")
    expect(path["out"]["bits_per_s"] and path["in"]["bits_per_s"], f"bandwidths: {path}")
    equal(troubles(anna), set(), "problems")


@case
def a_clusters_administrator_reads_logs(world: World) -> None:
    """In a cluster load is public, and only the administrator reads logs."""
    admin, file, port = world.peer("admin"), world.path("lab.cluster"), free_port()
    admin.run("cluster", "new", "lab", "--name", "admin", "--listen", f"127.0.0.1:{port}", "--seeds", f"127.0.0.1:{port}", "-o", file)
    admin.up("--cpus", "1")
    node = world.peer("node")
    node.run("up", "--cluster", file, "--name", "node", "--listen", "127.0.0.1:0", "--detach", "--cpus", "1")
    all_see_all([admin, node])
    expect(admin.json("logs", "node")["lines"], "the node's log")
    expect("permission denied" in node.run("logs", "admin", status=None).err, "a member that isn't an administrator")
    until(lambda: [row["private"] for row in node.ask("load")["rows"]] == [False, False], "both show their load")


@case
def members_problems_are_named(world: World) -> None:
    """A full disk, a wrong clock and a hung process are named on another member, whose own health stays."""
    anna = world.founder("anna")
    small = world.path("cleo")
    os.mkdir(small)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m,mode=700", "small", small], capture_output=True, check=False).returncode:
        raise Skipped("no tmpfs can be mounted: a member's full disk was NOT tested")
    world.mounts.append(small)
    peers = [anna, world.member("ben", anna), world.member("cleo", anna), world.member("dora", anna, env=shifted(world, 100)),
             world.member("emil", anna)]
    all_see_all(peers)
    with open(f"{small}/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, 190 << 20)
    peers[4].kill(signal.SIGSTOP)
    wanted = {("cleo", "disk-full"), ("dora", "clock-apart"), ("emil", "member-hung")}
    until(lambda: troubles(anna) == wanted, "anna names all three")
    said = " ".join(anna.run("status", "--all", status=1).out.split())
    for words in ("cleo: its disk is full", "dora: its clock is 100 s ahead of that of", "emil: its process hangs"):
        expect(words in said, said)
    expect("cleo: its disk is full" in anna.run("status").out, "status lists it, and ends with 0")
    os.remove(f"{small}/filler")
    peers[4].kill(signal.SIGCONT)
    peers[3].run("down")
    until(lambda: not troubles(anna), "the problems are gone")
    anna.run("status", "--all")
