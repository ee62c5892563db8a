// PoCL on one core, as a rival of users' kernels (user_kernels.c). The library is opened when it is needed, and stays
// until the process ends. Its kernels take a number, an input, an output and totals.
#ifndef BENCH_OPENCL_H
#define BENCH_OPENCL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Starts zeroed.
struct opencl {
    void *queue, *program, *kernel, *buffers[3];
};

// False: there is no PoCL. `avx2`: it mustn't use AVX-512.
bool opencl_open(struct opencl *o, const char *source, bool avx2, void *input, size_t input_size, size_t out_size);
bool opencl_choose(struct opencl *o, const char *kernel);  // false also if it isn't open
// Runs `over` work-items in `rows` rows, in groups of x * y. `totals` go there and back; up to 4 KiB.
void opencl_run(struct opencl *o, uint64_t over, size_t rows, size_t x, size_t y, void *totals, size_t size);
void opencl_move_out(struct opencl *o, void *bytes, size_t size, bool there);  // copies the output there, or back

#endif
