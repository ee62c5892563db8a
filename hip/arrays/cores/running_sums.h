// Running sums: the exact totals behind floats that a program's kernel changes by atomicAdd. The element itself always
// has its total, rounded. The table has only what that rounding has lost, so an element without a loss has no entry.
// An element's bits then don't depend on the order of the additions.
//
// Invariants
//   1. An entry counts only while its element has the entry's rounded total. So a store begins a new sum.
//   2. An entry in shared memory counts only for its block, and any other one only for its launch.
//   3. Adding takes no lock and doesn't call malloc, since a kernel may be left at any instruction (cores.h).
//
// Each core has its own tables. It adds to an array itself, or to a private copy of it (private_copies.h).
#ifndef HIP_ARRAYS_CORES_RUNNING_SUMS_H
#define HIP_ARRAYS_CORES_RUNNING_SUMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sums_table {
    struct sums_slots *slots, *moving;  // the latter only while the table grows
    struct sums_terms *terms, *moving_terms;
};

// Zeroed, it is empty.
struct running_sums {
    struct sums_table of_arrays, of_block;
    uintptr_t image;  // the kernel's memory, which has the shared variables
    size_t image_size;
    uint32_t block;
};

// Adds to a float or a double of `size` bytes. False: no memory.
bool running_sums_add(struct running_sums *s, void *element, double x, uint32_t size, uint32_t block);
// An element of an array or of a copy, with the sums of the core that has added to it.
struct running_part {
    const struct running_sums *sums;
    void *element;
};
// After a launch's additions: gives the first element the exact total of all, rounded. Cores may do that side by side
// for different elements, each with its `own` sums. False: no memory.
bool running_sums_merge(struct running_sums *own, const struct running_part *parts, uint32_t count, uint32_t size);

// As tally_find_terms (hip/arrays/common/tally.h), for an element to which only the core with these sums has added.
uint32_t running_sums_find_terms(void *sums, const uint8_t *element, uint32_t size, double *terms);

void running_sums_clear(struct running_sums *s);  // between launches; it keeps up to 1 MiB for each table
void running_sums_close(struct running_sums *s);

#endif
