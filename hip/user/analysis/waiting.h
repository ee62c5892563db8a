// Search for loops in which a thread may wait for another one, in the module of the usage analysis (usage.h). Such a
// kernel's threads and blocks must take turns (hip/arrays/cores/waiting_blocks.h). Pure; any thread.
//
// A *poll* is a volatile read, an atomic whose old value is used and that may leave its word as it is, a look at the
// clock, or any read in a loop with a fence. A loop may wait if it can repeat a poll at the same address, unless it
// makes progress by itself: it works, and either counts towards its end, or counts and sets the word that it polls.
// So a queue's ticket is no poll, nor is a swap that is tried again with the value that it has seen.
#ifndef HIP_USER_ANALYSIS_WAITING_H
#define HIP_USER_ANALYSIS_WAITING_H

#include "hip/user/formats/bundle.h"

bool kernel_may_wait(struct slice module);  // false also if flow.h can't read it

#endif
