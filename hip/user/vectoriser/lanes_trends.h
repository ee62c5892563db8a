// Trends: guesses about values that no proof makes uniform or consecutive, such as an index that is clamped at an edge
// or computed from a quotient. A guess only chooses which test is written; the lanes' values decide when they run.
#ifndef HIP_USER_VECTORISER_LANES_TRENDS_H
#define HIP_USER_VECTORISER_LANES_TRENDS_H

#include "hip/user/vectoriser/lanes_code.h"

void lanes_find_trends(struct lanes_code *c);  // after uniformity_find
// Of an address at which `bytes` are accessed in the current block: CONSECUTIVE if they likely lie side by side.
enum lanes_trend lanes_trend_of_access(struct lanes_code *c, const struct flow_operand *address, uint64_t bytes);

// If the i1 `holds` is true, each lane that isn't idle has the address `first` plus its number times the stride.
struct lanes_run {
    const char *holds, *first;  // NULL: no stride is worth a test
    int64_t stride;
};
struct lanes_run lanes_run_of(struct lanes_code *c, const struct flow_operand *address, uint64_t bytes);

#endif
