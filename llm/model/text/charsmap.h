// Character normalisation of SentencePiece's unigram models: a table of character replacements, compiled into the model
// file (tokenizer.ggml.precompiled_charsmap); mostly NFKC with small changes. Follows Hugging Face's tokenizers: a
// short grapheme is looked up as a whole and replaced by the first entry that is a prefix of it; otherwise each
// character is looked up. The input is untrusted. Immutable once open; any thread.
#ifndef LLM_MODEL_TEXT_CHARSMAP_H
#define LLM_MODEL_TEXT_CHARSMAP_H

#include "core/error.h"
#include "core/unicode.h"

struct charsmap {
    uint32_t *units;  // a double-array trie in the format of darts-clone
    uint32_t unit_count;
    uint8_t *texts;  // replacements, each with a final NUL
    size_t texts_size;
    uint32_t longest;  // longest replacement
};

// Copies the data that it needs; without any, all characters stay unchanged. MALFORMED, with `why`; NO_MEMORY.
CORE_MUST_USE enum core_err charsmap_open(struct charsmap *m, struct slice bytes, char *why);
void charsmap_close(struct charsmap *m);

// The replacement of the next character in non-empty, well-formed text; `size` is its length in the text. `alone`, 0 at
// first, counts the remaining bytes of a grapheme that wasn't found as a whole.
struct slice charsmap_next(const struct charsmap *m, const struct unicode *u, struct slice text, size_t *size,
                           size_t *alone);

#endif
