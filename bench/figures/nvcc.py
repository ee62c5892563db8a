"""Instructions of some kernels for NVIDIA's GPUs, from mycel cc and from NVRTC, which is nvcc's compiler as a library.

The kernels are bench/figures/nvcc.cu. Our PTX is the image that a program gives to the emulated driver (./zig.sh build fake). Both go through the same
ptxas, and nvdisasm lists the result. The first run installs NVIDIA's packages from PyPI into --packages.

A row counts the instructions of the loop that loads most, for one iteration of the source: unrolling is found from the bytes that the loop loads.
A kernel without a loop counts whole, along its shortest path that computes and stores the result. These are counts, and no times."""
import argparse
import ctypes
import heapq
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from harness import ROOT

from figures.common import print_head, print_row

PACKAGES = ("nvidia-cuda-nvcc==13.0.88", "nvidia-cuda-nvrtc==13.0.88", "nvidia-cuda-runtime==13.2.86", "nvidia-cuda-nvdisasm==13.2.86")
SOURCE = Path(__file__).with_suffix(".cu")
# Each has its title, and the bytes that an iteration loads from global memory; a kernel without a loop has 0.
KERNELS = {"saxpy": ("saxpy", 8), "stencil": ("stencil of five points, whole kernel", 0), "tiled": ("tiled product, a tile of 16", 8),
           "pairs": ("product of `half2`, by `__hfma2`", 8), "pairs_long": ("the same with indices of `size_t`", 8),
           "widened": ("product of halves, summed in floats", 4)}


class Instruction(NamedTuple):
    name: str
    is_guarded: bool
    target: int | None  # of a branch: an index


def install(folder: Path) -> Path:
    tools = folder / "nvidia" / "cu13"
    if not (tools / "bin" / "nvdisasm").exists():
        subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", folder, *PACKAGES], check=True)
    for name in ("ptxas", "nvdisasm"):
        (tools / "bin" / name).chmod(0o755)
    return tools


def compile_by_nvrtc(tools: Path, architecture: str) -> bytes:
    ctypes.CDLL(str(next((tools / "lib").glob("libnvrtc-builtins.so.*"))))
    nvrtc, program, size = ctypes.CDLL(str(tools / "lib" / "libnvrtc.so.13")), ctypes.c_void_p(), ctypes.c_size_t()
    options = [f"-arch={architecture.replace('sm', 'compute')}".encode(), f"-I{tools / 'include'}".encode()]
    nvrtc.nvrtcCreateProgram(ctypes.byref(program), SOURCE.read_bytes(), SOURCE.name.encode(), 0, None, None)
    failed = nvrtc.nvrtcCompileProgram(program, len(options), (ctypes.c_char_p * len(options))(*options))
    what = "ProgramLog" if failed else "PTX"
    getattr(nvrtc, f"nvrtcGet{what}Size")(program, ctypes.byref(size))
    text = ctypes.create_string_buffer(size.value)
    getattr(nvrtc, f"nvrtcGet{what}")(program, text)
    if failed:
        sys.exit(text.value.decode())
    return text.value


def compile_by_mycel(binary: str, flags: list[str], architecture: str, folder: Path) -> dict[str, bytes]:
    """Each kernel has a cache of its own, which then holds its image."""
    folder.mkdir()
    subprocess.run([binary, "cc", *flags, SOURCE, "-o", folder / "program"], check=True)
    images = {}
    for kernel in KERNELS:
        env = {"MYCEL_ON": "gpu", "MYCEL_FAKE_DEVICES": "1",
               "MYCEL_CUDA_LIBRARY": f"{ROOT}/zig-out/tests/libfakegpu.so",
               "MYCEL_FAKE_CAPABILITY": architecture.removeprefix("sm_"), "XDG_CACHE_HOME": str(folder / kernel)}
        subprocess.run([folder / "program", kernel], env=os.environ | env, check=True)
        files = (folder / kernel / "mycel" / "kernels").iterdir()
        found = (re.search(rb"\.version \S+\s+\.target sm_[^\0]*", file.read_bytes()) for file in files)
        images[kernel] = next(filter(None, found))[0]
    return images


