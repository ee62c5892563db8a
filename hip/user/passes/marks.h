// Convergence marks: calls that are added to the unoptimised module of a kernel whose threads wait for each other.
// Clang's optimiser keeps the meaning of one thread, but not the points where threads meet again; it can't move, copy
// or remove these calls (device/fibers.inc). Pure; any thread.
//
//   before each loop          An inner loop at the top of an outer one would be merged with it. Threads that leave the
//                             inner loop early would then reach a barrier or shuffle an iteration before the others.
//   around a volatile store   Kernels for older GPUs exchange values within a warp so, without any barrier.
//   before a fence            The same, unless threads may wait in loops.
//   around a volatile load    The same, if the stores aren't volatile (lockstep.h).
//   before a volatile access  If threads may wait in loops (waiting.h): a read is a poll, and a store is progress.
//
// Threads that run one by one, or on NVIDIA's GPUs, must know who takes part in a shuffle. So all shuffles have
// places, in the order that they would have if every call were inlined, and of a warp's waiting threads those at the
// earliest place go on.
//
//   around a call that shuffles      The thread moves to the call's first place, and back.
//   at the head of a loop with one   It waits at a place behind the loop's body, for those that are still in there.
#ifndef HIP_USER_PASSES_MARKS_H
#define HIP_USER_PASSES_MARKS_H

#include "hip/user/analysis/signature.h"

// The caller frees the text. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_marks_add(struct slice module, const struct kernel_needs *needs, struct slice *text);

#endif
