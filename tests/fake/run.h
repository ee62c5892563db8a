// Work of the emulated GPU, which runs on the calling thread: launches, and products of the vendors' libraries.
#ifndef TESTS_FAKE_RUN_H
#define TESTS_FAKE_RUN_H

#include "tests/fake/ptx.h"

struct emulator_grid {
    struct ptx_entry entry;
    struct ptx_host *host;  // of a translated entry, else NULL. It has the launch's counts afterwards
    const void *parameters;
    uint32_t blocks[3], threads[3];
    bool strict;      // threads that skip a barrier or an exchange stop the test
    bool wide;        // warps have 64 threads
    bool first_only;  // runs one block
};
void emulator_launch(const struct emulator_grid *grid);

// A product as the vendors' libraries are asked for it, by columns: c[m, n] = beta c0 + op(a)[m, k] op(b)[k, n].
struct blas_call {
    uint64_t m, n, k;
    int transpose_a, transpose_b, is_bfloat;  // or else the factors are floats
    const void *a, *b;
    const float *c0;
    float *c;
    int64_t lda, ldb, ldc;
    float alpha, beta;
};
void blas_product(const struct blas_call *p);
// Queues it like a launch; the call "product" may be made to fail.
int driver_product(const struct blas_call *product);

#endif
