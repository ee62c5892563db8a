"""`mycel cc`: the extra names, pairs of headers, and builds beside a vendor's toolkit."""
import os
import pathlib
import sys

from cc import special_functions
from harness import ROOT, World, case, equal, expect
from support.kernels.cc import start, toolkit
from support.kernels.fake_gpus import fake
from support.tasks import lenders

COVERS = ("hip/toolkit/include", "hip/toolkit/fallback", "tools/cc/vendor.c", "tools/cc/dependencies.c", "tools/cc/source.c")
MAIN_CASES = ()
LONG_CASES = ("all_pairs_of_headers_compile", "special_functions_agree_at_many_points")
PROGRAMS = os.path.join(ROOT, "tests/e2e/cc/names")

SETS = r"""#include <cuda_runtime.h>
#include "a b.h"
__global__ void set(int *x) { *x = SEVEN; }
int seven() { int *x; cudaMallocManaged(&x, 4); set<<<1, 1>>>(x); cudaDeviceSynchronize(); return *x; }
"""


def check_special_functions(world: World, count: int, places: list[dict[str, str]]) -> None:
    source, rows = special_functions.draw(count)
    start(world, world.binary, "cc", world.file("special.cu", source))
    world.file("arguments", "".join(f"{row[0]} {' '.join(x.hex() for x in row[1:])}\n" for row in rows))
    printed = start(world, "./a.out").stdout
    equal(special_functions.mistakes(rows, printed), [], "the results beyond their bounds")
    for env in places:
        ran = start(world, "./a.out", **env)
        expect(ran.stdout == printed and not ran.stderr, f"other bits with {env}: {ran.stderr}")


@case
def special_functions_agree_with_mpmath(world: World) -> None:
    """For doubles and floats, within the manual's bounds. A GPU gives the same bits."""
    check_special_functions(world, 60, [fake() | {"MYCEL_ON": "gpu"}])


@case
def special_functions_agree_at_many_points(world: World) -> None:
    """The same at 1,000 points of each range, and on a mesh."""
    first, _ = lenders(world, 3)
    check_special_functions(world, 1000, [fake() | {"MYCEL_ON": "gpu"}, {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "2"}])


@case
def extra_names_compute_rightly(world: World) -> None:
    """Groups, intrinsics, halves and CUB agree with their definitions, and directed roundings with the processor's. Also on a GPU."""
    for name in ("kernels.cu", "roundings.cu"):
        start(world, world.binary, "cc", os.path.join(PROGRAMS, name))
        for env in ({}, fake() | {"MYCEL_ON": "gpu"}):
            ran = start(world, "./a.out", **env)
            equal((ran.stdout, ran.stderr), ("", ""), f"the failed checks of {name} with {env}")


@case
def own_definitions_win_over_extra_names(world: World) -> None:
    """Of every kind in a file that needs no extra name, and functions and macros also in one that does."""
    start(world, world.binary, "cc", os.path.join(PROGRAMS, "own.hip"))
    start(world, "./a.out")
    start(world, world.binary, "cc", "-DNEEDS_OURS", os.path.join(PROGRAMS, "own.hip"))
    start(world, "./a.out")


@case
def sampled_pairs_of_headers_compile(world: World) -> None:
    """In a seeded order and its reverse, so each header comes before and behind each other one."""
    start(world, sys.executable, os.path.join(ROOT, "tests", "gpu", "header_pairs.py"), toolkit(world)[0])


@case
def all_pairs_of_headers_compile(world: World) -> None:
    """Each pair by itself."""
    folder, _ = toolkit(world)
    for part in range(16):
        start(world, sys.executable, os.path.join(ROOT, "tests", "gpu", "header_pairs.py"), folder, "--full", "--part", str(part), "16")


