"""The first kernel on a GPU: drivers in unusual places, their demands on the sandbox, and what `hw --test` says of it."""
import collections
import json
import os
import re
import shutil
import struct
import subprocess
import sys
from pathlib import Path
from typing import Any

from harness import GUARD, ROOT, Peer, World, c_compiler, case, equal, expect, until
from support.doctor import troubles
from support.kernels.fake_gpus import FAKE, TEST_GUARD, fake
from support.kernels.launches import check, failure, mix

COVERS = ("hip/gpu", "llm/hip/gpu", "hip/launcher", "node/task", "node/sandbox", "tools/kernel", "tools/hw_test.c", "tests/fake", "examples/colab.ipynb")
MAIN_CASES = ("the_launcher_gets_the_peers_libraries", "a_kernel_runs_on_ones_own_gpu")


def library(world: World, path: str) -> None:
    os.makedirs(os.path.dirname(world.path(path)), exist_ok=True)
    subprocess.run([*c_compiler(), "-shared", f"-Wl,-soname,{os.path.basename(path)}", "-o", world.path(path), world.file("empty.c", "int nothing;")],
                   check=True)


def driver(world: World, path: str) -> None:
    fake()
    os.makedirs(os.path.dirname(world.path(path)), exist_ok=True)
    shutil.copy(FAKE, world.path(path))


def lender(world: World, name: str, *flags: str, **env: str) -> Peer:
    """A mesh of one, which lends its one GPU."""
    peer = world.peer(name)
    peer.run("init", name, "--name", name, "--listen", "127.0.0.1:0")
    peer.up("--lend", "tasks", "--lend-gpu", *(flags or ("--cpus", "1")), env={"MYCEL_FAKE_DEVICES": "1", **env})
    until(lambda: "task.lends" in peer.log() and "device.found" in peer.log(), lambda: f"{name} has a sandbox and its GPU: {peer.log()[-600:]}")
    return peer


def copies(peer: Peer) -> set[tuple[int, int]]:
    return {(file.stat().st_ino, file.stat().st_size) for file in Path(peer.home, "tasks", "launcher").iterdir()}


@case
def the_launcher_gets_the_peers_libraries(world: World) -> None:
    """A driver that ROCM_PATH finds, its compiler, and a library of the program outside /usr. They are copied once, and nothing else is."""
    driver(world, "rocm/lib/libamdhip64.so")
    library(world, "rocm/lib/libamd_comgr.so.2")
    world.file("rocm/lib/libprivate.so", "not the driver's")
    linked = subprocess.run(["ldd", world.binary], capture_output=True, text=True, check=True).stdout
    os.mkdir(world.path("needed"))
    own = shutil.copy(re.findall(r"libjansson\S* => (\S+)", linked)[0], world.path("needed"))
    peer = lender(world, "red", ROCM_PATH=world.path("rocm"), LD_LIBRARY_PATH=f"{world.path('needed')}", LD_PRELOAD=world.path("rocm/lib/libamd_comgr.so.2"),
                  MYCEL_FAKE_NEEDS="libamd_comgr.so.2")
    equal(check(world, peer.json(*mix(world, "--on", "gpu"))), {("red", "amd:0")}, "devices")
    first = copies(peer)
    wanted = (world.binary, FAKE, own, world.path("rocm/lib/libamd_comgr.so.2"))
    equal(sorted(size for _, size in first), sorted(map(os.path.getsize, wanted)), "the copies' sizes")
    check(world, peer.json(*mix(world, "--on", "cpu", work=6)), work=6)
    equal(copies(peer), first, "the copies after a second task")


@case
def a_pascal_card_outside_the_loaders_cache(world: World) -> None:
    """As on Colab, only LD_LIBRARY_PATH finds the driver, which opens its compiler late. The card is in exclusive mode, and takes PTX up to 6.1."""
    driver(world, "nvidia/libcuda.so.1")
    library(world, "nvidia/libnvidia-ptxjitcompiler.so.1")
    env = {"LD_LIBRARY_PATH": world.path("nvidia"), "MYCEL_FAKE_NEEDS": "libnvidia-ptxjitcompiler.so.1", "MYCEL_FAKE_CAPABILITY": "61"}
    # The driver's copy in the sandbox is another file, so the lock is on one that both see, and that nothing else locks.
    peer = lender(world, "green", MYCEL_FAKE_EXCLUSIVE="/usr/bin/env", **env)
    peer.run("hw", "--measure")
    equal(check(world, peer.json(*mix(world, "--on", "gpu"))), {("green", "nvidia:0")}, "devices")
    peer.run("down")
    unlisted = {**env, "LD_LIBRARY_PATH": "", "MYCEL_CUDA_LIBRARY": world.path("nvidia/libcuda.so.1")}
    equal(peer.json("hw", env=unlisted)["devices"][1].get("image"), "sm_61", "the image, with a driver in a folder that the loader doesn't know")


