"""What several peers fetch at once goes through each line about once. Between network namespaces; needs root."""
import os
import time

from harness import case, equal, expect, until

COVERS = ("mesh/store",)
MAIN_CASES = ()
PEERS = 4
MEGABYTES = 96 if os.environ.get("MYCEL_FULL") else 24
# 3.1 and more where each has it sent to himself; 1.0 to 1.3 where the machine that tests isn't busy. On one that is, all lines stand
# still now and then, and who has it is asked more often.
MOST = 2.8


def sent(peer):
    """Bytes that its host sent, as the device counts them."""
    with open(f"/proc/{peer.pid()}/net/dev") as devices:
        return next(int(line.split()[9]) for line in devices if line.strip().startswith("eth0:"))


def put(world, first, copies):
    """The first peer gives the mesh so much to keep: (seconds until so many peers have it, how often it sent it)."""
    file = world.file(f"to-{copies}", os.urandom(MEGABYTES << 20))
    before, begin = sent(first), time.monotonic()
    first.run("store", "put", file, "--copies", str(copies), guard=600)
    return time.monotonic() - begin, (sent(first) - before) / (MEGABYTES << 20)


@case
def hosts_pass_on_what_they_have(world):
    """Three others fetch what one has, over lines of 20 Mbit/s: they pass it on to each other while it comes."""
    peers = world.lab_on_hosts(PEERS, PEERS, "--rate", "20mbit", "--delay", "10ms")
    until(lambda: all(list(p.states().values()) == ["alive"] * PEERS for p in peers), "all know all")
    alone, once = put(world, peers[0], 2)
    all_of_them, copies = put(world, peers[0], PEERS)
    print(f"     {MEGABYTES} MiB to one in {alone:.1f} s, {once:.2f} copies sent; to {PEERS - 1} in {all_of_them:.1f} s "
          f"({all_of_them / alone:.2f} times as long), {copies:.2f} copies", flush=True)
    expect(copies < MOST, f"the first one sent {copies:.2f} copies")


@case
def hosts_pass_on_what_they_get(world):
    """The same where each has it written to a file of his own: it comes whole, and leaves who has it hardly more than once."""
    peers = world.lab_on_hosts(PEERS, PEERS, "--rate", "20mbit", "--delay", "10ms")
    until(lambda: all(list(p.states().values()) == ["alive"] * PEERS for p in peers), "all know all")
    data = os.urandom(MEGABYTES << 20)
    peers[0].run("store", "put", world.file("film", data), "--copies", "1")
    until(lambda: all("film" in p.run("store", "ls", status=None).out for p in peers), "all know of it")
    before, begin = sent(peers[0]), time.monotonic()
    getting = [world.start("--home", p.home, "store", "get", "film", "-o", world.path(f"film-{k}")) for k, p in enumerate(peers[1:])]
    for k, process in enumerate(getting):
        equal(process.wait(600), 0, f"get: {process.stderr.read()[-300:]}")
        with open(world.path(f"film-{k}"), "rb") as file:
            expect(file.read() == data, "other bytes came")
    copies = (sent(peers[0]) - before) / len(data)
    print(f"     {MEGABYTES} MiB to {PEERS - 1} files in {time.monotonic() - begin:.1f} s, {copies:.2f} copies", flush=True)
    expect(copies < MOST, f"the one that has it sent {copies:.2f} copies")
