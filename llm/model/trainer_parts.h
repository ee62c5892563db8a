// The trainer's state, shared by trainer.c (steps) and trainer_evaluate.c (held-out loss).
#ifndef LLM_MODEL_TRAINER_PARTS_H
#define LLM_MODEL_TRAINER_PARTS_H

#include "llm/model/model.h"
#include "llm/model/subspace.h"
#include "llm/model/trainer.h"

// Memory limit of a trainer on a device, in bytes.
struct trainer_memory {
    uint64_t all;
    uint64_t weights;  // of it goes to a copy of the frozen model
    bool gpu;
    char device[64];  // its name
};

struct trainer {
    struct model_config config;
    struct hip_device *device;
    struct hip_stream *stream;
    const struct model_weights *frozen;
    struct trainer_memory budget;  // of its memory
    struct model model;            // with room for a step of ..
    uint32_t room;                 // .. so many windows; 0: it is closed
    uint64_t elements;
    void *memory;                   // the device allocation that contains the following buffers
    float *params, *grads, *m, *v;  // each a flat vector, but `v` leaves out Muon's matrices
    float *scalar;                  // one result of a reduction
    void *muon;                     // its buffers; NULL for an adapter
    // Only for tasks with an inner state, NULL before the first: in others these take the place of the moments.
    float *residual;  // begins their allocation
    float *start;     // the round's first parameters
    int8_t *update;
    // For a device that may fail during a download, or finish it after a failed wait: the state goes here first.
    bool may_fail;
    struct inner_state arriving;
    uint8_t *tokens;  // [room, context + 1] of data_token_size, the host's
    float *losses;    // [room * context], the host's
    enum hip_profile profile;
    struct subspace_cache protected;
};

// Allocates the step's buffers again if it has more windows than any before; results don't change.
CORE_MUST_USE enum core_err trainer_make_room(struct trainer *t, uint32_t windows);
// The losses' sum in their order: a step's split into passes does not show.
double trainer_sum_losses(const float *losses, uint64_t count);

#endif
