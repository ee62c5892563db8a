// Weights of a transformer. `data` is NULL for tensors that the architecture doesn't have. Matrices are [out, in].
#ifndef LLM_MODEL_WEIGHTS_H
#define LLM_MODEL_WEIGHTS_H

#include "llm/hip/weight.h"

// Weights for mixing the residual streams of a row, and for distributing a block's output to them
// (llm/model/hyper_connections.h).
struct hyper_connections_weights {
    struct hip_weight norm, down, up, give;
};

struct layer_weights {
    struct hip_weight attention_norm, attention_norm_bias;
    struct hip_weight q, k, v;
    struct hip_weight q_bias, k_bias, v_bias;  // one row each
    struct hip_weight q_norm, k_norm;          // for each head, before rotary positions
    struct hip_weight out, out_bias;
    struct hip_weight feed_norm, feed_norm_bias;
    struct hip_weight attention_after, feed_after;          // norms of these blocks' outputs
    struct hip_weight gate, up, down;                       // for all experts, one after another
    struct hip_weight gate_bias, up_bias, down_bias;        // for experts, one row each
    struct hip_weight router, router_bias;                  // a row for each expert; one row
    struct hip_weight sinks;                                // one value for each query head
    struct hip_weight shared_gate, shared_up, shared_down;  // the shared expert
    struct hip_weight shared_route;                         // one row: weight of the shared expert; if missing, 1
    struct hip_weight route_bias;                           // one row, used only to select experts
    // For a recurrent layer (struct hip_delta), whose q has queries, keys and values, and whose k has the gates:
    struct hip_weight convolution;          // [its columns, tokens]
    struct hip_weight writes, forgets;      // [heads, width]; without `forgets`, `writes` has both, by key
    struct hip_weight forget_bias, decays;  // one row each
    struct hip_weight state_norm;           // norm of each head's output
    // For per-layer inputs (llm/model/inputs.h):
    struct hip_weight input_gate, input_out, input_norm;
    // If the shared expert and the other experts have separate norms (llm/model/experts.h):
    struct hip_weight shared_after, expert_norm, expert_after;
    struct hip_weight router_norm, expert_scales;  // the latter: a factor for each expert's weight
    struct hip_weight scale;                       // one value: factor for the layer's output ..
    struct hyper_connections_weights attention_lanes, feed_lanes, last_lanes;  // the last only of the last layer
    float scaled;                                                              // .. as a float for passes; 0: none
};

struct model_weights {
    struct hip_weight embedding;
    struct hip_weight positions;                    // learned positions, one row each
    struct hip_weight kinds;                        // token types of BERT, one row each; only the first is used
    struct hip_weight first_norm, first_norm_bias;  // norm of the embedding
    struct hip_weight final_norm, final_norm_bias;
    struct hip_weight head;          // the embedding if they are tied
    struct hip_weight rope_factors;  // one row, in the file and in host memory: for ROPE_FACTORS
    struct hip_weight rope_far;      // the same for longer texts than this program serves
    struct hip_weight inputs, inputs_of,
        inputs_norm;  // per-layer inputs: a row for each token; projection of the embedding; norm of that projection
    // For a draft layer (llm/model/mtp.h); `followed_norm` is the final norm of the larger model:
    struct hip_weight join, token_norm, row_norm, followed_norm;
    struct hip_weight ones;  // as many ones as a head has dimensions, if values are normed
    struct layer_weights *layers;
    const float *first_factors;  // frozen first factors of an adapter (tensors_freeze), or NULL
};

#endif
