// Uniformity analysis for the vectoriser: which values are the same in all lanes or grow by a stride, and which blocks
// and loops keep their lanes together. It begins with the best case and gives up facts until all hold (Karrenberg and
// Hack, "Whole-Function Vectorization", CGO 2011). Its results are fields of the graph (flow.h).
#ifndef HIP_USER_ANALYSIS_UNIFORMITY_H
#define HIP_USER_ANALYSIS_UNIFORMITY_H

#include "hip/user/ir/flow.h"

void uniformity_find(struct flow *f, uint32_t width);
// The same with all threads of a block as the lanes. `loads_vary`: a race may show them different values at one place.
void uniformity_find_for_block(struct flow *f, uint32_t threads, bool loads_vary);

// The outermost loop that lanes leave in different iterations on the way from one block to the other, or NULL.
struct flow_block *uniformity_scatters(const struct flow_block *from, const struct flow_block *to);
struct flow_shape uniformity_of(const struct flow_operand *o, const struct flow_block *user);
bool uniformity_is_uniform(struct flow_shape s);
bool uniformity_branches_alike(const struct flow_block *b);  // whether all its lanes take the same edge
bool uniformity_in_unequal_loop(const struct flow_block *b);
// Whether it is a multiple of `width` plus the lane's number.
bool uniformity_is_aligned(struct flow_shape s, uint32_t width);
// Whether the instruction keeps a stride only if its first operand doesn't wrap between the first lane and the last.
bool uniformity_may_wrap(const struct flow_instruction *i);
// Whether it is `i / n` or `i % n` with a uniform n, and has a stride as long as the lanes stay in one row of n.
bool uniformity_splits_index(const struct flow_instruction *i);
// Of `i & m` or `i ^ m` with consecutive i and a uniform m that isn't a constant: the operand m. Else NULL.
const struct flow_operand *uniformity_masks_index(const struct flow_instruction *i);
// Whether an address is `buffer[i]`, or a field of it, with an int that grows from lane to lane. Lanes in which
// that has wrapped would access memory in front of the buffer. So for a load or store that isn't stray, the stride
// holds without a check.
bool uniformity_is_int_index(const struct flow_operand *address);
// Of an address or a widened number: its only operand that differs between lanes, or NULL.
const struct flow_operand *uniformity_made_of(const struct flow_instruction *i);
// The block that has the same lanes as this one whenever this one runs; perhaps itself.
const struct flow_block *uniformity_lanes_of(const struct flow_block *b);

#endif
