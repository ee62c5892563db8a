// Layer tensors of LLaMA-like families, for the family tables (llm/model/files/family.h).
#ifndef LLM_MODEL_FILES_FAMILY_USUAL_H
#define LLM_MODEL_FILES_FAMILY_USUAL_H

#include "llm/model/files/family.h"
#include "llm/model/weights.h"

#define OF_LAYER(field) offsetof(struct layer_weights, field)

#define FAMILY_ATTENTION                                                                                              \
    {FAMILY_TENSOR("attn_norm.weight", "input_layernorm.weight", OF_LAYER(attention_norm), COUNT_ONE, COUNT_WIDTH,    \
                   PROJECTIONS)},                                                                                     \
        {FAMILY_TENSOR("attn_q.weight", "self_attn.q_proj.weight", OF_LAYER(q), COUNT_QUERIES, COUNT_WIDTH,           \
                       PROJECTION_Q)},                                                                                \
        {FAMILY_TENSOR("attn_q.bias", "self_attn.q_proj.bias", OF_LAYER(q_bias), COUNT_ONE, COUNT_QUERIES,            \
                       PROJECTIONS),                                                                                  \
         .when = WHEN_BIASES},                                                                                        \
        {FAMILY_TENSOR("attn_q_norm.weight", "self_attn.q_norm.weight", OF_LAYER(q_norm), COUNT_ONE, COUNT_HEAD,      \
                       PROJECTIONS),                                                                                  \
         .when = WHEN_HEAD_NORMS},                                                                                    \
        {FAMILY_TENSOR("attn_k.weight", "self_attn.k_proj.weight", OF_LAYER(k), COUNT_KEYS, COUNT_WIDTH,              \
                       PROJECTION_K)},                                                                                \
        {FAMILY_TENSOR("attn_k.bias", "self_attn.k_proj.bias", OF_LAYER(k_bias), COUNT_ONE, COUNT_KEYS, PROJECTIONS), \
         .when = WHEN_BIASES},                                                                                        \
        {FAMILY_TENSOR("attn_k_norm.weight", "self_attn.k_norm.weight", OF_LAYER(k_norm), COUNT_ONE, COUNT_HEAD,      \
                       PROJECTIONS),                                                                                  \
         .when = WHEN_HEAD_NORMS},                                                                                    \
        {FAMILY_TENSOR("attn_v.weight", "self_attn.v_proj.weight", OF_LAYER(v), COUNT_KEYS, COUNT_WIDTH,              \
                       PROJECTION_V)},                                                                                \
        {FAMILY_TENSOR("attn_v.bias", "self_attn.v_proj.bias", OF_LAYER(v_bias), COUNT_ONE, COUNT_KEYS, PROJECTIONS), \
         .when = WHEN_BIASES},                                                                                        \
        {FAMILY_TENSOR("attn_output.weight", "self_attn.o_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,    \
                       PROJECTION_OUT)},                                                                              \
    {                                                                                                                 \
        FAMILY_TENSOR("ffn_norm.weight", "post_attention_layernorm.weight", OF_LAYER(feed_norm), COUNT_ONE,           \
                      COUNT_WIDTH, PROJECTIONS)                                                                       \
    }

// Experts and their router, with their names in Hugging Face's files.
#define FAMILY_EXPERTS(part, gate_name, up_name, down_name)                                                         \
    {FAMILY_TENSOR("ffn_gate_inp.weight", part ".gate.weight", OF_LAYER(router), COUNT_EXPERTS, COUNT_WIDTH,        \
                   PROJECTIONS)},                                                                                   \
        {FAMILY_TENSOR("ffn_gate_exps.weight", part ".experts.*." gate_name ".weight", OF_LAYER(gate), COUNT_INNER, \
                       COUNT_WIDTH, PROJECTIONS),                                                                   \
         .experts = true},                                                                                          \
        {FAMILY_TENSOR("ffn_up_exps.weight", part ".experts.*." up_name ".weight", OF_LAYER(up), COUNT_INNER,       \
                       COUNT_WIDTH, PROJECTIONS),                                                                   \
         .experts = true},                                                                                          \
    {                                                                                                               \
        FAMILY_TENSOR("ffn_down_exps.weight", part ".experts.*." down_name ".weight", OF_LAYER(down), COUNT_WIDTH,  \
                      COUNT_INNER, PROJECTIONS),                                                                    \
            .experts = true                                                                                         \
    }

extern const struct family_tensor family_dense_layer[14];

#endif
