"""Twelve hosts train, and one after the other has a fault: a member that has no part in it names member, cause and remedy."""
import contextlib
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator

from harness import GUARD, Peer, World, case, equal, expect, shifted, until
from support.kernels.fake_gpus import fake
from support.llm.twelve_hosts import Twelve

COVERS = ("node/inspect",)
LONG_CASES = ("every_fault_is_named",)


def is_named(lab: Twelve, trouble: str, *names: str) -> None:
    began = time.monotonic()

    def found() -> list[dict[str, str]]:
        return [p for (name, kind), p in lab.problems().items() if name in names and kind == trouble]

    problem = until(found, lambda: f"{trouble} of {names} is among {list(lab.problems())}", every=1)[0]
    expect(problem["cause"] and problem["remedy"], f"cause and remedy: {problem}")
    print(f"{trouble} after {time.monotonic() - began:.0f} s: {problem['cause']}; {problem['remedy']}", flush=True)


def is_over(lab: Twelve) -> None:
    def left() -> list[tuple[str, str]]:
        """Twelve peers on a small machine do starve each other, and a machine's disk may be low."""
        return [key for key in lab.problems() if key[1] not in ("cpu-starved", "disk-low")]

    until(lambda: not left(), lambda: f"no problem is left of {left()}", guard=3 * GUARD, every=1)


def network_faults(lab: Twelve) -> None:
    lab.hosts("exec", "3", "--", "nft", "table inet mtu { chain in { type filter hook prerouting priority -300; meta length > 1200 drop; }; }")
    is_named(lab, "path-mtu", "p3")
    equal(lab.peers[0].json("ping", "p3", "--path", status=None)["out"]["largest_packet"], 1200, "the largest packet")
    lab.hosts("exec", "3", "--", "nft", "delete table inet mtu")
    is_over(lab)
    lab.hosts("cut", "4->5")
    is_named(lab, "path-one-way", "p4", "p5")
    lab.hosts("heal", "4->5")
    is_over(lab)
    lab.hosts("rate", "200kbit", "6")
    is_named(lab, "path-slow", "p6")
    lab.hosts("rate", "none", "6")
    is_over(lab)


def move_to_small_disk(world: World, peer: Peer) -> None:
    shutil.move(peer.home, world.path("moved"))
    os.mkdir(peer.home)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m,mode=700", "small", peer.home], check=True)
    world.mounts.append(peer.home)
    shutil.copytree(world.path("moved"), peer.home, dirs_exist_ok=True)


@contextlib.contextmanager
def crowded_out(peer: Peer) -> Iterator[None]:
    """Its threads have the lowest priority, on a CPU that another program wants all the time."""
    cpu = {min(os.sched_getaffinity(0))}
    with subprocess.Popen(["timeout", str(GUARD), "sh", "-c", "while :; do :; done"], preexec_fn=lambda: os.sched_setaffinity(0, cpu)) as other:
        with contextlib.suppress(FileNotFoundError), open(f"/proc/{peer.pid()}/autogroup", "w") as group:
            group.write("19")  # where the kernel shares the time among sessions first
        for thread in map(int, os.listdir(f"/proc/{peer.pid()}/task")):
            os.sched_setaffinity(thread, cpu)
            os.setpriority(os.PRIO_PROCESS, thread, 19)
        try:
            yield
        finally:
            other.terminate()


@case
def every_fault_is_named(world: World) -> None:
    """Wrong MTU, one-way cut, slow line, full disk, lost GPU, hung process, wrong clock, starved CPU."""
    lab = Twelve(world)
    disk, gpu, hung, clock, _, starved = lab.peers[6:]
    driver = fake() | {"MYCEL_FAKE_LOST": world.path("lost")}
    for peer in disk, gpu:
        peer.run("down")
    move_to_small_disk(world, disk)
    lab.up(7)
    lab.up(8, "--gpus", "nvidia:0", env=driver)
    lab.train()
    is_over(lab)

    world.file("lost.0", "")
    gpu.run("hw", "--measure", status=None)  # work for the emulated GPU, which is too slow to be given the run's
    is_named(lab, "device-lost", "p8")
    gpu.run("down")
    lab.up(8, "--gpus", "none")
    is_over(lab)

    network_faults(lab)

    room = os.statvfs(disk.home)
    with open(f"{disk.home}/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, room.f_bavail * room.f_frsize - (5 << 20))
    is_named(lab, "disk-full", "p7")
    os.remove(f"{disk.home}/filler")

    hung.kill(signal.SIGSTOP)
    is_named(lab, "member-hung", "p9")
    hung.kill(signal.SIGCONT)

    clock.run("down")
    lab.up(10, env=shifted(world, 100))
    is_named(lab, "clock-apart", "p10")

    with crowded_out(starved):
        is_named(lab, "cpu-starved", "p12")
