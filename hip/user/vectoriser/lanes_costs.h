// Estimated costs of a thread's code, as vector code and as scalar code, for the choice between them (lanes_regions.h).
// Costs count scalar instructions, of which a core does about four in a cycle.
#ifndef HIP_USER_VECTORISER_LANES_COSTS_H
#define HIP_USER_VECTORISER_LANES_COSTS_H

#include "hip/user/vectoriser/lanes_bounds.h"

enum { LANES_ITERATIONS = 8 };  // expected of a loop

struct lanes_cost {
    double vector, scalar;  // the latter for one lane
};

struct lanes_cost lanes_cost_of_block(struct lanes_code *c, const struct flow_block *b);
// The cost of the whole function's vector code for all units of a block.
double lanes_cost_of_units(struct lanes_code *c);
// The time for which an iteration of the loop waits for the results of the one before.
double lanes_chain_cost(struct lanes_code *c, const struct flow_block *head);
// The share of a region's threads that run one of its blocks. Vector code runs it for all of them.
double lanes_share_of(const struct flow_block *b, const struct flow_block *head);
// The added cost of an access if its row ends between the lanes, or else if some lanes are idle.
double lanes_penalty_of(struct lanes_code *c, const struct flow_instruction *i, bool has_rows);

#endif