@case
def a_gpus_slot_has_memory_for_its_driver(world: World) -> None:
    """On 256 processors a core's share of 1 GB is far less than the driver takes."""
    fake()
    peer = lender(world, "red", "--cpus", "256", "--memory", "1GB", MYCEL_HIP_LIBRARY=FAKE, MYCEL_FAKE_HOST_MEMORY=str(100 << 20),
                  HWLOC_XMLFILE=os.path.join(ROOT, "tests", "fixtures", "topology", "server-2x64-8gpu.xml"))
    equal(check(world, peer.json(*mix(world, "--on", "gpu"))), {("red", "amd:0")}, "devices")


@case
def a_lender_says_what_stands_in_the_way(world: World) -> None:
    """The driver's last words reach the sender. In WSL2 a GPU counts as driving a display, and doctor says so."""
    fake()
    library(world, "other/libodd.so")
    peer = lender(world, "red", MYCEL_HIP_LIBRARY=FAKE, LD_LIBRARY_PATH=world.path("other"), MYCEL_FAKE_NEEDS="libodd.so")
    task = world.start("--home", peer.home, *mix(world, "--on", "gpu", "--json"))
    expect("takes none of the kernel's images: FAKE_ERROR (no libodd.so)" in (told := task.stdout.readline()), told)
    os.makedirs(world.path("wsl/proc/sys/kernel"))
    world.file("wsl/proc/sys/kernel/osrelease", "6.6.87.2-microsoft-standard-WSL2\n")
    desk = lender(world, "desk", MYCEL_HIP_LIBRARY=FAKE, MYCEL_SYSTEM=world.path("wsl"))
    expect("gpu-display" in troubles(desk, {}), str(troubles(desk, {})))


@case
def hw_test_runs_a_kernel_in_the_sandbox(world: World) -> None:
    """A driver that fails only there fails the test, and doctor repeats why. A covered /proc and a second, unusable device don't."""
    fake()
    mix(world)
    library(world, "other/libodd.so")
    peer, env = world.peer("p1"), {"MYCEL_HIP_LIBRARY": FAKE, "MYCEL_FAKE_UNUSABLE": "1"}
    peer.run("init", "test", "--listen", "127.0.0.1:0")
    odd = {**env, "LD_LIBRARY_PATH": world.path("other"), "MYCEL_FAKE_NEEDS": "libodd.so"}
    kernel = peer.json("hw", "--test", status=6, env=odd, guard=TEST_GUARD)["devices"][1]["test"]["kernel"]
    equal(kernel, {"state": "failed", "why": "it takes none of the kernel's images: FAKE_ERROR (no libodd.so)", "no_sandbox": None}, "the kernel")
    equal(sorted(troubles(peer, env)), ["gpu-kernels", "gpu-unusable"], "doctor")
    covered = subprocess.run(["bwrap", "--dev-bind", "/", "/", "--tmpfs", "/proc/tty", world.binary, "--home", peer.home, "hw", "--test"],
                             env={**world.env, **env}, capture_output=True, text=True, timeout=TEST_GUARD, check=False)
    said = " ".join(covered.stdout.split())
    wanted = ("amd:0: passed", "ran rightly in the sandbox", "CUDA program gave the CPU's bits products", "amd:1: not usable")
    expect(not covered.returncode and all(words in said for words in wanted), said + covered.stderr)
    equal(troubles(peer, env), ["gpu-unusable"], "doctor after the second test")


