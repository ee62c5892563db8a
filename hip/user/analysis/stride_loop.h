// Analysis of grid-stride loops, in the module of usage.h. Along one axis of the grid, such a loop is
//
//   for (i = blockIdx * C + start; i < bound; i += gridDim * C)
//
// It is *elastic* if the kernel does nothing outside of it, carries only `i` from one iteration to the next, and has no
// other use for blockIdx and gridDim. Any number of blocks then runs the same iterations. A launch must still show that
// these don't depend on each other through its arrays (hip/arrays/queue/widening.h). Pure; any thread.
#ifndef HIP_USER_ANALYSIS_STRIDE_LOOP_H
#define HIP_USER_ANALYSIS_STRIDE_LOOP_H

#include "hip/user/ir/flow.h"

struct stride_loop {
    bool exists;  // some loop computes with gridDim
    bool is_elastic, includes_bound;
    uint32_t axis;
    const struct flow_operand *first, *step, *bound;  // NULL: the loop has another form
};

struct stride_loop stride_loop_find(const struct flow *f);  // doesn't look for shared memory

#endif
