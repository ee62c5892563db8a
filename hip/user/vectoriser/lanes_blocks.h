// Control flow of the vectorised function: its blocks under masks, their branches, and loops.
#ifndef HIP_USER_VECTORISER_LANES_BLOCKS_H
#define HIP_USER_VECTORISER_LANES_BLOCKS_H

#include "hip/user/vectoriser/lanes_code.h"

void lanes_prepare_blocks(struct lanes_code *c);  // after uniformity_find
void lanes_write_blocks(struct lanes_code *c);

#endif
