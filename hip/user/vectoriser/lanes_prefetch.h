// Prefetches for the accesses that a processor doesn't foresee. An access keeps its last address, and asks for the
// memory that lies a few such steps ahead. That is done in a loop that jumps far, and between barriers: a tile's rows
// are short, and a processor stops reading ahead while a block computes. There, each unit has its own last address, so
// a step leads to the next block of the grid, or to the next plane of a loop with barriers.
#ifndef HIP_USER_VECTORISER_LANES_PREFETCH_H
#define HIP_USER_VECTORISER_LANES_PREFETCH_H

#include "hip/user/vectoriser/lanes_code.h"

void lanes_prefetch(struct lanes_code *c, const char *address, int64_t offset);
// Whether it loads the lanes' elements side by side in a loop, and each iteration's far from those of the last.
bool lanes_jumps_far(struct lanes_code *c, const struct flow_instruction *i);
// For a load or store whose lanes likely lie `stride` bytes apart, from `first` on.
void lanes_prefetch_run(struct lanes_code *c, const struct flow_instruction *i, const char *first, int64_t stride);
// For one lane of a load whose lanes lie anywhere, as those of a tile's halo do. `lane`: an i64.
void lanes_prefetch_lane(struct lanes_code *c, const struct flow_instruction *i, const char *address, const char *lane);

#endif
