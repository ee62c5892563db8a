"""The choice of a program's devices, on emulated GPUs: who opens them, the default, the note on a terminal, and the programs of `hw --test`."""
import contextlib
import fcntl
import os
import pty
import re
import select
import subprocess

from harness import GUARD, ROOT, World, case, equal, expect
from support.interpreter import PYTHON
from support.kernels.arrays import prepare
from support.kernels.cc import start
from support.kernels.fake_gpus import TEST_GUARD, emulated

COVERS = ("hip/arrays/gpus/choice.c", "client/gpu_note.c", "hip/launcher/gpu_list.c", "tools/kernel/gpu_note.c", "tools/kernel/queued.c", "tools/hw_programs.c",
          "tools/hw_loop.c", "tools/hw_program.inc", "tools/hw_test.c")
COMPILING = re.compile(rb"mycel: compiling .*\n")
CACHE = {"XDG_CACHE_HOME": os.path.join(ROOT, "zig-out", "tests", "kernel-cache")}
NOTE = "although there is a GPU (amd:0). MYCEL_ON=gpu"

# It ends at a line of its input, or at the input's end. Its status is 1 if it has a child.
PROGRAM = r"""
#include <stdio.h>
#include <sys/wait.h>
__global__ void set(int *x) { *x = 21; }
__global__ void twice(int *x) { *x *= 2; }
int main()
{
    int *x, value = 0;
    cudaMalloc(&x, 4);
    set<<<1, 1>>>(x);
    cudaDeviceSynchronize();
    twice<<<1, 1>>>(x);
    cudaMemcpy(&value, x, 4, cudaMemcpyDeviceToHost);
    printf("%d\n", value);
    getchar();
    return wait(NULL) > 0;
}
"""
SCRIPT = """
import sys, mycel, numpy
x = mycel.array(numpy.array([21], "i4"))
mycel.kernel("__global__ void twice(int *x) { if (!mycel_index()) *x *= 2; }").launch(over=1, x=x)
print(numpy.asarray(x)[0])
sys.stdin.readline()
"""


def run(world: World, env: dict[str, str], *words: str, status: int = 0) -> tuple[bool, str]:
    """Returns whether a GPU got a launch, and the error output."""
    trace = world.file("trace", "")
    ran = subprocess.run(words or ["./a.out"], input="", capture_output=True, text=True, timeout=10 * GUARD, check=False, cwd=world.folder,
                         env=world.env | CACHE | env | {"MYCEL_FAKE_TRACE": trace})
    equal((ran.returncode, status or ran.stdout), (status, status or "42\n"), f"the end with {env} ({ran.stderr})")
    with open(trace) as file:
        return "launch" in file.read(), ran.stderr


