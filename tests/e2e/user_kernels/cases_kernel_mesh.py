"""Users' kernels as tasks: on the CPUs of several peers, on emulated GPUs, from Python and C, and kernels that go wrong."""
import itertools
import json
import math
import os
import platform
import re
import struct
import subprocess
from pathlib import Path

from harness import GUARD, ROOT, Peer, Skipped, World, await_lending, c_compiler, case, equal, expect, until
from support.apps import environment
from support.kernels.fake_gpus import FAKE, fake
from support.kernels.launches import OVER, TABLE, check, expected, failure, gpu_lender, has_launcher, mix
from support.tasks import lenders, objects

COVERS = ("hip/launcher", "node/task", "runs/task", "tools/kernel", "tests/fake", "client/kernel.c", "python/mycel/_hip/_kernels.py")
MAIN_CASES = ("a_kernel_has_one_result_on_cpus_and_gpus",)
LONG_CASES = ("published_results_with_one_and_five_peers", "examples_on_both_vendors", "a_gpu_that_hangs_is_given_up", "kernel_check_runs_on_this_machines_gpus")


@case
def a_kernel_has_one_result_on_cpus_and_gpus(world: World) -> None:
    """A CPU, NVIDIA's real PTX and AMD's emulation each give what Python computes, alone and as replicas."""
    first, (cpu,) = lenders(world, 2)
    ran = first.run(*mix(world, "--json"))
    reference = json.loads(ran.out.splitlines()[-1])
    equal(check(world, reference), {("p2", "cpu")}, "devices")
    gpu_lender(world, first, "red", "HIP", "--lend-gpu")
    green = gpu_lender(world, first, "green", "CUDA", "--lend-gpu")  # it gives the task: translating PTX for others would wait for every busy program
    until(lambda: green.states().get("red") == "alive", "the two know each other")
    done = json.loads(green.run(*mix(world, "--on", "gpu", "--replicas", "2", "--json")).out.splitlines()[-1])
    equal((check(world, done), done["hash"]), ({("green", "nvidia:0"), ("red", "amd:0")}, reference["hash"]), "both vendors ran every part")
    equal(cpu.log().count("task.launcher"), 1, "launchers of the CPU")
    until(lambda: [(t["state"], t["order"]) for t in first.json("task", "ls")["tasks"]] == [("done", f"kernel mix over {OVER}")] * 2, "both are done")
    until(lambda: not objects(cpu) and not [name for name in os.listdir(f"{cpu.home}/tasks") if len(name) == 16], "their files are removed")


