// Fibers: a scheduler that runs each thread of a launch until it lacks an element of another holder, and then begins
// the next thread. When a thousand of them wait, their elements are fetched as one batch. It needs a traced image that
// reports all accesses, and runs on one core.
//
// All fibers use one stack, one image and one set of totals. One that waits keeps a copy of its bytes in these, which
// takes far less than pages of its own would.
//
// Invariants
//   1. A thread goes on from a report only right after the source has put the access's bytes in their place.
//   2. Each fiber begins with neutral totals, since a thread may keep a total in a register while it waits.
#ifndef HIP_ARRAYS_CORES_FIBERS_H
#define HIP_ARRAYS_CORES_FIBERS_H

#include "hip/arrays/cores/engine.h"

struct fibers;

// NULL: no memory.
struct fibers *fibers_open(const struct array_operation *op, const struct kernel_launch *launch,
                           struct array_slice slice, uint8_t *stacks);
// As a serial job's `run`, which it leaves if an element can't come. `totals`: the call's buffers by argument, or
// NULLs.
void fibers_run(struct fibers *f, const struct kernel_call *call, uint8_t *const *totals);
// After the job, as the next one. The buffers of the totals are neutral again.
const uint8_t *fibers_totals(const struct fibers *f);
uint64_t fibers_accesses(const struct fibers *f);
void fibers_close(struct fibers *f);  // takes NULL

// Has a trial's tracer, which is set, find the elements in their place. Its threads wait for each one.
void fibers_serve_trial(const struct element_source *source);

#endif
