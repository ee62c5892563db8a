// Byte-pair encoding of one word (Sennrich et al., 2016, over bytes): applies the earliest merge in the list to
// neighbouring tokens, the leftmost pair first, until none applies. O(n log n). One thread.
#ifndef LLM_MODEL_TEXT_MERGE_H
#define LLM_MODEL_TEXT_MERGE_H

#include "llm/model/text/vocabulary.h"

enum { MERGE_SHORT = 96 };  // longest word, in bytes, that needs no allocation

// Memory for longer words; zeroed to begin with.
struct merger {
    uint32_t *links;  // for each byte: merge with the next token, index of the next, index of the previous
    uint64_t *heap;
    size_t capacity;  // longest word in bytes
};

// Writes the word's tokens to `out`, which has room for as many as the word has bytes; bytes that aren't in the
// vocabulary are skipped. NO_MEMORY.
CORE_MUST_USE enum core_err merge_word(struct merger *m, const struct vocabulary *v, struct slice word, uint32_t *out,
                                       size_t *count);
void merger_free(struct merger *m);

#endif
