// Phi 3 and 4: LLaMA's layers with fused matrices and a sliding window in all layers; some models scale each rotary
// pair separately.
#include "llm/model/files/family_usual.h"

static const struct family_tensor layer[] = {
    {FAMILY_TENSOR("attn_norm.weight", "input_layernorm.weight", OF_LAYER(attention_norm), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_qkv.weight", "self_attn.qkv_proj.weight", OF_LAYER(q), COUNT_QUERIES_KEYS_VALUES, COUNT_WIDTH,
                   PROJECTION_Q)},
    {FAMILY_TENSOR("attn_output.weight", "self_attn.o_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,
                   PROJECTION_OUT)},
    {FAMILY_TENSOR("ffn_norm.weight", "post_attention_layernorm.weight", OF_LAYER(feed_norm), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("ffn_up.weight", "mlp.gate_up_proj.weight", OF_LAYER(gate), COUNT_GATE_UP, COUNT_WIDTH,
                   PROJECTION_GATE)},
    {FAMILY_TENSOR("ffn_down.weight", "mlp.down_proj.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER,
                   PROJECTION_DOWN)},
};

#define OF_MODEL(field) offsetof(struct model_weights, field)
static const struct family_tensor before[] = {
    {FAMILY_TENSOR("token_embd.weight", "model.embed_tokens.weight", OF_MODEL(embedding), COUNT_VOCAB, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("rope_factors_long.weight", "long_factor", OF_MODEL(rope_far), COUNT_ONE, COUNT_HALF_TURNED,
                   PROJECTIONS),
     .when = WHEN_FACTORS, .in_config = true},
    {FAMILY_TENSOR("rope_factors_short.weight", "short_factor", OF_MODEL(rope_factors), COUNT_ONE, COUNT_HALF_TURNED,
                   PROJECTIONS),
     .when = WHEN_FACTORS, .in_config = true},
};

static const struct family_key keys[] = {
    FAMILY_KEYS("feed_forward_length", "intermediate_size"),
    {FAMILY_KEY(form.window), "attention.sliding_window", "sliding_window", NULL, 8, 1 << 20, true},
};

static void complete(struct model_config *c)
{
    if (c->form.window >= c->context) c->form.window = 0;
}

const struct family family_phi3 = {
    .name = "phi3",
    .hf = {{"phi3", "Phi3ForCausalLM"}},
    .has = {.form = {.rope = ROPE_FACTORS}},
    .complete = complete,
    .keys = keys,
    .key_count = sizeof keys / sizeof keys[0],
    .before = FAMILY_TENSORS(before),
    .of_layer = FAMILY_TENSORS(layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};
