// OLMo 2: norms after attention and feed-forward block instead of before, and norms over all queries and all keys
// together. OLMo 3, with the same name in GGUF files, has a sliding window in three of four layers, whose rotary
// positions are never scaled.
#include "llm/model/files/family_usual.h"

static const struct family_tensor layer[] = {
    {FAMILY_TENSOR("attn_q.weight", "self_attn.q_proj.weight", OF_LAYER(q), COUNT_QUERIES, COUNT_WIDTH, PROJECTION_Q)},
    {FAMILY_TENSOR("attn_q_norm.weight", "self_attn.q_norm.weight", OF_LAYER(q_norm), COUNT_ONE, COUNT_QUERIES,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_k.weight", "self_attn.k_proj.weight", OF_LAYER(k), COUNT_KEYS, COUNT_WIDTH, PROJECTION_K)},
    {FAMILY_TENSOR("attn_k_norm.weight", "self_attn.k_norm.weight", OF_LAYER(k_norm), COUNT_ONE, COUNT_KEYS,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_v.weight", "self_attn.v_proj.weight", OF_LAYER(v), COUNT_KEYS, COUNT_WIDTH, PROJECTION_V)},
    {FAMILY_TENSOR("attn_output.weight", "self_attn.o_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,
                   PROJECTION_OUT)},
    {FAMILY_TENSOR("post_attention_norm.weight", "post_attention_layernorm.weight", OF_LAYER(attention_after),
                   COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate.weight", "mlp.gate_proj.weight", OF_LAYER(gate), COUNT_INNER, COUNT_WIDTH,
                   PROJECTION_GATE)},
    {FAMILY_TENSOR("ffn_up.weight", "mlp.up_proj.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, PROJECTION_UP)},
    {FAMILY_TENSOR("ffn_down.weight", "mlp.down_proj.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER,
                   PROJECTION_DOWN)},
    {FAMILY_TENSOR("post_ffw_norm.weight", "post_feedforward_layernorm.weight", OF_LAYER(feed_after), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
};

const struct family family_olmo2 = {
    .name = "olmo2",
    .hf = {{"olmo2", "Olmo2ForCausalLM"}},
    .has = {.form = {.norms = NORMS_AFTER, .wide_norms = true}},
    .keys = family_usual_keys,
    .key_count = FAMILY_USUAL_KEYS,
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};

static const struct family_key olmo3_keys[] = {
    FAMILY_KEYS("feed_forward_length", "intermediate_size"),
    {FAMILY_KEY(form.window), "attention.sliding_window", "sliding_window", NULL, 8, 1 << 20, false},
};

const struct family family_olmo3 = {
    .name = "olmo2",
    .hf = {{"olmo3", "Olmo3ForCausalLM"}},
    .has = {.form = {.norms = NORMS_AFTER, .wide_norms = true, .window_every = 4, .window_rope = 500000}},
    .keys = olmo3_keys,
    .key_count = sizeof olmo3_keys / sizeof olmo3_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};
