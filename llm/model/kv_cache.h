// KV cache: keys and values of processed tokens, with an attention function that is bit-identical to hip_attention over
// the whole sequence. Allocates device memory as the text grows, and only for the layers that the device computes.
// Whoever opened it owns it; one thread, the stream's.
#ifndef LLM_MODEL_KV_CACHE_H
#define LLM_MODEL_KV_CACHE_H

#include "llm/hip/device.h"
#include "llm/hip/kept.h"
#include "llm/model/config.h"

struct kv_cache {
    struct hip_device *device;
    struct hip_stream *stream;
    uint32_t context, heads;
    enum hip_kept type;  // rounding of keys and values
    // Layers with keys and values in this cache. Includes earlier layers on other peers that lend theirs, which arrive
    // with the rows.
    struct kv_place {
        uint32_t layer, kv_heads, head_dim;
        size_t at;  // offset in a chunk, bytes
    } * places;
    uint32_t place_count;
    size_t chunk_size;
    float **chunks;  // of HIP_CHUNK positions each
    uint32_t chunk_count;
    float **list;  // the device's copy of `chunks`; NULL: it reads host memory
};

// Bytes for HIP_CHUNK tokens, and for a text of `config->context` tokens, in that many layers.
uint64_t kv_cache_chunk(const struct model_config *config, uint32_t layers, enum hip_kept kv_type);
uint64_t kv_cache_memory(const struct model_config *config, uint32_t layers, enum hip_kept kv_type);

// Opens a cache for a text of up to `config->context` tokens in the part's layers; device and stream must outlive it.
// NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err kv_cache_open(struct kv_cache *cache, struct hip_device *device, struct hip_stream *stream,
                                          const struct model_config *config, struct model_part part,
                                          enum hip_kept kv_type);
void kv_cache_close(struct kv_cache *cache);
// Allocates the memory for the first `tokens` positions. NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err kv_cache_grow(struct kv_cache *cache, uint32_t tokens);
// Frees the memory for positions after the first `tokens`.
void kv_cache_shorten(struct kv_cache *cache, uint32_t tokens);

// Takes over the first `tokens` tokens of another cache of the same layers and stream; `cache` must be empty, and after
// NO_MEMORY it still is.
CORE_MUST_USE enum core_err kv_cache_copy(struct kv_cache *cache, const struct kv_cache *other, uint32_t tokens);

// Save and load the entries of `positions` positions from HIP_CHUNK * `chunk` on, in a format that is the same on every
// device, with kv_cache_size bytes. Return the device's errors; loading also NO_MEMORY.
size_t kv_cache_size(const struct kv_cache *cache, uint32_t positions);
CORE_MUST_USE enum core_err kv_cache_save(const struct kv_cache *cache, uint32_t chunk, uint32_t positions,
                                          uint8_t *out);
CORE_MUST_USE enum core_err kv_cache_load(struct kv_cache *cache, uint32_t chunk, uint32_t positions,
                                          const uint8_t *bytes);

// As hip_attention(stream, args) for one sequence whose first `first` tokens are in the cache. Processes args->context
// further tokens, and stores their keys and values; doesn't write probs. `layer` must have keys of its own. NO_MEMORY,
// and the device's errors.
CORE_MUST_USE enum core_err kv_cache_attend(struct kv_cache *cache, uint32_t layer, uint32_t first,
                                            const struct hip_attention *args);
// Its launch, without a text: `chunks` and `first`, or `places`, are left to the caller.
struct hip_attend_kept kv_cache_launch(const struct kv_cache *cache, uint32_t layer, const struct hip_attention *args);

// The same for encoders: the whole text in one call, with every token attending to all others. UNSUPPORTED if part of
// it is in the cache.
CORE_MUST_USE enum core_err kv_cache_attend_all(struct kv_cache *cache, uint32_t layer, uint32_t first,
                                                const struct hip_attention *args);

#endif
