// gpt-oss: attention sinks, a sliding window in every other layer, experts with biases and a clamped SwiGLU. Hugging
// Face's files have all experts in one tensor, with gate and up rows interleaved; llm/model/files/hf_tensor.c reads
// their 4-bit format.
#include "llm/model/files/family_usual.h"

#define EXPERTS "mlp.experts."

static const struct family_tensor layer[] = {
    {FAMILY_TENSOR("attn_norm.weight", "input_layernorm.weight", OF_LAYER(attention_norm), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_q.weight", "self_attn.q_proj.weight", OF_LAYER(q), COUNT_QUERIES, COUNT_WIDTH, PROJECTION_Q)},
    {FAMILY_TENSOR("attn_q.bias", "self_attn.q_proj.bias", OF_LAYER(q_bias), COUNT_ONE, COUNT_QUERIES, PROJECTIONS)},
    {FAMILY_TENSOR("attn_k.weight", "self_attn.k_proj.weight", OF_LAYER(k), COUNT_KEYS, COUNT_WIDTH, PROJECTION_K)},
    {FAMILY_TENSOR("attn_k.bias", "self_attn.k_proj.bias", OF_LAYER(k_bias), COUNT_ONE, COUNT_KEYS, PROJECTIONS)},
    {FAMILY_TENSOR("attn_v.weight", "self_attn.v_proj.weight", OF_LAYER(v), COUNT_KEYS, COUNT_WIDTH, PROJECTION_V)},
    {FAMILY_TENSOR("attn_v.bias", "self_attn.v_proj.bias", OF_LAYER(v_bias), COUNT_ONE, COUNT_KEYS, PROJECTIONS)},
    {FAMILY_TENSOR("attn_output.weight", "self_attn.o_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,
                   PROJECTION_OUT)},
    {FAMILY_TENSOR("attn_output.bias", "self_attn.o_proj.bias", OF_LAYER(out_bias), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_sinks.weight", "self_attn.sinks", OF_LAYER(sinks), COUNT_ONE, COUNT_HEADS, PROJECTIONS)},
    {FAMILY_TENSOR("post_attention_norm.weight", "post_attention_layernorm.weight", OF_LAYER(feed_norm), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate_inp.weight", "mlp.router.weight", OF_LAYER(router), COUNT_EXPERTS, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate_inp.bias", "mlp.router.bias", OF_LAYER(router_bias), COUNT_ONE, COUNT_EXPERTS,
                   PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate_exps.weight", EXPERTS "gate_up_proj", OF_LAYER(gate), COUNT_INNER, COUNT_WIDTH,
                   PROJECTIONS),
     .experts = true, .turned = true, .part = PART_EVEN},
    {FAMILY_TENSOR("ffn_up_exps.weight", EXPERTS "gate_up_proj", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, PROJECTIONS),
     .experts = true, .turned = true, .part = PART_ODD},
    {FAMILY_TENSOR("ffn_gate_exps.bias", EXPERTS "gate_up_proj_bias", OF_LAYER(gate_bias), COUNT_ONE, COUNT_INNER,
                   PROJECTIONS),
     .experts = true, .part = PART_EVEN},
    {FAMILY_TENSOR("ffn_up_exps.bias", EXPERTS "gate_up_proj_bias", OF_LAYER(up_bias), COUNT_ONE, COUNT_INNER,
                   PROJECTIONS),
     .experts = true, .part = PART_ODD},
    {FAMILY_TENSOR("ffn_down_exps.weight", EXPERTS "down_proj", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER, PROJECTIONS),
     .experts = true, .turned = true},
    {FAMILY_TENSOR("ffn_down_exps.bias", EXPERTS "down_proj_bias", OF_LAYER(down_bias), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS),
     .experts = true},
};

static const struct family_key keys[] = {
    FAMILY_KEYS("expert_feed_forward_length", "intermediate_size"),
    {FAMILY_KEY(form.experts), "expert_count", "num_local_experts", "num_experts", 1, CONFIG_EXPERTS_MAX, false},
    {FAMILY_KEY(form.experts_used), "expert_used_count", "num_experts_per_tok", "experts_per_token", 1,
     CONFIG_EXPERTS_USED_MAX, false},
    {FAMILY_KEY(form.window), "attention.sliding_window", "sliding_window", NULL, 8, 1 << 20, false},
};

const struct family family_gpt_oss = {
    .name = "gpt-oss",
    .hf = {{"gpt_oss", "GptOssForCausalLM"}},
    .has = {.biases = true,
            .form = {.experts = 1,
                     .all_biases = true,
                     .activation = ACTIVATION_CLAMPED,
                     .window_every = 2,
                     .sinks = true,
                     .rope = ROPE_YARN_EXACT}},
    .keys = keys,
    .key_count = sizeof keys / sizeof keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
    .hf_only = {{"swiglu_limit", "7.0", false}, {"swiglu_alpha", "1.702", false}},
};
