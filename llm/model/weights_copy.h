// Copy of a frozen model's matrices on a device that can't read host memory: copied once in their original format (4
// bits, for example) and shared by all users on that device. If several peers share a model, only this peer's part.
// Vectors stay on the host (llm/model/views.h unpacks them).
#ifndef LLM_MODEL_WEIGHTS_COPY_H
#define LLM_MODEL_WEIGHTS_COPY_H

#include "core/error.h"
#include "llm/hip/device.h"
#include "llm/model/config.h"
#include "llm/model/weights.h"

struct weights_copy {
    struct model_weights weights;  // its layers belong to this struct; NULL: not open. Matrices of other parts are NULL
    struct hip_device *device;
    void *memory;
};

// Size of the matrices in bytes.
uint64_t weights_copy_size(const struct model_weights *weights, struct model_part part);
// Queues copying the matrices to `to`, and points `weights` at the copies.
void weights_copy_to(struct model_weights *weights, struct model_part part, void *to, struct hip_stream *stream);

// Opens a copy. A device that can read host memory gets none, and `from` must then outlive `c`. NO_MEMORY, and the
// device's errors.
CORE_MUST_USE enum core_err weights_copy_open(struct weights_copy *c, struct hip_device *device,
                                              const struct model_weights *from, const struct model_config *config,
                                              struct model_part part);
// The same for a model in a flat vector (llm/model/tensors.h), which must outlive the copy.
CORE_MUST_USE enum core_err weights_copy_taught(struct weights_copy *c, struct hip_device *device, const float *params,
                                                const struct model_config *config);
void weights_copy_close(struct weights_copy *c);

#endif
