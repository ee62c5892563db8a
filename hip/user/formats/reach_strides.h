// Strides of a reach (reach.h). A node's intervals are found first, and never depend on strides. Its pieces
// (reach_piece.h) then say which of these numbers it can have. Pure; any thread.
#ifndef HIP_USER_FORMATS_REACH_STRIDES_H
#define HIP_USER_FORMATS_REACH_STRIDES_H

#include "hip/user/formats/reach.h"

// Gives `s`, which has the intervals of this operation, its pieces, if they say more and there is room for them.
void reach_strides_refine(struct kernel_reach *reach, struct reach_set *s, enum reach_operation op,
                          const struct reach_set *a, const struct reach_set *b);
// Records an access of up to `bytes` bytes, which is positive.
void reach_strides_note_access(struct kernel_reach *reach, bool writes, uint32_t parameters, const struct reach_set *at,
                               int64_t bytes);

#endif
