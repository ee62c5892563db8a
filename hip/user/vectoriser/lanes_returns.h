// Early returns: tests at the start of a kernel with barriers, such as `if (i >= n) return;`. As branches they would
// give each unit its own course through the whole function. Instead they only take lanes away from the units, so the
// rest is analysed as if all threads were there, and a unit without lanes is skipped (lanes_stretches.h).
#ifndef HIP_USER_VECTORISER_LANES_RETURNS_H
#define HIP_USER_VECTORISER_LANES_RETURNS_H

#include "hip/user/vectoriser/lanes_code.h"

// A call with a condition, and the value of it for which the thread goes on.
#define LANES_STAY "@mycel_stay"

// Before ir_index: replaces those branches of the thread's function by such calls. Only code without effects lies in
// front of the last one, and it may run without lanes from the first one on.
void lanes_mark_returns(struct lanes_code *c);
void lanes_keep_alive(struct lanes_code *c, const struct flow_instruction *stay);  // writes such a call
bool lanes_block_has_return(const struct flow_block *b);
uint32_t lanes_behind_returns(const struct lanes_code *c);  // the place that follows the last of them; 0: it has none

#endif
