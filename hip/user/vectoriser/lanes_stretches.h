// Stretches: the code between a block's barriers as loops over its units, as in PoCL and Polygeist. The thread block
// then runs like one vector of all its threads, a unit at a time. A barrier only ends a loop and begins the next one,
// and a loop of the kernel that has a barrier goes round its stretches while any unit has lanes in it.
//
// Invariants
//   1. All units have run a stretch before any begins the next one.
//   2. A variable that is accessed in two stretches exists for each unit, or is common (lanes_text.h).
//   3. Each unit finds a common variable as it was when the stretch began, and leaves it as all others do.
//   4. A stretch skips a unit only if it has no lanes left, or would change nothing but common variables. It never
//      skips the first one that has lanes.
//
// Where that order can't be proven right, the function runs one unit, and units are fibers (device/fibers.inc).
#ifndef HIP_USER_VECTORISER_LANES_STRETCHES_H
#define HIP_USER_VECTORISER_LANES_STRETCHES_H

#include "hip/user/vectoriser/lanes_code.h"

// After lanes_prepare_values. Returns whether the function may run a whole block; then it has marked the stretches'
// ends and the common variables. `abreast`: MYCEL_WARPS_ABREAST of device/fibers.inc.
bool lanes_find_stretches(struct lanes_code *c, bool abreast);
// Once the crossings are known: a sum that goes round a loop with barriers gets one variable, and isn't copied.
void lanes_share_variables(struct lanes_code *c);
void lanes_forget_stretches(struct lanes_code *c);  // the function runs one unit after all

// Whether a barrier lies between each write of an array in shared memory and each read of it.
bool lanes_exchange_only_at_barriers(struct lanes_code *c);

void lanes_enter_stretch(struct lanes_code *c);  // unless one is open
void lanes_leave_stretch(struct lanes_code *c);  // if one is open
// Behind the early returns' stretch (lanes_returns.h). The function ends there if no unit has lanes left.
void lanes_seek_first_unit(struct lanes_code *c);
bool lanes_may_have_returned(const struct lanes_code *c);  // then any of the open stretch's lanes may be missing
// Around a loop without a barrier. It works on copies of the unit's variables, which Clang keeps in registers.
void lanes_enter_loop(struct lanes_code *c, const struct flow_block *head);
void lanes_leave_loop(struct lanes_code *c, const struct flow_block *head);
// Leaves the stretch. Returns an i1: some unit has lanes in this mask.
const char *lanes_has_any_unit(struct lanes_code *c, struct lanes_variable *mask);

// Whether the address may lie in shared memory.
bool lanes_may_be_shared(struct lanes_code *c, const struct flow_operand *address);
// Whether the order of this instruction's lanes and units shows in its result: an atomic that rounds or swaps.
bool lanes_shows_order(const struct flow_instruction *i);

#endif
