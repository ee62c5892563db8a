// Distance of two addresses that differ only by a constant, as those of `tile[y][x]` and `tile[y - 1][x + 1]` do.
#ifndef HIP_USER_FLOW_DISTANCE_H
#define HIP_USER_FLOW_DISTANCE_H

#include "hip/user/flow.h"

// Bytes from `a` to `b`, where no int wraps in one and not in the other. False: it isn't known to be a constant.
bool flow_distance(struct ir *m, const struct flow_operand *a, const struct flow_operand *b, int64_t *bytes);

#endif
