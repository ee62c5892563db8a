// Active threads of a stretch (lanes_stretches.h). In a level of a tree or a scan, all work lies behind a test of the
// thread's number, such as `t < n`, `2 * s * t < n` or `t % (2 * s) == 0`. Such a *filter* tells where the next thread
// is that may pass it, and the stretch's loop jumps to that one's unit.
#ifndef HIP_USER_VECTORISER_LANES_ACTIVE_H
#define HIP_USER_VECTORISER_LANES_ACTIVE_H

#include "hip/user/vectoriser/lanes_code.h"

// After lanes_prepare_values, with `c->whole`. Sets the blocks' `filter`, `has_work` and `leads_to_filter`.
void lanes_find_filters(struct lanes_code *c);
// At the end of a block: lowers `c->next_thread` to the first thread behind this unit that may pass its filters.
void lanes_write_filters(struct lanes_code *c);
// Whether only threads that have passed a filter of the open stretch reach the block.
bool lanes_is_filtered(const struct lanes_code *c, const struct flow_block *b);

#endif
