// Epochs: each window of the training part is read once an epoch, by one member. A manifest lists the positions
// (runs/train/update/epoch_order.h) that no summed update has read, and the round that it opens deals the first of
// them.
//
//   unread --dealt--> a member's share --in a step of its summed update--> read
//      ^                     |
//      '---------------------'  it stopped early, audited, missed the cut, left, or its update was lost
//
// Invariants: 1. A share is a function of description, manifest and slot, so anybody can replay it. 2. The shares of a
// round don't overlap. 3. A position leaves the list only by a summed update, unless the list exceeds EPOCH_RANGES_MAX
// ranges. 4. The run is trained when the list is empty. Pure; any thread.
#ifndef RUNS_TRAIN_EPOCHS_H
#define RUNS_TRAIN_EPOCHS_H

#include "runs/train/manifest.h"

// The schedule's clock: steps in which all members of `m` together would have read what is read, and all positions.
void epochs_clock(const struct manifest *m, const struct run_spec *spec, uint64_t *first, uint64_t *total);
// The share of that slot's member in the round that `m` opens. All zero in a run without epochs.
struct epoch_share epochs_share(const struct manifest *m, const struct run_spec *spec, uint32_t slot);
// Rounds that the unread positions take if all members of `m` read their shares.
uint64_t epochs_rounds_left(const struct manifest *m, const struct run_spec *spec);
// The unread positions after the round that `m` opened. `steps`: of the summed updates, by slot; 0 for other slots.
struct epoch_ranges epochs_unread(const struct manifest *m, const struct run_spec *spec,
                                  const uint32_t steps[RUN_MEMBERS_MAX]);

#endif
