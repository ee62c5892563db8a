"""Records of runs: following, verifying and forging them."""
import hashlib
import json
import os
import subprocess
import sys

from harness import GUARD, ROOT, Peer, Result, World, c_compiler, equal, sentences, until
from support.views.live_page import get

SMALLEST = "layers = 1\nwidth = 16\nheads = 2\ninner = 24\ncontext = 16\nbatch = 2\ntied = yes\n"


def files(folder: str) -> list[str]:
    return sorted(os.path.relpath(os.path.join(at, name), folder) for at, _, names in os.walk(folder) for name in names)


def sum_anew(folder: str) -> None:
    """SHA256SUMS as whoever changed the record would write it."""
    with open(os.path.join(folder, "SHA256SUMS"), "w", encoding="ascii") as sums:
        for name in files(folder):
            if name != "SHA256SUMS":
                with open(os.path.join(folder, name), "rb") as file:
                    sums.write(f"{hashlib.sha256(file.read()).hexdigest()}  {name}\n")


def flip(path: str, bit: int) -> None:
    with open(path, "r+b") as file:
        file.seek(bit // 8)
        byte = file.read(1)[0] ^ 1 << bit % 8
        file.seek(bit // 8)
        file.write(bytes([byte]))


def verify(world: World, folder: str, *words: str) -> Result:
    """Without a home and far from any daemon."""
    return world.run("record", "verify", folder, *words, env={"MYCEL_HOME": world.path("nobody"), "HOME": world.path("nobody")})


def log_by_http(port: int, run: str, folder: str) -> None:
    """The page's server gives the log's files as the folder has them."""
    for name in files(folder):
        if name.startswith(("tile/", "checkpoint")):
            with open(os.path.join(folder, name), "rb") as file:
                equal(get(port, f"/api/v1/runs/{run}/log/{name}").body, file.read(), f"{name} by HTTP")


def credits_agree(peers: list[Peer], folders: list[str]) -> dict:
    """What a program without our code counts from exported records is the table that all these peers tell; returns it."""
    counted = subprocess.run([sys.executable, os.path.join(ROOT, "tests/readers/credits.py"), *folders], capture_output=True,
                             text=True, check=True)
    strangers = json.loads(counted.stdout)
    for peer in peers:
        table = peer.json("credits")
        told = {m["id"]: {k: m[k] for k in ("units", "gave", "own", "took")} for m in table["members"] if m["units"]}
        equal(told, strangers, "credits, beside those of the exported records")
        equal(table["runs"], len(folders), "runs that count")
    return table


def endless_run(world: World, peer: Peer, model: str = SMALLEST, *flags: str) -> str:
    return peer.json("train", "--data", world.file("text.txt", sentences(4000)), "--model", world.file("own.model", model), "--rounds", "100000",
                     "--inner-steps", "1", "--seed", "1", "--detach", *flags)["run"]


def change_state(peers: list[Peer], run: str, verb: str, state: str) -> int:
    """Returns the run's round then."""
    peers[0].run("runs", verb, run)
    until(lambda: all(p.closed(run).get("state") == state for p in peers), f"the run is {state}")
    return peers[0].round(run)


def follow(world: World, peer: Peer, run: str, *flags: str) -> subprocess.Popen[str]:
    return world.start("--home", peer.home, "record", "export", run, "-o", "record", "--follow", "--json", *flags)


def recorded_round(world: World) -> int:
    """A reader may look at any time after the first commit."""
    return verify(world, "record", "--json").good().json["round"] if os.path.exists(world.path("record", "SHA256SUMS")) else -1


def ended(follower: subprocess.Popen[str], status: int) -> list[dict]:
    out, err = follower.communicate(timeout=2 * GUARD)
    equal(follower.returncode, status, f"exit of the follower ({err[-800:]})")
    return [json.loads(line) for line in out.splitlines()]


def build_audit(world: World) -> str:
    subprocess.run([*c_compiler(), "-O1", os.path.join(ROOT, "llm", "audit", "audit.c"), "-o", world.path("audit")], check=True, timeout=300)
    return str(world.path("audit"))
