// Shares by speed in a run of programs. A program's batch is fixed, so a faster member takes more steps. A position
// (epochs.h) is one step. It takes the place of pace.h and line.h in such runs, in the same fields of the manifest:
//
//   windows     each member's time for a step, as its last commit reported it; 0: unknown, taken as the fastest
//   send_ms     the part of the last round in which its longest unit didn't run: sending, votes and the outer step
//   step_us     the fastest member's time
//   first_step  the steps taken so far
//
// A round wants to be PROGRAM_WORK_SHARE times as long as send_ms, and PROGRAM_STEPS_WANTED steps of its fastest
// member. But it deals at most the run's steps divided by the description's `rounds`, since updates have to be averaged
// on the way, and its fastest member takes `inner_steps` to `steps_most` steps. The rest of the epoch is split evenly
// into such rounds. Each step goes to the member that would finish it first, so one that is too slow for a single step
// gets none, and delays nobody. Its time then shrinks each round, until it is tried again. The time of a member that
// takes none of its steps doubles.
//
// The fastest member takes the first `warmup_steps` alone. Early gradients all point one way, so their mean teaches no
// more than one of them, and outer momentum overshoots (post-local SGD, arXiv 1808.07217).
//
// Invariants: 1. All positions of a round lie in the earliest epoch that has unread ones, and before its next multiple
// of `visit_every`. 2. A round deals at least one position while any is unread. Pure; any thread.
#ifndef RUNS_TRAIN_PROGRAM_PROGRAM_DEAL_H
#define RUNS_TRAIN_PROGRAM_PROGRAM_DEAL_H

#include "runs/train/pace.h"
#include "runs/train/program/program_fields.h"

enum {
    PROGRAM_WORK_SHARE = 20,
    PROGRAM_STEPS_WANTED = 24,  // shorter rounds learn worse, since the optimizer's momentum outlasts them
};
#define PROGRAM_NO_STEPS_US UINT32_MAX  // the time that a member without a program reports; it gets no share

struct program_deal {
    uint32_t steps[RUN_MEMBERS_MAX];  // by a member's index
    uint32_t dealt;                   // their sum
    uint32_t largest;                 // index of the largest share, whose buffers all members take
    uint64_t length_us;               // in which all shares should be done; 0: no speed is known
    bool ends_epoch;
};

// The shares of the round that `m` opens.
struct program_deal program_deal(const struct manifest *m, const struct run_spec *spec);
// Writes the fields above into `next`, whose other fields are written. `reports` are of the round that `opened` began.
void program_deal_next(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                       struct manifest *next);
// Writes only the members' times.
void program_deal_speeds(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                         struct manifest *next);
// The name of a unit's rows and their order, which its commit has as `state_in`: the hash of the first `steps`
// positions of that slot's share.
struct core_hash program_rows_hash(const struct manifest *m, const struct run_spec *spec, uint32_t slot,
                                   uint32_t steps);
// Does the commit name the first steps of its share? They may be none.
bool program_commit_holds(const struct manifest *m, const struct run_spec *spec, const struct commit *c);

#endif
