// Width of a long kernel's vectors. At a target's usual width a float takes two registers and a double four, which
// hides their latency. A kernel with many values at a time would only spill them, and take longer to compile. Pure.
#ifndef HIP_USER_VECTORISER_LANES_WIDTH_H
#define HIP_USER_VECTORISER_LANES_WIDTH_H

#include "hip/user/formats/bundle.h"

// Takes the module of usage.h. Returns the number that divides the usual width: 1, 2 or 4.
uint8_t kernel_lanes_crowding(struct slice module);

#endif
