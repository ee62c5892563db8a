// Division of integers in the vectoriser. No vector instruction divides them, so doubles do: their quotient is exact
// enough for 32 bits. A uniform divisor becomes a factor, which Clang moves out of the loops that don't change it.
// A divisor of 0 faults on any processor, as x86's own instruction does.
#ifndef HIP_USER_VECTORISER_LANES_DIVISION_H
#define HIP_USER_VECTORISER_LANES_DIVISION_H

#include "hip/user/vectoriser/lanes_code.h"

// Each takes an instruction that is a quotient or a remainder.
const char *lanes_divide_vectors(struct lanes_code *c, const struct flow_instruction *i);
// For one lane of a scalar copy. `is_invariant`: the divisor is the same throughout the copy.
const char *lanes_divide_scalars(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands one,
                                 bool is_invariant);

// These take a flat index that is split into row and column (uniformity_splits_index), and never fault.
const char *lanes_share_row(struct lanes_code *c, const struct flow_instruction *i);    // an i1
const char *lanes_split_first(struct lanes_code *c, const struct flow_instruction *i);  // right if they share it
bool lanes_is_long_division(const struct flow_instruction *i);  // of 64 bits, and by no constant power of 2

#endif
