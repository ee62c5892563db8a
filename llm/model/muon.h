// Muon, the optimiser of the layers' matrices in runs from nothing: a step is the momentum with all its singular values
// near 1 (Jordan 2024; its size as in arXiv 2502.16982). The products follow repro-int8, so they have the same bits on
// every device and run on matrix units. docs/specs/replay.md has the rule. One owner, one thread.
#ifndef LLM_MODEL_MUON_H
#define LLM_MODEL_MUON_H

#include "llm/hip/device.h"
#include "llm/model/tensors.h"

struct muon_step {
    const struct model_config *config;  // without an adapter
    struct hip_stream *stream;
    void *memory;  // muon_memory bytes of the device
    // Flat vectors of the device, of which it uses the layers' matrices. It overwrites the gradients.
    float *params, *grads, *momentum;
    float grad_scale;  // from gradient clipping
    float beta;
    float rate;
    float keep;  // 1 - rate * weight decay
};

uint64_t muon_memory(const struct model_config *config);
// Is the tensor a matrix of a layer?
bool muon_trains(const struct model_config *config, const struct tensor *tensor);
// It waits for the stream once, for the matrices' norms. NON_FINITE; errors of the stream.
CORE_MUST_USE enum core_err muon_take_step(const struct muon_step *step);

#endif
