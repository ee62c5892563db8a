// Repeats one trainer's part of a round from an exported record, on this machine's CPU. It takes as long as the
// training did. A sparse unit's residual comes from the record, or else from repeating its trainer's earlier units, if
// the record has the parameters of all of them.
#ifndef LLM_RECORD_RECOMPUTE_H
#define LLM_RECORD_RECOMPUTE_H

#include "runs/ledger/record/folder.h"
#include "runs/train/update_code.h"
#include "llm/record/inner_steps.h"
#include "llm/record/story.h"

// Input and devices for computing a unit.
struct record_bench {
    struct hip_device *device;
    struct trainer *trainer;
    struct model_base *base;
    struct inner_state state;  // a fresh state, only for runs that keep one
    struct dataset data;
    struct text_index seen[2];
    struct slice list;    // of the data's shards; empty: it has none
    uint8_t *round_text;  // malloc'd: the shards of a round, which are then the training part of `data`
    float *params;        // malloc'd by its user, or NULL
    int8_t *update;
    int8_t *residual;  // of the last unit that was encoded; NULL: none
};

// Opens a zeroed bench with the folder's data and pretrained model. Close it in any case. `why`: CONFIG_WHY_SIZE bytes.
CORE_MUST_USE enum core_err record_bench_open(struct record_bench *b, struct record_folder *f,
                                              const struct run_spec *spec, char *why);
// Reads the shards of a round, if the run has any. NOT_FOUND: the folder lacks one.
CORE_MUST_USE enum core_err record_bench_enter_round(struct record_bench *b, struct record_folder *f,
                                                     const struct run_spec *spec, uint64_t round);
void record_bench_close(struct record_bench *b);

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
