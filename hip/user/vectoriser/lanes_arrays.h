// Interleaving of the threads' own arrays: element k of all lanes lies side by side, as in a GPU's local memory. So
// `own[k]` with a uniform k is one vector, and not a gather.
#ifndef HIP_USER_VECTORISER_LANES_ARRAYS_H
#define HIP_USER_VECTORISER_LANES_ARRAYS_H

#include "hip/user/vectoriser/lanes_code.h"

// Before uniformity_find. It takes each array whose elements have one size and whose address goes nowhere else, and
// widens its type and that of its getelementptrs.
void lanes_interleave_arrays(struct lanes_code *c);
// Bytes of an element if the address lies in an array that is interleaved in the code being written; else 0.
uint32_t lanes_interleaving(const struct lanes_code *c, const struct flow_operand *address);
const char *lanes_indexed_type(const struct lanes_code *c, const struct flow_instruction *i);  // of a getelementptr

bool lanes_copies_interleaved(const struct lanes_code *c, const struct flow_instruction *i);  // a memcpy or memset
void lanes_copy_elements(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_operands *one);
// Writes one memset for all lanes, if the instruction is one that fills the same elements of each lane's array.
bool lanes_fill_at_once(struct lanes_code *c, const struct flow_instruction *i);

#endif
