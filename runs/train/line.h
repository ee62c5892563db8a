// Round length and form of the updates by bandwidth, where a run's description allows it (`steps_most`). On thin lines
// updates become sparse, and rounds get more steps. The run keeps its number of steps, and so has fewer rounds.
//
// A commit reports its trainer's upload rate and the time of its steps (pace.h). The next manifest holds what follows
// from the cut's reports, and every reader of a manifest derives the round's steps from that.
//
//   step_us   the median trainer's time for a step
//   sparse    with 2 to 8 members, once dense updates would take over a quarter of the time of the description's
//             inner_steps; until they would take under a sixteenth
//   send_ms   dense: the slowest line hands over one update, then the summing members together send everybody the
//             result. Sparse: the slowest line sends one update to all. Then come four round trips for the votes
//   wanted    the steps of which send_ms is a twentieth, as far as the run keeps 16 rounds. For dense updates also
//             those of which it is a fifth, if that is more. At least inner_steps, at most steps_most
//   steps     the run's remaining steps, split evenly into rounds of at least `wanted`
//
// A run that may not be sparse knows only the fifth, and counts no votes. A member that understates its rate
// makes rounds sparse and longer, up to the description's limit. Pure; any thread.
#ifndef RUNS_TRAIN_LINE_H
#define RUNS_TRAIN_LINE_H

#include "runs/train/pace.h"

enum {
    LINE_SHARE = 5,         // sending takes at most this part of a round
    LINE_ROUNDS_LEAST = 5,  // steps_most is this part of a run's steps, since updates have to be averaged on the way
    LINE_STEPS_MOST = 500,  // .. and at most DiLoCo's round (arXiv 2311.08105)
    LINE_FEW_BITS = 4,
    LINE_SHARE_WANTED = 20,          // sending should take only this part of a round, ..
    LINE_ROUNDS_WANTED = 16,         // .. but runs with fewer rounds need far more tokens
    LINE_SPARSE_MEMBERS = 8,         // each sends to all, so more would save little
    LINE_SPARSE_ELEMENTS = 1 << 17,  // a smaller update takes less time than the votes
};

// Is a run with so many elements worth sparse updates, and small enough for them?
bool line_suits_sparse(uint64_t elements);
// Bytes that each of `members` equal members sends in a round.
uint64_t line_sent(const struct run_spec *spec, uint32_t members);
uint64_t line_sent_sparse(const struct run_spec *spec, uint32_t members);
// The upload rate that retries allow for, in bytes a millisecond. Until one is `measured`, a run that may be sparse
// assumes a home's: an early retry sends the update twice, which also halves the first measurement.
uint64_t line_expected_rate(const struct run_spec *spec, uint64_t measured);

// Steps that the round which `m` opens should have.
uint32_t line_wanted(const struct manifest *m, const struct run_spec *spec);
// With `left` steps to go: the number of rounds, and the steps of the first one. Both are 0 if nothing is left.
uint64_t line_rounds(const struct manifest *m, const struct run_spec *spec, uint64_t left);
uint32_t line_steps(const struct manifest *m, const struct run_spec *spec, uint64_t left);
// The description's deadline, which is for a round of inner_steps, for the round that `m` opens; 0: none.
uint64_t line_deadline_ms(const struct manifest *m, const struct run_spec *spec);
// Time that auditors in that round give a trainer to send its residual to all of them.
uint64_t line_residual_ms(const struct manifest *m);

// Writes the clock, both times and `sparse` into `next`, and fits its scales to its steps. `reports` are of the round
// that `opened` began; the rest of `next` is written. Does nothing in other runs.
void line_next(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
               struct manifest *next);

// ---- for trainers ----
// line_next by the rules above, for members that all take the same steps.
void line_next_times(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                     struct manifest *next);
// The rule for `sparse` alone. `steps_us` is the time of a round that no line has made longer.
bool line_wants_sparse(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                       uint64_t steps_us);

#endif
