#!/usr/bin/env python3
"""Writes llm/hip/cpu/grids.inc, the vectors that the numbers of GGUF's types IQ1, IQ2 and IQ3 stand for, from PyPI's `gguf`, and
prints for tests/unit/llm/hip/weight.c what that makes of blocks of pseudo-random bytes, of a few other types too.

    build/tables/grid_tables.py llm/hip/cpu/grids.inc
"""
import pathlib
import sys
from typing import Any

import gguf
import numpy as np
from gguf import quants

GRIDS = {"iq2_xxs": quants.IQ2_XXS, "iq2_xs": quants.IQ2_XS, "iq2_s": quants.IQ2_S, "iq3_xxs": quants.IQ3_XXS, "iq3_s": quants.IQ3_S,
         "iq1": quants.IQ1_S}
TYPES = ("IQ2_XXS", "IQ2_XS", "IQ2_S", "IQ3_XXS", "IQ3_S", "IQ1_S", "IQ1_M", "TQ1_0", "TQ2_0", "NVFP4")
BLOCKS, A_LINE = 256, 6


def words(kind: Any) -> list[int]:
    """Four vectors in 64 bits: eight numbers of two bits each, or four of three."""
    kind.init_grid()
    values = list(kind.grid_map)
    bits = 2 if kind.grid_shape[1] == 8 else 3
    packed = [sum(values.index(int(x)) << bits * i for i, x in enumerate(row)) for row in kind.grid.reshape(kind.grid_shape)]
    return [sum(packed[at + i] << 16 * i for i in range(4)) for at in range(0, len(packed), 4)]


def table(name: str, kind: Any) -> str:
    items = [f"0x{word:016x}," for word in words(kind)]
    lines = [" ".join(items[at:at + A_LINE]) for at in range(0, len(items), A_LINE)]
    return "\n".join([f"GRID(hip_grid_{name}, {len(items)}) = {{", *lines, "};", ""])


def blocks(name: str) -> np.ndarray:
    """Bytes by a generator of the test's; the scale, 16 bits, is an ordinary number."""
    size, seed, raw = gguf.GGML_QUANT_SIZES[gguf.GGMLQuantizationType[name]][1], 1, bytearray()
    for _ in range(BLOCKS * size):
        seed = seed * 1664525 + 1013904223 & 0xffffffff
        raw.append(seed >> 24)
    for block in range(BLOCKS):
        high = block * size + (size - 1 if name in ("IQ1_M", "TQ1_0", "TQ2_0") else 1)
        raw[high] = raw[high] & 15 | 0x20
    return np.frombuffer(bytes(raw), np.uint8).reshape(BLOCKS, size)


def main() -> None:
    pathlib.Path(sys.argv[1]).write_text("// By build/tables/grid_tables.py.\n" + "".join(table(*grid) for grid in GRIDS.items()))
    for name in TYPES:
        made = quants.dequantize(blocks(name), gguf.GGMLQuantizationType[name]).astype(np.float32)
        seen = 2166136261
        for bits in made.flatten().view(np.uint32).tolist():
            seen = (seen ^ bits) * 16777619 & 0xffffffff
        print(f"{{HIP_WEIGHT_{name}, 0x{seen:08x}}},")


main()
