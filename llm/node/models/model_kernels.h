// The model's kernels on a peer's devices (node/compute/compute.h): the open device, its trainer, and the measurements
// and tests that the runtime asks for.
#ifndef LLM_NODE_MODELS_MODEL_KERNELS_H
#define LLM_NODE_MODELS_MODEL_KERNELS_H

#include "llm/model/trainer.h"
#include "node/compute/compute.h"
#include "node/compute/device_kernels.h"

_Static_assert((int)CONFIG_WHY_SIZE == HIP_WHY_SIZE, "a model's reason fits where a device's does");

extern const struct device_kernels model_kernels;

// Approximate work of that many training steps, in 1e9 operations: matrix products only. The backward pass takes twice
// the forward pass, or the same if the weights are frozen.
double compute_gflop(const struct model_config *config, uint64_t steps);
// The same for reading that many tokens without training.
double compute_reading_gflop(const struct model_config *config, uint64_t tokens);

// Takes about `seconds`; sizes grow until a single launch is long enough to time. VERIFY_FAILED: the device computes
// wrong products; errors of the device, NO_MEMORY.
CORE_MUST_USE enum core_err rates_measure(struct hip_device *d, double seconds, struct rates *out);

// `name` as for hip_device_open; `threads` are the CPU's. The CPU is compared with its portable kernels.
void hw_trial_run(const char *name, uint32_t threads, struct hw_trial *t);

// ---- the device's thread ----

// Gets the device, and opens it if necessary. VERIFY_FAILED: it is a GPU whose results differ from the CPU's for one of
// these `uses` (enum hip_use).
CORE_MUST_USE enum core_err compute_device(struct compute *c, uint32_t uses, struct hip_device **out);
// Gets the trainer for `config` that computes by `profile`; opens a new one if model or place have changed. `base`: the
// model in the store that an adapter adds to (llm/node/models/base_models.h); NULL: all parameters are trained.
CORE_MUST_USE enum core_err compute_trainer(struct compute *c, const struct model_config *config,
                                            const struct core_hash *base, enum hip_profile profile,
                                            struct trainer **out);
// Returns the error that the device's work ended with, and notes whether a GPU failed rather than the work: then the
// job must run again on another device.
CORE_MUST_USE enum core_err compute_judge(struct compute *c, enum core_err err);

#endif
