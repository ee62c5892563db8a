// Vectoriser: rewrites the LLVM text of one thread's function so that one call computes up to 32 threads, each in a
// SIMD lane. Pure; any thread.
#ifndef HIP_USER_VECTORISER_LANES_H
#define HIP_USER_VECTORISER_LANES_H

#include "hip/user/formats/bundle.h"

struct kernel_lanes {
    uint32_t width;    // 4, 8, 16 or 32 threads
    bool needs_warps;  // its units must be whole warps, whatever the block's rows are
    uint32_t threads;  // of a block
    uint32_t row;      // .. and of one of its rows
    bool abreast;      // MYCEL_WARPS_ABREAST is defined
    bool any_block;    // MYCEL_ANY_BLOCK is defined: `threads` is only a limit
};

// Many kernels let threadIdx.x choose a matrix's row, so that neighbouring lanes lie far apart. Compiled with
// MYCEL_MIRRORED, the vectoriser's rows are the block's columns instead. Returns whether that is worth a try: a store's
// lanes lie apart, and the order of the threads can't show.
bool kernel_lanes_may_mirror(struct slice module, struct kernel_lanes how);
double kernel_lanes_cost(struct slice module, struct kernel_lanes how);  // of a block, as lanes_costs.h counts

// Replaces mycel_one_thread by mycel_lanes (device/entry.inc). The caller frees the text.
// UNSUPPORTED: the function has something that the rewriting doesn't know, named in `why`.
CORE_MUST_USE enum core_err kernel_lanes_rewrite(struct slice module, struct kernel_lanes how, struct slice *text,
                                                 char why[KERNEL_WHY_SIZE]);

#endif
