// GPU memory of a served model: its matrices and the state of its texts. Either a whole model that this peer answers
// with, or the layers that it computes for others. The CPU has the model too, and can continue at any time after
// processing the texts again. The main loop chooses the GPU, if any. Belongs to the computing thread.
#ifndef LLM_MODEL_ANSWER_GPU_PLACE_H
#define LLM_MODEL_ANSWER_GPU_PLACE_H

#include "llm/hip/device.h"
#include "llm/model/answer/answer.h"
#include "llm/model/weights_copy.h"

// The device that a model computes on.
struct model_device {
    char device[16];         // "cpu", "nvidia:0"
    uint64_t bytes;          // GPU memory that it may use
    bool moving;             // moving to another device
    bool failed;             // the last GPU failed; otherwise it had too little memory
    char why[HIP_WHY_SIZE];  // why the last GPU isn't used; "": no problem
};

bool model_device_is_gpu(const struct model_device *p);

struct gpu_place {
    struct hip_device *device;  // NULL: not in use
    struct weights_copy weights;
    uint64_t texts_bytes;  // memory for the texts' state, for each batch
    struct model_part part;
    uint32_t batches;  // that compute with it; 0: one
};

// Opens it on the GPU named in `to`, with the memory given there; `to` then says how much memory it uses. `options` are
// those of its readers, with weights in host memory. NO_MEMORY, VERIFY_FAILED (llm/hip/compare.h) and the device's
// errors, with `to->why`.
CORE_MUST_USE enum core_err gpu_place_open(struct gpu_place *g, struct model_device *to,
                                           const struct answer_options *options);
void gpu_place_close(struct gpu_place *g);  // its readers must be closed; accepts a closed one
// Updates `place` after an error made the GPU unusable. WOULD_BLOCK: it is usable, with another part.
void model_device_leave(struct model_device *place, enum core_err err);

#endif
