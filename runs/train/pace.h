// Batch size by speed, where a run's description allows it: a faster trainer reads more windows a step, and its update
// weighs more, so that all trainers end a round together.
//
// A commit reports how long its trainer's steps took. The next manifest's batch sizes are computed from these times in
// the cut, and from the sizes in the round's manifest. Every voter gets the same numbers, and so does a later reader of
// the run's history. Each unit is computed with the sizes in its own round's manifest, by any peer.
//
//   the round's length   the median member's time for the description's batch (of two in the middle the shorter time),
//                        or the slowest member's for a single window if that is longer, but at most twice as long
//   a member's windows   as many as it reads in that time: at least 1, at most the description's limit, and at most
//                        twice or at least half as many as before. A difference of an eighth changes nothing
//   missed the cut       half as many as before
//
// A trainer that overstates its speed gets more work and has to do it, since a commit's weight is the one in the
// manifest. One that understates it counts for less, and makes the others read at most twice as much. Pure; any thread.
#ifndef RUNS_TRAIN_PACE_H
#define RUNS_TRAIN_PACE_H

#include "runs/train/commit.h"
#include "runs/train/manifest.h"

enum { PACE_TIMES = 16 };  // limit for a description's maximum of windows, in batches

// Windows a step of that slot's member in the round that `m` opens; pace_weight gives their tokens, which are the
// update's weight.
uint32_t pace_windows(const struct manifest *m, const struct run_spec *spec, uint32_t slot);
uint64_t pace_weight(const struct manifest *m, const struct run_spec *spec, uint32_t slot);
// The factor by which an audit of another's unit may take a member longer than its own unit.
uint32_t pace_spread(const struct manifest *m, const struct run_spec *spec);

// Encodes a commit's `bandwidth` in such a run: that class and a time in milliseconds, each as exactly as possible.
uint32_t pace_encode(uint32_t class, uint64_t ms);
// The commit's `bandwidth` in any run, for an upload rate in bytes a millisecond (0: unknown) and that time.
uint32_t pace_report(const struct run_spec *spec, uint64_t rate, uint64_t ms);
// The rate in such a `bandwidth`, in a run whose rounds follow the line.
uint64_t pace_rate(uint32_t code);
uint64_t pace_class_rate(uint32_t code);  // the least of its class, for a `bandwidth` of pace_encode
// The 12 bits of its time, and their value: at least 1.
uint32_t pace_time_code(uint32_t bandwidth);
uint64_t pace_time(uint32_t code);
uint32_t pace_class(const struct run_spec *spec, const struct commit *c);

// The speeds reported by the commits of a cut.
struct pace_reports {
    uint64_t reported, trained;  // slots: of all commits, and of those with updates
    uint32_t codes[RUN_MEMBERS_MAX], steps[RUN_MEMBERS_MAX];
};
void pace_add_report(struct pace_reports *reports, const struct commit *c);
// The median trainer's time for all its steps; of two in the middle the shorter one.
uint64_t pace_median_us(const struct pace_reports *reports, const struct run_spec *spec);
// Writes the resulting batch sizes into `next`; `words` are of the round that `m` opened. Does nothing in other runs.
void pace_next(const struct pace_reports *reports, const struct run_spec *spec, uint32_t batch,
               const struct manifest *opened, struct manifest *next);

#endif
