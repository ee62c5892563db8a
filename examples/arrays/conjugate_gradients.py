"""Solves Poisson's equation on a square by conjugate gradients, with a matrix in compressed rows: python3 conjugate_gradients.py [--mesh] [--size N]

The dot products are exact sums, so the iterations and the solution are the same on any devices."""
import argparse
from typing import Any

import numpy as np

import mycel

SOURCE = """
// Adds a warp's terms in a fixed order, and their sum exactly.
__device__ void add(double *total, double term)
{
    for (int step = warpSize / 2; step; step /= 2) term += __shfl_down(term, step);
    if (threadIdx.x % warpSize == 0) atomicAdd(total, term);
}
__global__ void multiply(int n, const int *starts, const int *columns, const double *values, const double *p, double *q, double *pq)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    double sum = 0;
    if (i < n) {
        for (int k = starts[i]; k < starts[i + 1]; k++) sum += values[k] * p[columns[k]];
        q[i] = sum;
    }
    add(pq, i < n ? p[i] * sum : 0);
}
__global__ void advance(int n, double alpha, const double *p, const double *q, double *x, double *r, double *rr)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < n) x[i] += alpha * p[i], r[i] -= alpha * q[i];
    add(rr, i < n ? r[i] * r[i] : 0);
}
__global__ void turn(int n, double beta, const double *r, double *p)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < n) p[i] = r[i] + beta * p[i];
}"""


def laplacian(side: int) -> tuple[Any, Any, Any]:
    """The five-point matrix: where each row begins, its columns, and their values."""
    y, x = np.divmod(np.arange(side * side), side)
    columns = (y * side + x)[:, None] + np.array([-side, -1, 0, 1, side])
    inside = np.stack([y > 0, x > 0, x >= 0, x < side - 1, y < side - 1], axis=1)
    values = np.broadcast_to([-1.0, -1.0, 4.0, -1.0, -1.0], columns.shape)
    return np.append(0, inside.sum(axis=1).cumsum()).astype("i4"), columns[inside].astype("i4"), values[inside]


def solve(on: Any, kernels: list[mycel.Kernel], matrix: list[mycel.DeviceArray], most: int) -> tuple[mycel.DeviceArray, int]:
    """For a right side of ones. Returns the solution and the number of iterations."""
    (multiply, advance, turn), n = kernels, len(matrix[0]) - 1
    x, q, r, p = on.zeros(n, "f8"), on.zeros(n, "f8"), on.array(np.ones(n)), on.array(np.ones(n))
    rr, iterations = float(n), 0
    while rr > 1e-16 * n and iterations < most:
        pq = multiply.launch(over=n, n=n, starts=matrix[0], columns=matrix[1], values=matrix[2], p=p, q=q, pq=mycel.FSum()).pq[0]
        before, rr = rr, advance.launch(over=n, n=n, alpha=rr / pq, p=p, q=q, x=x, r=r, rr=mycel.FSum()).rr[0]
        turn.launch(over=n, n=n, beta=rr / before, r=r, p=p)
        iterations += 1
    return x, iterations


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mesh", action="store_true", help="run on the members, and not in this process")
    parser.add_argument("--size", type=int, default=256)
    options = parser.parse_args()
    on: Any = mycel.connect() if options.mesh else mycel
    starts, columns, values = matrix = laplacian(options.size)
    x, iterations = solve(on, [on.kernel(SOURCE, name) for name in ("multiply", "advance", "turn")], [on.array(part) for part in matrix], 100_000)
    residual = np.abs(np.add.reduceat(values * np.asarray(x)[columns], starts[:-1]) - 1).max()
    print(f"{iterations} iterations; the largest residual is {residual:.1e}; hash {x.hash()[:16]}")


if __name__ == "__main__":
    main()
