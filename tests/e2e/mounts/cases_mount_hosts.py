"""A lender's side of mounted folders. The cases play the job's command, with a server that never answers."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import time

from harness import GUARD, Peer, World, case, equal, expect, until
from support.fake_torch import mesh_with_gpus
from support.mounts import allow_mounts
from support.rank_jobs import await_mesh, lends, mesh, stand_in

COVERS = ("node/job", "node/sandbox", "node/job/mount")

HEAD, LAST, NOTICE = struct.Struct("<IB"), 1, 3
STARTED, REFUSED, EXITED = 2, 3, 4
POINTS = ("/home/anna/a project", "/tmp/data")
DAY_NS = 86400 * 10**9


class Channel:
    def __init__(self, peer: Peer, job: str, words: list[str], stored: list[str]) -> None:
        self.socket, theirs = socket.socketpair()
        self.socket.settimeout(GUARD)
        self._frames = self.socket.makefile("rb")
        with theirs:
            self.opened = peer.ask("worker_open", file=theirs.fileno(), member="ben", connection=job, program=words,
                                   stored=stored)

    def _next(self) -> tuple[int, bytes]:
        """The next answer or end."""
        while True:
            size, kind = HEAD.unpack(self._frames.read(HEAD.size))
            data = self._frames.read(size)
            if kind != NOTICE or data[0] > STARTED:
                return kind, data

    def send(self, code: str) -> None:
        self.socket.sendall(HEAD.pack(len(code), LAST) + code.encode())

    def value(self, code: str) -> object:
        self.send(code)
        kind, data = self._next()
        equal(kind, LAST, f"the kind of {data!r}")
        return json.loads(data)

    def ends(self, text: str = "") -> tuple[int, int]:
        """Returns the end's state and value."""
        kind, data = self._next()
        expect(kind == NOTICE and text.encode() in data, f"no end with '{text}': {data!r}")
        return data[0], int.from_bytes(data[1:5], "little")


class Place(contextlib.ExitStack):
    """On ben, with both channels."""

    def __init__(self, peer: Peer, points: tuple[str, ...] = POINTS, gpus: int = 0) -> None:
        super().__init__()
        folder = peer.world.path("agent")
        os.makedirs(folder, exist_ok=True)
        shutil.copy(pathlib.Path(__file__).with_name("mount_agent_program.py"), f"{folder}/start.py")
        program = peer.json("store", "put", folder, "--copies", "1")["object"]
        host = {"member": peer.world.peer("ben").json("status")["id"], "ranks": 1, "cards": gpus}
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind("")
            listener.listen()
            answers = self.enter_context(peer.request(
                "ranks_place", file=listener.fileno(), hosts=[host], least=1,
                most=1, created_ms=int(1000 * time.time()), title="mounts", replaces=""))
        placed = next(answer for answer in map(json.loads, answers) if answer.get("state") != "waiting")
        equal(placed.get("state"), "placed", f"the state in {placed}")
        self.job = placed["job"]
        self.agent = Channel(peer, self.job, ["mycel-mounted-ranks", "", "\n".join(points)], [program])
        self.folder = Channel(peer, self.job, ["mycel-folder"], [])

    def expect_mounts(self) -> None:
        rows = [line.split() for line in str(self.agent.value("open('/proc/mounts').read()")).splitlines()]
        options = {row[1].replace("\\040", " "): set(row[3].split(",")) for row in rows if row[2] == "fuse"}
        equal(tuple(options), POINTS, "the mount points")
        for found in options.values():
            expect({"rw", "nosuid", "nodev"} <= found and not found & {"noexec", "default_permissions"}, str(found))

    def leave_mark(self, name: str) -> None:
        self.agent.value(f"os.makedirs('/task/mounted/{name}')")

    def has_mark(self, name: str) -> bool:
        return bool(self.agent.value(f"os.path.exists('/task/mounted/{name}')"))


def prepare(world: World, mode: str = "666") -> str:
    python = stand_in(world)
    allow_mounts(world, mode)
    return python


def family(pid: int) -> list[int]:
    """The process and its descendants, parents first."""
    found = [pid]
    for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            for child in path.read_text().split():
                found += family(int(child))
    return found


def has_device(pid: int) -> bool:
    for path in pathlib.Path(f"/proc/{pid}/fd").glob("*"):
        with contextlib.suppress(OSError):
            if os.readlink(path).endswith("/fuse"):
                return True
    return False


