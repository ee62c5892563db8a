// Loads and stores of the vectoriser whose lanes differ. The code depends on the addresses (side by side, woven, a
// stride apart, or anywhere), and on whether all lanes are there.
#ifndef HIP_USER_VECTORISER_LANES_MEMORY_H
#define HIP_USER_VECTORISER_LANES_MEMORY_H

#include "hip/user/vectoriser/lanes_code.h"

const char *lanes_access(struct lanes_code *c, const struct flow_instruction *i);  // returns a load's vector
// Whether a load or store has so short a stride that whole vectors are moved, and their elements picked.
bool lanes_is_woven(struct lanes_code *c, const struct flow_instruction *i);

#endif
