// SentencePiece's unigram model, as in GGUF files with tokenizer "t5": tokens with log-probabilities. A text is split
// into words, each with a leading space; each word gets the most likely segmentation into tokens, as in Hugging Face's
// tokenizers. Immutable once open; any thread.
#ifndef LLM_MODEL_TEXT_UNIGRAM_H
#define LLM_MODEL_TEXT_UNIGRAM_H

#include "llm/model/text/charsmap.h"
#include "llm/model/text/vocabulary.h"

struct unigram {
    struct charsmap letters;
    float *scores;     // log-probabilities by token
    double unknown;    // score of an unknown character
    uint32_t longest;  // longest token in bytes
};

// Best segmentation of a word up to some byte.
struct unigram_step {
    double score;
    uint32_t from, token;  // `from` UINT32_MAX: none yet
};

// `scores` by token of `v`. MALFORMED, TOO_LARGE, with `why`; NO_MEMORY.
CORE_MUST_USE enum core_err unigram_open(struct unigram *g, const struct vocabulary *v, const float *scores,
                                         struct slice letters, char *why);
void unigram_close(struct unigram *g);

// Bytes that unigram_words writes at most.
size_t unigram_room(const struct unigram *g, size_t size);
// Writes the words of well-formed text, each with a leading space; the first word only if `spaced`. Returns their size.
size_t unigram_words(const struct unigram *g, const struct unicode *u, struct slice text, bool spaced, uint8_t *out);
// Writes a word's tokens to `out`, which has room for as many as it has bytes. `steps`: [word.size + 1].
size_t unigram_cut(const struct unigram *g, const struct vocabulary *v, struct slice word, struct unigram_step *steps,
                   uint32_t *out);

#endif