def on_terminal(world: World, env: dict[str, str], *words: str, awaits: bool = False) -> str:
    """Returns the error output, without the notes of a slow machine. `awaits`: the program doesn't end before there is a line."""
    ours, theirs = pty.openpty()
    said = b""
    with subprocess.Popen(words or ["./a.out"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=theirs, cwd=world.folder,
                          env=world.env | CACHE | env) as program:
        os.close(theirs)
        while awaits and b"\n" not in COMPILING.sub(b"", said) and select.select([ours], [], [], GUARD)[0]:
            said += os.read(ours, 4096)
        equal((program.communicate(b"", timeout=10 * GUARD)[0], program.returncode), (b"42\n", 0), f"the end with {env}")
    with contextlib.suppress(OSError):  # no process has the terminal any more
        while more := os.read(ours, 4096):
            said += more
    os.close(ours)
    return COMPILING.sub(b"", said).decode()


def set_default(world: World, word: str) -> None:
    os.makedirs(world.path(".config", "mycel"), exist_ok=True)
    world.file(".config/mycel/on", word + "\n")


@case
def a_program_finds_its_gpu(world: World) -> None:
    """Its compiling children need no driver. On the cores it tells a terminal of the GPU, unless they were chosen. A file makes GPUs the default."""
    start(world, world.binary, "cc", world.file("a.cu", PROGRAM))
    gpu = emulated(1, "HIP")
    child = world.file("child", f'#!/bin/sh\necho "$2 $MYCEL_ON" >>{world.path("calls")}\nunset MYCEL_HIP_LIBRARY\nexec {world.binary} "$@"\n')
    os.chmod(child, 0o755)
    equal(run(world, gpu | {"MYCEL_ON": "gpu", "MYCEL_PROGRAM": child, "MYCEL_FAKE_PROCESSOR": "gfx1036"}), (True, ""), "a child without a driver")
    equal(on_terminal(world, {"MYCEL_PROGRAM": child}), "", "a terminal without a GPU")
    with open(world.path("calls")) as file:
        equal(file.read().splitlines(), ["compile gpu,gfx10-3-generic"] * 2 + ["compile cpu"] * 2, "the children")
    said = on_terminal(world, gpu, awaits=True)
    expect(NOTE in said and said.count("\n") == 1, said)
    equal(run(world, gpu), (False, ""), "without a terminal")
    for more in ({"MYCEL_ON": "cpu"}, {"MYCEL_FAKE_PROCESSOR": "gfx906"}):
        equal(on_terminal(world, gpu | more), "", f"a terminal with {more}")
    set_default(world, "cpu")
    equal(on_terminal(world, gpu), "", "a terminal with the cores as the default")
    set_default(world, "gpu")
    equal(run(world, gpu), (True, ""), "with GPUs as the default")
    equal(run(world, gpu | {"MYCEL_ON": "cpu"}), (False, ""), "MYCEL_ON overrides it")
    for env, cause in (({}, "no usable one"), (gpu | {"MYCEL_FAKE_PROCESSOR": "gfx906"}, "gfx906"), (gpu | {"MYCEL_FAKE_FAIL": "stream_open:0"}, "BROKEN")):
        launched, said = run(world, env)
        expect(not launched and said.count("\n") == 1 and all(words in said for words in ("on the cores", ".config/mycel/on", cause)), said)
    launched, said = run(world, gpu | {"MYCEL_FAKE_UNUSABLE": "0"})
    expect(not launched and "on the cores" in said and "takes none of the kernel's images" in said, said)
    expect("no usable one" in (said := run(world, {"MYCEL_ON": "gpu"}, status=1)[1]), said)
    set_default(world, "fast")
    expect("has none of cpu, gpu and all" in (said := run(world, gpu)[1]), said)


@case
def one_process_opens_an_exclusive_gpu(world: World) -> None:
    """A program and Python's arrays, which also get the note and the default. `kernel run` skips a GPU that refuses."""
    exclusive = emulated(1, "CUDA") | {"MYCEL_ON": "gpu", "MYCEL_FAKE_EXCLUSIVE": world.file("lock", ""), "MYCEL_PROGRAM": world.binary}
    start(world, world.binary, "cc", world.file("a.cu", PROGRAM))
    equal(run(world, exclusive), (True, ""), "a program")
    source = world.file("k.hip", "__global__ void k(int *count) { atomicAdd(count, 1); }")
    with open(world.path("lock")) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        start(world, world.binary, "kernel", "compile", source, "--here", "--over=1", **exclusive)
    with open(world.path("prepared"), "rb") as file:
        expect(b".target sm_" in file.read(), "the bundle that 1.3 asks for has no PTX")
    python, script = prepare(world) | emulated(1, "HIP"), world.file("twice.py", SCRIPT)
    expect(NOTE in (said := on_terminal(world, python, PYTHON, script, awaits=True)), said)
    set_default(world, "gpu")
    equal(run(world, python, PYTHON, script), (True, ""), "Python with GPUs as the default")
    ran = start(world, world.binary, "kernel", "run", source, "--grid=1", "--block=32", "count=sum:1", "--here", "--on=gpu",
                **emulated(2, "HIP"), MYCEL_FAKE_UNUSABLE="0")
    expect("count = 32" in ran.stdout and "amd:1" in ran.stdout and "left out: amd:0" in ran.stderr, ran.stdout + ran.stderr)


@case
def hw_test_runs_a_program_and_a_loop(world: World) -> None:
    """Wrong bits fail it. A program that can't be linked is left out, and the printed setting works."""
    nobody, gpu = world.peer("none"), emulated(1, "HIP") | CACHE
    report = nobody.json("hw", "--test", status=6, env=gpu | {"MYCEL_FAKE_FLIP": "users"}, guard=TEST_GUARD)
    test = report["devices"][1]["test"]
    equal([test[trial]["state"] for trial in ("kernel", "arrays", "program")], ["passed", "failed", "failed"], f"the trials of {test}")
    expect("the array" in test["arrays"]["differing"] and "queued launches with halves" in test["program"]["differing"], str(test))
    text = nobody.run("hw", "--test", env=gpu | {"MYCEL_LIBRARY": world.file("libmycel.a", "no library")}, guard=TEST_GUARD).out
    said = " ".join(text.split())
    expect("arrays gave the CPU's bits programs a whole CUDA program was left out: 'mycel cc' can't" in said and world.folder not in text, text)
    start(world, "sh", "-ec", text.split("programs and arrays:\n")[1].split("MYCEL_ON=cpu")[0])
    start(world, world.binary, "cc", world.file("a.cu", PROGRAM))
    equal(run(world, gpu), (True, ""), "a program after the setting")
