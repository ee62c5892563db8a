"""Groups with `ranks` move their data in chunks (gossip/reduce/pipeline/pipeline.h)."""
import json
import os
import pathlib
import signal
import subprocess
import sys

from harness import GUARD, ROOT, case, equal, expect, next_line, until
from support.apps import environment

COVERS = ("client", "gossip/reduce", "mesh", "node/group")
PROGRAM = os.path.join(ROOT, "tests/e2e/groups/pipeline_rank.py")
VECTOR = 4_000_000  # bytes, of on_command


def start_ranks(world, what, environments):
    programs = [subprocess.Popen([sys.executable, PROGRAM, what, str(rank), str(len(environments))], text=True,
                                 env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                for rank, env in enumerate(environments)]
    world.processes.extend(programs)
    return programs


def seen_by(world, what, environments):
    programs = start_ranks(world, what, [env | {"MYCEL_HOST_SUMS": "0"} for env in environments])
    return [json.loads(program.communicate(timeout=2 * GUARD)[0] or '"it failed"') for program in programs]


def answers(programs):
    return [next_line(program.stdout).strip() for program in programs]


def commanded(world, peers, name, **variables):
    programs = start_ranks(world, f"on_command-{name}", [environment(world, peer) | variables for peer in peers])
    equal(answers(programs), ["ready"] * len(peers), "the ranks' first words")
    return programs


def tell(programs, work):
    for program in programs:
        print(work, file=program.stdin, flush=True)


def sent_by(peer):
    devices = pathlib.Path(f"/proc/{peer.pid()}/net/dev").read_text().splitlines()
    return next(int(line.split()[9]) for line in devices if line.strip().startswith("eth0:"))


def begin_sum(programs, peer):
    """Returns when the peer has sent a part of its addends."""
    before = sent_by(peer)
    tell(programs, "sum")
    until(lambda: sent_by(peer) > before + VECTOR / 10, "the sum is under way")


@case
def pipeline_has_the_results_and_errors_of_groups(world):
    """Ranks 0 and 2 share a peer. After each call that the pipeline doesn't take, it takes the next one."""
    anna, ben = world.lab(2)
    places = [environment(world, peer) for peer in (anna, ben, anna)]
    equal(seen_by(world, "usual", places), [[True, True, 7]] * 3, "right results, a pipeline, and the next operation")
    wanted = {"count": "Mismatch", "gather": "Mismatch", "takes": 2, "checked": True, "integers": 3, "refused": True,
              "nan": "NotFinite", "overflow": "SumOverflow", "small overflow": "SumOverflow"}
    equal(seen_by(world, "unusual", places), [{name: [value, True] for name, value in wanted.items()}] * 3, "outcomes")


@case
def pipeline_sends_a_vector_once_from_a_host(world):
    """Unpacked partial sums would be 1.5 vectors, and a broadcast to each host 3."""
    peers = world.lab_on_hosts(4, 4)
    for work, places in (("sum", peers[:2] * 2), ("broadcast", peers)):
        programs, before = commanded(world, places, work), [sent_by(peer) for peer in peers]
        for _ in range(8):
            tell(programs, work)
            equal(answers(programs), ["True"] * 4, f"the results of a {work}")
        vectors = max(sent_by(peer) - earlier for peer, earlier in zip(peers, before, strict=True)) / 8 / VECTOR
        expect(0.8 <= vectors < 1.25, f"the busiest host sent {vectors:.2f} vectors for a {work}")


@case
def pipeline_packs_gradients_unless_told_not_to(world):
    """Of n hosts, each sends 2 (n - 1) / n plain vectors."""
    peers = world.lab_on_hosts(3, 3)
    for name, places, packs, least, most in (("three", peers, "", 0.3, 0.6), ("pairs", peers[:2] * 2, "", 0.3, 0.65),
                                             ("off", peers, "0", 1, 1.1)):
        programs, before = commanded(world, places, name, MYCEL_PACK=packs), sent_by(peers[0])
        for _ in range(3):
            tell(programs, "gradients")
            equal(answers(programs), ["True"] * len(places), f"the results of '{name}'")
        hosts = len({peer.home for peer in places})
        part = (sent_by(peers[0]) - before) / 3 / VECTOR / (2 * (hosts - 1) / hosts)
        expect(least <= part < most, f"in '{name}', a host sent {part:.2f} of the plain bytes")


@case
def pipeline_outlives_a_link_but_not_a_peer(world):
    """The last rank calls only after each fault, so the sum is open then."""
    peers = world.lab_on_hosts(3, 3, "--rate", "20mbit")
    programs = commanded(world, peers, "faults")
    tables = ("--home", world.path("lab-home"), "lab", "hosts", "exec", "1", "--", "nft")
    begin_sum(programs[:2], peers[0])
    rule = "ip saddr 10.77.0.2 ip length > 1400 limit rate 1/hour burst 1 packets counter reject with tcp reset"
    world.run(*tables, f"add table ip once {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}").good()
    tell(programs[2:], "sum")
    equal(answers(programs), ["True"] * 3, "the results after a reset of a connection")
    expect("counter packets 1 " in world.run(*tables, "list table ip once").out, "a connection was reset")
    begin_sum(programs[:2], peers[0])
    os.kill(peers[2].pid(), signal.SIGKILL)
    equal(answers(programs[:2]), ["MemberLost"] * 2, "the errors after the loss of a peer")


@case
def pipeline_delivers_after_its_root_has_stopped(world):
    """A broadcast ends for its root while the bytes are still on their way."""
    peers = world.lab_on_hosts(2, 2, "--rate", "20mbit")
    programs = commanded(world, peers, "stop")
    tell(programs, "broadcast")
    programs[0].communicate(timeout=GUARD)
    peers[0].run("down")
    equal(answers(programs[1:]), ["True"], "the other rank's result")
