"""The first kernel on a GPU: drivers in unusual places, their demands on the sandbox, and what `hw --test` says of it."""
import os
import re
import shutil
import subprocess
from pathlib import Path

from cases_devices import FAKE, fake
from cases_gpu_checks import TEST_GUARD, troubles
from cases_kernel_mesh import check, mix
from harness import ROOT, Peer, World, c_compiler, case, equal, expect, until

COVERS = ("hip/gpu", "hip/launcher", "node/task", "sandbox", "tools/kernel", "tools/hw_test.c", "tests/fake")
MAIN_CASES = ("the_launcher_gets_the_peers_libraries",)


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
    expect(not covered.returncode and all(words in said for words in ("amd:0: passed", "ran rightly in the sandbox", "amd:1: not usable")), said + covered.stderr)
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
