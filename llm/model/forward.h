// The transformer's forward pass, shared by training and inference: computes a range of layers over rows of tokens, by
// the stream's profile. Each row belongs to a text and has a position and an adapter; in repro-fp32, its result is
// bit-identical whatever other rows are in the pass. A pass has no state: the caller owns memory, cache and stream. One
// thread, the stream's.
#ifndef LLM_MODEL_FORWARD_H
#define LLM_MODEL_FORWARD_H

#include "llm/hip/device.h"
#include "llm/model/kv_cache.h"
#include "llm/model/recurrence.h"
#include "llm/model/weights.h"
#include "llm/model/workspace.h"

// Consecutive rows of one text, or of several texts of the same length, one after another, each from its start.
struct forward_span {
    uint32_t sequences;       // 1 with a cache
    uint32_t rows;            // rows of each sequence
    uint32_t first;           // position of its first row
    uint32_t second;          // for encoders: first row of a second text; 0: one text
    const float *adapter;     // parameters of the adapter, a flat vector on the device; NULL: none
    struct kv_cache *cache;   // has the text up to `first`, and afterwards these rows, too; NULL: the text starts here
    struct recurrence *past;  // the same for layers with a recurrence, which require it
};

// Called with the input of matrices that an adapter may extend, [rows, columns] on the device; `which` is the first of
// those that read it. The input is valid for what is queued on the stream during the call.
typedef void forward_observer(void *context, uint32_t layer, enum projection which, const float *x, uint32_t rows);

struct int8_operands;
struct row_tree;

// Inputs and outputs of a pass; the caller owns all of them. Activations and tables are device addresses.
struct forward {
    const struct model_config *config;
    struct hip_stream *stream;
    const struct model_weights *weights;     // weights of struct model_views
    const float *cosines, *sines;            // forward_tables
    const struct layer_activations *layers;  // [config->layers]
    const struct forward_span *spans;        // their rows follow one another in this order
    uint32_t span_count;
    // On a GPU, with caches: where each row is in its text (llm/model/places.h). A launch then serves all texts, and
    // its arguments stay the same from token to token. NULL: each span has its own launches.
    const struct hip_place *places;
    forward_observer *observe;  // or NULL
    void *observe_context;
    const struct row_tree *tree;       // the rows of the only span are its nodes; NULL: spans have texts
    const struct int8_operands *int8;  // for trained matrices in repro-int8 (llm/model/int8_linear.h); else NULL
};

// Rows of all spans.
uint32_t forward_rows(const struct forward *pass);
// Each row's position, on the device; NULL: the spans give them.
const int32_t *forward_positions(const struct forward *pass);

// Computes the first layer's input: one row for each token.
void forward_embed(const struct forward *pass, const int32_t *tokens);

// Layers `from` to `end` - 1, on layers[from].x. Writes the last one's output to `out`, [rows, width]: the next layer's
// x, or the head's. Errors come only from a cache that needs memory.
CORE_MUST_USE enum core_err forward_layers(const struct forward *pass, uint32_t from, uint32_t end, float *out);

// Computes head->logits from the first `rows` rows of head->x, which the caller fills in; if logits is NULL, only
// head->normed.
void forward_head(const struct forward *pass, const struct head_activations *head, uint32_t rows);

// ---- for inputs.c ----

// y [rows, the table's columns]: the tokens' rows of a table.
void forward_look_up(const struct forward *pass, const struct hip_weight *table, const int32_t *tokens, float *y);

// ---- for experts.c, and inputs.c ----

// out = stream + norm(the layer's `given`, weight).
void forward_join(const struct forward *pass, uint32_t layer, const struct hip_weight *weight, const float *stream,
                  float *out);

// Applies the activation to the first `rows` rows of gate_up, with gates `inner` wide.
void forward_activate(const struct forward *pass, uint32_t layer, uint32_t rows, uint32_t inner);

// ---- for recurrence.c ----

// Offset, behind the cosines, of the weights that scale queries and keys of recurrences: [2, width of a recurrence's
// heads].
uint64_t forward_state_weights(const struct model_config *config);

// ---- for backward.c: what a layer did, again ----

// Recomputes a layer's activations, except its output. Not with a cache.
void forward_layer_again(const struct forward *pass, uint32_t layer);
// Recompute the inputs of matrix products (norm results and gated rows), for layers that share memory for them.
void forward_attention_in(const struct forward *pass, uint32_t layer);
void forward_feed_in(const struct forward *pass, uint32_t layer);
void forward_gated(const struct forward *pass, uint32_t layer);
// Gates and up projections of a dense block.
void forward_gate_up(const struct forward *pass, uint32_t layer);
// Queries and keys as attention uses them, for models with head norms, where they aren't in `qkv`.
void forward_turned(const struct forward *pass, uint32_t layer);

// Applies rotary positions to queries and keys, which are side by side in each row of `qkv`; `inverse` for a gradient.
void forward_rotate(const struct forward *pass, uint32_t layer, float *qkv, bool inverse);

// The layer's `lse` if its attention is fused, else NULL.
float *forward_lse(const struct forward *pass, uint32_t layer);

// Factor for attention scores.
float forward_attention_scale(const struct model_config *config);

// Elements of each rotary table: [context, half of the rotated dimensions].
uint64_t forward_table_elements(const struct model_config *config);
// Writes them to the device: cos and sin of position * rope_base^(-2j / width), with scaled frequencies if the model
// has them. `factors`: those of struct model_weights for ROPE_FACTORS. Waits for the stream: its errors; NO_MEMORY.
CORE_MUST_USE enum core_err forward_tables(struct hip_stream *stream, const struct model_config *config,
                                           const struct hip_weight *factors, float *cosines, float *sines);

#endif