def write_vendor(world: World) -> None:
    """As in a real toolkit, its headers include each other by quotes."""
    os.mkdir(world.path("vendor"))
    world.file("vendor/cuda_runtime_api.h", 'struct char1 { char x; };\nextern "C" int cudaDeviceSynchronize();\n')
    world.file("vendor/cuda_runtime.h", "#error the vendor's header was read\n")
    for name in ("cufft.h", "cuda_fp4.h"):
        world.file(f"vendor/{name}", '#include "cuda_runtime_api.h"\n')
    world.file("a b.h", "#define SEVEN 7\n")
    world.file("sets.cu", SETS)


@case
def our_headers_win_over_the_vendors(world: World) -> None:
    """With -MD, by -I or CPATH. A header that only the vendor has is named."""
    write_vendor(world)
    world.file("host.cpp", '#include <cuda_runtime.h>\n#include <cufft.h>\n#include "a b.h"\n')
    for flags, env in ((["-Ivendor"], {}), (["-isystem", "vendor"], {}), ([], {"CPATH": world.path("vendor")})):
        start(world, world.binary, "cc", "-MD", "-MP", "-c", "host.cpp", *flags, **env)
        rules = pathlib.Path(world.path("host.d")).read_text().replace("\\\n", "")
        equal(" ".join(rules.split()), r"host.o: host.cpp a\ b.h a\ b.h:", f"the rules with {flags} {env}")
    world.file("lacking.cpp", "#include <cuda_runtime.h>\n#include <cuda_fp4.h>\n")
    said = " ".join(start(world, world.binary, "cc", "-c", "-Ivendor", "lacking.cpp", status=1).stderr.split())
    expect("vendor/cuda_fp4.h comes from the vendor's toolkit" in said, said)


@case
def a_link_names_the_vendors_runtime(world: World) -> None:
    """If g++ has read the vendor's headers: with either linker driver, and also if the vendor's library lets the link succeed."""
    write_vendor(world)
    folder, env = toolkit(world)
    world.file("main.cpp", "#include <cuda_runtime_api.h>\nint seven();\nint main() { return seven() + cudaDeviceSynchronize(); }\n")
    start(world, "gcc", "-shared", "-o", "vendor/libcudart.so", world.file("theirs.c", "int cudaDeviceSynchronize(void) { return 35; }\n"))
    start(world, "nvcc", "-c", "sets.cu", **env)
    start(world, "g++", "-c", "-Ivendor", "main.cpp")
    ours = [f"-L{folder}/lib", "-lcudart"]
    for words, theirs in (([world.binary, "cc"], []), (["g++"], []), (["g++"], ["vendor/libcudart.so"])):
        said = start(world, *words, "main.o", "sets.o", *theirs, *ours, status=int(not theirs), **env).stderr
        expect("compiled with the vendor's headers" in said, f"{words}: {said}")
    equal(start(world, "g++", f"-I{folder}/include", "-Ivendor", "main.cpp", "sets.o", *ours).stderr, "", "the messages with the remedy")
    start(world, "./a.out", status=7)


