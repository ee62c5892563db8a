"""Files for the host's compiler whose own names meet those that our headers add unasked. All of them built with 1.5."""
import re

from harness import World, case, expect
from support.kernels.cc import start, toolkit

COVERS = ("hip/toolkit/include", "hip/toolkit/fallback")
MAIN_CASES = ()
COMPILERS = ("g++", "clang++")
BLAS, RUNTIME, HIP = "#include <cublas_v2.h>\n", "#include <cuda_runtime.h>\n", "#include <hip/hip_runtime_api.h>\n"
ALGORITHM, MATH = "#include <algorithm>\n", "#include <cmath>\n"
HANDLE = "typedef unsigned long long cudaTextureObject_t;\n"

TRANSFORMS = """int main()
{
    double single = -2, twice = -2;
    std::transform(&single, &single + 1, &single, fabsf);
    std::transform(&single, &single + 1, &single, sqrtf);
    std::transform(&twice, &twice + 1, &twice, fabs);
    std::transform(&twice, &twice + 1, &twice, &sqrt);
    return single != __builtin_sqrtf(2) || twice != __builtin_sqrt(2);
}
"""
# Each ends with status 0 if it has called the right function.
PROGRAMS = {
    "algorithm_last": BLAS + MATH + ALGORITHM + TRANSFORMS,
    "algorithm_first": ALGORITHM + "#include <hip/hip_complex.h>\n" + MATH + TRANSFORMS,
    "own_function": BLAS + ALGORITHM + "static float sqrt(float) { return 7; }\n"
                    "int main() { float x = 4; std::transform(&x, &x + 1, &x, sqrt); return x != 7; }\n",
    "own_transform": BLAS + "using namespace std;\nint transform;\nint main() { return transform; }\n",
    "renamed": "#define sqrt sqrtf\n" + BLAS + 'extern "C" float sqrtf(float);\n'
               "int main() { return sqrt(2.) != __builtin_sqrtf(2); }\n",
}

# No header can serve both these and the files that use our names.
CLASHES = {
    "variable": BLAS + "int sqrt, root = sqrt;",
    "variable_before": "int fabsf;\n" + BLAS + "int size = fabsf;",
    "type": BLAS + "struct fabs {};\nfabs size;",
    "enumerator": BLAS + "enum { sqrtf };\nint step = sqrtf;",
    "math_macro": "#define sqrt std::sqrt\n" + BLAS,
    "integer_root": BLAS + ALGORITHM + "int sqrt(int);\nvoid f(int *x) { std::transform(x, x, x, sqrt); }",
    "namespace": RUNTIME + "namespace own {" + HANDLE + "cudaTextureObject_t seven = 7; }",
    "namespace_before": "namespace own {" + HANDLE + "}\n" + RUNTIME + "own::cudaTextureObject_t seven = 7;",
    "class": RUNTIME + "struct own {" + HANDLE + "cudaTextureObject_t seven = 7; };",
    "function": HIP + "int f() { using hipTextureObject_t = int; hipTextureObject_t t = 0;\nreturn t + 1; }",
    "repeated": RUNTIME + HANDLE + HANDLE,
    "handle_macro": "#define cudaTextureObject_t unsigned long long\n" + RUNTIME,
    "wrapped": "#include <stdint.h>\n#include <stdlib.h>\nnamespace own {\n" + RUNTIME + "}",
}
# Clang's errors about these show nothing of our headers.
CLASHES_FOR_GCC = {
    "qualified": RUNTIME + HANDLE + "::cudaTextureObject_t seven = 7;",
    "member": RUNTIME + "namespace own {" + HANDLE + "}\nown::cudaTextureObject_t seven = 7;",
    "tag": RUNTIME + "typedef struct cudaTextureObject_t { int x; } cudaTextureObject_t;",
    "auto": BLAS + MATH + "auto root = sqrtf;",
}
CLASHES_IN_SAMPLES = {
    "struct": RUNTIME + "struct cudaTextureDesc { int x; };",
    "struct_before": "struct hipResourceDesc { int x; };\n" + HIP,
    "typedef": RUNTIME + "typedef void *cudaArray_t;",
    "constant": RUNTIME + "enum { cudaFilterModePoint };",
    "call": RUNTIME + "int cudaFreeArray(struct cudaArray *) { return 0; }",
    "field_macro": "#define linear 1\n" + RUNTIME,
}

KEYWORDS = {"explicit", "friend", "static_cast", "this"}
FUNCTIONS = {"sqrt", "sqrtf", "fabs", "fabsf"}


@case
def math_functions_can_be_passed_to_transform(world: World) -> None:
    """In either order of the headers, and each keeps its precision."""
    folder, _ = toolkit(world)
    for compiler in (["g++", "-std=c++11", "-I"], ["g++", "-std=c++20", "-isystem"], ["clang++", "-std=c++17", "-I"]):
        for name, text in PROGRAMS.items():
            source = world.file(f"{name}.cpp", text)
            start(world, *compiler, f"{folder}/include", "-Wall", "-pedantic", "-Werror", source, "-o", name,
                  f"-L{folder}/lib", f"-Wl,-rpath,{folder}/lib", "-lcudart")
            start(world, f"./{name}")


@case
def a_clash_with_our_names_names_the_flag(world: World) -> None:
    """The file then compiles with that flag."""
    folder, _ = toolkit(world)
    world.file("helper_cuda.h", "")
    for clashes, compilers, flags in ((CLASHES, COMPILERS, []), (CLASHES_IN_SAMPLES, COMPILERS, ["-I."]),
                                      (CLASHES_FOR_GCC, ["g++"], [])):
        for compiler in compilers:
            command = [compiler, f"-I{folder}/include", "-fsyntax-only", *flags]
            for name, text in clashes.items():
                source = world.file(f"{name}.cpp", text)
                errors = start(world, *command, source, status=1).stderr
                expect("MYCEL_OWN_NAMES" in errors, f"{compiler} doesn't name the flag: {errors}")
                start(world, *command, "-DMYCEL_OWN_NAMES", source)


@case
def a_files_macros_leave_our_private_names_alone(world: World) -> None:
    """Every word that the unasked headers add is defined as a macro, and keeps its value behind them."""
    include = f"-I{toolkit(world)[0]}/include"
    headers = "#include <cuComplex.h>\n" + HIP

    def read_words(*flags: str) -> set[str]:
        text = start(world, "g++", include, "-E", "-P", *flags, world.file("headers.cpp", headers)).stdout
        return set(re.findall(r"\b(?!mycel|MYCEL|cuda|hip)[A-Za-z]\w*", text))

    added = read_words() - read_words("-DMYCEL_OWN_NAMES") - KEYWORDS - FUNCTIONS
    world.file("helper_cuda.h", "")
    for words, flags in ((added | {"Real"}, []), ({"C", "channels", "format", "r", "target"}, ["-I."])):
        checks = "".join(f'static_assert({word} == 3, "");\n' for word in words)
        source = world.file("macros.cpp", headers + checks)
        for compiler in COMPILERS:
            start(world, compiler, include, "-fsyntax-only", *flags, *(f"-D{word}=3" for word in words), source)
