// Cost model that spread.c and spread_ranges.c share.
#ifndef SCHED_SPREAD_PARTS_H
#define SCHED_SPREAD_PARTS_H

#include "sched/spread.h"

// All holders that are ready, in the order that a plan needs. It has no shares yet.
struct spread_plan spread_all_ready(const struct spread *s);
// Sets the shares by speed, or else by memory. False: neither fits.
bool spread_share_out(const struct spread *s, struct spread_plan *plan, uint64_t bytes);
double spread_farthest_ns(const struct spread *s, const struct spread_plan *plan);  // the longest round trip
// The time of a checkpoint, and of loading it into the plan `to`.
double spread_change_ns(const struct spread *s, const struct spread_plan *to, struct spread_load load);
// The time that a plan of several may lose against one holder. It grows with each failure, so that a long loop on busy
// machines settles.
double spread_stake_ns(const struct spread *s);

#endif
