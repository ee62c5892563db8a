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
result "a constant with first values and a setter" setter.cu "${one_thread[@]}" <<<"$setter"
result "the same constant as an argument" setter.cu "${one_thread[@]}" scale=5,6 <<<"$setter"

result "constants with setters that can't be arguments" tables.cu "${one_thread[@]}" <<'END'
struct Table { const float *values; int size; };
__constant__ Table table = {nullptr, 100};
namespace a { __constant__ int out = 20; }
namespace b { __constant__ int out = 3; }
__global__ void k(int *out) { atomicAdd(out, table.size + a::out + b::out); }
void set(void **at) { cudaGetSymbolAddress(at, table), cudaMemcpyToSymbol(a::out, at, 4); }
END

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

# Four rows, each of them the int 0x01010101.
printf '\1%.0s' {1..16} >rows.bin
mkdir -p "$MYCEL_HOME/lab" && chmod 700 "$MYCEL_HOME" "$MYCEL_HOME/lab"
printf 'lend = tasks\nrest = never\nno-lan = yes\ngpus = none\n' >"$MYCEL_HOME/lab/mycel.conf"
{ mycel lab up 1 && mycel lab unconfine --always; } >&2
result "a kernel over rows that reads its sum" guarded.hip --over 4 --block 2 --on cpu --home "$MYCEL_HOME/lab/1" x=rows:@rows.bin out=sum:1 <<'END'
__global__ void k(const int *x, int *out) { if (*out >= 0) atomicAdd(out, x[mycel_index()] % 256); }
END
mycel lab down >&2
