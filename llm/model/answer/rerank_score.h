// Reranking score of a text for a query, by a cross-encoder: two more layers (tensors cls.* of its file) compute one
// number from the first token's state. Immutable once open; any thread.
#ifndef LLM_MODEL_ANSWER_RERANK_SCORE_H
#define LLM_MODEL_ANSWER_RERANK_SCORE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"

struct gguf;

struct rerank_score {
    float *numbers;  // [width, width], [width], [width], [1]; NULL: the model has no score
    uint32_t width;
    bool squashed;  // a sigmoid makes it a number between 0 and 1
};

// UNSUPPORTED where the file lacks one of the tensors, with `why`; NO_MEMORY.
CORE_MUST_USE enum core_err rerank_score_open(struct rerank_score *v, const struct gguf *file, uint32_t width,
                                              bool squashed, char *why);
void rerank_score_close(struct rerank_score *v);

float rerank_score_of(const struct rerank_score *v, const float *state);

#endif
