// The plan of a leader (leader.h): the holders of the epoch, each with its share of every grid and array. A holder's
// index in it is its *place*. This part gives sched/spread.h the measurements, and keeps the plan that is to follow.
//
//   NONE -> CHANGING -adopt-> ADOPTED -> CHANGING ..; the end of an epoch leads to NONE
//
// A new plan begins at a checkpoint, as after a loss, so there is one way to give holders their bytes. It costs about
// twice the time of moving the bytes directly.
//
// Invariant: the holders of a plan that is adopted are ready, and their shares add up to the whole.
#ifndef HIP_ARRAYS_LEADER_PLAN_H
#define HIP_ARRAYS_LEADER_PLAN_H

#include "hip/arrays/leader/leader.h"
#include "sched/spread_ranges.h"

struct leader_plan *leader_plan_new(void);  // NULL: no memory

// ---- candidates ----
void leader_force_holders(struct leader *l, uint32_t count, bool waits);  // for them, until leader_settle
void leader_settle(struct leader *l);                                     // no more holders will join soon
bool leader_awaits_holders(const struct leader *l);
void leader_set_candidate(struct leader *l, uint32_t rank, struct spread_holder facts);
void leader_set_ready(struct leader *l, uint32_t rank, bool is_ready);
const struct spread *leader_spread(const struct leader *l);  // its holders are ranks
uint64_t leader_lent_memory(const struct leader *l);         // by the holders that are ready
uint64_t leader_largest_memory(const struct leader *l);      // of one of them
double leader_reach_ns(const struct leader *l);              // as spread_reach_ns
// As spread_least, without the ranks that are excluded.
bool leader_plan_without(struct leader *l, const bool *is_excluded, uint64_t bytes, struct spread_plan *plan);

// ---- the present plan ----
uint32_t leader_places(const struct leader *l);  // 0: there is none
const struct array_shares *leader_shares(const struct leader *l);
uint32_t leader_rank_at(const struct leader *l, uint32_t place);
const struct spread_holder *leader_facts_at(const struct leader *l, uint32_t place);
bool leader_has_gpus(const struct leader *l);
// False: the plan lacks the memory; another one is coming, or the leader lacks holders.
bool leader_has_plan(struct leader *l);

// ---- changes ----
const struct spread_plan *leader_coming_plan(const struct leader *l);  // NULL: it isn't changing
// `is_return`: an audit has interrupted this plan, so it doesn't count as a change.
void leader_propose_plan(struct leader *l, const struct spread_plan *plan, bool is_return);
void leader_replan(struct leader *l);         // has a new epoch begin with the same plan
void leader_review_plan(struct leader *l);    // proposes a faster one, if the last runs promise that
bool leader_time_change(struct leader *l);    // until the next run has finished. False: it doesn't count as a change
void leader_forget_change(struct leader *l);  // the loop is idle, so that time says nothing
bool leader_confirm_plan(struct leader *l);   // the coming one. False: one of its holders has gone, so it is withdrawn
void leader_drop_plan(struct leader *l);
void leader_adopt_plan(struct leader *l);  // the one that was confirmed
void leader_give_up_plan(struct leader *l, uint64_t lost_ns);

// ---- measurements ----
void leader_measure_wall(struct leader *l, uint64_t ns);
void leader_measure_holder(struct leader *l, uint32_t rank, double ns);
void leader_measure_run(struct leader *l, double alone_ns);
void leader_measure_range(struct leader *l, struct spread_pace *pace, const struct spread_part *parts, bool is_last);
void leader_measure_wait(struct leader *l);                  // of the caller, for a result
void leader_measure_links(struct leader *l, double factor);  // by which they are faster than expected
void leader_measure_progress(struct leader *l);              // runs have finished

#endif
