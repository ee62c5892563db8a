// The reductions of a leader (leader.h): the way of a launch's totals. They come to the leader if the caller waits for
// them. If they have targets, the holders merge them into these arrays among themselves. If an element of a
// target has two owners, the leader reads the targets, merges, and writes them back; it sends nothing else meanwhile.
// It does the same for a launch in ranges, whose subtotals it has (ranges.h).
#ifndef HIP_ARRAYS_LEADER_REDUCTIONS_H
#define HIP_ARRAYS_LEADER_REDUCTIONS_H

#include "hip/arrays/leader/leader.h"

bool leader_load_targets(struct leader *l, const struct array_operation *op);  // false: it must wait
// Behind the launch's RUNs. The operation has `totals` afterwards if they come to the leader.
void leader_send_reduction(struct leader *l, struct array_operation *op);
// Takes an untrusted TOTALS or TALLY, for the operation at its step or NULL. False: it is invalid.
bool leader_take_totals(struct leader *l, struct leader_rank *p, struct array_operation *op,
                        const struct array_message *message);
bool leader_is_merging(const struct leader *l);
void leader_merge_totals(struct leader *l, struct array_operation *op);  // once all its answers have come

#endif
