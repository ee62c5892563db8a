// A public run's model in memory, and its vectors and updates as objects of the store. The loop counts the references;
// any thread may read a model, and change one that only its task holds.
#ifndef LLM_NODE_PUBLIC_MODEL_STATE_H
#define LLM_NODE_PUBLIC_MODEL_STATE_H

#include "llm/node/public/leases.h"
#include "runs/train/public/public_manifest.h"

struct model_state {
    uint32_t references;
    struct public_model model;
    float *params, *momentum;  // flat vectors; `momentum` is NULL if the run has none
};

bool public_model_is_same(const struct public_model *a, const struct public_model *b);  // by their objects
// The objects of a model. Returns their number, which is 1 without momentum.
uint32_t public_model_objects(const struct run_spec *training, const struct public_model *model,
                              struct core_hash roots[2]);
bool public_model_is_stored(struct shared_store *store, const struct run_spec *training,
                            const struct public_model *model);

// These give one reference; a new model's vectors are zero. NO_MEMORY; errors of the store.
CORE_MUST_USE enum core_err model_state_new(struct model_state **out, const struct run_spec *training,
                                            const struct public_model *model);
CORE_MUST_USE enum core_err model_state_load(struct model_state **out, struct shared_store *store,
                                             const struct run_spec *training, const struct public_model *model);
CORE_MUST_USE enum core_err model_state_copy(struct model_state **out, const struct run_spec *training,
                                             const struct model_state *from);
// Writes its objects durably. VERIFY_FAILED: the vectors don't have the model's roots.
CORE_MUST_USE enum core_err model_state_store(const struct model_state *state, const struct run_spec *training,
                                              struct leases *leases, uint64_t until);
struct model_state *model_state_hold(struct model_state *state);
void model_state_release(struct model_state **state);  // accepts NULL, and leaves NULL

// Writes a flat vector with elements of `width` bytes as an object with one part for each tensor. It isn't synced.
CORE_MUST_USE enum core_err public_vector_put(struct leases *leases, const struct run_spec *training,
                                              const void *vector, size_t width, uint64_t until, struct core_hash *root);

#endif
