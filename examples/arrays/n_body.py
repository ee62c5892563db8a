"""Bodies that all attract each other, by leapfrog steps: python3 n_body.py [--mesh] [--size N] [--steps N]

Each body reads all others, so on a mesh every member gets every position, and keeps its own bodies' velocities."""
import argparse
from typing import Any

import numpy as np

import mycel

SOURCE = """
// A body is its position, and its mass as w.
__global__ void step(int n, float dt, const float4 *now, float4 *next, float4 *velocities)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i >= n) return;
    const float4 own = now[i];
    float4 v = velocities[i];
    for (int k = 0; k < n; k++) {
        const float x = now[k].x - own.x, y = now[k].y - own.y, z = now[k].z - own.z, squared = x * x + y * y + z * z + 0.01f;
        const float pull = dt * now[k].w / (squared * sqrtf(squared));
        v.x += pull * x, v.y += pull * y, v.z += pull * z;
    }
    velocities[i] = v;
    next[i] = {own.x + dt * v.x, own.y + dt * v.y, own.z + dt * v.z, own.w};
}"""

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mesh", action="store_true", help="run on the members, and not in this process")
parser.add_argument("--size", type=int, default=8192)
parser.add_argument("--steps", type=int, default=100)
options = parser.parse_args()
on: Any = mycel.connect() if options.mesh else mycel
step, n = on.kernel(SOURCE), options.size

bodies = np.random.default_rng(1).random((n, 4), "f4") * 2 - 1
bodies[:, 3] = 1 / n
a, b, velocities = on.array(bodies), on.zeros((n, 4), "f4"), on.zeros((n, 4), "f4")
for _ in range(options.steps):
    step.launch(over=n, n=n, dt=0.01, now=a, next=b, velocities=velocities)
    a, b = b, a

before, after = (np.linalg.norm(cloud[:, :3], axis=1).mean() for cloud in (bodies, np.asarray(a)))
momentum = np.abs(np.asarray(velocities).mean(axis=0, dtype="f8")).max()
print(f"the cloud's mean radius went from {before:.3f} to {after:.3f}, and its momentum stayed below {momentum:.0e}; hash {a.hash()[:16]}")
