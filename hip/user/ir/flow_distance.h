// Addresses as sums of terms. They give the distance of two addresses that differ only by a constant, as those of
// `tile[y][x]` and `tile[y - 1][x + 1]` do, and the part of an array that a thread may access.
#ifndef HIP_USER_IR_FLOW_DISTANCE_H
#define HIP_USER_IR_FLOW_DISTANCE_H

#include "hip/user/ir/flow.h"

// Bytes from `a` to `b`, where no int wraps in one and not in the other. False: it isn't known to be a constant.
bool flow_distance(struct ir *m, const struct flow_operand *a, const struct flow_operand *b, int64_t *bytes);

// An address is `pitch` times the thread's column, plus `least` to `most` bytes, behind the start of its variable.
// The column is the thread's number modulo `columns`. Without one, both are 0.
struct flow_offsets {
    int64_t columns, pitch, least, most;
    bool is_stack;  // it has a further index without known bounds, and they don't count it (flow_stack_offsets_of)
};

// For an address that is checked to lie in a variable of the image. `threads`: of the block. False: they aren't known.
bool flow_offsets_of(const struct flow *f, const struct flow_operand *address, uint32_t threads,
                     struct flow_offsets *found);
// The same for a stack of each thread. Its depth steps over all columns, as in `stack[depth][thread]`. Or it takes
// small steps, as in `stack[thread][depth]`; it is then assumed, and not proven, to stay in its column.
bool flow_stack_offsets_of(const struct flow *f, const struct flow_operand *address, uint32_t threads,
                           struct flow_offsets *found);

#endif
