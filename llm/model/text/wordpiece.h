// WordPiece as in BERT, for uncased models that also ignore accents. A text is split into words, each with a leading
// space. A word is split greedily: the longest token that is a prefix, then the longest for the rest. Tokens that begin
// words include the leading space. Pure; any thread.
#ifndef LLM_MODEL_TEXT_WORDPIECE_H
#define LLM_MODEL_TEXT_WORDPIECE_H

#include "core/unicode.h"
#include "llm/model/text/vocabulary.h"

enum { WORDPIECE_GROWTH = 4 };

// Writes the words of well-formed `text` to `out`, which holds WORDPIECE_GROWTH * size bytes; returns their size.
size_t wordpiece_words(const struct unicode *u, struct slice text, uint8_t *out);
// Bytes of the word that begins at `at`.
size_t wordpiece_next(const uint8_t *at, const uint8_t *end);
// Writes the word's tokens to `out`, which holds as many as it has bytes; returns how many.
size_t wordpiece_cut(const struct vocabulary *v, struct slice word, uint32_t *out);

#endif
