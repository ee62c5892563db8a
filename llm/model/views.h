// Tensor views of a model for passes, with vectors in fp32. Matrices aren't copied on the host: they stay in the
// trained flat vector, or in the file of a frozen model. A device with its own memory gets a copy in the original
// format (4 bits, for example), and unpacks it during computation. Open the views once; pointing them at another flat
// vector costs nothing.
#ifndef LLM_MODEL_VIEWS_H
#define LLM_MODEL_VIEWS_H

#include "core/error.h"
#include "llm/hip/device.h"
#include "llm/model/config.h"
#include "llm/model/weights.h"

struct model_views {
    struct model_weights weights;  // its layers are this struct's
    float *vectors;                // for a frozen model: norms and biases, unpacked, then its adapter's frozen factors
    struct hip_device *device;     // device with its own copy of a frozen model, or NULL
    void *copy;
};

// `frozen` must outlive the views. If it is NULL, call model_views_point before each use. NO_MEMORY.
CORE_MUST_USE enum core_err model_views_open(struct model_views *views, const struct model_config *config,
                                             const struct model_weights *frozen);
void model_views_close(struct model_views *views);
// Copies a frozen model's vectors to the device of `stream`, which must outlive the views, if it can't read host
// memory; with `matrices` also these, unless they are there already (llm/model/weights_copy.h). Waits for the stream:
// its errors; NO_MEMORY.
CORE_MUST_USE enum core_err model_views_bring(struct model_views *views, const struct model_config *config,
                                              struct hip_device *device, struct hip_stream *stream, bool matrices);
// Device memory that this needs at most, in bytes.
uint64_t model_views_copy_size(const struct model_config *config, const struct model_weights *frozen);
// Points the views at the tensors of a flat vector (llm/model/tensors.h), with addresses of the device that has it.
void model_views_point(struct model_views *views, const struct model_config *config, const float *params);

// Bytes that model_views_open allocates.
uint64_t model_views_memory(const struct model_config *config);

// The matrix of a layer.
const struct hip_weight *model_views_matrix(const struct layer_weights *layer, enum projection which);

#endif
