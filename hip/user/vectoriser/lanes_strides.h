// Values that grow by a stride from lane to lane (lanes_text.h): where they start, and whether the stride holds.
#ifndef HIP_USER_VECTORISER_LANES_STRIDES_H
#define HIP_USER_VECTORISER_LANES_STRIDES_H

#include "hip/user/vectoriser/lanes_code.h"

// The form LANES_FIRST. NULL: it is the instruction itself, with the first lane's operands.
const char *lanes_stride_start(struct lanes_code *c, const struct flow_instruction *i);
const char *lanes_stride_holds(struct lanes_code *c, const struct flow_instruction *i, const char *first);  // an i1

#endif
