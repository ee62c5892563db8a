"""Heat spreads from a hot spot through a plate: python3 heat.py [--mesh] [--size N] [--steps N]"""
import argparse
import pathlib
import time
from typing import Any

import numpy as np

import mycel

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mesh", action="store_true", help="run on the members, and not in this process")
parser.add_argument("--size", type=int, default=512)
parser.add_argument("--steps", type=int, default=10_000)
options = parser.parse_args()
on: Any = mycel.connect() if options.mesh else mycel
heat, n = on.kernel(pathlib.Path(__file__).with_suffix(".hip").read_text()), options.size

plate = np.zeros((n, n), "f4")
plate[0], plate[n // 2:n * 3 // 4, n // 4:n // 2] = 1, 1
a, b = on.array(plate), on.array(plate)
began = time.monotonic()
for _ in range(options.steps):
    heat.launch(over=(n, n), now=a, next=b, n=n)
    a, b = b, a
plate = np.asarray(a)

for row in plate[::max(n // 16, 1), ::max(n // 48, 1)]:
    print("".join(" .:-=+*#%@"[int(9.99 * cell)] for cell in row))
print(f"{options.steps} steps in {time.monotonic() - began:.1f} s; hash {a.hash()[:16]}")
