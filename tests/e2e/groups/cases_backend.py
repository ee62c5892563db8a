"""The PyTorch backend's parts that need no PyTorch: exact sums, the ranks' start, their messages and their end.

tests/torch_distributed.py tries the same through torch.distributed.
"""
import json
import math
import os
import signal
import subprocess
from typing import Any

from harness import GUARD, ROOT, Peer, World, case, equal, expect, until
from support.apps import start

COVERS = ("python",)
MAIN_CASES = ("backend_keeps_small_numbers_beside_large_ones",)


def rank(world: World, peer: Peer, what: str, folder: str, number: int) -> subprocess.Popen[str]:
    return start(world, peer, os.path.join(ROOT, "tests/e2e/groups/backend_rank.py"), what, folder, str(number), "2")


def store(world: World, name: str) -> str:
    os.mkdir(world.path(name))
    return str(world.path(name))


def seen(program: subprocess.Popen[str], warning: str = "") -> Any:
    out, err = program.communicate(timeout=GUARD)
    expect(program.returncode == 0 and warning in err, f"a rank ended with {program.returncode}: {err[-800:]}")
    return json.loads(out)


@case
def backend_keeps_small_numbers_beside_large_ones(world: World) -> None:
    """No element depends on its neighbours."""
    peer, folder = world.founder(), store(world, "new")
    wanted = {"small": [2.0 ** 31, 2.0 ** -19, 1], "infinite": [-math.inf, 2], "largest": ["nan", "1.0"], "long": 2.0 ** -19, "differing": "Mismatch"}
    equal([seen(p) for p in [rank(world, peer, "sums", folder, k) for k in (0, 1)]], [wanted] * 2, "what the ranks got")


@case
def backend_ranks_are_who_they_say(world: World) -> None:
    """mycel:// gives the rank that a script asks for, or refuses it. A member without a rank can't send as one, or set keys."""
    first, second = world.lab(2)
    for name, asked in (("up", [0, 1]), ("down", [1, 0])):  # one of them is against the members' order
        programs = [rank(world, peer, "asks", name, k) for peer, k in zip((first, second), asked, strict=True)]
        equal([seen(p) for p in programs], asked, "ranks")
    twice = sorted(seen(p) for p in [rank(world, first, "asks", "twice", 1) for _ in range(2)])
    # The one that got the rank loses the other, or is already alone, as rank 0, when it looks.
    expect(twice[0] in ("MemberLost", twice[1]) and "has rank 1" in twice[1], f"two ask for one rank: {twice}")
    expect("invalid rank 2" in seen(rank(world, first, "asks", "outside", 2)), "a rank outside of the group")
    folder = store(world, "messages")
    programs = [rank(world, first, "receives", folder, 0), rank(world, first, "receives", folder, 1), rank(world, second, "poses", folder, 0)]
    equal([seen(p) for p in programs], [["from rank 1", False], None, None], "what rank 0 received, and whether the key is set")


@case
def backend_takes_only_trusted_ranks(world: World) -> None:
    """mycel:// refuses a member until it is one of your machines. A process group refuses one that its store lacks."""
    peers = world.lab(2)

    def meet(what: str, name: str) -> list[Any]:
        return [seen(program) for program in [rank(world, peer, what, name, k) for k, peer in enumerate(peers)]]
    refused = meet("trusts", "strangers")
    expect("&trust=p2" in str(refused[0]) or "&trust=p1" in str(refused[1]), f"a refusal with its remedy: {refused}")
    expect(2 not in refused, f"no rank exchanges data: {refused}")
    refused = meet("meets", store(world, "store"))
    expect("a program on p2 has taken a rank" in str(refused[0]), f"a rank that the store lacks: {refused}")
    for peer, other in zip(peers, ("p2", "p1"), strict=True):
        peer.json("mine", other)
    until(lambda: all(peer.json("mine")["machines"][0]["state"] == "mine" for peer in peers), "both have agreed")
    equal(meet("trusts", "own"), [2, 2], "ranks on one owner's machines")


@case
def backend_rank_ends_without_waiting_for_others(world: World) -> None:
    """After Ctrl-C, an exception or a timeout its open sum is cancelled; a rank that ends in order finishes it."""
    peer = world.founder()
    for how in ("waits", "destroys", "raises", "gives up", "returns"):
        folder = store(world, how)
        world.file(f"{how}/how", how)
        ending, other = (rank(world, peer, "ends", folder, k) for k in (0, 1))
        if how != "raises":
            until(lambda: os.path.exists(f"{folder}/waiting"), "the sum is called")
        if how in ("waits", "destroys"):
            ending.send_signal(signal.SIGINT)
        if how != "returns":
            until(lambda: ending.poll() is not None, f"the end of a rank that {how}")
        world.file(f"{how}/go", "")
        equal(seen(other), [11] if how == "returns" else "MemberLost", f"the other rank's sum, after one that {how}")
