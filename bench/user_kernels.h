// `mycel bench kernel`: the kernels of examples/kernels/ on one core, for each instruction set. With --compare, beside
// the same work in plain C by gcc, and as OpenCL by PoCL (rivals/kernels.cl). It needs the repository.
#ifndef BENCH_USER_KERNELS_H
#define BENCH_USER_KERNELS_H

#include "bench/bench.h"

#define BENCH_USER_KERNELS_NAMES "primes ep mandelbrot collatz product sum saxpy stencil histogram"
#define BENCH_USER_KERNELS_ISAS  "avx512 avx2 neon"

int bench_user_kernels(struct bench *b);

#endif
