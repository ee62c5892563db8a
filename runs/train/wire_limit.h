// Size limit of a run with several members: each shard of a round's sum travels as one DATA message. Pure; any thread.
#ifndef RUNS_TRAIN_WIRE_LIMIT_H
#define RUNS_TRAIN_WIRE_LIMIT_H

#include "runs/train/run_spec.h"

// The most `elements` that the run may have with so many members, if all of them sum, and built-in trainers have
// equal weights. UINT64_MAX for one member, which sends nothing.
uint64_t wire_limit_elements(const struct run_spec *spec, uint32_t members);
// The number of members to which a run of `members` may grow, within this limit and run_spec_places.
uint32_t wire_limit_places(const struct run_spec *spec, uint32_t members);

#endif
