"""`mycel cc --toolkit`: projects that build as they are, with nvcc's dialect and flags, OpenMP and -rdc."""
import os
import shutil
import signal

from cc import cc_toolkit_sources as sources
from harness import World, case, equal, expect
from support.kernels.cc import start, toolkit
from support.kernels.fake_gpus import fake
from support.tasks import lenders

COVERS = ("tools/cc", "hip/toolkit")
MAIN_CASES = ()
GATE_CASES = ("cmake_builds_a_cuda_project",)


def build_by_cmake(world: World, files: dict[str, str], *flags: str) -> None:
    _, env = toolkit(world)
    for name, text in files.items():
        world.file(name, text)
    start(world, "cmake", "-B", "build", *flags, **env)
    start(world, "cmake", "--build", "build", **env)


@case
def cmake_builds_a_cuda_project(world: World) -> None:
    """Objects of gcc, g++ and nvcc share one runtime and one team of threads, and device code lies in two files."""
    build_by_cmake(world, sources.PROJECT, "-DCMAKE_CUDA_ARCHITECTURES=native")
    first, _ = lenders(world, 2)
    for env in ({}, fake() | {"MYCEL_ON": "gpu"}, {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home}):
        equal(start(world, "build/program", "build/libplugin.so", **env).stdout, sources.PROJECT_PRINTS, f"the output with {env}")


@case
def cmake_builds_a_hip_project(world: World) -> None:
    """With the language HIP, its packages, and a file of C."""
    build_by_cmake(world, sources.HIP_PROJECT)
    equal(start(world, "build/program").stdout, "7\n", "the output")


@case
def the_toolkit_follows_an_update(world: World) -> None:
    """Of a wheel, which has only the shared library. A built program runs on, and the folder repairs itself."""
    os.makedirs(world.path("it's here/bin"))
    os.makedirs(world.path("it's here/lib/python3.11/site-packages/mycel"))
    program = shutil.copy(world.binary, world.path("it's here/bin/mycel"))
    library = shutil.copy(os.path.join(os.path.dirname(world.binary), "..", "lib", "libmycel.so.1"), world.path("it's here/lib/python3.11/site-packages/mycel"))
    folder, env = toolkit(world, program)
    said = start(world, "nvcc", "--version", **env).stdout
    expect(said.startswith("mycel") and "release 12.0, V12.0.0" in said, said)
    world.file("a.c", "#include <cuComplex.h>\n#include <cuda_fp16.h>\n#include <cuda_runtime.h>\n"
                      "int main(void) { void *p; return cudaMalloc(&p, sizeof(float4)) + (int)cuCabs(make_cuDoubleComplex(3, 4)); }")
    start(world, "g++", "-fsyntax-only", "-Wall", "-Werror", "a.c", f"-I{folder}/include")
    start(world, "gcc", "a.c", f"-I{folder}/include", f"-L{folder}/lib64", "-lcudart_static", "-lcuda", "-lnvidia-ml", "-lm")
    unchanged = os.stat(f"{folder}/include/cuda.h").st_ino
    os.remove(f"{folder}/include/cuda_runtime.h")
    with open(library, "ab") as file:
        file.write(b"newer")
    start(world, "nvcc", "--version", **env)
    equal(os.path.getsize(f"{folder}/lib/libmycel-runtime.so"), os.path.getsize(library), "the size of the folder's runtime")
    expect(os.path.exists(f"{folder}/include/cuda_runtime.h") and os.stat(f"{folder}/include/cuda.h").st_ino == unchanged, "only what differs is written")
    equal(toolkit(world, program)[0], folder, "the folder after the update")
    start(world, "./a.out", status=5)
    for source, cause in (("#include <cufft.h>\ncufftHandle plan;", "cufftHandle: cuFFT isn't offered"), ("#include <cudnn.h>", "cuDNN isn't offered"),
                          ('extern "C" int cuInit(int);\nint main() { return cuInit(0); }', "cuInit: the driver's API isn't offered")):
        expect(cause in start(world, "nvcc", world.file("b.cpp", source), "-lcuda", "-lcufft", status=1, **env).stderr, source)


