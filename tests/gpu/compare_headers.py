#!/usr/bin/env python3
"""Compares the names in the headers of `mycel cc` with the vendors': tests/gpu/compare_headers.py FOLDER [--list] FEATURE...

FOLDER has the vendors' headers as build/setup.sh unpacks them. Clang reads both sides, and lists the functions, types, fields, constants and macros,
and the standard headers that come along. Exit status 1 if we lack a name for which missing_names.txt has no reason. --list prints all that we lack.
"""
import argparse
import fnmatch
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
FEATURES = {
    "cuda": "cuda_runtime.h math_constants.h cuComplex.h cuda_fp16.h cuda_bf16.h cooperative_groups.h cooperative_groups/reduce.h cooperative_groups/scan.h",
    "hip": "hip/hip_runtime.h",
    "cublas": "cublas_v2.h",
    "curand": "curand.h curand_kernel.h",
    "cub": "cub/cub.cuh",
    # PyPI has none of these, so they need ROCm's own folder.
    "hipblas": "hipblas/hipblas.h",
    "hiprand": "hiprand/hiprand.h hiprand/hiprand_kernel.h",
    "hipdevice": "hip/hip_fp16.h hip/hip_complex.h hip/hip_cooperative_groups.h",
}
# The vendor's files of a feature, unless they begin with its name.
FILES = {
    "cuda": "(?!cccl|nv/)",
    "cub": r"cccl/cub/(block/block_(reduce|scan|load|store)|warp/warp_(reduce|scan)|device/device_(reduce|scan|radix_sort|select|histogram))\.cuh",
    "curand": r"curand(_kernel|_uniform|_normal|_lognormal)?\.h",
    "hipdevice": r"hip/.*_(fp16|complex|cooperative_groups)\.h",
}
MARKS = [f"-D__{name}__=__attribute__(({name}))" for name in ("host", "device", "global", "shared", "constant")]
INLINE_NAMESPACES = ("inline", "__v1", "mycel_textures")
SCOPES = ("Namespace", "CXXRecord")
TRANSPARENT = ("LinkageSpec", "Enum", "ClassTemplate", "FunctionTemplate", "TypeAliasTemplate")
LEAVES = ("Function", "CXXMethod", "Field", "Var", "EnumConstant", "Typedef", "TypeAlias")


def clang_command() -> list[str]:
    """The pinned Zig's, so that every system prints the same tree."""
    zig = next(ROOT.glob(".venv/lib/python3*/site-packages/ziglang"))
    return [f"{zig}/zig", "clang", f"-resource-dir={zig}/lib", f"--target={os.uname().machine}-linux-gnu", "-std=gnu++17", "-w", "-ferror-limit=0"]


def clang(flags: list[str], headers: list[str]) -> str:
    """Errors don't count: the vendors' function bodies call their own compilers' builtins."""
    source = "".join(f"#include <{name}>\n" for name in headers)
    ran = subprocess.run([*clang_command(), *flags, "-"], input=source, capture_output=True, text=True, errors="replace", check=False)
    if fatal := re.search(r".*fatal error.*", ran.stderr):
        sys.exit(fatal[0])
    return ran.stdout


def declarations(dump: str, own: re.Pattern[str]) -> set[str]:
    """The public names in a dump of the syntax tree, of the files that fit `own`. The dump names a file only where it changes."""
    names, file = set(), ""
    scopes: list[str | None] = [""]  # the prefix at each depth; None within a function, or a private part
    prefixes = {0: ""}
    for line in dump.splitlines()[1:]:
        if "/" in line:
            file = [file, *re.findall(r"(?<! at)[< ](/[^:' ]+):\d", line)][-1]
        depth = line.find("-") // 2
        if not 0 <= depth < len(scopes):
            continue
        del scopes[depth + 1:]
        found = re.match(r"[ |`]*-(\w+)Decl ([^']*)", line)
        if not found:
            continue
        kind, words = found[1], [word for word in found[2].split() if word not in ("definition", "nested", "external", "final")]
        if kind == "AccessSpec":
            scopes[depth] = prefixes[depth] if words[-1] == "public" else None
        scope, name = scopes[depth], words[-1].removesuffix("R0600")  # HIP's macros add this version
        if scope is None or ("implicit" in words and kind != "LinkageSpec"):
            continue
        is_named = name.isidentifier() and name not in ("struct", "union", *INLINE_NAMESPACES)
        if is_named and kind in (*LEAVES, "CXXRecord", "Enum") and own.match(file):
            names.add(scope + name)
        if kind in SCOPES + TRANSPARENT:
            prefixes[depth + 1] = f"{scope}{name}::" if kind in SCOPES and is_named else scope
            scopes.append(None if "class" in words else prefixes[depth + 1])
    return names


