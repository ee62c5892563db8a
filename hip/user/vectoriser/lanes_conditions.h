// Conditions of the vectoriser's branches as bits. A comparison of a number that counts from lane to lane, as in
// `if (threadIdx.x < n)`, needs no vector for that, and Clang can follow it.
#ifndef HIP_USER_VECTORISER_LANES_CONDITIONS_H
#define HIP_USER_VECTORISER_LANES_CONDITIONS_H

#include "hip/user/vectoriser/lanes_code.h"

// The lanes in which an i1 is true. Idle ones may be among them.
const char *lanes_where(struct lanes_code *c, const struct flow_operand *o);
// An i1 without vectors that is true only if the condition is `wanted` in all lanes; NULL: there is none.
const char *lanes_all_agree(struct lanes_code *c, const struct flow_operand *o, bool wanted);

#endif
