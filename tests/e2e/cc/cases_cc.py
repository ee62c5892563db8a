"""`mycel cc`: whole CUDA and HIP programs, on this machine and on a mesh."""
import json
import os
import shutil

from cc import cc_sources
from harness import Skipped, World, case, equal, expect
from support.kernels.cc import start
from support.tasks import lenders

COVERS = ("tools/cc", "hip/toolkit", "hip/toolkit/host.c", "hip/toolkit/host_launch.c", "hip/user/formats/printed.c",
          "hip/toolkit/host_units.c",
          "hip/user/passes/unit.c", "hip/user/vectoriser/lanes_bounds.c", "hip/user/ir/module.c", "hip/user/device", "examples/kernels/plate.cu")


@case
def a_whole_program_has_one_output(world: World) -> None:
    """A Makefile builds files of four kinds. The program uses most of the runtime, here and on three members."""
    os.mkdir(world.path("include"))
    for name, text in (("include/check.h", cc_sources.CHECK), ("Makefile", cc_sources.MAKEFILE), ("main.cu", cc_sources.MAIN),
                       ("other.cu", cc_sources.OTHER), ("host.cpp", cc_sources.HOST), ("plain.c", cc_sources.PLAIN)):
        world.file(name, text)
    start(world, "make", f"NVCC={world.binary} cc")
    with open(world.path("main.d"), encoding="utf-8") as file:
        equal(file.read().split(), ["main.o:", "main.cu", "include/check.h"], "the dependencies")
    first, _ = lenders(world, 4)
    for env in ({}, {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "3"}):
        ran = start(world, "./program", **env)
        equal(ran.stdout, cc_sources.PRINTED, f"the output with {env}")
        equal(ran.stderr.count("shows the order of its threads"), 1, f"notes in: {ran.stderr}")


@case
def a_program_fails_aloud(world: World) -> None:
    """Also if it checks no error. What isn't offered is named when the program is built."""
    start(world, world.binary, "cc", world.file("faulty.cu", cc_sources.FAULTY))
    equal(start(world, "./a.out", "1", "255").stderr, "", "messages of a launch within the bounds")
    for words, causes in ((("1", "256"), ("kernel spill", "block", "past the end of 'second'")), (("1", "-1"), ("got first, which isn't in memory of Malloc",)),
                          (("1025", "0"), ("spill wasn't launched", "1025x1x1"))):
        said = start(world, "./a.out", *words, status=1).stderr
        expect(all(cause in said for cause in causes), said)
    expect("MYCEL_ON" in start(world, "./a.out", "1", "0", status=1, MYCEL_ON="moon").stderr, "a place that doesn't exist")
    for source, cause in (("int main() { cudaGraphLaunch(0, 0); }", "cudaGraphLaunch"),
                          ("__device__ int far();\n__global__ void k(int *n) { *n = far(); }", "bad.cu:2: error: far isn't offered")):
        expect(cause in start(world, world.binary, "cc", "-c", world.file("bad.cu", source), status=1).stderr, source)
    expect(not os.path.exists(world.path("bad.o")), "an object of a file that doesn't compile")
    for words, cause in ((("-ptx", "faulty.cu"), "-ptx isn't offered"), (("-O2",), "needs a file"),
                         (("faulty.cu", "-o", "faulty.cu"), "also an input"), (("faulty.cu", "-I"), "needs a value")):
        expect(cause in start(world, world.binary, "cc", *words, status=2).stderr, str(words))


@case
def a_program_exits_while_it_waits(world: World) -> None:
    """From another thread or a signal's handler, with any status, after a reset, and although a destructor frees the kernel's array."""
    start(world, world.binary, "cc", world.file("leaving.cu", cc_sources.LEAVING))
    for wait, way, status in (("wait", "thread", 3), ("copy", "signal", 3), ("copy", "thread", 0), ("wait", "signal", 0)):
        equal(start(world, "./a.out", wait, way, str(status), status=status).stdout, f"freed {int(way == 'signal')}\n", f"the output of {wait}, {way}")


@case
def cuda_arch_follows_the_flags(world: World) -> None:
    """If the kernels can't be compiled so, at the build or at the first launch, a lower one must be named."""
    world.file("arch.so.cu", cc_sources.ARCH)
    for flags, arch in ((["-gencode", "arch=compute_86,code=[sm_89,compute_86]", "-arch", "sm_70"], 860),
                        (["-arch=sm_80", "-arch=sm_70", "-DASSEMBLY"], 700), (["-arch=all", "-DLIBRARY"], 600)):
        equal(start(world, world.binary, "cc", *flags, "arch.so.cu").stderr, "", f"the messages with {flags}")
        equal(start(world, "./a.out").stdout, f"{arch} on 6.0\n", f"the macro and the device with {flags}")
    refused = start(world, world.binary, "cc", "-arch=sm_80", "-DASSEMBLY", "arch.so.cu", status=1)
    said = " ".join(refused.stderr.split())
    expect("arch.so.cu:6: error: assembly isn't offered" in said and "add -arch=sm_60" in said, said)
    # Clang stops at once at a standard that doesn't exist, and -v has then printed its command.
    for flags, arch in ((["-arch=sm_52"], 600), (["--gpu-architecture=sm_90a"], 900), (["-arch=all"], 900), (["-code", "sm_75,sm_120"], 1200),
                        (['--generate-code=arch=compute_70,code="sm_80"'], 700), (["--offload-arch=sm_61"], 610)):
        expect(f"-D__CUDA_ARCH__={arch} " in start(world, world.binary, "cc", "-v", *flags, "-std=c++99", "arch.so.cu", status=1).stderr.split("-emit-llvm")[1], str(flags))


