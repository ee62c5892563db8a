// Traced images, which report each access to memory to the race detectors (race_detector.h, thread_races.h), and the
// search for races in a process of its own. Its blocks run one after the other on one copy of the arrays (changes.h).
// A race between blocks ends that process (guards.h). One thread.
#ifndef HIP_USER_PASSES_RACES_H
#define HIP_USER_PASSES_RACES_H

#include "hip/user/cpu/cpu_image.h"
#include "hip/user/cpu/guards.h"
#include "hip/user/cpu/thread_races.h"

// Adds the calls to an optimised module with opaque pointers. The caller frees the text. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_races_instrument(struct slice module, struct slice *text);
// The same for a kernel without shared memory. If it can, it adds KERNEL_TRACES_ALL_SECTION (cpu_image.h).
CORE_MUST_USE enum core_err kernel_races_instrument_unshared(struct slice module, struct slice *text);

// The races between a block's threads that a search has found.
struct kernel_race_findings {
    struct thread_race race;  // as `found` of the detector
    char place[2 * KERNEL_NAME_SIZE + 32];
    uint32_t turns;  // up to the last one with such a race; 0: there is none
};

struct kernel_race_search {
    const struct kernel_guards *guards;  // they have begun
    const struct kernel_signature *signature;
    const struct kernel_cpu *image;
    uint64_t steps_max;                     // beyond them, the process ends with status 0
    struct kernel_race_findings *findings;  // zeroed, in memory that is shared with the parent
};

// Runs a block in each turn: the first, the last, the second, and so on. False: no memory.
bool kernel_races_search(struct kernel_race_search given, struct kernel_call call);
// Runs the first `turns` in two orders of their threads (ordered_run.h), and compares the results. If that takes too
// long, the process ends as after a fault. False: no memory.
bool kernel_races_try_orders(const struct kernel_launch *l, struct slice traced, struct kernel_call call,
                             uint32_t turns, bool *are_equal);

#endif
