"""Holders and keepers of arrays as their lenders see them. The cases play the program, and send no letters."""
import contextlib
import ctypes
import os
import pathlib
import socket
import struct

from harness import GUARD, Peer, Skipped, World, await_lending, case, equal, expect, until
from support.kernels.checkpoints import folders
from support.kernels.fake_gpus import FAKE, fake
from support.tasks import lenders

COVERS = ("node/task/workers", "client/library.c")
WAITS, STARTED, REFUSED, WITHDRAWN, LOST = 1, 2, 3, 8, 9


class Channel:
    def __init__(self, asker: Peer, member: str, *program: str, connection: str = "a" * 64):
        self.socket, theirs = socket.socketpair()
        self.socket.settimeout(GUARD)
        with theirs, asker.request("worker_open", file=theirs.fileno(), member=member, program=program, connection=connection) as answers:
            self.answer = str(answers.readline())
        self.stream = self.socket.makefile("rb")

    def write(self, kind: int, body: bytes) -> None:
        self.socket.sendall(struct.pack("<IB", len(body), kind) + body)

    def read(self) -> tuple[int, bytes]:
        size, kind = struct.unpack("<IB", self.stream.read(5))
        return kind, self.stream.read(size)

    def notice(self) -> tuple[int, int]:
        """The next one's state and value."""
        while (frame := self.read())[0] != 3:
            continue
        return frame[1][0], int.from_bytes(frame[1][1:5], "little")

    def started(self, count: int = 1) -> "Channel":
        equal([self.notice(), self.notice()], [(WAITS, count), (STARTED, 0)], "the first notices")
        return self

    def close(self) -> None:
        self.stream.close()
        self.socket.close()


@case
def checkpoints_outlive_their_peer_but_not_their_program(world: World) -> None:
    """A keeper's folder shows in the status and the map, survives a crash, and goes with its channel or the lending."""
    first, (second,) = lenders(world, 2)
    keeper = Channel(first, "p2", "mycel-keeper").started()
    (folder,) = folders(second)
    second.kill()
    equal(keeper.notice()[0], LOST, "the end of its channel")
    second.up("--lend", "tasks")
    equal([row["connected"] for row in second.ask("status")["checkpoints"]], [False], "checkpoints after a crash")
    until(lambda: first.states().get("p2") == "alive", "it is back")
    keeper = Channel(first, "p2", "mycel-keeper").started()
    equal(folders(second), [folder], "the reopened folder")
    until(lambda: "p1: checkpoints" in first.run("map", "--hw").out, "the map shows them")
    keeper.close()
    until(lambda: not folders(second), "the folder has gone with its channel")
    keeper = Channel(first, "p2", "mycel-keeper").started()
    second.run("lend", "models")
    equal(keeper.notice()[0], WITHDRAWN, "the end of the lending")
    until(lambda: not folders(second), "the folder has gone with the lending")



def holders_of(peer: Peer) -> list[list[str]]:
    """The arguments of the holders that it has started. A sandbox has them, too, and may be frozen before its holder runs."""
    parents, commands = {}, {}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            parents[int(path.name)] = int((path / "stat").read_text().rpartition(")")[2].split()[1])
            commands[int(path.name)] = (path / "cmdline").read_bytes().decode(errors="replace").split("\0")
    family = [peer.pid()]
    for pid in family:
        family += [child for child, parent in parents.items() if parent == pid]
    lines = {" ".join(commands.get(pid, [])).partition(" kernel holder ")[2] for pid in family}
    return [line.split() for line in lines if line]


@case
def a_loop_gets_a_holder_for_each_gpu(world: World) -> None:
    """They run at once and divide the memory; a further one is refused."""
    if len(os.sched_getaffinity(0)) < 2:
        raise Skipped("two holders need two processors")
    fake()
    lender = world.founder()  # a second peer would take one of two processors
    lender.run("down")
    lender.up("--lend", "tasks", "--lend-share", "100", "--lend-gpu", "--gpus", "amd:0,amd:1", "--cpus", "2", env={"MYCEL_HIP_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "2"})
    await_lending(lender)
    until(lambda: lender.log().count("device.found") >= 2, "it has its GPUs")
    alone = Channel(lender, "p1", "mycel-holder", connection="b" * 64)
    until(lambda: holders_of(lender), "a holder on the cores runs")
    (whole,) = holders_of(lender)
    alone.close()
    until(lambda: not holders_of(lender), "it has ended")
    holders = [Channel(lender, "p1", "mycel-holder", "all").started(2) for _ in range(2)]
    equal(Channel(lender, "p1", "mycel-holder", "all").notice()[0], REFUSED, "a third holder")
    until(lambda: len(holders_of(lender)) == 2, f"all {len(holders)} run")
    equal([words[4:] for words in holders_of(lender)], [[str(int(whole[4]) // 2)]] * 2, "their memory")
    equal(len({words[1] for words in holders_of(lender)}), 2, "their GPUs")


@case
def both_ends_count_a_loops_launches(world: World) -> None:
    """The program notes them in its holders' channels. A keeper makes its peer no host of the loop."""
    first, (second, third) = lenders(world, 3)
    keeper, holder = Channel(first, "p3", "mycel-keeper").started(), Channel(first, "p2", "mycel-holder").started()
    until(lambda: [row["frozen"] for row in second.ask("status")["warm_workers"]] == [True], "the holder is frozen")
    holder.write(2, struct.pack("<Q", 77))
    for peer in (first, second):
        until(lambda peer=peer: [(row["done"], row["state"]) for row in peer.ask("status")["work"]] == [(77, "idle")], "the launches are counted")
    equal(third.ask("status")["work"], [], "the work of the keeper's peer")
    keeper.close()


class Member(ctypes.Structure):
    _fields_ = [("id", ctypes.c_uint8 * 32), ("name", ctypes.c_char_p), ("numbers", ctypes.c_uint32 * 4), ("host", ctypes.c_uint64),
                ("site", ctypes.c_uint64)]


@case
def the_library_tells_hosts_and_sites(world: World) -> None:
    """Members of one machine have one host, and members with one label one site."""
    first = world.founder()
    for name, site in (("p2", "east"), ("p3", "east"), ("p4", "west")):
        world.member(name, first, "--site", site)
    until(lambda: len(first.states()) == 4, "all are known")
    library = ctypes.CDLL(os.path.join(os.path.dirname(os.path.realpath(world.binary)), "..", "lib", "libmycel.so.1"))
    mesh, found = ctypes.c_void_p(), {}
    each = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.POINTER(Member))(lambda _, m: found.update({m[0].name: (m[0].host, m[0].site)}))
    equal([library.mycel_open(ctypes.byref(mesh), first.home.encode()), library.mycel_members(mesh, each, None)], [0, 0], "errors")
    library.mycel_close(mesh)
    hosts, (none, east, same, west) = {host for host, _ in found.values()}, [site for _, (_, site) in sorted(found.items())]
    expect(len(hosts) == 1 and 0 not in hosts and none == 0 and east == same and len({0, east, west}) == 3, str(found))
