// A task's model, opened on a device for its parts: it measures how well the model predicts a text, computes the
// text's vector, or counts right answers. The device's thread.
#ifndef LLM_NODE_EVALUATE_EVALUATOR_H
#define LLM_NODE_EVALUATE_EVALUATOR_H

#include "core/hash.h"
#include "core/error.h"

struct base_models;
struct compute;
struct exact_match_counts;
struct model_sent;
struct score;
struct slice;

struct evaluator_task {
    struct core_hash task;  // the task whose model it is; the model outlives the task's parts
    const struct model_sent *model;
    struct base_models *bases;
    const _Atomic bool *cancelled;
};

// Device memory that it needs. `base`: size of the language model's file.
uint64_t evaluator_memory(const struct model_sent *model, uint64_t base);

// Reads the text; `tokens` receives the number of predicted tokens, or of read ones if `score` has states. The model
// stays open for the next part. TOO_SHORT; MALFORMED: the text doesn't fit the model; UNKNOWN_VERSION: this program
// doesn't know the model's numerics profile; errors of scorer_read and of the device.
CORE_MUST_USE enum core_err evaluator_read(struct compute *c, const struct evaluator_task *task, struct slice text,
                                           struct score *score, uint64_t *tokens);
// The same for test rows (llm/model/text/test_rows.h). TOO_SHORT: there are none; errors of exact_match_read.
CORE_MUST_USE enum core_err evaluator_match(struct compute *c, const struct evaluator_task *task, struct slice rows,
                                            struct exact_match_counts *counts);

#endif
