// Per-layer inputs beside the residual stream: form.inputs values for each layer, from the token's row in a table and
// from a projection of its embedding, normed. Each layer adds a projection of them after its feed-forward block. One
// thread, the stream's.
#ifndef LLM_MODEL_INPUTS_H
#define LLM_MODEL_INPUTS_H

#include "llm/model/backward.h"

// Computes them for all layers. Call it after the tokens' embedding.
void inputs_embed(const struct forward *pass, const int32_t *tokens);
// Adds the layer's input to `stream`, the output of its feed-forward block.
void inputs_join(const struct forward *pass, uint32_t layer, float *stream);
// Gradient of inputs_join: replaces back->dx, the gradient of its result, by that of its input.
void inputs_backward(const struct backward *back, uint32_t layer);

// Parts of a row that is sent to layer `layer` on another peer, in order: config_row's values.
struct inputs_part {
    float *at;     // the device's
    size_t count;  // values of all rows
};
enum { INPUTS_PARTS = 5 };
// `x`: the rows' residual stream. Returns the number of parts.
uint32_t inputs_parts(const struct forward *pass, uint32_t layer, float *x, struct inputs_part out[INPUTS_PARTS]);

#endif
