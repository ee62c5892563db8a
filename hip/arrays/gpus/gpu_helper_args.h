// Arguments of the helper kernels (gpu_helpers.hip). This is C and C++.
#ifndef HIP_ARRAYS_GPUS_GPU_HELPER_ARGS_H
#define HIP_ARRAYS_GPUS_GPU_HELPER_ARGS_H

#include <stdint.h>

enum {
    ARRAY_HELPER_GAPS = 16,  // of one launch
    ARRAY_CHECKING_THREADS = 1024,
    ARRAY_MERGING_THREADS = 32,
};

// It has at least 16 bytes, at any address.
struct array_gpu_gap {
    const uint8_t *at;
    uint32_t size, pattern;  // the latter is a byte
};

struct array_check_args {
    uint32_t *marks;
    struct array_gpu_gap gaps[ARRAY_HELPER_GAPS];
};

// An element of an fsum (hip/user/formats/buffers.h).
enum { ARRAY_SUM_WORDS = 34, ARRAY_SUM_INFINITY = 1, ARRAY_SUM_MINUS_INFINITY = 2 };
struct array_exact_sum {
    uint64_t positive[ARRAY_SUM_WORDS], negative[ARRAY_SUM_WORDS], flags;
};

struct array_merge_args {
    const struct array_exact_sum *sums;
    void *elements;
    uint32_t count, size;  // the latter tells floats from doubles
};

#endif
