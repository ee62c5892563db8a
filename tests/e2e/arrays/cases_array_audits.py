"""Audits of loops and whole programs on real peers, one of which has a GPU that computes wrongly."""
import json
import pathlib
import struct
import subprocess

from harness import GUARD, Peer, World, case, equal, expect, until
from support.interpreter import PYTHON
from support.kernels.arrays import CACHE, build_plate, prepare, run
from support.kernels.launches import gpu_lender
from support.tasks import lenders

COVERS = ("hip/arrays", "node/task/workers/warm_holder.c", "python/mycel/_hip/_arrays.py")
LOOP = '''import json, sys
import mycel, numpy as np
on = mycel.connect() if sys.argv[1] == "mesh" else mycel
heat = mycel.kernel("""__global__ void heat(const float *now, float *next, int n, int part)
{
    int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * n + x;
    if (x > 0 && y > 0 && x < n - 1 && y < n - 1) next[i] = (now[i - 1] + now[i + 1] + now[i - n] + now[i + n]) / 4;
}""")
plate = (np.arange(256 * 256) * 7919 % 1009).astype("f4")
a, b = on.array(plate), on.array(plate)
for part in range(int(sys.argv[2])):
    for _ in range(int(sys.argv[3])):
        heat.launch(over=(256, 256), now=a, next=b, n=256, part=1000 + part)
        a, b = b, a
    digest = a.hash()
print(json.dumps({"hash": digest, **a.places()}))
if sys.argv[4:] == ["close"]:
    on.close()
'''
FORKED = '''import multiprocessing, runpy, sys
child = multiprocessing.get_context("fork").Process(target=runpy.run_path, args=("loop.py",))
child.start()
child.join()
sys.exit(child.exitcode)
'''
LATE = """__global__ void step(float *x, int part) { x[blockIdx.x * blockDim.x + threadIdx.x] += part; }
static float all[65536];
static struct Plate {
    float *x;
    void advance(int part) { step<<<256, 256>>>(x, part); cudaMemcpy(all, x, sizeof all, cudaMemcpyDeviceToHost); }
    ~Plate() { advance(1001); }
} plate;
int main()
{
    cudaMalloc(&plate.x, sizeof all);
    cudaMemset(plate.x, 0, sizeof all);
    plate.advance(1000);
}
"""
TIMED = """#include <stdio.h>
__global__ void stamp(long long *when) { *when = clock64(); }
__global__ void step(float *x, int part) { const int i = blockIdx.x * blockDim.x + threadIdx.x; x[i] = x[i] / 2 + i; }
int main(int count, char **)
{
    long long *when;
    float *x, last;
    cudaMalloc(&when, sizeof *when);
    cudaMalloc(&x, 65536 * sizeof *x);
    cudaMemset(x, 0, 65536 * sizeof *x);
    for (int k = 0; k < 2; k++) {
        if (count > 1) stamp<<<1, 1>>>(when);
        step<<<256, 256>>>(x, 1000 + k);
        static float all[65536];
        cudaMemcpy(all, x, sizeof all, cudaMemcpyDeviceToHost);
        last = all[65535];
    }
    cudaFree(x);
    printf("%.1f\\n", last);
}
"""


def attempt(world: World, env: dict[str, str], *words: str) -> subprocess.CompletedProcess:
    return subprocess.run(words, capture_output=True, text=True, timeout=10 * GUARD, check=False, cwd=world.folder, env=env)


def says(ran: subprocess.CompletedProcess, status: int, *texts: str) -> None:
    equal(ran.returncode, status, f"exit status ({ran.stderr[-1500:]})")
    for text in texts:
        expect(text in ran.stderr, f"no {text!r} in {ran.stderr}")


def outvoted_in_doctor(peer: Peer) -> bool:
    return "device-outvoted" in peer.run("doctor", "--json", status=None).out


def mesh_with_wrong_card(world: World, sound: int, argument: int = 256) -> tuple[dict[str, str], list[Peer], Peer]:
    """The environment of a caller that audits 5 % and takes all members, the caller's and the sound peers, and the wrong one.

    That is wrong in each launch with this argument, which by default is the side of all plates."""
    first, members = lenders(world, 1 + sound)
    card = gpu_lender(world, first, "card", "HIP", "--lend-gpu", MYCEL_FAKE_WRONG_WITH=str(argument))
    env = {"MYCEL_HOME": first.home, "MYCEL_ON": "all", "MYCEL_SPREAD": str(sound + 1), "MYCEL_AUDITS": "5"}
    return env, [first, *members], card


@case
def a_loop_names_a_wrong_member_and_ends_with_the_right_hash(world: World) -> None:
    """One of four is wrong in each launch. Only its own doctor shows that."""
    audited, sound, card = mesh_with_wrong_card(world, 3)
    env, script = prepare(world) | CACHE, world.file("loop.py", LOOP)
    wanted = json.loads(run(world, env, PYTHON, script, "here", "1", "30"))["hash"]
    spoiled = json.loads(run(world, env | audited | {"MYCEL_AUDITS": "0"}, PYTHON, script, "mesh", "1", "30"))
    expect(spoiled["hash"] != wanted and "audits" not in spoiled, f"without audits: {spoiled}")
    ran = attempt(world, env | audited, PYTHON, script, "mesh", "1", "30")
    says(ran, 0, "card computed wrongly on its device amd:0: launch 1 of kernel heat gave other bits there than on p")
    got = json.loads(ran.stdout)
    equal(got["hash"], wanted, "the hash")
    equal(got["outvoted"], [{"member": "card", "device": "amd:0"}], "the outvoted")
    equal([peer for peer in (*sound, card) if outvoted_in_doctor(peer)], [card], "those whose doctor warns")


