// One GPU of a queue or a holder: copies of arrays, and its share of a launch. A GPU has no guard pages, so each copy
// and each total lies between gaps with a pattern. One thread at a time, which may be another one each time.
#ifndef ARRAYS_GPU_H
#define ARRAYS_GPU_H

#include "arrays/cores.h"
#include "arrays/operation.h"
#include "hip/launcher/gpu_session.h"

enum { ARRAY_GPUS_MAX = 16 };

// It starts zeroed, but for the first three fields.
struct array_gpu {
    char name[32], pci[16];  // "amd:0", and its address
    bool is_lent;            // a launch that takes too long ends the process
    struct gpu_session session;
    struct gpu_block scratch;  // a launch's totals, structs and constants ..
    uint8_t *staged;           // .. and as many bytes on the host
};

// An array's copy. Its bytes are undefined at first.
struct array_gpu_copy {
    struct gpu_block block;
    uint8_t *bytes;  // NULL: there is none
};

// Opens it if that hasn't happened, and makes it this thread's device. False, with `why`.
bool array_gpu_select(struct array_gpu *g, char why[LAUNCHER_WHY_SIZE]);
void array_gpu_close(struct array_gpu *g);
// These take a selected GPU. False: it is full, or has failed.
bool array_gpu_allocate(struct array_gpu *g, const struct mycel_array *a, struct array_gpu_copy *copy);
bool array_gpu_reserve(struct array_gpu *g, const struct array_operation *op, const struct kernel_launch *l);

struct array_gpu_share {
    struct array_gpu *gpu;  // it has reserved for the operation
    struct gpu_module *module;
    const struct array_operation *op;
    const struct kernel_launch *launch;
    const struct array_gpu_copy *copies[KERNEL_PARAMETERS_MAX];  // by operand
    uint32_t unproven;  // a bit for each one that it may write beyond its array
    uint32_t first, count;
    const struct array_cores *cores;  // their interruption ends it after a time slice
    // ---- answers ----
    const uint8_t *totals[KERNEL_PARAMETERS_MAX];
    uint64_t took_ns;
    int err;  // FAULT or CANCELLED, with `why`
    char why[ARRAY_WHY_SIZE];
};

void array_gpu_run(void *share);

#endif
