#!/usr/bin/env python3
"""Checks what hip/gpu declares of the vendors' libraries against their headers: tests/gpu/check_declarations.py FOLDER

FOLDER has the headers as build/setup.sh unpacks them. Functions are the rows X(...) of hip/gpu/driver.h and gpu_blas.c. Constants are the lines
cuBLASLt's are compared only with --full, and hipBLASLt's not at all.
`NAME = NUMBER, // ...` whose comment has a vendor's name for them. A difference is an error of the compiler. Exit status 1 if there is one.
"""
import pathlib
import re
import subprocess
import sys

GPU = {path.name: path for folder in ("hip/gpu", "llm/hip/gpu") for path in sorted(pathlib.Path(folder).glob("*.[ch]"))}
VENDORS = {"cuda": r"cu[A-Z]\w+|CU_\w+|CUDA_ERROR_\w+", "hip": r"hip[A-Z]\w+|HIP_(R|FUNC)_\w+", "cublasLt": r"cublasLt\w+|CUBLAS\w+|CUDA_R_\w+"}
INCLUDES = {"cuda": ["cuda.h"], "hip": ["hip/hip_runtime_api.h", "hip/library_types.h"], "cublasLt": ["cublasLt.h"]}


def listed(file: str, name: str) -> list[str]:
    """The words and numbers of an array's first braces."""
    found = re.search(rf"\b{name}\[\d*\] = \{{+([^}}]*)", GPU[file].read_text())
    assert found, f"no {name} in {file}"
    return re.findall(r"\w+", found[1])


def functions() -> dict[str, str]:
    """Each symbol's arguments."""
    rows = r"X\(\w+,([\w\s,]+),\s*(\([^()]*\))\)"
    driver, blas = (re.findall(rows, GPU[file].read_text().replace("\\\n", "")) for file in ("driver.h", "gpu_blas.c"))
    return {name: arguments for names, arguments in driver for name in re.findall(r"\w+", names)} | {"cublasLt" + n.strip(): a for n, a in blas}


def constants() -> dict[str, str]:
    text = "".join(path.read_text() for path in GPU.values())
    named = {word: number for number, comment in re.findall(r"\b[A-Z_0-9]+ = (\d+)\b[^/\n]*//(.*)", text) for word in re.findall(r"\w+", comment)}
    blas = ("CUBLAS_COMPUTE_32F", "CUBLAS_COMPUTE_32F_FAST_TF32", "CUBLAS_COMPUTE_64F", "CUBLAS_COMPUTE_32I",
            "CUBLASLT_MATMUL_DESC_TRANSA", "CUBLASLT_MATMUL_DESC_TRANSB", "CUBLAS_OP_N",
            "CUBLASLT_MATRIX_LAYOUT_BATCH_COUNT", "CUBLASLT_MATRIX_LAYOUT_STRIDED_BATCH_OFFSET")
    for nvidia, nvidia_name, amd, amd_name in re.findall(r"X\(\w+, (\d+), (\w+), (\d+), (\w+)\)", text):
        named |= {f"CU_DEVICE_ATTRIBUTE_{nvidia_name}": nvidia, f"hipDeviceAttribute{amd_name}": amd}
    return named | dict(zip(blas, listed("gpu_blas.c", "numbers"), strict=True))


def assertions(header: str) -> list[str]:
    ours, renamed = re.compile(VENDORS[header]).fullmatch, listed("driver.c", "renamed")
    lines = [f"(int){name} == {number}" for name, number in constants().items() if ours(name)]
    for name, arguments in functions().items():
        if ours(name):
            lines += [f"SAME({name}, {arguments})", f'!__builtin_strcmp(SYMBOL({name}), "{name}{"_v2" * (name in renamed)}")']
    if header in ("cuda", "hip"):
        kind, access = ("CUmemAllocationProp", "CUmemAccessDesc") if header == "cuda" else ("hipMemAllocationProp", "hipMemAccessDesc")
        lines += [f"sizeof({kind}) == 32", f"offsetof({kind}, type) == 0", f"offsetof({kind}, location.type) == 8", f"offsetof({kind}, location.id) == 12",
                  f"sizeof({access}) == 12", f"offsetof({access}, location.id) == 4", f"offsetof({access}, flags) == 8"]
    if header == "cublasLt":
        size = re.findall(r"RESULT_SIZE = (\d+)", GPU["gpu_blas.c"].read_text())[0]
        lines += [f"sizeof(cublasLtMatmulHeuristicResult_t) == {size}", "offsetof(cublasLtMatmulHeuristicResult_t, algo) == 0",
                  "CUBLASLT_MATMUL_PREF_MIN_ALIGNMENT_D_BYTES == CUBLASLT_MATMUL_PREF_MIN_ALIGNMENT_A_BYTES + 3"]
    return lines


def compiler_errors(folder: pathlib.Path, header: str, lines: list[str]) -> str:
    source = [f"#include <{name}>" for name in INCLUDES[header]] + ['#include "tests/gpu/declarations.h"'] + [f"static_assert({line});" for line in lines]
    flags = ["-x", "c++", "-std=c++20", "-fsyntax-only", "-w", "-D__HIP_PLATFORM_AMD__", "-D__HIP_DISABLE_CPP_FUNCTIONS__", "-I.", f"-I{folder}", "-"]
    run = subprocess.run(["clang", *flags], input="\n".join(source), capture_output=True, text=True)
    return run.stderr if run.returncode else ""


def final_errors(folder: pathlib.Path) -> set[int]:
    """The errors after which, says cuda.h, the process must end."""
    errors = re.findall(r"/\*\*((?:(?!\*/).)*)\*/\s*CUDA_ERROR_\w+\s*= (\d+)", (folder / "cuda.h").read_text(), re.S)
    return {int(number) for comment, number in errors if re.search(r"process must be (terminated|restarted)", re.sub(r"[\s*]+", " ", comment))}


def main() -> int:
    folder, failed = pathlib.Path(sys.argv[1]), False

    def say(good: bool, what: str) -> None:
        nonlocal failed
        print(("ok     " if good else "FAILED ") + what)
        failed |= not good

    for header in VENDORS:
        if header == "cublasLt" and not (folder / "cublasLt.h").exists():
            print("SKIPPED: cuBLASLt's declarations were NOT checked, as its package is large; --full does")
            continue
        lines = assertions(header)
        errors = compiler_errors(folder, header, lines)
        say(len(lines) > 20 and not errors, f"{header}: {len(lines)} facts about functions and constants {errors}")
    say("static_assert failed" in compiler_errors(folder, "cuda", ["SAME(cuMemAlloc_v2, (void **address, unsigned size))"]), "a wrong declaration is seen")
    ours, theirs = set(map(int, listed("gpu_device.c", "final_errors"))), final_errors(folder)
    say(len(theirs) > 5 and theirs <= ours, f"{len(theirs)} errors need a new process {sorted(theirs - ours) or ''}")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
