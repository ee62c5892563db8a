// Protected subspace of an adapter: for the input of each matrix that it extends, orthogonal directions that hold most
// of that input in general text. A first factor that is orthogonal to them nearly ignores such text (as in
// AlphaEdit, arXiv 2410.02355). A streaming block power iteration finds them with the device's kernels, so they are
// the same bits on every machine (docs/specs/replay.md).
//
// One owner, one thread: the model's.
#ifndef LLM_MODEL_SUBSPACE_H
#define LLM_MODEL_SUBSPACE_H

#include "llm/model/model.h"
#include "llm/model/retention.h"

struct subspace;

// The subspace that was found last, since all rounds of a run have the same. Begins as zero.
struct subspace_cache {
    struct subspace *subspace;
    struct core_hash key;  // of all that it depends on, beside the model
};

// Bytes on the device while it is being found; afterwards about half.
uint64_t subspace_memory(const struct model_config *config, uint32_t directions);

// Makes cache->subspace that of the general windows in `data`, as `model` computes them by its stream's `profile`.
// The model's device and stream outlive it. `goes_on` (may be NULL) is called after each window; false: INTERRUPTED.
// NO_MEMORY, and the stream's errors. After an error the cache is empty.
CORE_MUST_USE enum core_err subspace_find(struct subspace_cache *cache, struct model *model, enum hip_profile profile,
                                          const struct retention *r, const struct dataset *data,
                                          bool (*goes_on)(void *context), void *context);
void subspace_close(struct subspace *s);  // NULL is allowed

// Removes the directions from each row of each first factor in a flat vector on the device: parameters or gradients.
// Doesn't wait for the stream.
void subspace_project(const struct subspace *s, float *vector);

#endif