def directives(text: str, own: re.Pattern[str]) -> tuple[set[str], set[str]]:
    """The macros and standard headers that the files of `own` define and include; and those of all files."""
    of_own, of_all, file = set(), set(), ""
    for place, verb, name in re.findall(r'^# \d+ "(.*)"|^#(define|undef|include) (\w+|[<"]\w+(?:\.h)?[>"])', text, re.M):
        file = place or file
        if verb == "undef":
            of_own.discard(name)
        elif verb:
            spelled = f"<{name[1:-1]}>" if verb == "include" else name
            of_all.add(spelled)
            if own.match(file):
                of_own.add(spelled)
    return of_own, of_all


def headers_of(feature: str) -> list[str]:
    return ["hip/hip_runtime.h" if feature.startswith("hip") else "cuda_runtime.h", *FEATURES[feature].split()]


def their_names(folder: pathlib.Path, feature: str) -> set[str]:
    flags = ["-xhip", "--cuda-host-only", "-nogpuinc", "-nogpulib", "-D__HIP_PLATFORM_AMD__", "-D__CLANG_HIP_RUNTIME_WRAPPER_INCLUDED__", *MARKS]
    if not feature.startswith("hip"):
        flags = ["-xcuda", "--cuda-host-only", "-nogpuinc", "-nogpulib", "-D__CUDACC__", "-D__NV_NO_HOST_COMPILER_CHECK", "-D__CUDA_ARCH__=700"]
    flags += [f"-I{folder}", f"-I{folder}/cccl"]
    own, headers = re.compile(f"{re.escape(str(folder))}/{FILES.get(feature, feature)}"), headers_of(feature)
    macros, _ = directives(clang([*flags, "-E", "-dD", "-dI"], headers), own)
    internal = {f"<{path.name}>" for path in folder.rglob("*.h")} - {"<math.h>", "<assert.h>", "<limits.h>", "<string.h>"}
    return declarations(clang([*flags, "-fsyntax-only", "-Xclang", "-ast-dump"], headers), own) | (macros - internal)


def our_names(folder: str, feature: str) -> set[str]:
    flags = ["-xhip", "--cuda-host-only", "-nogpuinc", "-nogpulib", f"-I{folder}", "-DMYCEL_PROGRAM", "-DMYCEL_HOSTED", "-DMYCEL_EXTRA_NAMES",
             "-DMYCEL_TEXTURE_REFERENCES", "-DMYCEL_HIP" if feature.startswith("hip") else "-D__CUDACC__"]
    own, headers = re.compile(re.escape(folder)), ["mycel_whole.h", *headers_of(feature)]
    _, macros = directives(clang([*flags, "-E", "-dD", "-dI"], headers), own)
    return declarations(clang([*flags, "-fsyntax-only", "-Xclang", "-ast-dump"], headers), own) | macros


def explained() -> re.Pattern[str]:
    lines = pathlib.Path(__file__).with_name("missing_names.txt").read_text().splitlines()
    return re.compile("|".join(fnmatch.translate(word) for line in lines if not line.startswith("#") for word in line.split()))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("features", nargs="+", choices=FEATURES)
    parser.add_argument("--list", action="store_true")
    args, has_reason, failed = parser.parse_intermixed_args(), explained().match, False
    with tempfile.TemporaryDirectory() as data:
        toolkit = subprocess.check_output([ROOT / "zig-out/bin/mycel", "cc", "--toolkit"], env=os.environ | {"XDG_DATA_HOME": data}, text=True).strip()
        for feature in args.features:
            theirs = their_names(args.folder.resolve(), feature)
            lacking = theirs - our_names(f"{toolkit}/include", feature)
            outermost = sorted(name for name in lacking if name.rpartition("::")[0] not in lacking)
            unexplained = [name for name in outermost if not has_reason(name)]
            is_good = not unexplained and lacking != theirs
            failed |= not is_good
            print("ok    " if is_good else "FAILED", f"{feature}: {len(theirs - lacking)} of {len(theirs)} names", *(outermost if args.list else unexplained))
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
