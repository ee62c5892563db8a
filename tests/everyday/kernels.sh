#!/usr/bin/env bash
# Kernels that release 1.2 ran rightly, and that compiling whole files could refuse or change.

# result LABEL FILE WORD...: prints the kernel's totals. Its source is on standard input.
result() {
    local label=$1 file=$2 answer
    shift 2
    cat >"$file"
    if answer=$(mycel kernel run "$file" --json "$@"); then
        echo "$label: ${answer##*\"results\":}"
    else
        echo "$label: failed"
    fi
}
one_thread=(--here --over 1 --block 1 out=sum:1)

setter='__constant__ int scale[2] = {3, 4};
__global__ void k(int *out) { atomicAdd(out, scale[0] * scale[1]); }
void set(const int *values) { cudaMemcpyToSymbol(scale, values, sizeof scale); }'
result "a constant with a setter as an argument" setter.cu "${one_thread[@]}" scale=5,6 <<<"$setter"

result "defaults are those of the chosen kernel" defaults.cu --name walk::k "${one_thread[@]}" <<'END'
namespace first { __global__ void k(int *out, int n = 1) { atomicAdd(out, n); } }
namespace walk {
struct Work { void k(int n = 9) {} };
const char *ask() { return "void k(int *out, int n = 7)"; }
__global__ void k(int *out, int n = 2) { atomicAdd(out, n); }
}
END

result "abs of a class that converts to a number" abs.cu "${one_thread[@]}" <<'END'
struct Length { float metres; __device__ operator float() const { return metres; } };
__global__ void k(int *out) { atomicAdd(out, (int)abs(Length{-8})); }
END

result "a CUDA file's own operator for float2" complex.cu "${one_thread[@]}" <<'END'
#ifdef __NVCC__
#define EVERYWHERE __host__ __device__
#else
#define EVERYWHERE
#endif
typedef float2 Complex;
EVERYWHERE inline Complex operator*(Complex a, Complex b) { return {a.x * b.x - a.y * b.y, a.x * b.y + a.y * b.x}; }
__global__ void k(int *out) { const Complex z = {1, 2}; atomicAdd(out, (int)(z * z).x); }
END

mkdir -p shims
echo '#define SEED 41' >shims/curand_kernel.h
result "a header of -I with the name of one of mycel's" shim.cu -I shims "${one_thread[@]}" <<'END'
#include <curand_kernel.h>
#ifndef SEED
#define SEED 1
#endif
__global__ void k(int *out) { atomicAdd(out, SEED + 1); }
END

result "a variable named like a function that sincospif uses" angles.cu "${one_thread[@]}" <<'END'
const float cospi = -1;
__global__ void k(int *out) { float s, c; sincospif(0.5f, &s, &c); atomicAdd(out, (int)(10 * s + cospi)); }
END
