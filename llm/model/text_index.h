// Index of a tokenised text, made in one pass, so that later uses needn't read the whole text: the largest token, and
// the positions of tokens that are trained on (llm/model/data.h). Its size is always a few thousandths of the text's.
// Pure; any thread.
#ifndef LLM_MODEL_TEXT_INDEX_H
#define LLM_MODEL_TEXT_INDEX_H

#include <stdint.h>

#include "core/error.h"

struct text_index {
    uint64_t tokens;
    uint64_t learned;  // tokens that are trained on; never the first one, which has no context
    uint32_t largest;  // without marks
    uint64_t largest_at;
    uint64_t *before;  // number of these before each block of TEXT_INDEX_BLOCK tokens, and in total
};

enum { TEXT_INDEX_BLOCK = 8192 };

// `tokens`: `count` of 4 bytes, little-endian. NO_MEMORY.
CORE_MUST_USE enum core_err text_index_make(struct text_index *index, const uint8_t *tokens, uint64_t count);
void text_index_free(struct text_index *index);
// Position of the trained token with this number, from 0. `tokens` are those of text_index_make.
uint64_t text_index_find(const struct text_index *index, const uint8_t *tokens, uint64_t number);

#endif
