#include "llm/model/kv_cache.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "core/check.h"

static uint32_t chunks_of(uint32_t tokens)
{
    return (tokens + HIP_CHUNK - 1) / HIP_CHUNK;
}

static size_t layer_size(enum hip_kept kv_type, uint32_t kv_heads, uint32_t head_dim)
{
    return kv_heads * hip_kept_head(kv_type, head_dim).size;
}

// Returns the size of a chunk.
static size_t place(const struct model_config *config, struct model_part part, enum hip_kept kv_type,
                    struct kv_place *places, uint32_t *count)
{
    size_t size = 0;
    *count = 0;
    for (uint32_t i = part.from; i < part.end; i++) {
        const struct model_layer layer = config_layer(config, i);
        uint32_t k = 0;
        while (k < *count && places[k].layer != layer.keys_of) k++;
        if (!layer.attends || k < *count) continue;
        places[(*count)++] = (struct kv_place){layer.keys_of, layer.kv_heads, layer.head_width, size};
        size += layer_size(kv_type, layer.kv_heads, layer.head_width);
    }
    return size;
}

// Wherever these layers begin, that is one with attention more than in the first ones at most.
uint64_t kv_cache_chunk(const struct model_config *config, uint32_t layers, enum hip_kept kv_type)
{
    struct kv_place places[CONFIG_LAYERS_MAX];
    uint32_t count;
    const uint64_t size = place(config, (struct model_part){.end = layers}, kv_type, places, &count);
    if (!config->form.attend_every && !config->form.whole_width) return size;
    const struct model_layer last = config_layer(config, config->layers - 1);
    return size + layer_size(kv_type, last.kv_heads, last.head_width);
}

uint64_t kv_cache_memory(const struct model_config *config, uint32_t layers, enum hip_kept kv_type)
{
    return chunks_of(config->context) * kv_cache_chunk(config, layers, kv_type);
}

enum core_err kv_cache_open(struct kv_cache *cache, struct hip_device *device, struct hip_stream *stream,
                            const struct model_config *config, struct model_part part, enum hip_kept kv_type)
{
    const uint32_t count = chunks_of(config->context);
    *cache = (struct kv_cache){
        .device = device, .stream = stream, .type = kv_type, .context = config->context, .heads = config->heads};
    cache->places = calloc(part.end - part.from + 1, sizeof *cache->places);
    cache->chunks = calloc(count, sizeof *cache->chunks);
    if (!cache->chunks || !cache->places) return CORE_ERR_NO_MEMORY;
    cache->chunk_size = place(config, part, kv_type, cache->places, &cache->place_count);
    if (hip_stream_on_host(stream)) return CORE_ERR_OK;
    void *list;
    const enum core_err err = hip_alloc(device, count * sizeof *cache->chunks, &list);
    cache->list = list;
    if (err) kv_cache_close(cache);
    return err;
}

void kv_cache_shorten(struct kv_cache *cache, uint32_t tokens)
{
    while (cache->chunk_count > chunks_of(tokens)) {
        float *chunk = cache->chunks[--cache->chunk_count];
        if (cache->list)
            hip_free(cache->device, chunk);
        else
            (void)munmap(chunk, cache->chunk_size);
    }
}

void kv_cache_close(struct kv_cache *cache)
{
    kv_cache_shorten(cache, 0);
    if (cache->list) hip_free(cache->device, cache->list);
    free(cache->chunks);
    free(cache->places);
    *cache = (struct kv_cache){0};
}

