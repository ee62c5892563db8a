// Ranges of a long launch: a part of the leader (leader.h). A *range* is consecutive blocks that form a box of the
// grid. It is an operation of the log with its own step, so checkpoints, new plans, losses and audits fall between
// ranges. sched/spread_ranges.h chooses their sizes, and each holder's part.
//
// The submitted operation stays in the log as the *last range*, and the others are cut from its front just before they
// are sent. A launch is cut if its kernel's last launch was long. It is also cut if it is *unforeseen*: it is one of
// its kernel's first two, or has other numbers than the last one. Its first range then shows whether the rest is short.
// A foreseen launch of less than a second stays whole while the plan's shares let its holders end together.
//
//   WHOLE -leader_cut_range-> PROBED -the first range has run-> PACED -the last range is delivered-> DONE
//   A kernel that is known to be long begins PACED. A failure makes the launch WHOLE again (leader_join_ranges).
//
// The caller may submit only a box of the grid, too. It is a range even if it isn't cut.
//
// The totals of each range come to the leader. It adds them exactly to those of the earlier ranges, and hands the sum
// to the next range as its `subtotals`. Only the last range rounds them.
//
// A long launch's ranges are operations of the log. So checkpoints, new plans, losses and audits work within a launch
// as they do between launches. Holders that took blocks from each other would need a second scheduler, and a second way
// to recover. The price is that holders which write each other's bytes wait for each other after every range.
//
// Invariants
//   1. A launch's ranges follow each other in the log, and each of its blocks is in exactly one.
//   2. A range that runs has the subtotals of exactly the ranges in front of it. So a repeated range counts once.
//   3. The caller hears only of the last range.
//   4. While a launch may be cancelled, the base has none of its writes. Whole programs never cancel one.
#ifndef HIP_ARRAYS_LEADER_RANGES_H
#define HIP_ARRAYS_LEADER_RANGES_H

#include "hip/arrays/leader/partition.h"
#include "hip/arrays/leader/leader.h"
#include "sched/spread_ranges.h"

struct leader_ranges *leader_ranges_new(void);  // NULL: no memory

static inline bool leader_is_early_range(const struct array_operation *op)
{
    return op->last_range && op->last_range != op;
}

// It is a range, and others of its launch lie in front of it.
bool leader_is_later_range(const struct array_operation *op);

// True: the launch has several blocks, but only one holder may run them. `reason` gets leader_refuse_tallies(), if that
// is the cause.
bool leader_keeps_on_one(const struct leader *l, const struct array_operation *op, const char **reason);

// ---- a range's way ----
// May put a range in front of the log's next operation. False: that must wait for the times of earlier ranges.
bool leader_cut_range(struct leader *l);
bool leader_prepare_range(struct leader *l, struct array_operation *op);           // false: it must wait
double leader_range_ns(const struct leader *l, const struct array_operation *op);  // expected
// The parts of a range that is about to be sent. They are valid until the next call. NULL: no memory.
const struct partition_division *leader_divide_range(struct leader *l, struct array_operation *op);
// Before its RUNs. `partition` NULL: there is one holder.
void leader_note_range_sent(struct leader *l, struct array_operation *op, const struct array_partition *partition);
void leader_note_part(struct leader *l, struct array_operation *op, uint32_t place, double took_ns);
// Adds the earlier ranges' totals and tallies to those of a range that has run, and passes them on.
void leader_finish_range(struct leader *l, struct array_operation *op);
// Notes the times of a launch or a range that has run. The last range gets those of its whole launch.
void leader_time_launch(struct leader *l, struct array_operation *op);

// ---- the launch that is being sent ----
bool leader_is_within_launch(const struct leader *l);  // the last operation that was sent is an early range
bool leader_find_pace(const struct leader *l, struct spread_pace *pace);  // false: it has none, or stays on one holder
bool leader_guards_base(const struct leader *l);        // by invariant 4, a checkpoint must now lie on top of the base
bool leader_defers_checkpoint(const struct leader *l);  // .. which isn't worth it yet

// ---- failures ----
// True: a race between holders has only made the kernel stay on one, as it would have if nothing had spread. That is
// only for a launch in which no races are sought.
bool leader_forgive_race(struct leader *l, const struct array_operation *op, const char *element);
// Takes back the writes of the pending launch's early ranges. False: the base has some of them.
bool leader_undo_ranges(struct leader *l);
// Makes whole launches of the operations that were taken from the log. Their ranges in the log become empty.
struct array_operation *leader_join_ranges(struct leader *l, struct array_operation *taken);

// The part of the running launch that is done, and the expected time of its rest. False: it has no pace.
bool leader_find_progress(const struct leader *l, double *part, double *rest_ns);

#endif
