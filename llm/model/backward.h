// The backward pass: computes gradients from the activations of a forward pass, on the same stream. Like forward.h, it
// has no state, and doesn't depend on how a step was split into passes. One thread, the stream's.
#ifndef LLM_MODEL_BACKWARD_H
#define LLM_MODEL_BACKWARD_H

#include "llm/model/forward.h"

struct backward {
    const struct forward *pass;  // one span over all layers; its activations are overwritten
    const float *params;         // flat vector of trained weights; NULL: only the span's adapter is trained
    float *grads;                // flat vector of the trained parameters' gradients, except the embedding's as a table
    bool accumulate;             // adds these rows' gradients to the existing ones
    enum workspace_keeps keeps;  // which activations of the layers are still there
    float *dx, *dnarrow, *dwide, *dlow;  // scratch: struct backward_scratch's
    const float *ones;                   // [rows]; needed if biases are trained
};

// Address of a trained weight's gradient.
float *backward_grad(const struct backward *back, const struct hip_weight *w);

// dx = gradient of x, from dy, the gradient of x normed with the frozen `weight`. dx and dy must not overlap.
void backward_norm(const struct backward *back, const float *x, const struct hip_weight *weight, const float *dy,
                   float *dx);

// ---- for experts.c, and inputs.c ----

// Replaces gates and up projections (`inner` wide each) in `gate_up` by their gradients; back->dwide is the gradient of
// the block's activated values (forward_activate).
void backward_activate(const struct backward *back, float *gate_up, uint32_t rows, uint32_t inner);

// ---- a pass ----

// First the head, whose logits contain their gradient: `dx` [rows, width] receives that of head->x.
void backward_head(const struct backward *back, const struct head_activations *head, uint32_t rows, bool accumulate,
                   float *dx);
// Then the layers, the last one first, from back->dx on. `dembedding` [rows, width] receives the gradient of the first
// layer's input; NULL: not wanted. If layers have experts, it waits for the stream and returns its errors, as
// experts_forward does.
CORE_MUST_USE enum core_err backward_layers(const struct backward *back, float *dembedding);

#endif
