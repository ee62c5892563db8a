// Texts that one member encodes for another, as the bulk of TEXTS_READ: u32 texts | of each: u32 tokens | u32 second,
// where the second of two texts begins | its tokens, u32 each. Without texts, the member only loads its encoder. The
// result comes back as fp32, text by text. The bytes are untrusted. Pure.
#ifndef LLM_JOBS_SERVE_TEXTS_H
#define LLM_JOBS_SERVE_TEXTS_H

#include "core/bytes.h"
#include "core/error.h"

enum {
    TEXTS_MAX = 64,
    TEXTS_TOKENS_MAX = 16384,  // sum over all texts
    TEXTS_SIZE_MAX = 4 + 8 * TEXTS_MAX + 4 * TEXTS_TOKENS_MAX,
};

struct serve_text {
    const uint32_t *tokens;
    uint32_t count, second;
};

void texts_write(struct writer *w, const struct serve_text *texts, uint32_t count);
// `tokens` has room for TEXTS_TOKENS_MAX; the texts point into it. MALFORMED.
CORE_MUST_USE enum core_err texts_read(struct slice bytes, struct serve_text texts[TEXTS_MAX], uint32_t *count,
                                       uint32_t *tokens);

#endif
