// Repeats one trainer's part of a round from an exported record, on this machine's CPU. It takes as long as the
// training did. A sparse unit's residual comes from the record, or else from repeating its trainer's earlier units, if
// the record has the parameters of all of them.
#ifndef LLM_RECORD_RECOMPUTE_H
#define LLM_RECORD_RECOMPUTE_H

#include "runs/ledger/record/folder.h"
#include "runs/train/update_code.h"
#include "llm/record/story.h"

struct recomputed {
    bool equal;  // the updates are
    enum shards_verdict shards;
    struct core_hash root;  // root of the computed update
    bool named;             // `tensor` is the first that differs, which is known if the record has the committed update
    uint32_t tensor;
    char why[CONFIG_WHY_SIZE];  // details of an error
};

// Gets the roots of the committed update's tensors from the record, at most CONFIG_TENSORS_MAX; 0: it has none.
uint32_t record_committed_tensors(struct record_folder *f, const struct commit *commit, struct core_hash *out);
// `unit` must be replayable (record_unit_lacks). VERIFY_FAILED: an object differs from the record; errors of the
// trainer.
CORE_MUST_USE enum core_err record_recompute(struct record_folder *f, const struct record_unit *unit,
                                             struct recomputed *out);

#endif