def await_stall(place: Place, lender: Peer) -> tuple[int, int]:
    """Lets the agent wait for a stopped client. Returns the supervisor and the client."""
    place.expect_mounts()
    until(lambda: sum(map(has_device, family(lender.pid()))) == 2, "only two processes have the descriptors")
    supervisor, client = filter(has_device, family(lender.pid()))
    os.kill(client, signal.SIGSTOP)
    place.agent.send("os.path.exists('/tmp/data/file')")
    waits_in = pathlib.Path(f"/proc/{family(supervisor)[-1]}/wchan")
    until(lambda: waits_in.read_text().startswith(("fuse", "request_wait")), "the agent waits for the mount")
    return supervisor, client


def obstacle(starter: Peer) -> str:
    return str(starter.ask("ranks_survey", member="ben")["offer"]["no_mount"])


def caches(lender: Peer) -> list[pathlib.Path]:
    return sorted(pathlib.Path(lender.home).glob("mounted/*"))


@case
def a_lenders_sandbox_gets_mounts(world: World) -> None:
    """Without root. The agent inherits nothing of the supervisor, and its exit status is the worker's."""
    anna, _ = mesh(world, 2, prepare(world))
    equal(obstacle(anna), "", "the obstacle")
    with Place(anna) as place:
        place.expect_mounts()
        equal(place.agent.value("len(os.listdir('/proc/self/fd'))"), 6, "its streams, two pipes and the listing")
        equal(place.agent.value("os.environ.get('LD_LIBRARY_PATH')"), None, "its library path")
        equal(place.agent.value("subprocess.call('kill $$', shell=True)"), -signal.SIGTERM, "a signal's effect")
        # The copy that `cluster up` brings along lies in a folder that no sandbox shows.
        expect("libfuse3" in str(place.agent.value("os.listdir('/task/program')")), "the peer's libfuse3 is missing")
        place.agent.value("socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET).connect('/tmp/fences')")
        equal(Channel(anna, place.job, ["mycel-folder"], []).ends("has no worker")[0], REFUSED, "a second channel")
        place.agent.send("os._exit(7)")
        equal(place.agent.ends(), (EXITED, 7), "the worker's end")
        equal(place.folder.ends(), (EXITED, 7), "the folder channel's end")


@case
def a_lost_mount_never_looks_like_a_missing_file(world: World) -> None:
    """The waiting agent is killed without an answer, whether the client dies or the folder channel ends."""
    anna, ben = mesh(world, 2, prepare(world))
    with Place(anna) as place:
        supervisor, client = await_stall(place, ben)
        os.kill(supervisor, signal.SIGTERM)
        blocked = pathlib.Path(f"/proc/{client}/status").read_text().split("SigBlk:")[1].split()[0]
        expect(int(blocked, 16) >> (signal.SIGTERM - 1) & 1, "SIGTERM would end the client")
        os.kill(client, signal.SIGKILL)
        place.agent.ends("the client of the mounted folders ended with status 137")
    with Place(anna) as place:
        await_stall(place, ben)
        place.folder.socket.shutdown(socket.SHUT_RDWR)
        place.agent.ends("has lost the job's mounted folders")
    until(lambda: family(ben.pid()) == [ben.pid()], "no process is left")


@case
def a_rank_with_mounts_may_pass_only_memory(world: World) -> None:
    """Its peer would wait for the client when it closes a mounted file."""
    anna, _ = mesh(world, 2, prepare(world))
    with Place(anna) as place:
        connect = "(peer := socket.socket(socket.AF_UNIX)).connect('/tmp/socket')"
        send = connect + ", socket.send_fds(peer, [b'{}\\n'], [%s]), len(peer.recv(1))"
        place.agent.value(send % "os.memfd_create('a')")
        place.expect_mounts()
        place.agent.send(send % "os.pipe()[0]" + ", os.read(os.pipe()[0], 1)")
        place.agent.ends("passed it an open file")


@case
def a_lender_refuses_bad_mount_points(world: World) -> None:
    """Each refusal has its reason, and ends the folder channel, too."""
    python = prepare(world)
    anna, _ = mesh(world, 2, python)
    refused = {("/",): "sandbox's own", ("/tmp",): "sandbox's own", ("/a", "/usr/lib"): "sandbox's own",
               ("/a/b", "/a"): "overlaps", ("/a/../usr",): "isn't clean", ("/a", ""): "isn't clean",
               tuple(f"/{n}" for n in range(97)): "too many mounts", ("/tmp/calls/a",): "in the way",
               ("/a", "?/usr"): "sandbox's own", ("/a", "?/b", "/c"): "follows",
               (world.folder,): "cover its --lend-python", (f"{python}/lib/new",): "read-only"}
    for points, reason in refused.items():
        with Place(anna, points) as place:
            place.agent.ends(reason)
            place.folder.ends()
    with Place(anna, tuple(f"/{n}" for n in range(96))) as place:
        equal(place.agent.value("open('/proc/mounts').read().count(' fuse ')"), 96, "the mounts")


