#include "llm/jobs/serve/texts.h"

void texts_write(struct writer *w, const struct serve_text *texts, uint32_t count)
{
    write_u32(w, count);
    for (uint32_t k = 0; k < count; k++) {
        write_u32(w, texts[k].count);
        write_u32(w, texts[k].second);
        for (uint32_t i = 0; i < texts[k].count; i++) write_u32(w, texts[k].tokens[i]);
    }
}

enum core_err texts_read(struct slice bytes, struct serve_text texts[TEXTS_MAX], uint32_t *count, uint32_t *tokens)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    uint32_t left = TEXTS_TOKENS_MAX;
    *count = read_u32(&r);
    if (*count > TEXTS_MAX) return CORE_ERR_MALFORMED;
    for (struct serve_text *t = texts; t < texts + *count; t++) {
        *t = (struct serve_text){.tokens = tokens};
        t->count = read_u32(&r);
        t->second = read_u32(&r);
        if (r.failed || !t->count || t->count > left || t->second >= t->count) return CORE_ERR_MALFORMED;
        left -= t->count;
        for (uint32_t i = 0; i < t->count; i++) *tokens++ = read_u32(&r);
    }
    return reader_finished(&r) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
