// Pretrained models, ready for computing: each is an object of the store, a GGUF file that a peer maps and reads once.
// Trainers and answers hold references; releasing the last one unmaps the file. Opening a model waits until its file is
// hashed, so call it on worker threads only. Any thread may read a held model.
#ifndef LLM_NODE_MODELS_BASE_MODELS_H
#define LLM_NODE_MODELS_BASE_MODELS_H

#include <pthread.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"

struct run_spec;

struct base {
    struct core_hash root;
    struct slice bytes;
    struct model_base *model;
    struct tokenizer *tokenizer;  // use base_tokenizer
    uint32_t references;
    struct base *next;
};

struct base_models {
    struct shared_store *store;
    pthread_mutex_t mutex;
    struct base *first;
    struct {
        struct core_hash root;
        uint64_t size;
    } sized;  // the last model that base_models_size was called for. Loop's thread
};

void base_models_open(struct base_models *all, struct shared_store *store);
void base_models_close(struct base_models *all);  // all references have been released

// NOT_FOUND: this peer lacks a part of it; `why` (CONFIG_WHY_SIZE bytes) has details, as for the reader's errors.
CORE_MUST_USE enum core_err base_hold(struct base_models *all, const struct core_hash *root, struct base **out,
                                      char *why);
void base_release(struct base_models *all, struct base *base);  // accepts NULL
// Size of the model's file; 0 for NULL, or if a part of it is missing. Loop's thread; it never waits for a thread that
// is opening a model.
uint64_t base_models_size(struct base_models *all, const struct core_hash *root);
// Created when first used, since training needs no tokenizer.
CORE_MUST_USE enum core_err base_tokenizer(struct base_models *all, struct base *base, const struct tokenizer **out,
                                           char *why);

// A run's parameters before its first step: drawn from the seed, or all weights of the pretrained model that it trains
// as a whole. `params`: its elements. Errors as base_hold.
CORE_MUST_USE enum core_err base_first_params(struct base_models *all, const struct run_spec *spec, float *params,
                                              char *why);

#endif