def assemble(tools: Path, ptx: bytes, entry: str, architecture: str, stem: Path) -> list[Instruction]:
    stem.with_suffix(".ptx").write_bytes(ptx)
    subprocess.run([tools / "bin" / "ptxas", f"-arch={architecture}", "-e", entry, "-o", stem.with_suffix(".cubin"), stem.with_suffix(".ptx")], check=True)
    listing = subprocess.run([tools / "bin" / "nvdisasm", "-c", stem.with_suffix(".cubin")], check=True, capture_output=True, text=True).stdout
    stem.with_suffix(".sass").write_text(listing, encoding="utf-8")
    lines: list[re.Match[str]] = []
    labels = {}
    for line in listing.splitlines():
        if line.endswith(":"):
            labels[line.strip()[:-1]] = len(lines)
        elif found := re.match(r"\s+/\*[0-9a-f]+\*/\s+(@\S+ )?(\S+)(.*);", line):
            lines.append(found)
    # ptxas also sets registers to constants by a product of zeros.
    return [Instruction("MOV" if "-RZ, RZ," in found[3] else found[2], bool(found[1] or re.match(r"\s*!?U?P\d", found[3])),
                        labels[found[3].split("`(")[1].split(")")[0]] if found[2].startswith("BRA") else None) for found in lines]


def loaded_bytes(code: list[Instruction]) -> int:
    sizes = {"U8": 1, "S8": 1, "U16": 2, "S16": 2, "64": 8, "128": 16}
    return sum(next((sizes[part] for part in i.name.split(".") if part in sizes), 4) for i in code if i.name.startswith("LDG"))


def count_loop(code: list[Instruction], iteration_bytes: int) -> float:
    """Our images also have the loop of a helper (hip/user/formats/buffers.h), which multiplies no floats."""
    loops = [code[i.target:end + 1] for end, i in enumerate(code) if i.target is not None and i.target < end]
    hot = max((loop for loop in loops if any(re.match("FFMA|FMUL|HFMA2", i.name) for i in loop)), key=loaded_bytes)
    return len(hot) * iteration_bytes / loaded_bytes(hot)


def count_path(code: list[Instruction]) -> int:
    """The shortest path to the end that passes a product of floats and then a store."""
    waiting, seen = [(0, 0, 0)], set()
    while True:
        length, at, passed = heapq.heappop(waiting)
        if (at, passed) in seen or at == len(code):
            continue
        seen.add((at, passed))
        i = code[at]
        passed += i.name.startswith((("FFMA", "FMUL"), ("STG",), ())[passed])
        if i.name == "EXIT" and passed == 2:
            return length + 1
        if i.target is not None:
            heapq.heappush(waiting, (length + 1, i.target, passed))
        if i.is_guarded or (i.target is None and i.name != "EXIT"):
            heapq.heappush(waiting, (length + 1, at + 1, passed))


def measure(parser: argparse.ArgumentParser, words: list[str]) -> None:
    parser.add_argument("--arch", nargs="+", default=["sm_80"], help="for ptxas")
    parser.add_argument("--packages", type=Path, default=Path(ROOT, ".cache", "nvrtc"))
    parser.add_argument("--keep", type=Path, help="a folder that gets the PTX and the listings")
    args = parser.parse_args(words)
    tools = install(args.packages)
    with tempfile.TemporaryDirectory() as temporary:
        for architecture in args.arch:
            ours = {name: compile_by_mycel(args.binary, flags, architecture, Path(temporary, name + architecture))
                    for name, flags in (("native", ["--native"]), ("fused", ["--fuse"]), ("apart", []))}
            theirs = compile_by_nvrtc(tools, architecture)
            print(f"\n{architecture}\n")
            print_head("kernel", "NVRTC", "`--native`", "ratio", "`--fuse`", "ratio", "neither", "ratio")
            for kernel, (title, iteration_bytes) in KERNELS.items():
                counts = []
                for name, ptx, entry in (("nvrtc", theirs, kernel), *((name, images[kernel], "mycel_kernel") for name, images in ours.items())):
                    code = assemble(tools, ptx, entry, architecture, Path(args.keep or temporary, f"{kernel}-{name}-{architecture}"))
                    counts.append(count_loop(code, iteration_bytes) if iteration_bytes else count_path(code))
                print_row(title, f"{counts[0]:.1f}", *(cell for count in counts[1:] for cell in (f"{count:.1f}", f"{count / counts[0]:.2f}")))
