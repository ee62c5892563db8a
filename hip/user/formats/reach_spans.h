// Spans of one array (reach.h), made of the pieces of its accesses. They are merged where that adds few bytes, and
// always if they have one period and share a byte. Pure; any thread.
#ifndef HIP_USER_FORMATS_REACH_SPANS_H
#define HIP_USER_FORMATS_REACH_SPANS_H

#include "hip/user/formats/reach.h"

// As kernel_reach_spans, for these bytes from the argument's address.
uint32_t reach_spans_merge(const struct reach_piece *const *pieces, uint32_t count, uint64_t offset, uint64_t size,
                           struct kernel_span spans[KERNEL_SPANS_MAX]);

#endif
