"""Emulated GPUs (tests/fake): their environment, their traces, and peers that have one."""
import collections
import json
import os

from harness import ROOT, World, build_once, until

FAKE = os.path.join(ROOT, "zig-out", "tests", "libfakegpu.so")
TEST_GUARD = 250  # seconds: the command ends within four minutes by itself


def fake():
    """The environment in which the fake is NVIDIA's driver, with two devices."""
    build_once("fake")
    return {"MYCEL_CUDA_LIBRARY": FAKE}


def lanes(peer):
    return {lane["device"]: lane for lane in peer.json("status", status=None)["lanes"]}


def prefer_gpus(peer):
    """The CPU is slow, as far as the peer remembers; the peer must be down."""
    path = os.path.join(peer.home, "rates")
    with open(path) as file:
        rates = json.load(file)
    for row in rates["rates"]:
        if row["name"] == "cpu":
            row["gflops"] = row["gbytes_per_s"] = 1e-9
    with open(path, "w") as file:
        json.dump(rates, file)


def two_peers(world, env, lost=None):
    """A CPU peer, and one whose emulated GPU is the fastest that it has; the GPU's name."""
    env = dict(env, MYCEL_FAKE_LOST=lost) if lost else env
    first = world.founder()
    second = world.member("p2", first)
    second.run("down")
    second.up("--cpus", "1", "--gpus", "nvidia:0", env=env)
    second.run("hw", "--measure", "--json")
    second.run("down")
    prefer_gpus(second)
    second.up("--cpus", "1", "--gpus", "nvidia:0", env=env)
    until(lambda: second.json("status", status=None)["peers_up"] == 1, "the two see each other")
    return first, second


# AMD's emulated card is a gfx1201, on which arrays have no sparse copies.
MAPPING_CARD = {"MYCEL_FAKE_PROCESSOR": "gfx1100"}


def emulated(devices: int, *vendors: str) -> dict[str, str]:
    fake()
    return {"MYCEL_FAKE_DEVICES": str(devices), **{f"MYCEL_{vendor}_LIBRARY": FAKE for vendor in vendors}}


def phases(world: World) -> dict[str, list[tuple[str, int]]]:
    calls, phase = collections.defaultdict(list), "start"
    with open(world.path("trace"), encoding="utf-8") as trace:
        for words in map(str.split, trace):
            if words[0] == "phase":
                phase = words[1]
            else:
                calls[phase].append((words[1], int(words[2])))
    return calls
