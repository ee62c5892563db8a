// Learning summary of a run for the user: the number of held-out answers that are more probable than before the first
// round, and the one that gained most. Pure; any thread.
#ifndef LLM_NODE_TRAIN_LEARNING_SUMMARY_H
#define LLM_NODE_TRAIN_LEARNING_SUMMARY_H

#include <jansson.h>

#include "llm/model/data.h"

struct tokenizer;

enum {
    LEARNING_SUMMARY_MAX = 128,
    LEARNING_SUMMARY_TEXT = 160
};  // answers that are compared; maximum bytes of a reported one

struct learning_summary {
    uint32_t count;
    struct {
        uint64_t place;  // index of its first token in the held-out text
        uint32_t tokens;
        double loss;  // total loss in nats
    } answers[LEARNING_SUMMARY_MAX];
};

// For held_out_part.answer; `learned` is a struct learning_summary.
void learning_summary_add(void *learned, uint64_t place, uint32_t tokens, double loss);
// {answers, likelier, most, times}: `most` is the text of the answer that gained most, and is `times` as probable as
// before; null if none has gained. NULL: there are no answers.
json_t *learning_summary_json(const struct learning_summary *before, const struct learning_summary *now,
                              const struct dataset *data, const struct model_config *config, const struct tokenizer *t);

#endif
