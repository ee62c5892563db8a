// Exact match: the number of test rows (llm/model/text/test_rows.h) that a model answers rightly. An answer is right if
// the likeliest tokens spell the expected text, white space apart, and the model ends its answer there.
//
// The count is that of greedy decoding, at the cost of reading each row once. The beginning that rows share is read
// once and copied. The expected answer is the draft of speculative decoding, so the output head is computed only for
// its tokens, and a row ends at its first wrong one.
//
// A model without a chat template gets a line for each message, and ends its answer with the line. The result depends
// only on model, profile and rows. One thread, the device's.
#ifndef LLM_MODEL_ANSWER_EXACT_MATCH_H
#define LLM_MODEL_ANSWER_EXACT_MATCH_H

#include "llm/model/answer/answer.h"
#include "llm/model/text/chat.h"

struct exact_match;

// All that it points to, but for the configuration, must outlive the open model.
struct exact_match_model {
    struct answer_options reader;       // with `context`
    const float *adapter;               // as answer_open's
    const struct tokenizer *tokenizer;  // NULL: tokens are bytes
    const struct chat *chat;            // NULL: it has no template
};

struct exact_match_counts {
    uint64_t rows, right;
    uint64_t unfit;   // rows that are longer than the context, or that the template refuses; they count as wrong
    uint64_t tokens;  // that were read
};

// NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err exact_match_open(struct exact_match **out, struct hip_device *device,
                                             const struct exact_match_model *model);
void exact_match_close(struct exact_match *m);  // NULL is fine

// Calls `go_on` after each pass; if it returns false: INTERRUPTED. MALFORMED: `file` isn't a file of documents;
// NON_FINITE, NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err exact_match_read(struct exact_match *m, struct slice file, bool (*go_on)(void *context),
                                             void *context, struct exact_match_counts *out);

#endif
