// Hyper-connections: several residual streams for each row (form.lanes), as in Qwen 4. Each block of a layer reads a
// gated mixture of all streams, and its output is added to each stream with a separate weight. One thread, the
// stream's.
#ifndef LLM_MODEL_HYPER_CONNECTIONS_H
#define LLM_MODEL_HYPER_CONNECTIONS_H

#include "llm/model/forward.h"

// Initialises all streams with `x`, [rows, width].
void hyper_connections_begin(const struct forward *pass, const float *x);
// y = mean of norm(s_i) * sigmoid(gate_i) over the streams, [rows, width].
void hyper_connections_mix(const struct forward *pass, uint32_t layer, const struct hyper_connections_weights *w,
                           float *y);
// s_i = s_i + 2 sigmoid(share_i) * given, with the shares of the last mixture.
void hyper_connections_join(const struct forward *pass, uint32_t layer, const float *given);

#endif
