// SentencePiece's BPE, as in GGUF files with tokenizer "llama": tokens with scores, with U+2581 for a space. A text
// starts as single characters. Of all neighbours that form a token together, the pair with the highest score is merged
// first; of equal ones, the leftmost. Pure.
#ifndef LLM_MODEL_TEXT_PIECES_H
#define LLM_MODEL_TEXT_PIECES_H

#include "llm/model/text/vocabulary.h"

// Writes the bytes of a vocabulary entry, which are at most as many as the entry has; returns their number.
size_t pieces_unspell(enum token_type type, struct slice spelled, uint8_t *out);

// Two tokens that become `whole`. Several pairs can give the same one.
struct piece_merge {
    uint32_t left, right, whole;
};

// All pairs that form a token, highest score first; to be freed. MALFORMED, TOO_LARGE; NO_MEMORY.
CORE_MUST_USE enum core_err pieces_merges(const struct vocabulary *v, const float *scores, struct piece_merge **merges,
                                          uint32_t *count, char *why);

// Splits a word into its initial tokens: one for each character or, if there is no such token, one for each of its
// bytes. `out` has room for as many as the word has bytes.
size_t pieces_begin(const struct vocabulary *v, struct slice word, uint32_t *out);

// Length of the next word: up to a space that no token can span. The text has ordinary spaces.
size_t pieces_word(const struct vocabulary *v, const uint8_t *at, const uint8_t *end);
// The last position at which `text` can be split without changing its tokens; 0: none.
size_t pieces_cut(const struct vocabulary *v, struct slice text);

// Writes `text` with ordinary spaces for U+2581; returns its size.
size_t pieces_spaced(struct slice text, uint8_t *out);

#endif
