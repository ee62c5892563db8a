"""Three lenders for jobs with `--per`, who run as an ordinary user on an internet without a way out.

anna starts the jobs. She and ben have public addresses, and cleo lives behind a router.
"""
import contextlib
import pathlib
import re
from collections.abc import Iterator

from harness import Peer, World, await_lending, until
from support import rank_jobs
from support.gpu_hosts import GIB, GpuHost
from support.mounts import allow_mounts
from support.network.homes import Internet
from support.reach_world import own_tun

NAMES = ("anna", "ben", "cleo")
ADDRESSES = ("198.19.253.1", "198.19.253.2", "198.19.253.3")
PROGRAM = pathlib.Path(__file__).parents[1] / "jobs/network_program.py"
# A peer whose variable NO_TUN is set has no device.
TUN = f'if [ -z "$NO_TUN" ]; then {own_tun()}; else mount -t tmpfs none /dev/net; fi'


def allow_networks(world: World) -> None:
    """As `allow_mounts`, and with a /dev/net/tun, too."""
    allow_mounts(world, more=TUN)


def await_mounts(*peers: Peer) -> None:
    """On a busy machine, a job could come before a lender's trial mount has ended."""
    await_lending(*peers)
    until(lambda: not any(peer.json("status", status=None)["no_mount"] for peer in peers), "the lenders can mount")


def find_results(text: str) -> list[str]:
    """Returns the lines of a job's output that have RESULT, with their labels, and in order."""
    return sorted(re.findall(r"^.*RESULT.*$", text, re.M))


class Lab:
    """`python` is the activated environment of its jobs."""

    def __init__(self, world: World, net: Internet, python: str) -> None:
        self.world, self.net, self.python = world, net, python
        self.peers: dict[str, Peer] = {}
        self.namespaces = {"anna": "anna", "ben": "ben", "cleo": "c1"}
        self.project = pathlib.Path(world.path("project"))
        rank_jobs.copy(world, PROGRAM)

    def add_peer(self, name: str, flags: tuple[str, ...] = (), gpus: int = 0) -> None:
        peer = self.peers[name] = self.world.peer(name)
        words = ["--detach", "--cpus", "1", "--lend", "tasks", "--rest", "never", "--lend-share", "100", *flags]
        settings = []
        if gpus:
            host = GpuHost(self.world, name, "nvidia", gpus, 8 * GIB)
            settings = [f"{variable}={value}" for variable, value in host.variables.items()]
            words += ["--lend-gpu", "--gpus", ",".join(gpu.name for gpu in host.gpus)]
        mycel = ["env", *settings, self.world.binary, "--home", peer.home]
        if name == NAMES[0]:
            self.net.run(name, *mycel, "init", "lab", "--name", name)
            self.net.run(name, *mycel, "up", *words)
        else:
            token = self.peers[NAMES[0]].json("invite")["token"]
            self.net.run(self.namespaces[name], *mycel, "join", "-", "--name", name, *words, stdin=token)
        until(lambda: len(re.findall(r"device\.(found|for_scripts)", peer.log())) >= gpus, f"{name} has its GPUs")

    def start(self, flags: str, *command: str, **variables: str) -> rank_jobs.Job:
        """`mycel job run`, with all peers trusted."""
        return rank_jobs.Job(self.world, self.peers["anna"], self.python, f"--trust={','.join(self.peers)}",
                             *flags.split(), "--", *command, verb="job run", **variables)

    def start_program(self, hosts: str, *words: str, flags: str = "") -> rank_jobs.Job:
        """Runs a function of network_program.py on each of these hosts."""
        shape = f"--host {hosts} --nnodes {len(hosts.split(','))} --per host {flags}"
        return self.start(shape, "python3", PROGRAM.name, *words)

    def signal(self, name: str) -> None:
        """Makes a file for which a job waits."""
        (self.project / name).touch()

    def set_cable(self, name: str, is_plugged: bool) -> None:
        port = "to-rc" if name == "cleo" else f"to-{name}"
        self.net.ip("net", f"link set {port} {'up' if is_plugged else 'down'}")

    def measure_memory(self, name: str) -> int:
        """Returns the largest size that a peer has had, in bytes."""
        status = pathlib.Path(f"/proc/{self.peers[name].pid()}/status").read_text()
        return 1024 * int(status.partition("VmHWM:")[2].split()[0])


@contextlib.contextmanager
def open_lab(world: World, python: str = "", flags: dict[str, tuple[str, ...]] | None = None,
             gpus: tuple[int, int, int] = (0, 0, 0), ben_behind: str = "") -> Iterator[Lab]:
    """`flags` are further ones of each peer. With `ben_behind`, both ben and cleo have routers of that kind."""
    python = python or rank_jobs.stand_in(world, base="/usr/bin/python3")
    allow_networks(world)
    with contextlib.closing(Internet(world)) as net:
        net.public("anna", 10)
        if ben_behind:
            net.home("b", 20, ben_behind)
        else:
            net.public("ben", 20)
        net.home("c", 30, ben_behind or "cone")
        lab = Lab(world, net, python)
        if ben_behind:
            lab.namespaces["ben"] = "b1"
        for name, count in zip(NAMES, gpus, strict=True):
            lab.add_peer(name, (flags or {}).get(name, ()), count)
        await_mounts(*lab.peers.values())
        rank_jobs.await_mesh(list(lab.peers.values()))
        yield lab
