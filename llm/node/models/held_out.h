// Held-out evaluation of a run's model, and its memory need.
#ifndef LLM_NODE_MODELS_HELD_OUT_H
#define LLM_NODE_MODELS_HELD_OUT_H

#include "llm/model/trainer.h"
#include "llm/node/models/runs.h"

struct base_models;
struct compute;

// Device memory for steps with so many windows (0: the model's batch), including the frozen model unless it is the
// CPU's: for a device job's `memory_bytes`.
uint64_t work_memory(struct base_models *bases, const struct run_spec *spec, uint32_t windows);
// Memory that a run of a whole pretrained model takes on a peer, the trainer included.
uint64_t work_whole_memory(const struct model_config *model, enum hip_profile profile);

// Held-out loss, on a device's thread: of given parameters, over a part of the windows. UNKNOWN_VERSION: this program
// doesn't know the run's numerics profile; errors of the trainer.
struct held_out {
    const float *params;
    const struct dataset *data;
    struct held_out_part part;
    uint64_t most_ms;  // time limit, after which the windows read so far are enough; 0: none
    const _Atomic bool *cancelled;
};
CORE_MUST_USE enum core_err work_held_out_loss(struct compute *compute, const struct run_spec *spec,
                                               const struct held_out *h, uint64_t *read, double *loss);

#endif
