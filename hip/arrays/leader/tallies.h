// Tallies on a mesh: a part of the leader (leader.h). A launch with tallies (hip/user/analysis/bins.h) is shared as
// ranges (ranges.h). In a *tallied* range each holder changes private copies, and the lists of these changes
// (hip/arrays/common/tally.h) are merged up the tree to the leader. They pass from range to range as totals do. Once
// the last range has run, the owners of the tallies get the whole list; the leader sends nothing else meanwhile.
//
// One holder changes integers in place, since their order leaves no trace. It does so with floats only if it has the
// whole launch in one range: their running sums end with each RUN.
#ifndef HIP_ARRAYS_LEADER_TALLIES_H
#define HIP_ARRAYS_LEADER_TALLIES_H

#include "hip/arrays/leader/leader.h"

// Why the plan can't share the launch's tallies, as the end of a sentence; NULL: it can.
const char *leader_refuse_tallies(const struct leader *l, const struct array_operation *op);
uint64_t leader_tally_bytes(const struct array_operation *op);  // of their arrays
// Decides whether a range that is about to be sent is tallied. False: it must wait for another plan.
bool leader_prepare_tallies(struct leader *l, struct array_operation *op, bool has_several_ranges);
// Takes a holder's list, once all its pieces have come. False: it is invalid.
bool leader_take_tally(struct leader *l, struct leader_rank *p, struct array_operation *op);
// Adds the earlier ranges' list to that of a range that has run. It passes that on, or after the last one to the
// owners.
void leader_finish_tallies(struct leader *l, struct array_operation *op);

#endif
