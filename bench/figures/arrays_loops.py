"""The loops of arrays.py as a program: arrays_loops.py here|mesh NAME SIZE STEPS prints a JSON object with the seconds of the loop, the processor's
seconds in this process, a sum of its result, and its places. Kernels are compiled, and the arrays are in place, before the clock starts."""
import functools
import json
import pathlib
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np

import mycel

HERE = pathlib.Path(__file__).resolve().parent
EXAMPLES = HERE.parent.parent / "examples" / "arrays"
on: Any = mycel.connect() if sys.argv[1] == "mesh" else mycel
Loop = Callable[[int], mycel.DeviceArray]


@functools.cache
def kernel(name: str) -> mycel.Kernel:
    return mycel.kernel((EXAMPLES / "heat.hip" if name == "heat" else HERE / "arrays.hip").read_text(), name)


def pattern(count: int) -> Any:
    return np.arange(count, dtype="u4") * np.uint32(2654435761) >> 8


def floats(count: int, base: float, spread: float) -> Any:
    return np.float32(base) + np.float32(spread) * (pattern(count) % 1024).astype("f4") / 1024


def swapping(name: str, n: int, given: Any) -> Loop:
    pair, launch = [on.array(given), on.array(given)], kernel(name).launch

    def run(steps: int) -> mycel.DeviceArray:
        for step in range(steps):
            launch(over=(n, n), now=pair[step % 2], next=pair[1 - step % 2], n=n)
        return pair[steps % 2]  # type: ignore[no-any-return]
    return run


def empty(_n: int, name: str = "empty", **totals: Any) -> Loop:
    a, launch = on.zeros(1, "f4"), kernel(name).launch

    def run(steps: int) -> mycel.DeviceArray:
        for _ in range(steps):
            launch(over=1, unused=a, **totals)
        return a  # type: ignore[no-any-return]
    return run


def fdtd(n: int) -> Loop:
    ex, ey, hz = (on.array(floats(n * n, 0, 1)) for _ in range(3))

    def run(steps: int) -> mycel.DeviceArray:
        for _ in range(steps):
            for name in ("electric", "magnetic"):
                kernel(name).launch(over=(n, n), ex=ex, ey=ey, hz=hz, n=n)
        return hz  # type: ignore[no-any-return]
    return run


def gradients(side: int) -> Loop:
    sys.path.append(str(EXAMPLES))
    example = __import__("conjugate_gradients")
    kernels = _gradient_kernels(example.SOURCE)
    matrix = [on.array(part) for part in example.laplacian(side)]
    return lambda steps: example.solve(on, kernels, matrix, steps)[0]


@functools.cache
def _gradient_kernels(source: str) -> list[mycel.Kernel]:
    return [mycel.kernel(source, name) for name in ("multiply", "advance", "turn")]


def search(n: int) -> Loop:
    edges, levels, reached = on.array(pattern(6 * n) % n, "i4"), on.zeros(n, "i4"), on.zeros(n, "u1")

    def run(steps: int) -> mycel.DeviceArray:
        for _ in range(steps):
            reached[...], levels[...], levels[0], level, found = 0, -1, 0, 0, 1
            while found:
                kernel("expand").launch(over=n, edges=edges, levels=levels, reached=reached, level=level, n=n)
                found = kernel("settle").launch(over=n, levels=levels, reached=reached, level=level, n=n, found=mycel.Sum()).found[0]
                level += 1
        return levels  # type: ignore[no-any-return]
    return run


def lu(n: int) -> Loop:
    given, a = on.array(floats(n * n, 0, 1).reshape(n, n) + np.float32(n) * np.eye(n, dtype="f4")), on.zeros((n, n), "f4")

    def run(steps: int) -> mycel.DeviceArray:
        for _ in range(steps):
            a[...] = given
            for k in range(n - 1):
                kernel("scale").launch(over=n - k - 1, a=a, k=k, n=n)
                kernel("eliminate").launch(over=(n - k - 1, n - k - 1), a=a, k=k, n=n)
        return a  # type: ignore[no-any-return]
    return run


def wavefront(n: int) -> Loop:
    scores, matches, tiles = on.zeros((n + 1) ** 2, "i4"), on.array((pattern((n + 1) ** 2) % 7).astype("i4") - 3), n // 32

    def run(steps: int) -> mycel.DeviceArray:
        for diagonal in list(range(2 * tiles - 1)) * steps:
            first = max(0, diagonal - tiles + 1)
            kernel("align").launch(over=mycel.Grid(min(diagonal, tiles - 1) - first + 1), block=32, scores=scores, matches=matches, diagonal=diagonal, first=first, n=n)
        return scores  # type: ignore[no-any-return]
    return run


LOOPS: dict[str, Callable[[int], Loop]] = {
    "empty": empty, "total": lambda n: empty(n, "count", total=mycel.Sum()), "stencil": lambda n: swapping("heat", n, floats(n * n, 0, 1)),
    "fdtd": fdtd, "lattice": lambda n: swapping("lattice", n, floats(9 * n * n, 0.1, 0.01)), "gradients": gradients, "search": search, "lu": lu,
    "wavefront": wavefront}


def main() -> None:
    make, size, steps = LOOPS[sys.argv[2]], int(sys.argv[3]), int(sys.argv[4])
    make(64)(1).wait()
    run = make(size)
    before = run(0).places()
    began, used = time.monotonic(), time.process_time()
    result = run(steps)
    places = result.places()
    took, used = time.monotonic() - began, time.process_time() - used
    values = np.asarray(result).astype("f8")
    places["exchanged_bytes"] = places.get("exchanged_bytes", 0) - before.get("exchanged_bytes", 0)
    print(json.dumps({"seconds": took, "processor_seconds": used, "sum": (values**2 if result.dtype.kind == "f" else values).sum(), "hash": result.hash(), **places}))


if __name__ == "__main__":
    main()