@case
def nvccs_dialect_and_flags_build(world: World) -> None:
    """Launches with spaces and braces, rows of any length, files of options, -M, -E, -lib and --run."""
    world.file("launch.h", sources.LAUNCH_HEADER)
    world.file("a.cu", sources.DIALECT)
    world.file("options", "-DGREETING='\"good day\"' -arch=80 @more")
    world.file("more", "--keep -t 2 -ccbin g++")
    cc = (world.binary, "cc", "--options-file", "options")
    equal(start(world, *cc, "a.cu", "--run", "--run-args", "word", NVCC_APPEND_FLAGS="-DMORE=40").stdout,
          f"{2 * 3 * 4 * 5 + 4} 4 4 line 17 k << <1, 1>> >( good day word 41\n", "the output")
    equal(start(world, *cc, "-M", "a.cu").stdout.split(), ["a.o:", "a.cu", "launch.h"], "the dependencies")
    expect('"good day"' in start(world, *cc, "-E", world.file("b.cpp", "GREETING")).stdout, "the preprocessed text")
    expect("'pascal' names no GPU" in start(world, *cc, "-arch=pascal", "-lib", world.file("c.c", "int main() { return 9; }"), "-o", "libc9.a").stderr, "a warning")
    start(world, *cc, "libc9.a", "--run", status=9)
    expect("name itself" in start(world, world.binary, "cc", "@" + world.file("loop", "@loop"), status=2).stderr, "options without an end")


@case
def a_device_link_names_what_is_missing(world: World) -> None:
    """And finds it in a library of -l. An assert in the other file names its line."""
    world.file("a.hip", "__device__ int far(int);\n__global__ void k(int *n, int i) { assert(n); *n = far(i); }\n"
                        "int main(int i, char **) { int *n; hipMalloc(&n, 4); k<<<1, 1>>>(n, i); hipMemcpy(&i, n, 4, hipMemcpyDefault); return i; }")
    world.file("b.hip", "__device__ int far(int i)\n{ assert(i == 1); return 7; }")
    cc = (world.binary, "cc", "-O2", "-fgpu-rdc")
    start(world, *cc, "-c", "a.hip")
    start(world, *cc, "-lib", "b.hip", "-o", "libfar.a")
    said = start(world, *cc, "a.o", status=1).stderr
    expect("far" in said and "device link failed" in said, said)
    start(world, *cc, "a.o", "-L.", "-lfar", "--run", status=7)
    said = start(world, "./a.out", "word", status=2).stderr
    expect("b.hip:2" in said, said)


@case
def openmp_prints_what_gcc_prints(world: World) -> None:
    """Every schedule, reductions, locks, nested teams and tasks, in C and in CUDA."""
    world.file("a.c", sources.OPENMP)
    start(world, "gcc", "-fopenmp", "a.c", "-o", "reference")
    expected = start(world, "./reference").stdout
    for language in ("c", "cu"):
        equal(start(world, world.binary, "cc", "-Xcompiler", "-fopenmp", "-x", language, "a.c", "--run").stdout, expected, f"the output as {language}")
    world.file("chain.cu", '#include <stdio.h>\nint main() { int a[9] = {1};\n#pragma omp parallel for ordered(1)\nfor (int i = 1; i < 9; i++) {\n'
               '#pragma omp ordered depend(sink: i - 1)\na[i] = 2 * a[i - 1];\n#pragma omp ordered depend(source)\n}\nprintf("%d\\n", a[8]); }\n')
    ran = start(world, world.binary, "cc", "-fopenmp", "chain.cu", "--run")
    expect(ran.stdout == "256\n" and "runs on one thread" in ran.stderr, f"a construct that release 1.3 ran: {ran.stdout} {ran.stderr}")


