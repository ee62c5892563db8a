// Readers of a pipeline stage: one for the unchanged model, and one for each recently used adapter. The adapter's
// parameters must be in the store. The worker's thread.
#ifndef LLM_NODE_INFERENCE_ADAPTER_CACHE_H
#define LLM_NODE_INFERENCE_ADAPTER_CACHE_H

#include "llm/jobs/serve/pass.h"
#include "llm/model/answer/answer.h"

struct model_base;
struct shared_store;

enum { ADAPTER_CACHE_MAX = 5 };  // the unchanged model, and as many adapters as a batch uses at a time

struct cached_adapter {
    struct answer_reader *reader;  // NULL: unused
    struct core_hash params;       // zero: the unchanged model
    float *adapter;
    uint64_t used;
    struct answer *texts[PASS_NUMBERS];
};

struct adapter_cache {
    const struct model_base *model;
    struct hip_device *device;
    const struct model_weights *weights;  // in the format of the device
    struct model_part part;               // the layers that this peer has
    uint32_t context;                     // maximum tokens of a text; 0: ANSWER_CONTEXT
    struct shared_store *store;
    uint64_t passes, session;
    struct cached_adapter items[ADAPTER_CACHE_MAX];
};

// Gets the reader for texts with this adapter; if there is none, it replaces the least recently used one. All texts of
// a new session are new. MALFORMED: the adapter doesn't fit the model; NOT_FOUND, NO_MEMORY.
CORE_MUST_USE enum core_err adapter_cache_find(struct adapter_cache *all, const struct pass_adapter *adapter,
                                               uint64_t session, struct cached_adapter **out);
void adapter_cache_close(struct adapter_cache *all);

#endif