@case
def a_faulty_kernel_names_its_part(world: World) -> None:
    """Writes past a buffer and far from all, and an endless loop, on a CPU and on a GPU. The peers go on."""
    first, (cpu,) = lenders(world, 2)
    gpu = gpu_lender(world, first, "red", "HIP", "--lend-gpu")
    pids = cpu.pid(), gpu.pid()
    for on, fault, name, words in (("cpu", 1, "FAILED", "past the end of 'sums'"), ("cpu", 2, "FAILED", "outside its buffers"),
                                   ("cpu", 3, "TIMED_OUT", "endless loop"), ("gpu", 1, "FAILED", "past the end of 'sums'"),
                                   ("gpu", 2, "FAILED", "failed on the GPU: FAKE_ERROR_ADDRESS")):
        told = failure(first, mix(world, "--on", on, f"fault={fault}", *(["--timeout", "1"] * (fault == 3))), 1 if name == "FAILED" else 5)
        expect(told["error"] == name and words in told["message"] and told["blocks"][0] <= 3000 // 64 <= told["blocks"][1], f"{on}, {fault}: {told}")
    equal({t["state"] for t in first.json("task", "ls")["tasks"]}, {"cancelled"}, "the tasks")
    check(world, first.json(*mix(world, "--on", "cpu")))
    equal((cpu.pid(), gpu.pid()), pids, "the peers")


@case
def a_launcher_serves_a_members_next_task(world: World) -> None:
    """With other numbers, but only with the same files. On a busy machine it may have been idle for too long, so that is tried again."""
    first, (lender,) = lenders(world, 2)

    def new_launchers(work: int) -> int:
        before = lender.log().count("task.launcher")
        check(world, first.json(*mix(world, work=work)), work=work)
        return lender.log().count("task.launcher") - before
    equal(new_launchers(work=5), 1, "launchers of the first task")
    expect(any(new_launchers(work=work) == 0 for work in range(6, 12)), "each task started a launcher")
    words = mix(world)
    world.file("table", bytes(4 * len(TABLE)))
    expect(first.json(*words)["results"]["sums"] != expected(OVER, 5)[0]["sums"], "a launcher kept the former input")


@case
def a_launchers_answers_are_checked(world: World) -> None:
    """Forged answers fail the part, and a task without a bundle or a valid launch leaves the sandbox working."""
    first, (lender,) = lenders(world, 2)
    plan = struct.pack("<IBQHHB", 1, 1, 1, 1, 1, 0).hex()  # one part, one thread, no arguments
    for words, why in ((("both", "00"), "got an invalid kernel"), (("cpu", plan), "can't prepare the kernel's files")):
        task = world.start("--home", first.home, "task", "run", "--each", "1-1", "--send", world.file("other", "x"), "--reduce", "sum", "--",
                           "mycel:kernel", "{}", *words)
        until(lambda why=why: any(w["why"].startswith(why) for t in first.json("task", "ls")["tasks"] for w in t["workers"]), f"the lender says: {why}")
        task.kill()
    gpu_lender(world, first, "red", "HIP", "--lend-gpu", MYCEL_FAKE_FORGE="/tmp/answers")
    source = world.file("forger.hip", "__global__ void forger(int64_t *sum, uint64_t kind, uint64_t size) {}")
    # 24 bytes that begin with a frame's head: a record's beginning, an early end, a late refusal, too large a frame, an unknown kind
    for kind, size in ((19, 2**62), (19 | 1 << 32, 8), (19 | 2 << 32, 8), (1 << 20, 0), (77 << 32, 0)):
        told = failure(first, ["kernel", "run", source, "--over", "1", "--on", "gpu", "sum=sum:1", f"kind={kind}", f"size={size}"], 1)
        expect("answer is invalid" in told["message"], f"{kind}: {told}")
    expect("problem.sandbox" not in lender.log(), lender.log())


def kill_at_work(peer: Peer, task: "subprocess.Popen[str]") -> None:
    """On a busy machine the others may have done all parts before."""
    pid = peer.pid()
    until(lambda: has_launcher(pid) or task.poll() is not None, "it computes")
    peer.kill()


@case
def five_peers_with_one_killed(world: World) -> None:
    """One is killed while it computes. Without MYCEL_FULL it starts again, which spares the others their 20 s of waiting."""
    first, rest = lenders(world, 5)
    first.run("lend", "tasks")
    over, work = 2**16, 2**17
    task = world.start("--home", first.home, *mix(world, "--json", over=over, work=work))
    kill_at_work(rest[0], task)
    if not os.environ.get("MYCEL_FULL"):
        rest[0].up()
    out, err = task.communicate(timeout=GUARD)
    equal(task.returncode, 0, f"exit status ({err})")
    check(world, json.loads(out.splitlines()[-1]), over, work)


@case
def gpus_and_cores_of_two_sockets_share_a_task(world: World) -> None:
    """Each GPU's launcher runs on the GPU's socket, and the other lent cores are on both."""
    server = world.founder()
    server.run("down")
    server.up("--cpus", "256", "--gpus", "2", "--lend", "tasks", "--lend-gpu", "--lend-share", "2",
              env={**fake(), "MYCEL_FAKE_BUSES": "81,01", "HWLOC_XMLFILE": os.path.join(ROOT, "tests", "fixtures", "topology", "server-2x64-8gpu.xml")})
    await_lending(server)
    check(world, server.json(*mix(world)))
    placed = re.findall(r"task.launcher .*device=(\S+) cpus=(\S+)", server.log())
    sockets = {(name, *{int(cpu) // 64 % 2 for cpu in re.findall(r"\d+", cpus)}) for name, cpus in placed}
    equal(sockets, {("nvidia:0", 1), ("nvidia:1", 0), ("cpu", 0), ("cpu", 1)}, f"sockets of {placed}")


@case
def a_gpu_is_lent_only_by_its_owner(world: World) -> None:
    """It needs --lend-gpu, and mustn't drive a display."""
    first, _ = lenders(world, 2)
    gpu_lender(world, first, "shy", "CUDA")
    os.makedirs(world.path("desk", "run", "systemd", "sessions"))
    world.file("desk/run/systemd/sessions/1", "ACTIVE=1\nTYPE=wayland\nCLASS=user\n")
    gpu_lender(world, first, "desk", "CUDA", "--lend-gpu", "--rest", "never", MYCEL_SYSTEM=world.path("desk"))
    world.start("--home", first.home, *mix(world, "--on", "gpu"))
    wanted = {"p2": "lends no GPU", "shy": "lends no GPU (--lend-gpu)", "desk": "lends no GPU: it drives a display"}
    until(lambda: any({w["peer"]: w["why"] for w in t["workers"]} == wanted for t in first.json("task", "ls")["tasks"]), "both say why")


@case
def kernel_check_runs_on_this_machines_gpus(world: World) -> None:
    """Both vendors' emulated GPUs give the plain build's hash."""
    words = mix(world)
    runs = world.peer("none").json("kernel", "check", *words[2:], env={**fake(), "MYCEL_HIP_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "1"})["runs"]
    equal([(run["device"], run["same"]) for run in runs[-2:]], [("nvidia:0", True), ("amd:0", True)], "the last runs")


@case
def a_gpu_that_hangs_is_given_up(world: World) -> None:
    """After 10 s its launcher ends, and the sender hears of the part."""
    first, _ = lenders(world, 2)
    gpu = gpu_lender(world, first, "green", "CUDA", "--lend-gpu")
    task = world.start("--home", gpu.home, *mix(world, "--on", "gpu", "fault=3", "--json"))
    expect(re.search(r"green gave up nvidia:0, which took longer than 10 s for one launch of part \d", told := task.stdout.readline()), told)
    until(lambda: not has_launcher(gpu.pid()), "the launcher has ended")
    task.terminate()
    task.wait(GUARD)
    equal([t["state"] for t in gpu.json("task", "ls")["tasks"]], ["cancelled"], "the task")
    equal(check(world, gpu.json(*mix(world, "--on", "gpu"))), {("green", "nvidia:0")}, "the next task's devices")


def example(name: str, over: str, *words: str) -> list[str]:
    return ["kernel", "run", os.path.join(ROOT, "examples", "kernels", f"{name}.hip"), "--over", over, *words, "--json"]


@case
def published_results_with_one_and_five_peers(world: World) -> None:
    """NAS EP and prime counts. The five have different instruction sets, and one of them is killed in each run."""
    ep = ("sums=fsum:2", "rings=sum:10")
    published = [(example("ep", "65536", *ep), "sums", [-3247.834652034740, -6958.407078382297]),
                 (example("ep", "1048576", *ep), "sums", [-4295.875165629892, -15807.32573678431]),
                 (example("primes", "1e9", "count=sum:1"), "count", [50847534]), (example("primes", "1e8", "from=1e12", "count=sum:1"), "count", [3618282])]
    first, _ = lenders(world, 1)
    first.run("lend", "tasks")
    hashes = []
    for words, name, wanted in published:
        done = json.loads(first.run(*words, guard=5 * GUARD).out.splitlines()[-1])
        expect(all(abs(x / y - 1) < 1e-8 for x, y in zip(done["results"][name], wanted, strict=True)), f"{words}: {done['results']}")
        hashes.append(done["hash"])
    sets = ("avx2", "portable", "avx2", "") if platform.machine() == "x86_64" else ("",) * 4
    rest = [world.member(f"p{k + 2}", first, "--lend", "tasks", env={"MYCEL_ISA": name} if name else None) for k, name in enumerate(sets)]
    for (words, _, _), alone in zip(published, hashes, strict=True):
        until(lambda: list(first.states().values()) == ["alive"] * 5, "all five are there")
        task = world.start("--home", first.home, *words)
        kill_at_work(rest[-1], task)
        out, err = task.communicate(timeout=5 * GUARD)
        equal((task.returncode, json.loads(out.splitlines()[-1]).get("hash")), (0, alone), f"{words} ({err})")
        rest[-1].up("--cpus", "1", "--lend", "tasks")


@case
def examples_on_both_vendors(world: World) -> None:
    """Over small ranges, NVIDIA's PTX and AMD's emulation agree part by part, and with this machine's cores."""
    first, _ = lenders(world, 2)
    gpu_lender(world, first, "red", "HIP", "--lend-gpu")
    green = gpu_lender(world, first, "green", "CUDA", "--lend-gpu")
    until(lambda: green.states().get("red") == "alive", "the two know each other")
    world.file("a.bin", struct.pack("<4096f", *(math.sin(k) for k in range(4096))))
    for words in (example("ep", "2048", "sums=fsum:2", "rings=sum:10"), example("primes", "1e5", "count=sum:1"),
                  example("primes", "1e4", "from=1e12", "count=sum:1"), example("collatz", "1e5", "least=300", "found=hits:9", "longest=max:1"),
                  example("mandelbrot", "3e4", "width=200", "picture=out:u8:3", "steps=sum:1"),
                  example("product", "4096", "--block", "32x32", "n=64", "a=@a.bin", "b=@a.bin", "checksum=sum:1")):
        here, mesh = (json.loads(green.run(*words, *how).out.splitlines()[-1]) for how in (["--here"], ["--on", "gpu", "--replicas", "2"]))
        equal((mesh["hash"], {d["device"] for d in mesh["devices"]}), (here["hash"], {"nvidia:0", "amd:0"}), str(words))


PYTHON = """
import json, mycel, numpy as np
k = mycel.connect().kernel(open("mix.hip").read())
given = dict(over=10_000, block=64, table=np.fromfile("table", "u4"), work=5, sums=mycel.Sum(4), least=mycel.Min(), most=mycel.Max(),
             real=mycel.FSum(), found=mycel.Hits(5), picture=mycel.Out("u2", 2))
r = k.launch(**given)
assert r.picture.shape == (10_000, 2) and r.picture.tobytes() == open("picture", "rb").read() and r.devices[0]["peer"] == "p2"
for kind, words, more in ((mycel.KernelError, "past the end", {"fault": 1}), (mycel.UsageError, "table", {"table": np.zeros(7)})):
    try:
        k.launch(**given | more)
        raise SystemExit("no error")
    except kind as error:
        assert words in str(error), error
print(json.dumps({n: r[n].tolist() for n in ("sums", "least", "most", "real")} | {"found": {"count": r.found.count, "values": r.found.values.tolist()}}))
"""
PROGRAM = r"""
#include <inttypes.h>
#include <mycel.h>
#include <stdio.h>
static char source[4096], table[28], picture[40000];
int main(void)
{
    int64_t sums[4], least;
    uint64_t most, found[5];
    double real;
    struct mycel *m;
    struct mycel_kernel *k;
    struct mycel_kernel_argument a[] = {{"found", "hits:5", found, sizeof found}, {"sums", "sum:4", sums, sizeof sums}, {"table", NULL, table, sizeof table},
        {"work", "5"}, {"least", "min:1", &least, 8}, {"most", "max:1", &most, 8}, {"real", "fsum:1", &real, 8}, {"picture", "out:u16:2", picture, 40000}};
    struct mycel_launch launch = {.size = sizeof launch, .over = 10000, .block_x = 64, .arguments = a, .argument_count = 8};
    if (!fread(source, 1, sizeof source, fopen("mix.hip", "r")) || !fread(table, 1, 28, fopen("table", "r"))) return 1;
    if (mycel_open(&m, NULL) || mycel_kernel_open(m, source, NULL, &k) || mycel_kernel_launch(k, &launch)) return puts(mycel_explain()), 1;
    printf("{\"sums\": [%" PRId64 ", %" PRId64 ", %" PRId64 ", %" PRId64 "], \"least\": [%" PRId64 "], \"most\": [%" PRIu64 "], \"real\": [%.17g], ",
           sums[0], sums[1], sums[2], sums[3], least, most, real);
    printf("\"found\": {\"count\": %d, \"values\": [%d, %d, %d, %d, %d]}}\n", (int)a[0].hits, (int)found[0], (int)found[1], (int)found[2], (int)found[3], (int)found[4]);
    fwrite(picture, 1, sizeof picture, fopen("from-c", "w"));
    a[1].bytes = 31;
    if (mycel_kernel_launch(k, &launch) != MYCEL_USAGE) return 2;
    mycel_kernel_close(k);
    if (mycel_kernel_open(m, "__global__ void k() { nonsense; }", NULL, &k) || mycel_kernel_launch(k, &launch) != MYCEL_USAGE) return 3;
    return fputs(mycel_explain(), stderr) < 0;
}
"""


@case
def kernels_from_python_and_c(world: World) -> None:
    """Both get every kind of result, and errors that say what is wrong."""
    numpy = os.path.join(ROOT, ".cache", "numpy")
    if not os.path.isdir(numpy):
        raise Skipped("NO numpy PACKAGE HERE: ./run-tests --only e2e fetches it from PyPI")
    first, _ = lenders(world, 2)
    mix(world)
    totals, picture = expected(OVER, 5)
    world.file("picture", picture)
    env = environment(world, first)
    env["PYTHONPATH"] += f":{numpy}"
    prefix = os.path.dirname(os.path.dirname(os.path.realpath(world.binary)))
    subprocess.run([*c_compiler(), world.file("main.c", PROGRAM), f"-I{prefix}/include", f"{prefix}/lib/libmycel.a", "-lpthread", "-o", world.path("main")], check=True)
    for words in ([os.path.join(ROOT, ".venv", "bin", "python"), "-c", PYTHON], [world.path("main")]):
        ran = subprocess.run(words, capture_output=True, text=True, timeout=GUARD, check=False, cwd=world.folder, env=env)
        equal(ran.returncode, 0, f"exit status of {words[0]} ({ran.stdout} {ran.stderr[-800:]})")
        equal(json.loads(ran.stdout), totals, f"the totals of {words[0]}")
    with open(world.path("from-c"), "rb") as file:
        expect(file.read() == picture and "nonsense" in ran.stderr, ran.stderr)


@case
def a_lent_gpu_has_a_slice_ahead(world: World) -> None:
    """Whenever its launcher waits, another slice is queued, also between batches."""
    first = world.founder()
    gpu = gpu_lender(world, first, "red", "HIP", "--lend-gpu", MYCEL_FAKE_LATE="1", MYCEL_FAKE_BLOCK_US="2000",
                     MYCEL_FAKE_TRACE="/tmp/trace", MYCEL_FAKE_FIRST_BLOCKS="1")
    source = world.file("sum.hip", "__global__ void k(int64_t *sum) { atomicAdd(sum, mycel_index()); }")
    done = first.json("kernel", "run", source, "--grid", "4096", "--block", "32", "sum=sum:1", "--on", "gpu")
    equal(done["results"]["sum"], [sum(range(4096 * 32))], "the sum")
    (trace,) = Path(gpu.home).rglob("trace")
    calls = [(call, int(number)) for _, call, number in map(str.split, trace.read_text().splitlines())]
    in_flight = list(itertools.accumulate((call == "launch") - (call == "await") for call, _ in calls))
    launches, firsts = ([number for call, number in calls if call == name] for name in ("launch", "first"))
    queued = [count for (call, _), count in zip(calls, in_flight, strict=True) if call == "launch"]
    # It pauses only for a jump: where the grid ends, or where the parts behind a batch are done already.
    pauses = [at for k, at in enumerate(firsts) if k and queued[k] == 1 and at == firsts[k - 1] + launches[k - 1]]
    equal((max(queued), pauses), (2, []), "the most slices in flight, and the blocks in front of which it has paused")
    expect(sum(launches) == 4096 and max(launches) <= 100, f"each block runs once, in slices of 200 ms: {launches}")
