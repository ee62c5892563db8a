// Activation memory of a pass: the outputs of each layer and of the head, carved from one device allocation. Only
// layout: the caller owns the memory, and nothing here reads or writes it. Any thread.
#ifndef LLM_MODEL_WORKSPACE_H
#define LLM_MODEL_WORKSPACE_H

#include "llm/model/config.h"

// Activations of a layer's forward pass. Device addresses; rows are those of one pass.
struct layer_activations {
    float *x;                           // [rows, width], input from the residual stream
    float *attention_rstd, *feed_rstd;  // [rows]
    float *attention_in, *feed_in;      // [rows, width], after the norms
    float *qkv;         // [rows, config_qkv_width], with q and k rotated; unchanged if the model has head norms
    float *turned;      // the same, normed and rotated; `qkv` without head norms
    float *probs;       // [sequences, heads, context, context]; NULL with a cache, or if they are recomputed
    float *lse;         // [sequences, heads, context], in their place for fused attention; else NULL
    float *attended;    // [rows, heads * head width]
    float *middle;      // [rows, width], the residual stream between attention and feed-forward block
    float *gate_up;     // [rows, 2 inner at model_gate_up_ld]; shared by the layers if some have experts
    float *gated;       // [rows, inner]
    float *low;         // [PROJECTIONS, rows, rank], results of an adapter's first factors; NULL without one
    float *given;       // [rows, width], output of a block before its norm (post-norm); NULL if it is added directly
    float *given_rstd;  // [rows], for its gradient
    // With experts:
    float *routes;         // [rows, experts], and one more with a shared expert
    float *routed;         // [rows, width], input of the experts
    int32_t *routed_from;  // [rows, experts used], original row of each; with a shared expert, followed by all rows
    float *route_factors;  // [rows, experts used], their weights
    float *routed_grad;    // [rows, width], gradient of the experts' outputs
    float *route_grads;    // as route_factors
    // With gated queries or recurrences:
    float *mixed;      // [rows, queries and gates], or the input of a recurrence's convolution
    float *convolved;  // [rows, config_state_mixed]
    float *gates;      // [rows, heads * width] of a recurrence
    float *rates;      // [2, rows, heads], write rates and forget rates
    // Beside the residual stream:
    float *lent[2];  // [rows, keys and values] that a layer with a window, and one with full attention, lend
    float *lent_grad[2], *spare[2];  // same shape; NULL without a backward pass
    // Hyper-connections: [rows, lanes, width] the streams, the normed streams and the gates; [2, rows, rank]; and
    // [rows, lanes], the output weights:
    float *lanes, *lanes_normed, *lanes_gates, *lanes_low, *lanes_given;
    float *apart[3];  // as `beside`; the same
    float *fed;       // [rows, width], the residual stream before `inputs` are added, for their gradient; else NULL
    float *input_gate_up, *input_gated;  // as gate_up and gated, for a layer's projection of `inputs`
    float *inputs;                       // [layers, rows, form.inputs], per-layer inputs
    float *table;                        // the same before reordering
    float *beside[2];  // [rows, width], outputs of the shared expert and the other experts, if they have separate norms
};

// Activations after the last layer.
struct head_activations {
    float *x, *rstd, *normed;  // [rows, width], [rows], [rows, width]
    float *logits;             // [rows, vocab]
    float *uncapped;           // logits before form.cap, for their gradient; else NULL
};

// Activations that each layer keeps for the backward pass. The others share memory between layers, and are recomputed.
enum workspace_keeps {
    KEEPS_ALL,
    KEEPS_PRODUCTS,  // all except those that are cheap to recompute: norm results, gated rows, probabilities
    KEEPS_INPUT,     // only x and `low`: a third more computation
};

// A memory layout in progress. Do it twice: first with `base` NULL to get the size in `used`, then with the allocated
// memory.
struct workspace {
    char *base;     // aligned to 64
    uint64_t used;  // bytes
    // The layout is for profile repro-int8. With trained matrices, it has no attention_in, feed_in and gated.
    bool int8;
};

// Takes memory for `count` elements of 4 bytes, aligned to 64 bytes.
void *workspace_take(struct workspace *workspace, uint64_t count);

// Takes the memory that all layers of a training pass share, for `sequences` whole sequences. Call it once, before the
// layers.
struct layer_activations workspace_take_common(struct workspace *workspace, const struct model_config *config,
                                               uint32_t sequences, enum workspace_keeps keeps);
// Takes one layer's activations: its own, plus the shared ones.
struct layer_activations workspace_take_layer(struct workspace *workspace, const struct model_config *config,
                                              uint32_t sequences, enum workspace_keeps keeps,
                                              const struct layer_activations *common);
// Takes activations for `rows` rows without a backward pass: all layers use the same memory.
struct layer_activations workspace_take_shared(struct workspace *workspace, const struct model_config *config,
                                               uint32_t rows);

// The distance between rows of gate and up side by side, in elements. A multiple of 4 KiB would put a column's elements
// into one set of the cache: the weight gradient, which reads by columns, was 10 % slower with it.
uint32_t model_gate_up_ld(const struct model_config *config);
uint32_t model_widest(const struct model_config *config);  // of a layer's feed-forward blocks

#endif
