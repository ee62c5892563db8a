// Comparison of a device's kernels with the CPU's, bit by bit, on random numbers and ragged shapes. A GPU's results go
// into its check log (hip/check_log.h), so that it isn't used for what it got wrong. On the device's thread.
#ifndef LLM_HIP_COMPARE_H
#define LLM_HIP_COMPARE_H

#include "hip/check_log.h"
#include "llm/hip/device.h"

enum hip_compare_size {
    HIP_COMPARE_SHORT,   // a few blocks of each kind of kernel: whenever a GPU opens for work
    HIP_COMPARE_MEDIUM,  // every type of matrix, and every size of tiles
    HIP_COMPARE_LARGE,   // the same in the shapes of real work
};

struct hip_compare_options {
    enum hip_compare_size size;
    enum hip_isa reference;  // the CPU's instruction set
    const char *only;        // cases whose names begin so; NULL: all
    // Called before each case, and after one that differs. May be NULL.
    void (*report)(void *context, const char *name, bool differs);
    void *context;
};

// `*wrong`: the uses (enum hip_use) of the cases that differ. NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err hip_compare(struct hip_device *d, const struct hip_compare_options *o, uint32_t *wrong);
// The short comparison of a GPU that was just opened. `*wrong` includes what its check log has.
CORE_MUST_USE enum core_err hip_compare_opened(struct hip_device *d, uint32_t *wrong);

// The reason why work doesn't run on a GPU, after VERIFY_FAILED.
#define HIP_COMPARE_DIFFERS "its results differ from the CPU's"

#endif
