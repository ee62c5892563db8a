// Placement of an open model: on the processor, or on a working GPU with enough room that reads its memory faster
// (devices_answer_on). The loop chooses; the model's thread moves, and returns to the processor when the GPU fails.
// Clients only notice the speed.
//
//   on the processor --placement_choose, on the loop--> placement_move, on its thread --> on a GPU
//           ^                                                                               |
//           +---- placement_leave: it failed, has no room, or the layers are other ones ----+
#ifndef LLM_NODE_INFERENCE_PLACEMENT_H
#define LLM_NODE_INFERENCE_PLACEMENT_H

#include "llm/model/answer/gpu_place.h"

struct devices;

// ---- the loop ----
struct placement_choice {
    char gpu[16];       // the present or intended GPU; "": none
    uint64_t again_ms;  // time of the next search
};

// Call it at least once a second. `now` is where the model runs. True: move it to `to`. `bytes` is the approximate GPU
// memory that it needs; `name` is for the log.
bool placement_choose(struct placement_choice *c, struct devices *devices, const char *name,
                      const struct model_device *now, uint64_t bytes, struct model_device *to);

// ---- the model's thread ----
struct placement {
    struct answer_options reader;  // options of its readers, with weights in host memory
    struct gpu_place gpu;          // `device` NULL: it computes on the processor
    // Opens its readers on the GPU, or for NULL on the processor; closes them.
    enum core_err (*open)(void *context, const struct gpu_place *gpu);
    void (*close)(void *context);
    void *owner;  // `context` of both
};

// Opens the readers at `to`, which then says where they are, and why not on that GPU. An error: not even on the
// processor.
CORE_MUST_USE enum core_err placement_move(struct placement *p, struct model_device *to);
// The GPU can't go on, because of `err`; WOULD_BLOCK: it could, with other layers. `now` receives the new place.
CORE_MUST_USE enum core_err placement_leave(struct placement *p, struct model_device *now, enum core_err err);
void placement_close(struct placement *p);

#endif
