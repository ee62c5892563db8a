"""`mycel cc` beside the compilers of other systems."""
import json
import pathlib
import shutil

from harness import World, case, equal
from support.fresh_system import need_sandbox
from support.kernels.cc import start

COVERS = ("tools/cc/clang.c", "tools/cc/link.c", "hip/user/compiler/toolchain.c")
MAIN_CASES = ()
GATE_CASES = ("a_newer_gcc_hides_no_library",)
GREETING = """
#include <string>
std::string greet(const std::string &name) { return "hello " + name; }
"""
PROGRAM = """
#include <cstdio>
#include <string>
std::string greet(const std::string &name);
int main() { std::puts(greet("lab").c_str()); }
"""
# The kernel uses a header of the system's C++ library.
KERNEL = """
#include <ratio>
__global__ void fill(int *total) { atomicAdd(total, int(std::ratio<42, 6>::num)); }
"""


@case
def a_newer_gcc_hides_no_library(world: World) -> None:
    """As on Ubuntu 22.04 after dkms: the newest gcc has no C++ library. Our objects still link with those of g++."""
    need_sandbox()
    own = pathlib.Path(start(world, "g++", "-print-libgcc-file-name").stdout).parent
    shutil.copytree(own, world.path("newer"), symlinks=True, ignore=shutil.ignore_patterns("*++*", "cc1*", "lto*"))
    system = ("bwrap", "--dev-bind", "/", "/", "--tmpfs", str(own.parent), "--ro-bind", str(own), str(own),
              "--ro-bind", world.path("newer"), f"{own.parent}/{int(own.name) + 1}")
    start(world, "g++", "-c", world.file("greeting.cpp", GREETING))
    start(world, *system, world.binary, "cc", world.file("main.cu", PROGRAM), "greeting.o", "-o", "main")
    equal(start(world, "./main").stdout, "hello lab\n", "the program's output")
    launch = (world.file("fill.hip", KERNEL), "--here", "--over", "1", "--block", "1", "total=sum:1", "--json")
    said = start(world, *system, world.binary, "kernel", "run", *launch, XDG_CACHE_HOME=world.path("cache")).stdout
    equal(json.loads(said)["results"]["total"], [42 // 6], "the kernel's result")
