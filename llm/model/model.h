// A training step of the transformer on a device: computes losses and gradients from parameters and tokens, by the
// stream's profile. It manages the memory for the passes of forward.h and backward.h, and splits a step into passes.
//
// A step of more than `pass_rows` tokens runs in passes of whole sequences whose rows are a multiple of HIP_CHUNK, so
// that partial sums over tokens have the same boundaries as in a single pass, and the split doesn't change a bit of the
// result. The one step that depends on the order (the embedding's gradient, after the head's, by ascending token) waits
// until all passes are done.
//
// Packed windows (llm/model/data.h) have passes of their own kind, whose rows are the nodes of a tree
// (llm/model/row_tree.h). For these, and for any adapter, the head computes only the rows with a target.
//
// With an adapter, only its gradients are computed. The logits of a large vocabulary are computed for some rows at a
// time, and pretrained models store fewer activations of each layer: KEEPS_ALL is for byte-level models.
//
// One owner, one thread. Device buffers are allocated at model_open.
#ifndef LLM_MODEL_MODEL_H
#define LLM_MODEL_MODEL_H

#include "llm/hip/device.h"
#include "llm/model/forward.h"
#include "llm/model/int8_linear.h"
#include "llm/model/row_tree.h"
#include "llm/model/tensors.h"
#include "llm/model/views.h"
#include "llm/model/workspace.h"

enum {
    MODEL_PASS_ROWS = 1024,    // fits a CPU's caches
    MODEL_ADAPTER_ROWS = 512,  // for pretrained models: they are deep, and each layer's rows stay in memory
    MODEL_HEAD_ROWS = 256,  // rows of logits in memory at once, for pretrained models; if the head is trained, also the
                            // boundary of its partial sums
    MODEL_PASS_ROWS_GPU = 32768,  // fills a GPU, if its memory allows
};

// Memory use of a model; results don't depend on it. For pretrained models, the logits of an eighth of `pass_rows` are
// in memory at once, but of at least MODEL_HEAD_ROWS.
struct model_plan {
    uint32_t pass_rows;
    enum workspace_keeps keeps;
    bool int8;  // for a stream in profile repro-int8; this field does change results
};

struct model {
    struct model_config config;
    struct hip_device *device;
    struct hip_stream *stream;
    struct model_views views;
    enum workspace_keeps keeps;
    bool int8;
    struct int8_operands operands;  // if that, and unless there is an adapter
    uint32_t sequences;             // sequences of one pass
    uint32_t head_rows;             // rows of logits computed at once
    void *memory;                   // the device allocation that contains all buffers below
    struct layer_activations common, *layers;
    struct head_activations head;        // its logits are overwritten by their gradient
    int32_t *tokens, *targets;           // [batch * context]
    int32_t *target_rows;                // [rows of a pass]; NULL for byte-level models
    float *losses;                       // [batch * context]
    float *squares;                      // the gradient's sum of squares
    float *embedding_grad;               // [batch * context, width]; NULL where it is frozen
    float *cosines, *sines;              // forward_tables
    float *ones;                         // for struct backward; NULL if no biases are trained
    float *dx, *dnarrow, *dwide, *dlow;  // scratch of struct backward
    int32_t *host_tokens;                // 2 * [batch * context], then 2 * [rows of a pass]
    struct row_tree tree;                // not for byte-level models
    uint32_t learned;                    // tokens of the last step that count for the loss
    // The last gradient's sum of squares, if it has come with the losses: that saves its reader a wait.
    bool has_squares;
    float host_squares;
};

// Bytes that model_open allocates, without a device's copy of a frozen model (model_views_copy_size).
uint64_t model_memory(const struct model_config *config, struct model_plan plan);

// `device`, `stream` and `frozen` (NULL: all parameters are trained) outlive the model. NO_MEMORY.
CORE_MUST_USE enum core_err model_open(struct model *model, struct hip_device *device, struct hip_stream *stream,
                                       const struct model_config *config, const struct model_weights *frozen,
                                       struct model_plan plan);
void model_close(struct model *model);

// Losses of `sequences` (0 to batch) windows: `tokens` [sequences, context + 1], as data_batch gives them, and
// `losses` [sequences * context] are the host's, `params` (a flat vector) the device's. Nats; 0 for a context token,
// which isn't trained on. model->learned is the number of the others.
CORE_MUST_USE enum core_err model_losses(struct model *model, const float *params, const uint8_t *tokens,
                                         uint32_t sequences, float *losses);

// The same with the gradient of the mean loss: `grads` (device, flat vector) is overwritten, its padding left alone.
CORE_MUST_USE enum core_err model_gradient(struct model *model, const float *params, const uint8_t *tokens,
                                           uint32_t sequences, float *grads, float *losses);

// For an adapter: the same losses, but the gradient of `weight` times the mean Kullback-Leibler divergence of the
// adapted model's distributions from the frozen model's, over the same tokens. It costs one more forward pass.
CORE_MUST_USE enum core_err model_divergence_gradient(struct model *model, const float *params, const uint8_t *tokens,
                                                      uint32_t sequences, float weight, float *grads, float *losses);

// For an adapter: passes one window through the frozen model's layers, up to its last row with a trained token, for
// the sake of the observer. Waits for the stream.
CORE_MUST_USE enum core_err model_observe(struct model *model, const uint8_t *window, forward_observer *observe,
                                          void *context);

#endif
