// Analysis of running sums in shared memory. It finds the variables to which threads either only add floats between two
// barriers, or add none. Nothing can then see such a sum before the next barrier, so GPUs collect its terms in pairs
// without a lock (device/sums.inc). Pure; any thread.
#ifndef HIP_USER_ANALYSIS_SHARED_SUMS_H
#define HIP_USER_ANALYSIS_SHARED_SUMS_H

#include <stdio.h>

#include "core/bytes.h"

enum { KERNEL_SHARED_SUMS_MAX = 8 };

struct kernel_shared_sums {
    uint32_t count;
    uint32_t element_size;  // of all of them
    uint32_t fixed_bytes;   // at least those of all the kernel's fixed shared memory
    struct kernel_shared_sum {
        uint32_t line;   // of its definition in the kernel's module; 0: it is the dynamic memory ..
        uint32_t bytes;  // .. which has the launch's size instead
    } of[KERNEL_SHARED_SUMS_MAX];
};

// `usage`: the optimised thread of usage.h, in which no call of the user's is left. `module`: its source (module.h).
// Without memory, or for code that it can't follow, it finds none.
struct kernel_shared_sums kernel_shared_sums_find(struct slice usage, struct slice module);
// Writes the macros of device/link.inc. The pairs take only room that every device has, so the last elements may get
// none, and keep their locks.
void kernel_shared_sums_write(FILE *to, const struct kernel_shared_sums *sums, uint32_t dynamic_bytes);

#endif
