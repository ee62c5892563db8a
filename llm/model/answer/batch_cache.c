// Exchange with the external prompt cache: loads a request's prefix before it is processed, and saves processed chunks
// when no request has to wait for that, or only seldom.
#include <stdlib.h>

#include "llm/hip/kernels.h"
#include "llm/model/answer/batch_parts.h"

enum {
    LEAST = 1024,  // tokens of a text that is put there
    WORTH = 32,    // tokens for which a chunk is brought, or the beginning of one put there
};

static bool make_chunk_room(struct batch *b, size_t size)
{
    if (size <= b->chunk_size) return true;
    free(b->chunk);
    b->chunk = malloc(size);
    b->chunk_size = b->chunk ? size : 0;
    return b->chunk;
}

// The next chunk of a text; false: there is none.
static bool load_next_chunk(struct batch *b, const struct slot *s)
{
    const struct batch_cache *cache = b->options.prompt_cache;
    const uint32_t read = answer_read(s->answer),
                   most = answer_length(s->answer) - 1;  // the last is read for its logits
    const uint32_t before = read / HIP_CHUNK * HIP_CHUNK;
    uint32_t tokens;
    const uint32_t known = cache->find(cache->context, &s->adapter.hash, answer_text(s->answer), before, most, &tokens);
    if (before + known < read + WORTH) return false;
    const size_t size = answer_chunk_size(s->answer, tokens);
    if (!make_chunk_room(b, size)) return false;
    if (!cache->load(cache->context, b->chunk, size)) return true;  // another one may do
    return answer_load(s->answer, before / HIP_CHUNK, tokens, known, b->chunk) == CORE_ERR_OK;
}

bool batch_cache_load(struct batch *b)
{
    bool loaded = false;
    for (struct slot *s = b->slots; s < b->slots + ANSWERS_MAX; s++) {
        if (!s->question || !s->loads_prefix) continue;
        s->loads_prefix = load_next_chunk(b, s);
        loaded |= s->loads_prefix;
        const uint32_t read = answer_read(s->answer);
        if (s->question->count == s->question->prompt && read > s->question->cached) s->question->cached = read;
    }
    return loaded;
}

// Complete chunks while the text grows, and the last part once it is idle.
static bool put(struct batch *b, struct slot *s)
{
    const struct batch_cache *cache = b->options.prompt_cache;
    const uint32_t length = answer_length(s->answer), there = answer_read(s->answer);
    const uint32_t read = there < length ? there : length, before = s->saved / HIP_CHUNK * HIP_CHUNK;
    const uint32_t end = read - before < HIP_CHUNK ? read : before + HIP_CHUNK;
    if (read < LEAST || end < s->saved + WORTH || (s->question && end < before + HIP_CHUNK)) return false;
    s->saved = end;
    const size_t size = answer_chunk_size(s->answer, end - before);
    if (!cache->wants(cache->context, &s->adapter.hash, answer_text(s->answer), before, end, size)) return true;
    if (!make_chunk_room(b, size)) return false;
    if (!answer_save(s->answer, before / HIP_CHUNK, end - before, b->chunk))
        cache->save(cache->context, b->chunk, size);
    return true;
}

bool batch_cache_save(struct batch *b)
{
    if (!b->options.prompt_cache) return false;
    for (struct slot *s = b->slots; s < b->slots + ANSWERS_MAX; s++)
        if (s->answer && !s->loads_prefix && answers_last(s->reading->reader) && put(b, s)) return true;
    return false;
}
