// Keys and values shared between layers (form.borrow): copies them to where later layers read them, and adds these
// layers' gradients to that of the layer that computed them. One thread, the stream's.
#ifndef LLM_MODEL_SHARED_KV_H
#define LLM_MODEL_SHARED_KV_H

#include "llm/model/backward.h"

// y = x: `width` columns of each row.
void shared_kv_copy(const struct forward *pass, const float *x, size_t ldx, float *y, size_t ldy, uint32_t width);

// Stores the keys and values of a lending layer, or loads them for a borrowing one.
void shared_kv_forward(const struct forward *pass, uint32_t layer);

// `dqkv`: gradient of attention's inputs, at config_qkv_width. Call shared_kv_backward_begin before the last layer.
void shared_kv_backward_begin(const struct backward *back);
void shared_kv_backward(const struct backward *back, uint32_t layer, float *dqkv);
// y = x + y.
void shared_kv_add(const struct forward *pass, const float *x, size_t ldx, float *y, size_t ldy, uint32_t width);

#endif
