// Proof that a waiting kernel (waiting.h) can't end by itself, from the module of the usage analysis. With it, a launch
// whose polls keep their values is stuck, and not merely long (hip/arrays/cores/poll_watch.h). Pure; any thread.
//
// A *pause* is an instruction at which another thread may get its turn: a poll, a volatile store, an atomic, a fence, a
// barrier or a shuffle. A value is *steady* if it follows from polls and from values outside of the loops with pauses,
// and never from itself. The loops are steady if all their branches are, and their atomics, volatile stores and stores
// to a polled array. So they may count and work, but no count, result or clock may decide their course.
#ifndef HIP_USER_ANALYSIS_STEADY_LOOPS_H
#define HIP_USER_ANALYSIS_STEADY_LOOPS_H

#include "hip/user/formats/bundle.h"

enum { STEADY_PAUSES_MAX = 32 };  // in the kernel. It bounds the turns in which a thread reaches its loop

bool kernel_loops_are_steady(struct slice module);  // false also if flow.h can't read it

#endif
