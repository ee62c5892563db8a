// Chunks of a text in memory, in place of those on disk (llm/model/answer/batch.h: struct batch_cache).
#ifndef TESTS_UNIT_LLM_MODEL_MEMORY_CACHE_H
#define TESTS_UNIT_LLM_MODEL_MEMORY_CACHE_H

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "llm/model/answer/batch.h"

struct memory_cache {
    uint32_t text[1600], chunks, loads, before, count;
    struct part {
        uint8_t *bytes;
        uint32_t tokens;
    } places[4];
};

static uint32_t memory_cache_find(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before,
                                  uint32_t count, uint32_t *tokens)
{
    struct memory_cache *h = context;
    const struct part *p = &h->places[before / HIP_CHUNK];
    uint32_t same = 0;
    (void)adapter;
    h->before = before;
    *tokens = p->tokens;
    if (!p->bytes || memcmp(text, h->text, before * sizeof *text)) return 0;
    while (same < p->tokens && before + same < count && text[before + same] == h->text[before + same]) same++;
    return same;
}

static bool memory_cache_load(void *context, uint8_t *out, size_t size)
{
    struct memory_cache *h = context;
    memcpy(out, h->places[h->before / HIP_CHUNK].bytes, size);
    h->loads++;
    return true;
}

static bool memory_cache_wants(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before,
                               uint32_t count, size_t size)
{
    struct memory_cache *h = context;
    (void)adapter;
    (void)size;
    if (h->places[before / HIP_CHUNK].bytes) return false;
    memcpy(h->text, text, count * sizeof *text);
    h->before = before;
    h->count = count;
    return true;
}

static void memory_cache_save(void *context, const uint8_t *bytes, size_t size)
{
    struct memory_cache *h = context;
    struct part *p = &h->places[h->before / HIP_CHUNK];
    *p = (struct part){malloc(size), h->count - h->before};
    assert_non_null(p->bytes);
    memcpy(p->bytes, bytes, size);
}

#endif