// On the host address space by the chunk: a page of it costs memory once a token's keys or values lie there.
static enum core_err take_chunk(const struct kv_cache *cache, void **out)
{
    if (cache->list) return hip_alloc(cache->device, cache->chunk_size, out);
    *out = mmap(NULL, cache->chunk_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return *out == MAP_FAILED ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

enum core_err kv_cache_grow(struct kv_cache *cache, uint32_t tokens)
{
    while (cache->place_count && cache->chunk_count < chunks_of(tokens)) {
        const uint32_t i = cache->chunk_count;
        void *chunk;
        enum core_err err = take_chunk(cache, &chunk);
        if (err) return err;
        cache->chunks[i] = chunk;
        cache->chunk_count++;
        if (cache->list) hip_upload(cache->stream, cache->list + i, cache->chunks + i, sizeof *cache->chunks);
    }
    return CORE_ERR_OK;
}

// Pieces of a chunk with its first positions: four for each head, the keys, the values and the scales of both.
struct piece {
    size_t at, size;
};

static uint32_t pieces_of(const struct kv_cache *cache)
{
    uint32_t heads = 0;
    for (uint32_t i = 0; i < cache->place_count; i++) heads += cache->places[i].kv_heads;
    return heads * 4;
}

static struct piece piece_at(const struct kv_cache *cache, uint32_t number, uint32_t positions)
{
    const struct kv_place *p = cache->places;
    for (; number >= p->kv_heads * 4; p++) number -= p->kv_heads * 4;
    const struct hip_kept_head head = hip_kept_head(cache->type, p->head_dim);
    const size_t begins[] = {head.keys, head.values, head.key_scales, head.value_scales, head.size};
    const size_t all = HIP_CHUNK / HIP_PANEL, held = positions < HIP_CHUNK ? positions : HIP_CHUNK;
    const size_t panels = (held + HIP_PANEL - 1) / HIP_PANEL, part = number % 4;
    const size_t size = begins[part + 1] - begins[part];
    // But for the last piece, the first positions come first.
    return (struct piece){p->at + number / 4 * head.size + begins[part], part < 3 ? size / all * panels : size};
}

enum core_err kv_cache_copy(struct kv_cache *cache, const struct kv_cache *other, uint32_t tokens)
{
    if (!cache->place_count) return CORE_ERR_OK;
    check(cache->chunk_count == 0 && other->chunk_count >= chunks_of(tokens));
    check(cache->place_count == other->place_count && cache->chunk_size == other->chunk_size);
    check(cache->type == other->type);
    enum core_err err = kv_cache_grow(cache, tokens);
    if (err) kv_cache_shorten(cache, 0);
    for (uint32_t i = 0; cache->list && i < cache->chunk_count; i++)
        hip_copy(cache->stream, cache->chunks[i], other->chunks[i], cache->chunk_size);
    if (cache->list) return err;
    for (uint32_t i = 0; i < cache->chunk_count; i++)
        for (uint32_t k = 0; k < pieces_of(cache); k++) {
            const struct piece p = piece_at(cache, k, tokens - i * HIP_CHUNK);
            memcpy((char *)cache->chunks[i] + p.at, (const char *)other->chunks[i] + p.at, p.size);
        }
    return err;
}

size_t kv_cache_size(const struct kv_cache *cache, uint32_t positions)
{
    size_t size = 0;
    for (uint32_t k = 0; k < pieces_of(cache); k++) size += piece_at(cache, k, positions).size;
    return size;
}

enum core_err kv_cache_save(const struct kv_cache *cache, uint32_t chunk, uint32_t positions, uint8_t *out)
{
    check(chunk < cache->chunk_count);
    for (uint32_t k = 0; k < pieces_of(cache); k++) {
        const struct piece p = piece_at(cache, k, positions);
        const char *from = (const char *)cache->chunks[chunk] + p.at;
        if (cache->list)
            hip_download(cache->stream, out, from, p.size);
        else
            memcpy(out, from, p.size);
        out += p.size;
    }
    return cache->list ? hip_stream_wait(cache->stream) : CORE_ERR_OK;
}

enum core_err kv_cache_load(struct kv_cache *cache, uint32_t chunk, uint32_t positions, const uint8_t *bytes)
{
    const enum core_err err = kv_cache_grow(cache, chunk * HIP_CHUNK + positions);
    if (err) return err;
    for (uint32_t k = 0; k < pieces_of(cache); k++) {
        const struct piece p = piece_at(cache, k, positions);
        char *to = (char *)cache->chunks[chunk] + p.at;
        if (cache->list)
            hip_upload(cache->stream, to, bytes, p.size);
        else
            memcpy(to, bytes, p.size);
        bytes += p.size;
    }
    return cache->list ? hip_stream_wait(cache->stream) : CORE_ERR_OK;
}

struct hip_attend_kept kv_cache_launch(const struct kv_cache *cache, uint32_t layer, const struct hip_attention *args)
{
    const struct kv_place *p = cache->places;
    while (p < cache->places + cache->place_count && p->layer != layer) p++;
    check(p < cache->places + cache->place_count);
    check(args->batch == 1 && args->ldq == args->ldk);
    check(args->heads == cache->heads && args->kv_heads == p->kv_heads && args->head_dim == p->head_dim);
    return (struct hip_attend_kept){.of = {.q = args->q,
                                           .k = args->k,
                                           .v = args->v,
                                           .ld = args->ldq,
                                           .at = p->at / sizeof(float),
                                           .y = args->y,
                                           .rows = args->context,
                                           .heads = args->heads,
                                           .kv_heads = args->kv_heads,
                                           .head_dim = args->head_dim,
                                           .scale = args->scale,
                                           .window = args->window,
                                           .sinks = args->sinks},
                                    .type = cache->type};
}

enum core_err kv_cache_attend(struct kv_cache *cache, uint32_t layer, uint32_t first, const struct hip_attention *args)
{
    struct hip_attend_kept a = kv_cache_launch(cache, layer, args);
    check(first + a.of.rows <= cache->context);
    const enum core_err err = kv_cache_grow(cache, first + a.of.rows);
    if (err) return err;
    a.of.chunks = cache->list ? cache->list : cache->chunks;
    a.of.first = first;
    hip_attend_kept(cache->stream, &a);
    return CORE_ERR_OK;
}

// A position attends to earlier ones. Once all keys and values are there, each token's query uses the last position.
enum core_err kv_cache_attend_all(struct kv_cache *cache, uint32_t layer, uint32_t first,
                                  const struct hip_attention *args)
{
    const uint32_t last = args->context - 1;
    struct hip_attention one = *args;
    check(!args->window && !args->sinks);
    if (first) return CORE_ERR_UNSUPPORTED;
    enum core_err err = kv_cache_attend(cache, layer, 0, args);
    one.context = 1;
    one.k = args->k + last * args->ldk;
    one.v = args->v + last * args->ldk;
    for (uint32_t i = 0; i < last && !err; i++) {
        one.q = args->q + i * args->ldq;
        one.y = args->y + (size_t)i * args->heads * args->head_dim;
        err = kv_cache_attend(cache, layer, last, &one);
    }
    return err;
}