@case
def a_driver_that_needs_a_newer_libstdcxx_gets_advice(world: World) -> None:
    """The advice names the library beside the driver."""
    os.mkdir(world.path("conda"))
    newer, hip = world.path("conda", "libstdc++.so.6"), world.path("conda", "libamdhip64.so")
    versions = world.file("versions", "GLIBCXX_3.4.999 { global: novelty; };")
    subprocess.run([*c_compiler(), "-shared", "-fPIC", "-Wl,-soname,libstdc++.so.6", f"-Wl,--version-script={versions}", "-o", newer,
                    world.file("newer.c", "void novelty(void) {}")], check=True)
    subprocess.run([*c_compiler(), "-shared", "-fPIC", "-o", hip, world.file("hip.c", "void novelty(void); void f(void) { novelty(); }"), newer], check=True)
    why = world.peer("none").json("hw", env={"MYCEL_HIP_LIBRARY": hip})["devices"][1]["why"]
    expect(why.endswith(f"LD_PRELOAD={newer}"), why)


@case
def a_kernel_runs_on_ones_own_gpu(world: World) -> None:
    """Without a peer, beside a GPU that is unusable, and beside the cores. A fault names its blocks, and no file is left."""
    fake()
    nobody, env = world.peer("none"), {"MYCEL_HIP_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "3", "MYCEL_FAKE_UNUSABLE": "1"}
    expect("no usable GPU" in failure(nobody, mix(world, "--here", "--on", "gpu"), 1)["message"], "without a GPU")
    os.mkdir(world.path("tmp"))
    world.env.update(env, TMPDIR=world.path("tmp"))
    for on, wanted in (((), ["cpu"]), (("--on", "gpu"), ["amd:0", "amd:2"]), (("--on", "all"), ["amd:0", "amd:2", "cpu"])):
        done = nobody.json(*mix(world, "--here", *on))
        equal([device["device"].split()[0] for device in done["devices"]], wanted, f"devices of {on}")
        done["devices"] = [device for device in done["devices"] if device["blocks"]]  # one that starts late may get none
        check(world, done)
    for words, status, said in ((("fault=1",), 1, "past the end of 'sums' (amd:"), (("fault=3", "--timeout", "1"), 5, "timed out")):
        told = failure(nobody, mix(world, "--here", "--on", "gpu", *words), status)["message"]
        expect(said in told and "failed in block" in told, told)
    equal(os.listdir(world.path("tmp")), [], "temporary files")


def traced(world: World, vendor: str, *words: str) -> tuple[dict[str, Any], dict[str, list[int]]]:
    """Runs a kernel on one emulated GPU. Returns its result, and the numbers of the driver's calls."""
    calls: dict[str, list[int]] = collections.defaultdict(list)
    trace = world.file("trace", "")
    done = world.peer("none").json(*words, "--here", "--on", "gpu", env={f"MYCEL_{vendor}_LIBRARY": FAKE, "MYCEL_FAKE_DEVICES": "1", "MYCEL_FAKE_TRACE": trace})
    with open(trace) as file:
        for _, call, number in map(str.split, file):
            calls[call].append(int(number))
    return done, calls


@case
def neighbouring_parts_are_one_launch(world: World) -> None:
    """With totals for each part, and with an array that is then fetched once and never scanned. A slow machine has shorter launches, so only a part of
    the gain is required."""
    fake()
    source = world.file("light.hip", """__global__ void k(int n, float *y, int64_t *count, float *sum) {
        const int i = blockIdx.x * blockDim.x + threadIdx.x;
        if (i < n) y[i] += 2 * i, atomicAdd(count, i), atomicAdd(sum, i / 4.0f); }""")
    n = 100_001
    world.file("y", struct.pack("<f", 1) * n)
    for vendor in ("CUDA", "HIP"):
        done, calls = traced(world, vendor, "kernel", "run", source, "--over", str(n), "--block", "32", f"n={n}", "y=inout:@y", "count=sum:1", "sum=fsum:1")
        with open(world.path(done["results"].pop("y")["file"]), "rb") as file:
            expect(file.read()[128:] == struct.pack(f"<{n}f", *range(1, 2 * n, 2)), "y differs")
        equal(done["results"], {"count": [n * (n - 1) // 2], "sum": [struct.unpack("<f", struct.pack("<f", n * (n - 1) / 8))[0]]}, "the totals")
        expect(not calls["scan"] and sum(calls["download"]) < 2 * 4 * n, f"scans {calls['scan']}, downloads {sum(calls['download'])}")
        expect(max(calls["launch"]) > 2 * n / 32 / 32, f"no launch had more than two of the 32 parts: {calls['launch']}")
    source = world.file("sum.hip", "__global__ void k(int *count) { atomicAdd(count, 1); }")
    done, calls = traced(world, "HIP", "kernel", "run", source, "--grid", "1024", "--block", "32", "count=sum:1")
    expect(done["results"]["count"] == [1024 * 32] and len(calls["launch"]) <= 64, f"{done['results']} by {len(calls['launch'])} launches")


PROGRAM = r"""
#include <mycel.h>
#include <stdio.h>
int main(void)
{
    long long sum;
    struct mycel_kernel *k;
    struct mycel_kernel_argument a = {"sum", "sum:1", &sum, sizeof sum};
    struct mycel_launch launch = {.size = sizeof launch, .on = MYCEL_ON_GPUS, .over = 512, .arguments = &a, .argument_count = 1};
    if (mycel_kernel_open(NULL, "__global__ void k(int64_t *sum) { atomicAdd(sum, mycel_index()); }", NULL, &k)) return 1;
    return (mycel_kernel_launch(k, &launch) ? puts(mycel_explain()) : printf("%lld", sum)) < 0;
}
"""


@case
def c_runs_a_kernel_without_a_peer(world: World) -> None:
    """On the GPU that it asks for: without one it fails."""
    fake()
    mix(world)
    prefix = os.path.dirname(os.path.dirname(os.path.realpath(world.binary)))
    subprocess.run([*c_compiler(), world.file("main.c", PROGRAM), f"-I{prefix}/include", f"{prefix}/lib/libmycel.a", "-lpthread", "-o", world.path("main")],
                   check=True)
    for gpu, wanted in (({"MYCEL_HIP_LIBRARY": FAKE}, str(511 * 512 // 2)), ({}, "no usable GPU")):
        said = subprocess.run([world.path("main")], env={**world.env, "MYCEL_PROGRAM": world.binary, **gpu}, capture_output=True, text=True, timeout=GUARD,
                              check=True).stdout
        expect(wanted in said, said)


@case
def the_colab_notebook_runs(world: World) -> None:
    """All its cells, in a new environment with an uploaded wheel. As on Colab, there is no bubblewrap, and only LD_LIBRARY_PATH finds the driver."""
    notebook = json.loads(Path(ROOT, "examples", "colab.ipynb").read_text())
    code = "\n".join("".join(cell["source"]) for cell in notebook["cells"] if cell["cell_type"] == "code")
    headers = re.findall(r'RUN_PACKAGES="(.*)"', Path(ROOT, "build", "setup.sh").read_text())[0].split()
    equal([name for name in headers if "lib" in name and name not in code], [], "packages that the notebook lacks")
    driver(world, "lib64-nvidia/libcuda.so.1")
    prefix, place = os.path.dirname(os.path.dirname(os.path.realpath(world.binary))), world.path("installed")
    subprocess.run([f"{ROOT}/.venv/bin/python", f"{ROOT}/python/wheel_builder.py", prefix, world.folder], check=True, capture_output=True)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", place], check=True)
    # pip, the compiler and NumPy are the clone's, so that nothing is downloaded.
    packages = [*map(str, Path(ROOT, ".venv", "lib").glob("python3*/site-packages")), os.path.join(ROOT, ".cache", "numpy")]
    env = {**world.env, "PATH": f"{place}/bin:{world.env['PATH']}", "PYTHONPATH": ":".join(packages), "PIP_NO_INDEX": "1", "PIP_NO_DEPS": "1",
           "LD_LIBRARY_PATH": world.path("lib64-nvidia"), "MYCEL_FAKE_DEVICES": "1"}
    without_sandbox = ["bwrap", "--dev-bind", "/", "/", "--bind", "/dev/null", str(shutil.which("bwrap"))]
    ran = subprocess.run([*without_sandbox, f"{place}/bin/python", world.file("cells.py", code)], cwd=world.folder, env=env, capture_output=True, text=True,
                         timeout=TEST_GUARD + GUARD, check=False)
    expect(not ran.returncode and ran.stdout.count("```") == 2, ran.stdout + ran.stderr)
    report = " ".join(ran.stdout.split("```")[1].split())
    for words in ("nvidia:0: passed", "kernel ran rightly without a sandbox", "ended with status 0", "gpu: pi = 3.14", "the hashes are equal"):
        expect(words in report, f"no {words!r} in {report}")
