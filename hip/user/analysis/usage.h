// Usage analysis: the ways in which a kernel uses its pointers and its grid, from the optimised module that Clang makes
// of one thread with MYCEL_USAGE. It follows each pointer through registers; one that was stored in memory may be any
// pointer that is loaded. So it may see a use that never happens, but misses none. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_USAGE_H
#define HIP_USER_ANALYSIS_USAGE_H

#include "hip/user/analysis/bins.h"
#include "hip/user/formats/launch.h"

enum kernel_change {  // the atomics have the numbers of device/runtime.inc
    KERNEL_CHANGE_STORE,
    KERNEL_CHANGE_ADD,  // of 64 bits, here and in the next four
    KERNEL_CHANGE_SIGNED_MIN,
    KERNEL_CHANGE_UNSIGNED_MIN,
    KERNEL_CHANGE_SIGNED_MAX,
    KERNEL_CHANGE_UNSIGNED_MAX,
    KERNEL_CHANGE_BITS,                              // atomicAnd, atomicOr, atomicXor
    KERNEL_CHANGE_NARROW,                            // the first of six such atomics of 32 bits
    KERNEL_CHANGE_EXACT = KERNEL_CHANGE_NARROW + 6,  // mycel_add, mycel_hit
    KERNEL_CHANGE_FLOAT,                             // atomicAdd
    KERNEL_CHANGE_DOUBLE,
    KERNEL_CHANGES,
};

// The operation that merges a private copy of an array into the array. Bundles have these numbers (queued.h).
enum kernel_reduction {
    KERNEL_REDUCE_NONE,
    KERNEL_REDUCE_ADD,  // these five have the order of enum kernel_change
    KERNEL_REDUCE_SIGNED_MIN,
    KERNEL_REDUCE_UNSIGNED_MIN,
    KERNEL_REDUCE_SIGNED_MAX,
    KERNEL_REDUCE_UNSIGNED_MAX,
    KERNEL_REDUCE_AND,
    KERNEL_REDUCE_OR,
    KERNEL_REDUCE_XOR,
    KERNEL_REDUCE_REALS,      // adds running sums
    KERNEL_REDUCE_MIXED,      // in no bundle: the array has bin sets of several kinds (bins.h)
    KERNEL_REDUCE_WIDE = 16,  // is added to those for elements of 64 bits, and not of 32
};

// Block b's accesses lie within the bytes from b * stride + low to b * stride + high.
struct kernel_block_span {
    int64_t stride, low, high;
};

struct kernel_usage {
    uint16_t changes[KERNEL_PARAMETERS_MAX];    // by parameter: a bit for each enum kernel_change
    uint8_t alignments[KERNEL_PARAMETERS_MAX];  // by parameter: the largest that an access needs, up to 16; or 0
    struct kernel_block_span
        spans[KERNEL_PARAMETERS_MAX];  // by parameter, in a grid of one dimension; zeros: no access
    uint32_t unbounded, read;          // a bit for each parameter: its span isn't known; it is read
    bool adds_reals_locally;           // by atomicAdd in shared or a thread's memory ..
    uint32_t adds_reals_line;          // .. in this line; or 0
    bool block_y, block_z;             // it reads blockIdx.y but not gridDim.y; the same for z
    bool shared;                       // it has shared memory
    bool arrays;                       // shared, local or constant ones
    bool shuffles;
    uint32_t bit_operations;  // a bit for each of atomicAnd, atomicOr and atomicXor that it has
    struct kernel_bins bins;
    // ---- only in a whole file's module ----
    uint32_t summed;        // by whole_settle_atomics: a bit for each parameter to whose elements it adds floats
    uint16_t far_changes;   // as `changes`, through the pointers that it follows
    uint16_t atomics;       // as `changes`, on any memory
    bool has_running_sums;  // by whole_settle_atomics: it adds floats to elements (hip/arrays/cores/running_sums.h)
    bool shows_order;       // it uses an atomic's old value, or swaps
    bool uses_old_values;
    bool fences, asserts, reads_clock;
    bool may_wait;          // for other threads (waiting.h); the driver sets it
    bool keeps_calls;       // through a pointer, or of a function that the optimiser couldn't inline
    bool follows_pointers;  // it loads an address from memory, or makes one of a number
    bool stores_pointers;   // it stores a parameter's address, or makes a number of it
    bool grid_x;            // it reads gridDim.x
    uint32_t signed_scale;  // the largest multiple of blockIdx.x that it takes for a signed 32-bit number; or 0
};

// `threads`: of a block. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_usage_read(struct kernel_usage *u, struct slice module, uint32_t threads);
// The operation, such as "atomicMax", by which the kernel changes the argument so that the results of parts can't be
// merged; NULL: there is none.
const char *kernel_usage_conflict(const struct kernel_usage *u, const struct kernel_launch *l, uint32_t argument);
// Whether only atomics of one kind change the parameter, and nothing reads it: their order then leaves no trace.
bool kernel_usage_commutes(const struct kernel_usage *u, uint32_t parameter);
// The enum kernel_reduction by which cores may change copies of the parameter's array in its place; or NONE.
uint8_t kernel_usage_merge(const struct kernel_usage *u, uint32_t parameter);
// Whether its images for CPUs can lock their atomics, so that several cores may share them (device/link.inc). Only a
// program's kernel that uses old values has them, since its bits aren't fixed anyway.
bool kernel_usage_locks(const struct kernel_usage *u);
// Whether it is proven that no block accesses what another one stores through the same parameter.
bool kernel_usage_stores_apart(const struct kernel_usage *u, bool has_rows);
// Whether each block is proven to access only its own elements of an `out`, or of an array what no other block does.
bool kernel_usage_is_own(const struct kernel_usage *u, const struct kernel_launch *l, uint32_t argument);
// "sum", "min", "max" or "fsum" if the parameter is changed by such atomics; else NULL.
const char *kernel_usage_total(const struct kernel_usage *u, uint32_t parameter);

#endif
