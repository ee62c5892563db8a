#include "llm/model/answer/state.h"

#include "llm/model/forward.h"

uint64_t answer_state_size(const struct model_config *config, uint32_t layers, uint32_t tokens, enum hip_kept kv_type)
{
    return kv_cache_chunk(config, layers, kv_type) / HIP_CHUNK * tokens + recurrence_memory(config, layers);
}

enum core_err answer_state_open(struct answer_state *s, struct hip_device *device, const struct forward *by,
                                struct model_part part, enum hip_kept kv_type)
{
    s->read = 0;
    enum core_err err = kv_cache_open(&s->cache, device, by->stream, by->config, part, kv_type);
    if (!err) err = recurrence_open(&s->past, device, by, part);
    if (err) answer_state_close(s, device);
    return err;
}

void answer_state_close(struct answer_state *s, struct hip_device *device)
{
    kv_cache_close(&s->cache);
    recurrence_close(&s->past, device);
}

void answer_state_go_on(struct answer_state *s, uint32_t rows, bool guessed)
{
    recurrence_go_on(&s->past, s->read, rows, guessed);
}

void answer_state_break(struct answer_state *s, uint32_t tokens)
{
    s->read = recurrence_back(&s->past, tokens);
}

void answer_state_cut(struct answer_state *s, uint32_t tokens)
{
    if (tokens < s->read) s->read = recurrence_back(&s->past, tokens);
    kv_cache_shorten(&s->cache, s->read);
}

enum core_err answer_state_copy(struct answer_state *s, const struct answer_state *from, uint32_t tokens)
{
    const uint32_t read = recurrence_copy(&s->past, &from->past, from->read, tokens);
    const enum core_err err = kv_cache_copy(&s->cache, &from->cache, read);
    if (!err) s->read = read;
    if (err) (void)recurrence_back(&s->past, 0);
    return err;
}
