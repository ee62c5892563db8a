// Exchanges between a warp's threads in shared memory. Programs rely on the lanes to keep step there, even without a
// barrier. A scalar loop over the lanes gives the same only if no lane uses what another one writes.
#ifndef HIP_USER_VECTORISER_LANES_EXCHANGES_H
#define HIP_USER_VECTORISER_LANES_EXCHANGES_H

#include "hip/user/vectoriser/lanes_bounds.h"

struct lanes_exchanges;  // the function's accesses to shared memory

struct lanes_exchanges *lanes_list_exchanges(struct lanes_code *c);
// Of the blocks from `head` to the place `last`.
bool lanes_may_exchange(struct lanes_code *c, const struct lanes_exchanges *all, const struct flow_block *head,
                        uint32_t last);

// Whether the addresses of an access in a region's first block are known before it runs, and have their stride
// wherever they lie in an array of the image.
bool lanes_is_foreseeable(const struct lanes_code *c, const struct flow_block *head, const struct lanes_span *s);

#endif
