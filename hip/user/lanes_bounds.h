// Bounds checks in vectorised code, for accesses to a thread's own arrays, to shared memory and to constant tables. No
// guard page lies between those. A lane outside of its array traps, as the plain build does by Clang's own checks.
#ifndef HIP_USER_LANES_BOUNDS_H
#define HIP_USER_LANES_BOUNDS_H

#include "hip/user/lanes_code.h"

// Writes the checks in front of any instruction. Each alloca must have `leaves_block`.
void lanes_check_bounds(struct lanes_code *c, const struct flow_instruction *i);

#endif
