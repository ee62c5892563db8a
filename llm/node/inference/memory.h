// Memory budget of models that answer: three quarters of what a peer lends to them are for weights, and one quarter is
// for the keys and values of texts. All open models are listed here, this peer's own and the layers that it computes
// for other members, and the own ones come first. Loop's thread.
#ifndef LLM_NODE_INFERENCE_MEMORY_H
#define LLM_NODE_INFERENCE_MEMORY_H

#include <stdatomic.h>

#include "core/hash.h"
#include "llm/model/answer/gpu_place.h"

struct devices;
struct runner;

// An open model, and what it uses of this peer.
struct model_use {
    struct model_use *next;
    struct core_hash model;      // its file
    struct runner *writer;       // continues texts for whoever asks (generate.h); NULL: for nobody else
    uint64_t weights;            // bytes of its layers on this peer
    bool for_member;             // another member answers with them
    bool brief;                  // opened for a few texts: its memory isn't counted, so that no other model moves
    struct model_device place;   // device of its layers
    _Atomic uint64_t worked_us;  // total time of its passes; any thread may add to it
    uint64_t told_us;            // .. as the devices know it
};

struct model_memory {
    struct devices *devices;
    struct model_use *first;
};

uint64_t memory_for_weights(uint64_t memory);
uint64_t memory_for_texts(uint64_t memory);

void memory_add(struct model_memory *all, struct model_use *use);
void memory_remove(struct model_memory *all, const struct model_use *use);
// Used by all models and their texts.
uint64_t memory_used(const struct model_memory *all);
// Memory for this peer's own model, or for a member's: that of the models before it is taken. `use` already uses a part
// of it; NULL: it isn't open yet.
uint64_t memory_for_own(const struct model_memory *all, const struct model_use *use);
uint64_t memory_for_member(const struct model_memory *all, const struct model_use *use);
// Tells the devices how much of each GPU these models use, and how long they have computed.
void memory_tell_devices(const struct model_memory *all);

#endif
