// Cache of model files that were fetched for members that answer with these models (serve/stages.h). Files survive
// restarts, so that each is sent once. They are deleted when the member stops serving the model, or hasn't requested it
// for PEER_MODEL_CACHE_DAYS. The files of this peer's owner and runs don't belong to the cache. Loop's thread.
//
//   HOME/held   for each model: 32 bytes root | u64 day since 1970 of the last request
#ifndef LLM_NODE_MODELS_PEER_MODEL_CACHE_H
#define LLM_NODE_MODELS_PEER_MODEL_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"

enum { PEER_MODEL_CACHE_MAX = 64, PEER_MODEL_CACHE_DAYS = 14 };

struct peer_model_cache_item {
    struct core_hash model;
    uint64_t day;
};

struct peer_model_cache {
    struct runtime *rt;
    struct runs *runs;  // tells whether anything else refers to a file
    struct peer_model_cache_item items[PEER_MODEL_CACHE_MAX];
    uint32_t count;
};

void peer_model_cache_open(struct peer_model_cache *h);
// The file has been fetched. A full cache deletes the file that was requested longest ago.
void peer_model_cache_add(struct peer_model_cache *h, const struct core_hash *model);
// The file was requested.
void peer_model_cache_use(struct peer_model_cache *h, const struct core_hash *model);
// No member needs the file any more, or has it mapped: deletes it if it belongs to the cache.
void peer_model_cache_drop(struct peer_model_cache *h, const struct core_hash *model);
// Finds a file without recent requests; false: there is none.
bool peer_model_cache_old(const struct peer_model_cache *h, struct core_hash *model);

#endif
