// Bin sets of tallies. A *tally* is an array that a kernel changes only by atomics whose order leaves no trace, and
// doesn't read. A *bin set* is those of its elements that one kind of atomic changes: all of a histogram, or one member
// of a struct of totals. Cores and members may each change a private copy of a tally, and merge these by its bin sets.
//
// The analysis reads the module of usage.h. It follows each address as an interval and a stride, and gives a parameter
// bin sets only if those of different kinds can't overlap. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_BINS_H
#define HIP_USER_ANALYSIS_BINS_H

#include "core/bytes.h"
#include "core/error.h"

enum { KERNEL_BIN_SETS_MAX = 64, KERNEL_BIN_SET_SIZE = 22 };
#define KERNEL_BINS_FAR (INT64_C(1) << 48)  // no array has an offset beyond it

// Its elements lie `low`, `low + period` .. bytes from the parameter's pointer, up to `high`.
struct kernel_bin_set {
    uint8_t parameter;
    uint8_t reduction;  // enum kernel_reduction
    uint32_t period;
    int64_t low, high;
};

struct kernel_bins {
    bool has_unaligned_words;  // the kernel may load a pointer that isn't aligned
    uint32_t count;
    struct kernel_bin_set of[KERNEL_BIN_SETS_MAX];
};

// `threads`: of a block. A module that it can't read has no bin sets.
void kernel_bins_find(struct kernel_bins *bins, struct slice module, uint32_t threads);

#endif
