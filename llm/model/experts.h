// Mixture of experts: each row uses the feed-forward experts with the highest router scores (the lower of equal ones),
// weighted by the softmax over these, or as `routes_apart` of struct model_form says. Outputs are added in ascending
// order of the experts' numbers, then that of the shared expert, weighted by its own route. Experts have no capacity
// limit, so a row's result depends on the row alone, whatever else is in the pass. One thread, the stream's.
#ifndef LLM_MODEL_EXPERTS_H
#define LLM_MODEL_EXPERTS_H

#include "llm/model/backward.h"

// out = middle + experts(feed_in). Unless the device chooses them (hip_experts), it waits for the stream to read the
// routes, and returns its errors; NO_MEMORY.
CORE_MUST_USE enum core_err experts_forward(const struct forward *pass, uint32_t layer, float *out);

// The same for models whose shared expert and other experts have separate norms (form.normed_apart): out = middle +
// norm(norm(shared part) + norm(experts)). The router has a norm, too.
CORE_MUST_USE enum core_err experts_forward_apart(const struct forward *pass, uint32_t layer, float *out);

// Gradient of experts_forward: from back->dx, the gradient of `out`, to back->dnarrow, that of feed_in, through the
// experts' outputs and weights; their matrices are frozen. Experts in ascending order, then the router. The same
// errors.
CORE_MUST_USE enum core_err experts_backward(const struct backward *back, uint32_t layer);
// Gradient of experts_forward_apart: replaces back->dx, the gradient of `out`, by that of `middle`.
CORE_MUST_USE enum core_err experts_backward_apart(const struct backward *back, uint32_t layer);

// Selects a row's experts, ascending, with their weights; for tests. `taken` [experts] must be all false, and is again
// afterwards.
void experts_choose(const float *routes, uint32_t experts, uint32_t used, bool *taken, uint32_t *which, float *weights);
// The same for `routes_apart`: `biases` are added to the scores only for the selection. Changes `routes`.
void experts_choose_apart(float *routes, const float *biases, float scale, uint32_t experts, uint32_t used, bool *taken,
                          uint32_t *which, float *weights);

#endif