@case
def a_peer_remembers_the_standings_of_holders(world: World) -> None:
    """The caller's peer records the verdict, and the audits that the others have passed."""
    audited, (first, *_), card = mesh_with_wrong_card(world, 2)
    env, script = prepare(world) | CACHE | audited, world.file("loop.py", LOOP)
    says(attempt(world, env, PYTHON, script, "mesh", "1", "1"), 0, "card computed wrongly")
    rows = until(lambda: standings(first), "the caller's peer has saved its standings")
    equal(rows[card.json("status")["id"]], ("amd:0", 0, True), "the standing of the card")
    until(lambda: sum(row == ("cpu", 1, False) for row in standings(first).values()) == 2, "the others have passed one audit each")


def standings(peer: Peer) -> dict[str, tuple[str, int, bool]]:
    """By member: the device, its passed audits, and whether it was wrong (core/standings.h)."""
    path = pathlib.Path(peer.home, "standings")
    rows = struct.iter_unpack("<32s16sIQQ64x", path.read_bytes() if path.exists() else b"")
    return {member.hex(): (device.rstrip(b"\0").decode(), passed, wrong_ms > 0) for member, device, passed, _, wrong_ms in rows}


@case
def a_whole_program_goes_on_without_a_wrong_member(world: World) -> None:
    """It reads a total every 20 steps, and prints what one machine prints."""
    audited, _, card = mesh_with_wrong_card(world, 3)
    env = world.env | CACHE | {"MYCEL_PROGRAM": world.binary}
    wanted = build_plate(world, env, 256, 41)
    ran = attempt(world, env | audited | {"MYCEL_ON": "mesh,all"}, "./plate", "256", "41")
    says(ran, 0, "card computed wrongly on its device amd:0: launch 1 of kernel ")
    equal(ran.stdout, "".join(wanted), "its lines")
    expect(outvoted_in_doctor(card), "its doctor doesn't warn")


@case
def a_value_that_changes_fails_the_program_at_its_end(world: World) -> None:
    """The card passes the audit of its first launch. The last audit finds its second one, whose result was read."""
    audited, _, _ = mesh_with_wrong_card(world, 2, 1001)
    env, script = prepare(world) | CACHE | audited, world.file("loop.py", LOOP)
    changed = "a value that the program has already read has changed: a read gave another result when it ran again without card"
    says(attempt(world, env, PYTHON, script, "mesh", "2", "1"), 1, "launch 2 of kernel heat gave other bits", f"mycel: {changed}")
    says(attempt(world, env, PYTHON, script, "mesh", "2", "1", "close"), 1, f"KernelError: {changed}")
    run(world, env, world.binary, "cc", world.file("timed.cu", TIMED), "-o", "timed")
    says(attempt(world, env | {"MYCEL_ON": "mesh,all", "MYCEL_AUDITS": "100"}, "./timed"), 1, "launch 2 of kernel step gave other bits", changed)
    says(attempt(world, env, PYTHON, world.file("forked.py", FORKED), "mesh", "2", "1"), 1, changed)
    run(world, env, world.binary, "cc", world.file("late.cu", LATE), "-o", "late")
    says(attempt(world, env | {"MYCEL_ON": "mesh,all", "MYCEL_AUDITS": "100"}, "./late"), 1, "launch 2 of kernel step gave other bits", changed)


@case
def audits_need_enough_allowed_members(world: World) -> None:
    """One can't be audited, and two can't decide. Members outside MYCEL_HOLDERS don't help."""
    audited, (first, *_), card = mesh_with_wrong_card(world, 2)
    env, loop = prepare(world) | CACHE | audited, (PYTHON, world.file("loop.py", LOOP), "mesh", "1", "2")
    limit = "only those of MYCEL_HOLDERS count"
    says(attempt(world, env | {"MYCEL_HOLDERS": "p2"}, *loop), 1, "MYCEL_AUDITS needs another member", limit)
    says(attempt(world, env | {"MYCEL_HOLDERS": "p2,card"}, *loop), 1,
         "launch 1 of kernel heat gave different bits on the members", "no third member", limit)
    expect(not outvoted_in_doctor(card), "one member has outvoted another")
    for percent in ("101", "-1", "five", "5 ", "."):
        says(attempt(world, env | {"MYCEL_AUDITS": percent}, *loop), 1, "invalid MYCEL_AUDITS: expected 0 to 100 percent")
    says(attempt(world, env | {"MYCEL_ON": "cpu", "MYCEL_AUDITS": "2.5"}, *loop[:2], "here", "1", "1"), 0, "MYCEL_AUDITS has no effect")


@case
def audits_skip_a_kernel_that_reads_the_clock(world: World) -> None:
    """They name it, and blame nobody."""
    first, _ = lenders(world, 3)
    env = world.env | CACHE | {"MYCEL_PROGRAM": world.binary}
    run(world, env, world.binary, "cc", world.file("timed.cu", TIMED), "-o", "timed")
    ran = attempt(world, env | {"MYCEL_HOME": first.home, "MYCEL_ON": "mesh", "MYCEL_AUDITS": "100"}, "./timed", "with-clock")
    says(ran, 0, "audits skip the launches of kernel stamp: its bits aren't fixed, since it reads the clock")
    equal(ran.stdout, f"{65535 * 1.5:.1f}\n", "its output")
    expect("different bits" not in ran.stderr and "wrongly" not in ran.stderr, ran.stderr)
