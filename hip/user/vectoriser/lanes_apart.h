// Test for exchanges while the kernel runs, where no proof excludes them (lanes_exchanges.h). The levels of a scan have
// strides that only then are known, or padded indices. If each lane's elements of an array all lie below the next
// lane's, no lane uses what another one writes, and a scalar copy may take them one by one. The test also checks their
// bounds. Its result depends on the unit and on few numbers, such as the level's stride, and is kept for later blocks.
#ifndef HIP_USER_VECTORISER_LANES_APART_H
#define HIP_USER_VECTORISER_LANES_APART_H

#include "hip/user/vectoriser/lanes_bounds.h"

// Of the blocks from `head` to the place `last`: their addresses are known in front of them, and likely lie apart.
bool lanes_may_test_apart(struct lanes_code *c, const struct flow_block *head, uint32_t last);
// An i1 for `c->lanes`, in front of such a region that begins at `c->block`.
const char *lanes_are_apart(struct lanes_code *c);
// Whether the test of the region that begins at `head` checks the bounds of this access.
bool lanes_is_tested(struct lanes_code *c, const struct flow_block *head, const struct lanes_span *s);

#endif
