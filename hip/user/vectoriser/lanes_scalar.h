// Scalar copy of a region (lanes_regions.h): a loop over the lanes that wait at its first block, around the thread's
// own code. Vectors from outside are read from arrays, and values for outside are collected in arrays.
#ifndef HIP_USER_VECTORISER_LANES_SCALAR_H
#define HIP_USER_VECTORISER_LANES_SCALAR_H

#include "hip/user/vectoriser/lanes_code.h"

// Of the region that begins at `c->block`, for `c->lanes`, which has some. Its arrivals stay as they are.
void lanes_write_scalar(struct lanes_code *c);

#endif
