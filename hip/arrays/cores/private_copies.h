// Private copies of arrays whose atomics commute, so that several cores can run a launch without locked instructions.
// Core 0 changes the array itself. Each other core changes a copy that begins with the atomic's neutral value, and all
// copies are merged into the array afterwards. A copy has the array's margins and guards, so a stray atomic is found
// as it is on one core. The engine's thread, unless a function says otherwise.
//
// Cores change private copies, and not the array itself. A locked addition costs several times a plain one, and far
// more where cores meet. Copies cost the same whatever the indices are, so their cost is known before the launch. The
// price is that a huge array with few changes stays on one core.
//
// Invariants
//   1. A copy that is marked as neutral has only that value. Merging makes it so again, and the next launch takes it.
//   2. All copies take at most the budget, and between launches at most COPIES_KEPT_BYTES for each core.
#ifndef HIP_ARRAYS_CORES_PRIVATE_COPIES_H
#define HIP_ARRAYS_CORES_PRIVATE_COPIES_H

#include "hip/arrays/common/operation.h"
#include "hip/arrays/cores/running_sums.h"

enum {
    COPIES_MAX = 128,  // each takes 128 GiB of addresses for its guards
    COPIES_KEPT_BYTES = 16 << 20,
    COPIES_PIECE = 4096,  // bytes that are merged at once
};

// The copies of one array. Another array of that size may take them later.
struct copy_set {
    uint64_t size, neutral;  // `size` 0: the set is free
    uint64_t last_launch;
    uint32_t count;
    struct private_copy {
        uint8_t *pages;
        bool is_neutral;
    } of[COPIES_MAX];  // from core 1 on
};

// It starts zeroed.
struct private_copies {
    uint64_t budget;  // bytes; 0: an eighth of the memory that is available when the first copy is wanted
    uint64_t launches;
    struct copy_set *sets[KERNEL_PARAMETERS_MAX];
    // ---- of the present launch ----
    uint32_t count;
    struct copied_array {
        const struct array_operation *op;
        const struct array_memory *memory;
        uint32_t operands;  // a bit for each that points into it
        uint8_t merge;      // enum kernel_reduction
        struct copy_set *set;
    } arrays[KERNEL_PARAMETERS_MAX];
};

// Finds the arrays that the launch's atomics change. False, and there are none: the order of these atomics may show.
bool private_copies_find(struct private_copies *p, const struct array_operation *op);
// The estimated time for one core's copies, from their first use to their merging.
uint64_t private_copies_cost_ns(const struct private_copies *p, bool is_in_loop);
// Maps them for up to so many cores, which count core 0. Returns for how many it has.
uint32_t private_copies_map(struct private_copies *p, uint32_t cores);

// On the core's own thread, which so gets the pages on its memory node. It moves the operands' addresses to its copies.
void private_copies_begin(struct private_copies *p, uint32_t core, uint64_t *addresses);
// The place in an array that an address in or near one of the core's copies stands for. Other addresses stay.
uintptr_t private_copies_translate(const struct private_copies *p, uint32_t core, uintptr_t address);

// The cores that have begun, in ascending order from core 0 on, with their running sums.
struct copy_merge {
    const struct copied_array *array;
    uint32_t count;
    struct {
        uint32_t core;
        const struct running_sums *sums;
    } from[COPIES_MAX + 1];
};
// Merges a range of pieces, as a job's `run` on any core, whose running sums are `own`. False: no memory.
bool private_copies_merge(const struct copy_merge *m, uint32_t first, uint32_t count, struct running_sums *own);
void private_copies_mark_merged(const struct copy_merge *m);  // after all pieces
// In place of merging: adds the changes in a core's copies of floats to a tally list. False: no memory.
bool private_copies_collect(struct private_copies *p, uint32_t core, struct running_sums *sums, struct writer *list);
// The place in an array's margin at which a core's copy has changed, unless a merge has taken that along; or NULL.
const uint8_t *private_copies_find_stray(const struct private_copies *p, uint32_t core);
bool private_copies_have_reals(const struct copied_array *a);

void private_copies_end(struct private_copies *p);  // of the launch
void private_copies_close(struct private_copies *p);

#endif
