// Chain of each trainer's residuals (update_code.h): the residual that its next sparse update may add. It follows from
// the decided values alone; run.c and history.c share it. Pure; one owner.
//
//   a round's last cut --residuals_cut--> pending --residuals_enter: the next manifest--> counted
//
// Invariants
//   1. A commit adds no residual, or the one that its trainer's last counted update left. So an audit of each unit
//      covers all that enters the sums, and a trainer that has lost its residual goes on without.
//   2. That update is at most RESIDUAL_AGE_MOST rounds old, so its trainer still has the file for a late audit,
//      unless its disk is short.
//   3. No chain crosses a multiple of RESIDUAL_ROUNDS, so a stranger recomputes any residual from fewer units than
//      that.
//   4. A trainer that has withheld a residual from a quorum (audit.h) adds none for the rest of the run. It may have
//      been switched off, so it may enter again; but it can't escape a second audit in this way.
#ifndef RUNS_TRAIN_RESIDUALS_H
#define RUNS_TRAIN_RESIDUALS_H

#include "runs/train/audit.h"

enum { RESIDUAL_ROUNDS = 32, RESIDUAL_AGE_MOST = 2 };

struct residual_link {
    struct core_id trainer;
    uint64_t round;
    struct core_hash root;  // zero: none
};

struct residuals {
    struct residual_link counted[RUN_MEMBERS_MAX], pending[RUN_MEMBERS_MAX];  // by slot
    uint32_t withholder_count;  // once the list is full, nobody adds a residual
    struct core_id withholders[RUN_MEMBERS_MAX];
};

// Applies a decided cut of the round that `m` opened.
void residuals_cut(struct residuals *r, const struct manifest *m, const struct cut *cut);
// Applies the manifest that closes that round, before audits_enter does.
void residuals_enter(struct residuals *r, const struct audits *audits);
// The residual that this trainer may add in the round that `m` opens; zero: none.
struct core_hash residuals_next(const struct residuals *r, const struct manifest *m, uint32_t slot,
                                const struct core_id *trainer);
bool residuals_allow(const struct residuals *r, const struct manifest *m, const struct commit *c);

// The state at the beginning of a round. A malformed one fails the reader.
void residuals_write(struct writer *w, const struct residuals *r);
void residuals_read(struct reader *in, struct residuals *r);

#endif
