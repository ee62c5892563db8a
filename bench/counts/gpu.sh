#!/bin/sh
# What the GPU kernels execute for a layer of Llama 8B in Q4_K, and for one of a training step, counted without a GPU:
# gpu.c says how. These are counts, not times. Exit status 1 if one is above its limit.
#
#   bench/counts/gpu.sh [-v]      -v: each kernel's part, too
cd "$(dirname "$0")/../.." && exec ./zig.sh build gpu-counts -- "$@"
