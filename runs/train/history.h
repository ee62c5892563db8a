// A run's history, checked by a reader that didn't take part: a description and, height by height, the decided value
// with its certificate. Each value must be signed by a quorum of the members that the earlier values define, and must
// follow from these: a cut from the round's manifest, a manifest from its cut. Pure; one thread.
#ifndef RUNS_TRAIN_HISTORY_H
#define RUNS_TRAIN_HISTORY_H

#include "runs/train/pace.h"
#include "runs/train/residuals.h"

enum { HISTORY_WHY_SIZE = 200 };

struct history {
    struct core_hash run;
    struct run_spec spec;
    struct manifest head;  // the last manifest
    struct core_hash head_hash;
    uint64_t height;  // height of the next value
    // The round in progress.
    bool decided;          // the last cut has commits: the next manifest follows from it
    bool cut;              // there is a cut, perhaps an empty one
    uint32_t attempt;      // attempt of the last cut
    uint32_t collecting;   // attempt that collects commits now
    uint64_t slots;        // of the last cut
    struct audits audits;  // state of the audits, and the members found wrong
    struct residuals residuals;
    struct core_hash cut_hash;
    uint64_t tokens;             // tokens of its commits
    double loss;                 // their mean, weighted by tokens
    struct pace_reports paces;   // the trainers' speeds, as the commits report them
    struct epoch_ranges unread;  // after its updates
    char why[HISTORY_WHY_SIZE];  // after an error: its reason, as half a sentence
};

// Begins with the state that a description implies. UNKNOWN_VERSION, TRUNCATED, MALFORMED, BAD_SIGNATURE.
CORE_MUST_USE enum core_err history_begin(struct history *h, struct slice description);
// Checks and applies the value decided at h->height. VERIFY_FAILED.
CORE_MUST_USE enum core_err history_next(struct history *h, struct slice value, struct slice certificate);
bool history_ended(const struct history *h);

#endif