HOST_FILES = {
    "handles": "#include <cuda_runtime.h>\n#include <hip/hip_runtime_api.h>\nstruct cudaArray;\n"
               "void blur(cudaArray *, cudaTextureObject_t, hipTextureObject_t);\n",
    "roots": "#include <cublas_v2.h>\ndouble length(float x) { return sqrt(fabs(x)) + sqrtf(2); }\n"
             "static_assert(sizeof sqrt(1.f) == 4 && sizeof sqrt(1) == 8 && sizeof fabs(1.L) == sizeof 1.L);\n",
    "later_math": "#include <cublas_v2.h>\n#include <cmath>\nusing namespace std;\n"
                  "double length(float x) { return sqrt(x) + sqrt(2) + pow(x, 2) + ::fabs(1.); }\n",
    "own_math": "#include <cublas_v2.h>\nint y1;\nstatic int round(double x) { return x; }\n"
                "int odd() { return round(1.) % 2; }\n",
    "own_behind": "#include <cuda_runtime.h>\ntypedef unsigned long long cudaTextureObject_t;\n"
                  "typedef struct cudaArray *cudaArray_t;\ncudaTextureObject_t seven = 7;\n",
    "own_before": "typedef unsigned long long cudaTextureObject_t;\n#include <cuda_runtime.h>\n"
                  "cudaTextureObject_t seven = 7;\nconst cudaTextureObject_t eight = 8;\n",
    "own_overloads": "#include <cublas_v2.h>\nconstexpr int sqrt(int) { return 7; }\n"
                     "template <class T> constexpr T fabs(T) { return 8; }\n"
                     "static_assert(sqrt(4.) == 7 && fabs(1.) == 8);\n",
    "c_linkage": '#include <cuda_runtime.h>\nextern "C" {\n#include <cuComplex.h>\n}\n',
    "own_globals": "#include <cublas_v2.h>\nint log, exp[2];\nenum { floor, round };\n"
                   "int sum() { return log + exp[floor] + round; }\n",
    "own_textures": "#include <cuda_runtime.h>\ntypedef struct cudaTextureDesc { int x; } cudaTextureDesc;\n"
                    "struct cudaResourceDesc;\nstruct cudaResourceDesc { cudaTextureDesc how; };\n"
                    "enum cudaTextureFilterMode { cudaFilterModePoint };\ntypedef void *cudaArray_t;\n"
                    "int cudaFreeArray(cudaArray_t) { return cudaResourceDesc{{cudaFilterModePoint}}.how.x; }\n",
    "own_all": "#define MYCEL_OWN_NAMES\n#include <cublas_v2.h>\nint sqrt, root = sqrt;\n"
               "namespace own { typedef int cudaTextureObject_t; }\nown::cudaTextureObject_t seven = 7;\n",
}


@case
def the_hosts_compiler_has_textures_and_math(world: World) -> None:
    """A file's own definitions win."""
    files = [world.file(f"{name}.cpp", text) for name, text in HOST_FILES.items()]
    compiler = ["g++", f"-I{toolkit(world)[0]}/include", "-fsyntax-only"]
    start(world, *compiler, *files)
    world.file("helper_cuda.h", "")
    world.file("sample.cpp", "#include <cuda_runtime.h>\ncudaResourceDesc from;\ncudaTextureDesc how;\n"
                             "int make(cudaTextureObject_t *t) { return cudaCreateTextureObject(t, &from, &how, 0); }")
    start(world, *compiler, "-I.", "sample.cpp", "own_behind.cpp", "own_globals.cpp")
    start(world, world.binary, "cc", "-fsyntax-only", "roots.cpp")


@case
def values_of_options_are_unescaped(world: World) -> None:
    """The first rows are what nvcc 13 gives. The others make sense as they stand, and keep that meaning."""
    _, env = toolkit(world)
    for folder in ("x", "x,y"):
        os.mkdir(world.path(folder))
        world.file(f"{folder}/a.h", f"#define A in {folder}\n")
    world.file("shown.c", "#if __has_include(<a.h>)\n#include <a.h>\n#endif\nA|B\n")
    for flag, wanted in ((r"-DA=1\,2", "1,2|B"), (r"-DA=1\,2,B=3", "1,2|3"), (r"-DA=\"x\,y\"", '"x,y"|B'),
                         (r"-Xcompiler=-DA=1\,2,-DB", "1,2|1"), (r"-Xcompiler=-DA=\\\"x\\\"", '"x"|B'),
                         ("-Xcompiler='-DA=1 2'", "1 2|B"), ("-Iz,x", "in x|B"), ('-I"x"', "in x|B"),
                         (r"-DA=a\\b", r"a\\b|B"),
                         ("-DA=1,2", "1,2|B"), (r'-DA="x\n\"\\"', r'"x\n\"\\"|B'), ("-Ix,y", "in x,y|B"),
                         ('-Xcompiler="-DA=1 -DB=2"', "1|2")):
        equal(start(world, "nvcc", "-E", "shown.c", flag, **env).stdout.strip().splitlines()[-1], wanted, flag)
