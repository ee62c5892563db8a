// Search for the count that ends a loop which a hit may also end (hit_analysis.h). Each round of such a loop passes a
// comparison of an induction variable with a bound that no hit changes. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_HIT_LOOPS_H
#define HIP_USER_ANALYSIS_HIT_LOOPS_H

#include "hip/user/analysis/hit_analysis.h"

// It marks the blocks with these comparisons. The deferred arrays must be known.
bool hit_loop_ends_by_count(const struct hit_analysis *a, const struct flow_block *head);

#endif
