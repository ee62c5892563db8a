// The outer step (runs/train/update/outer.h) over a model's tensors, on this thread or on a CPU device.
// Any thread; two threads may work on ranges that don't overlap.
#ifndef LLM_MODEL_OUTER_H
#define LLM_MODEL_OUTER_H

#include "llm/hip/device.h"
#include "llm/model/tensors.h"

struct outer_step {
    const struct model_config *config;
    float rate, momentum;
    uint64_t weight;          // total weight of the contributions summed, > 0
    const int8_t *exponents;  // one for each tensor, from the round's manifest
    struct hip_stream *cpu;   // stream of a CPU device, to use all its threads; NULL: this thread alone
};

// Elements [first, first + count), both multiples of TENSORS_ALIGN. `sums` points at element `first`; `params` and
// `momentum` are whole flat vectors, changed in place (`momentum` may be NULL when step->momentum is 0). `largest` (one
// a tensor, zeroed by the caller before the first range) becomes the maximum of itself and |sum|. NON_FINITE when a
// parameter would not be finite, MALFORMED for a |sum| of 2^53 or more (no honest member sends that); `params` and
// `momentum` are then partly changed.
CORE_MUST_USE enum core_err outer_apply(const struct outer_step *step, const int64_t *sums, uint64_t first,
                                        uint64_t count, float *params, float *momentum, int64_t *largest);

// Hash of the outer state: the momentum vector as tensors_hash, or the hash of nothing without momentum.
struct core_hash outer_hash(const struct model_config *config, float momentum_rate, const float *momentum);

#endif
