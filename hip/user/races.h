// Traced images, which report each access to memory to a race detector (race_detector.h), and the search for races in
// a process of its own. Its blocks run one after the other on one copy of the arrays (changes.h). A race ends that
// process (guards.h). One thread.
#ifndef HIP_USER_RACES_H
#define HIP_USER_RACES_H

#include "hip/user/guards.h"

// Adds the calls to an optimised module with opaque pointers. The caller frees the text. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_races_instrument(struct slice module, struct slice *text);
// The same for a kernel without shared memory. If it can, it adds KERNEL_TRACES_ALL_SECTION (cpu_image.h).
CORE_MUST_USE enum core_err kernel_races_instrument_unshared(struct slice module, struct slice *text);

// `g` has begun. False: no memory.
bool kernel_races_open(const struct kernel_guards *g, const struct kernel_signature *s);
// The block that runs in a turn: the first, the last, the second ..; fewer than 2^31 turns are taken.
uint32_t kernel_races_block(uint32_t turn);
void kernel_races_end_turn(void);

#endif
