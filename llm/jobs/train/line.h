// Round length by bandwidth, where a run's description allows it (`steps_most`): rounds get more steps, so that sending
// takes at most a fifth of their time. The run keeps its number of steps, and so has fewer rounds.
//
// A commit reports its trainer's upload rate and the time of its steps (pace.h). The next manifest holds two times that
// follow from the cut's reports, and every reader of a manifest derives the round's steps from them.
//
//   send_ms   the slowest line hands over one update, then the summing members together send everybody the result
//   step_us   the median trainer's time for a step
//   wanted    the steps that take four times send_ms: at least the description's inner_steps, at most steps_most
//   steps     the run's remaining steps, split evenly into rounds of at least `wanted`
//
// A member that understates its rate makes rounds longer, up to the description's limit. Pure; any thread.
#ifndef LLM_JOBS_TRAIN_LINE_H
#define LLM_JOBS_TRAIN_LINE_H

#include "llm/jobs/train/pace.h"

enum {
    LINE_SHARE = 5,         // sending takes at most this part of a round
    LINE_ROUNDS_LEAST = 5,  // steps_most is this part of a run's steps, since updates have to be averaged on the way
    LINE_STEPS_MOST = 500,  // .. and at most DiLoCo's round (arXiv 2311.08105)
    LINE_FEW_BITS = 4,
};

// Lets the rounds of a description follow the line, once its length, members and retention are settled.
void line_plan(struct run_spec *spec);
// Bytes that each of `members` equal members sends in a round.
uint64_t line_sent(const struct run_spec *spec, uint32_t members);

// Steps that the round which `m` opens should have.
uint32_t line_wanted(const struct manifest *m, const struct run_spec *spec);
// With `left` steps to go: the number of rounds, and the steps of the first one. Both are 0 if nothing is left.
uint64_t line_rounds(const struct manifest *m, const struct run_spec *spec, uint64_t left);
uint32_t line_steps(const struct manifest *m, const struct run_spec *spec, uint64_t left);
// The description's deadline, which is for a round of inner_steps, for the round that `m` opens; 0: none.
uint64_t line_deadline_ms(const struct manifest *m, const struct run_spec *spec);

// Writes the clock and both times into `next`, and fits its scales to its steps. `reports` are of the round that
// `opened` began; the rest of `next` is written. Does nothing in other runs.
void line_next(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
               struct manifest *next);

#endif
