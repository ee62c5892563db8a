// Language model opened for a benchmark.
#ifndef BENCH_ANSWER_MODEL_H
#define BENCH_ANSWER_MODEL_H

#include "bench/bench.h"
#include "llm/model/files/base.h"
#include "llm/model/text/tokenizer.h"

struct answer_model {
    struct slice file;
    struct model_base *base;
    const char *form;  // what most of its numbers are: "Q4_1"
};

// False with the reason printed.
bool answer_model_open(struct bench *b, struct answer_model *m);
void answer_model_close(struct answer_model *m);

// --data, or the plays' held-out part, as tokens to be freed.
bool answer_tokens(struct bench *b, const struct answer_model *m, uint32_t **tokens, size_t *count);

// Speed of an edited text, beside that of writing it token by token.
int answer_ahead(struct bench *b, const struct answer_model *m, uint32_t threads);
// One user's tokens while another's long prompt is read.
int answer_beside(struct bench *b, const struct answer_model *m);
// Keys and values in fewer bits, beside fp32.
int answer_cache(struct bench *b, const struct answer_model *m);
// Loss of the quick profile beside the exact one's.
int answer_loss(struct bench *b, const struct answer_model *m);
// The likeliest next token beside transformers'.
int answer_next_tokens(struct bench *b, const struct answer_model *m);

#endif