@case
def openmp_builds_what_clang_alone_refuses(world: World) -> None:
    """With threads where that can be, and else with a warning. Results are those of g++, and a real mistake gets Clang's errors once."""
    for name, text in sources.OPENMP_OF_GCC.items():
        world.file(name, text)
    for files, is_serial in ((["target.cu"], False), (["wide.cu"], False), (["lambda.cu", "team.cpp"], False), (["binding.cu", "team.cpp"], True),
                             (["binding.cu", "thread.cpp"], True), (["guarded.cu"], True)):
        start(world, "g++", "-std=c++20", "-fopenmp", "-D__global__=", "-x", "c++", *files, "-o", "reference")
        result, threads = start(world, "./reference", OMP_NUM_THREADS="3").stdout.split()
        said = start(world, world.binary, "cc", "-std=c++20", "-fopenmp", *files).stderr
        expect(("runs on one thread" in said) == is_serial and "error" not in said, f"the messages for {files}: {said}")
        equal(start(world, "./a.out", OMP_NUM_THREADS="3").stdout.split(), [result, "1" if is_serial else threads], f"the result and threads of {files}")
    start(world, world.binary, "cc", "-std=c++20", "-fopenmp", "binding.cu", "team.cpp")
    expect(start(world, "./a.out").stderr.count("asks for 4 threads and gets one") == 1, "a program isn't told that it has one thread")
    said = start(world, world.binary, "cc", "-fopenmp", "mistaken.cu", status=1).stderr
    expect(said.count("undeclared identifier 'typo'") == 1 and "one thread" not in said, said)


@case
def a_crash_handler_runs_as_without_kernels(world: World) -> None:
    """One with SA_RESETHAND runs once, and so does one that has a fault itself. Then the program ends by the signal."""
    world.file("crash.cu", sources.CRASH_HANDLER)
    start(world, world.binary, "cc", "crash.cu")
    for way in ("once", "faulty"):
        equal(start(world, "sh", "-c", f"ulimit -c 0; exec ./a.out {way}", status=-signal.SIGSEGV).stdout, "crashed\n", f"the output of the handler '{way}'")


@case
def relocatable_files_share_templates_and_keep_statics(world: World) -> None:
    """Two files launch one template, and each sets a static variable of the same name."""
    for name, value in (("first", 20), ("second", 3)):
        world.file(f"{name}.cu", f"""static __device__ int own;
template <class T> __global__ void twice(T *x) {{ *x *= 2; }}
static __global__ void add(int *x) {{ *x += own; }}
void {name}(int *x) {{ int v = {value}; cudaMemcpyToSymbol(own, &v, sizeof v), add<<<1, 1>>>(x), twice<<<1, 1>>>(x); }}
""")
    world.file("main.cu", "void first(int *), second(int *);\n"
               'int main() { int *x; cudaMallocManaged(&x, 4), *x = 0, first(x), second(x), cudaDeviceSynchronize(), printf("%d", *x); }\n')
    equal(start(world, world.binary, "cc", "-rdc=true", "main.cu", "first.cu", "second.cu", "--run").stdout, str((20 * 2 + 3) * 2), "the output")


@case
def libraries_may_come_before_objects(world: World) -> None:
    """As with nvcc. Flags that apply by position still do."""
    world.file("sieve.c", "int base(void); int primes(void) { return base() + 5; }")
    world.file("base.c", "int base(void) { return 20; }")
    world.file("main.c", "int primes(void); int main(void) { return primes(); }")
    start(world, "gcc", "-c", "-fPIC", "sieve.c", "base.c", "main.c")
    for name in ("sieve", "base"):
        start(world, "ar", "rcs", f"lib{name}.a", f"{name}.o")
    whole = "-Xlinker --whole-archive -lsieve,base -Xlinker --no-whole-archive main.o"
    for words in ("-lsieve -lbase main.o", "-lsieve main.c -lbase", whole):
        start(world, world.binary, "cc", "-L.", *words.split())
        start(world, "./a.out", status=25)
    # The loader wouldn't find this shared library.
    start(world, "gcc", "-shared", "base.o", "-o", "libbase.so")
    start(world, world.binary, "cc", "-L.", "sieve.o", "-Wl,-Bstatic", "-lbase", "-Wl,-Bdynamic", "main.o")
    start(world, "./a.out", status=25)
