// Tensors as objects of the store, with one part for each tensor: in the files of runs, which the catalog offers to
// other members (node/store/catalog.h), and fetched into the store.
#ifndef LLM_NODE_MODELS_TENSOR_FILES_H
#define LLM_NODE_MODELS_TENSOR_FILES_H

#include "llm/model/config.h"
#include "node/store/catalog.h"
#include "node/store/shared_store.h"

enum catalog_kind {
    CATALOG_PARAMS,    // fp32 tensors in a params- file, one part each
    CATALOG_MOMENTUM,  // the same, behind the parameters
    CATALOG_INNER,     // a whole inner- file: head, m, v, residual
    CATALOG_UPDATE,    // int8 tensors in an update- file, one part each
    CATALOG_RESIDUAL,  // a whole residual- file, in one part
};

struct tensor_file {
    enum catalog_kind kind;
    uint64_t round;
    struct model_config config;
};

// As catalog_add. Loop's thread.
void tensor_file_offer(struct catalog *c, const struct core_hash *run, const struct core_hash *root, const char *name,
                       enum catalog_kind kind, uint64_t round, const struct model_config *config);
const struct tensor_file *tensor_file_of(const struct catalog_object *o);
// Reads a vector of tensors from an object with one part for each tensor. Any thread.
CORE_MUST_USE enum core_err shared_store_vector(struct shared_store *s, const struct core_hash *root,
                                                const struct model_config *config, float *vector);
CORE_MUST_USE enum core_err shared_store_update(struct shared_store *s, const struct core_hash *root,
                                                const struct model_config *config, int8_t *update);

#endif