@case
def a_lender_says_why_it_cannot_mount(world: World) -> None:
    """The remedy counts without a restart."""
    python = prepare(world, mode="600")
    anna, ben = mesh(world, 2, python)
    expect("chmod 666 /dev/fuse" in obstacle(anna), obstacle(anna))
    expect("chmod 666 /dev/fuse" in ben.run("doctor", status=None).out, "doctor lacks the remedy")
    own_node = f"/proc/{ben.pid()}/root/dev/fuse"
    expect(not os.path.samefile(own_node, "/dev/fuse"), "ben has the machine's device node")
    os.chmod(own_node, 0o666)
    until(lambda: not obstacle(anna), "a survey repeats the trial")
    os.chmod(own_node, 0o600)
    until(lambda: "chmod 666" in ben.run("doctor", status=None).out, "doctor repeats the trial")


@case
def root_and_a_holder_make_mounts(world: World) -> None:
    """The holder runs as another user, as the Debian package's does."""
    python = stand_in(world)
    as_user, world.binary = world.binary, world.path("bin/mycel")
    subprocess.run(["chown", "-R", "0:0", world.folder], check=True)
    allow_mounts(world)
    anna, ben = mesh(world, 2, python)
    with Place(anna) as place:
        await_stall(place, ben)
    ben.run("down")

    os.mkdir(world.path("holder"))
    os.chmod(world.path("holder"), 0o777)
    address, wrapper = world.path("holder/socket"), pathlib.Path(world.binary).read_text()
    holder = world.file("bin/holder", wrapper.replace(world.path("bin/mycel"), as_user))
    words = ["task", "hold", "--socket", address, "--folder", f"{ben.home}/tasks", "--peer", "root"]
    world.processes.append(subprocess.Popen(["sh", holder, "--home", world.path("holder/home"), *words], env=world.env))
    until(lambda: os.path.exists(address), "the holder listens")
    ben.up(*lends(python), env={"MYCEL_HOLDER": address})
    os.chmod(ben.home, 0o711)  # the package's service has a mount for that
    os.chmod(f"{ben.home}/tasks", 0o755)
    await_mesh([anna, ben])
    until(lambda: not obstacle(anna), lambda: f"ben's trial mount succeeds: it {obstacle(anna)}")
    with Place(anna) as place:
        place.expect_mounts()
        expect(any(map(has_device, family(world.processes[-1].pid))), "the holder hasn't made the sandbox")


@case
def a_mounts_cache_outlasts_jobs_and_restarts(world: World) -> None:
    """Only its member gets it. It goes after 30 days, or once it takes more than the free room."""
    python = prepare(world)
    anna, ben, cleo = mesh(world, 3, python)
    with Place(anna) as place:
        place.leave_mark("annas")
        ben.run("down")
    ben.up(*lends(python))
    await_mesh([anna, ben, cleo])
    with Place(cleo) as place:
        expect(not place.has_mark("annas"), "cleo has anna's cache")
        place.leave_mark("cleos")
    with Place(anna) as place:
        expect(place.has_mark("annas"), "the cache is lost")
    until(lambda: len(caches(ben)) == 2, "both caches are kept")

    def relabel(cache: pathlib.Path, days: int, size: int) -> pathlib.Path:
        member = cache.name.split("-")[-1]
        return cache.rename(cache.with_name(f"{time.time_ns() - days * DAY_NS:020}-{size}-{member}"))

    older, newer = caches(ben)
    newer = relabel(newer, 29, 1)
    relabel(older, 31, 1)
    until(lambda: caches(ben) == [newer], "only the old cache goes")
    relabel(newer, 0, shutil.disk_usage(ben.home).total)
    until(lambda: not caches(ben), "the large cache goes")


@case
def two_jobs_at_a_time_keep_two_caches(world: World) -> None:
    """Each of the next two jobs gets one."""
    anna, ben = mesh_with_gpus(world, 2, prepare(world))
    with Place(anna, gpus=1) as first, Place(anna, gpus=2) as second:
        first.leave_mark("kept")
        second.leave_mark("kept")
    until(lambda: len(caches(ben)) == 2, "both caches are kept")
    with Place(anna, gpus=1) as first, Place(anna, gpus=2) as second:
        expect(first.has_mark("kept") and second.has_mark("kept"), "a job has no cache")