@case
def code_behind_a_vendors_macro_is_named(world: World) -> None:
    """Or taken: the macros are defined, and host and kernels agree on a wave's size. Code for waves of 64 fails."""
    kernel = "defined(__CUDA_ARCH__) || defined(__HIP_DEVICE_COMPILE__)"
    for name, flags, in_kernels, on_host in (
            ("a.hip", ["--offload-arch=gfx90a,gfx1100"],
             "__gfx1100__ && __GFX11__ && !__gfx90a__ && __HIP_ARCH_HAS_DOUBLES__",
             "__HIP__ && __AMDGCN__ && __AMDGCN_WAVEFRONT_SIZE__ == 32"),
            ("a.hip", ["-U__HIP__", "--offload-arch=gfx90a", "-U__gfx90a__"], "!__gfx90a__", "!__HIP__"),
            ("a.cu", ["-arch=sm_90a", "-rdc=true", "--expt-relaxed-constexpr"], "__CUDA_ARCH_FEAT_SM90_ALL",
             "__CUDA_ARCH_LIST__ == 900 && __CUDACC_RDC__ && __CUDACC_RELAXED_CONSTEXPR__ && !__HIP__ && !__AMDGCN__")):
        world.file(name, f"#if !({on_host})\n#error both\n#endif\n"
                         f"#if ({kernel}) && !({in_kernels})\n#error kernels\n#endif")
        start(world, world.binary, "cc", "-fsyntax-only", *flags, name)
    for name, macro, flags, status, named in (
            ("a.cu", "__CUDA_ARCH__ >= 800", ["-arch=native"], 0, "'native'"),
            ("a.hip", "__gfx90a__", ["--offload-arch=gfx908,gfx90a:xnack-"], 1, "-U__gfx90a__ leaves it out"),
            ("a.hip", "__AMDGCN__", [], 1, "add -U__AMDGCN__")):
        world.file(name, f'__global__ void k(int *n) {{\n#if {macro}\nasm volatile("");\n#endif\n}}')
        said = " ".join(start(world, world.binary, "cc", "-fsyntax-only", *flags, name, status=status).stderr.split())
        expect(named in said, f"{macro}: {said}")


@case
def a_program_may_spell_anything(world: World) -> None:
    """The host finds its kernels and variables by their names, and a string is no syntax. tests/unit/hip/user/spelling.c has more."""
    start(world, world.binary, "cc", world.file("spelled.cu", cc_sources.SPELLED))
    equal(start(world, "./a.out").stdout, "size 21, align 42 @x %y; <2 x float> clang version 3 a, \"b\"\n", "the output")


@case
def kernel_run_prints_as_programs_do(world: World) -> None:
    """In the order of blocks and threads, here and on a mesh. The output is no result."""
    source = ("__global__ void k(int *sum) { const int i = mycel_index(); atomicAdd(sum, i);\n"
              '#ifndef SILENT\nif (i % 100 == 7) printf("%s %03d %.2f\\n", "thread", i, i / 4.f);\n#endif\n}')
    words = ("kernel", "run", world.file("k.hip", source), "--over", "512", "--block", "64", "sum=sum:1")
    lines = "".join(f"thread {i:03} {i / 4:.2f}\n" for i in range(7, 512, 100))
    expect(start(world, world.binary, *words, "--here").stdout.startswith(f"{lines}sum = {511 * 256}\n"), "the output in front of the results")
    silent = json.loads(start(world, world.binary, *words, "--here", "--json", "-DSILENT").stdout)
    first, _ = lenders(world, 2)
    done = json.loads(start(world, world.binary, *words, "--on", "cpu", "--json", MYCEL_HOME=first.home).stdout.splitlines()[-1])
    equal((done["printed"], done["results"], done["hash"]), (lines, {"sum": [511 * 256]}, silent["hash"]), "the answer of the mesh")
    equal([name for name in os.listdir(world.folder) if name.endswith(".npy")], [], "saved arrays")


@case
def an_old_clang_is_named(world: World) -> None:
    """Before version 15, `mycel cc` says why it fails, and how to get a newer one."""
    if not shutil.which("clang"):
        raise Skipped("NO clang HERE: ./run-tests installs it")
    is_old = int(start(world, "clang", "-dumpversion").stdout.split(".")[0]) < 15
    said = start(world, world.binary, "cc", "-c", world.file("k.cu", "__global__ void k() {}"), status=int(is_old), MYCEL_CLANG="clang").stderr
    equal("needs Clang 15 or later" in said and "ziglang" in said, is_old, said)


@case
def only_threads_that_store_must_keep_the_bounds(world: World) -> None:
    """A diagonal of shared memory, as in a wavefront: the addresses of idle threads lie outside, at either end."""
    source = ("__global__ void k(int from, int to, int *sum) { __shared__ int s[8][8]; const int t = threadIdx.x, row = 11 - t;\n"
              "s[t / 8][t % 8] = 0; __syncthreads(); if (blockIdx.x && row >= from && row < to) s[row][3] = t;\n"
              "__syncthreads(); atomicAdd(sum, s[t / 8][t % 8]); }")
    words = (world.binary, "kernel", "run", world.file("k.hip", source), "--here", "--grid", "2", "--block", "64", "sum=sum:1", "--json")
    equal(json.loads(start(world, *words, "from=0", "to=8").stdout)["results"]["sum"], [sum(range(4, 12))], "the sum")
    for ends in (("from=-1", "to=8"), ("from=0", "to=9")):
        expect("outside" in start(world, *words, *ends, status=1).stdout, str(ends))
