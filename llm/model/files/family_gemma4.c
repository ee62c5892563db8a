// Gemma 4, text part: layers with full attention have other heads and rotary positions than those with a window; values
// are normed; the last layers can share earlier keys and values; some models have per-layer inputs; one variant has
// experts and a shared expert. Vision and audio tensors are ignored.
#include "llm/model/files/family_usual.h"

#define ATTENDING                                                                                                    \
    {FAMILY_TENSOR("attn_norm.weight", "input_layernorm.weight", OF_LAYER(attention_norm), COUNT_ONE, COUNT_WIDTH,   \
                   PROJECTIONS)},                                                                                    \
        {FAMILY_TENSOR("attn_q.weight", "self_attn.q_proj.weight", OF_LAYER(q), COUNT_QUERIES, COUNT_WIDTH,          \
                       PROJECTION_Q)},                                                                               \
        {FAMILY_TENSOR("attn_q_norm.weight", "self_attn.q_norm.weight", OF_LAYER(q_norm), COUNT_ONE, COUNT_HEAD,     \
                       PROJECTIONS)},                                                                                \
        {FAMILY_TENSOR("attn_k.weight", "self_attn.k_proj.weight", OF_LAYER(k), COUNT_KEYS, COUNT_WIDTH,             \
                       PROJECTION_K),                                                                                \
         .when = WHEN_KEYS},                                                                                         \
        {FAMILY_TENSOR("attn_k_norm.weight", "self_attn.k_norm.weight", OF_LAYER(k_norm), COUNT_ONE, COUNT_HEAD,     \
                       PROJECTIONS),                                                                                 \
         .when = WHEN_KEYS},                                                                                         \
        {FAMILY_TENSOR("attn_v.weight", "self_attn.v_proj.weight", OF_LAYER(v), COUNT_KEYS, COUNT_WIDTH,             \
                       PROJECTION_V),                                                                                \
         .when = WHEN_VALUES},                                                                                       \
        {FAMILY_TENSOR("attn_output.weight", "self_attn.o_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,   \
                       PROJECTION_OUT)},                                                                             \
        {FAMILY_TENSOR("post_attention_norm.weight", "post_attention_layernorm.weight", OF_LAYER(attention_after),   \
                       COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},                                                        \
        {FAMILY_TENSOR("ffn_norm.weight", "pre_feedforward_layernorm.weight", OF_LAYER(feed_norm), COUNT_ONE,        \
                       COUNT_WIDTH, PROJECTIONS)},                                                                   \
        {FAMILY_TENSOR("post_ffw_norm.weight", "post_feedforward_layernorm.weight", OF_LAYER(feed_after), COUNT_ONE, \
                       COUNT_WIDTH, PROJECTIONS)},                                                                   \
        {FAMILY_TENSOR("layer_output_scale.weight", "layer_scalar", OF_LAYER(scale), COUNT_ONE, COUNT_ONE,           \
                       PROJECTIONS)},                                                                                \
        {FAMILY_TENSOR("inp_gate.weight", "per_layer_input_gate.weight", OF_LAYER(input_gate), COUNT_INPUTS,         \
                       COUNT_WIDTH, PROJECTIONS),                                                                    \
         .when = WHEN_INPUTS},                                                                                       \
        {FAMILY_TENSOR("proj.weight", "per_layer_projection.weight", OF_LAYER(input_out), COUNT_WIDTH, COUNT_INPUTS, \
                       PROJECTIONS),                                                                                 \
         .when = WHEN_INPUTS},                                                                                       \
    {                                                                                                                \
        FAMILY_TENSOR("post_norm.weight", "post_per_layer_input_norm.weight", OF_LAYER(input_norm), COUNT_ONE,       \
                      COUNT_WIDTH, PROJECTIONS),                                                                     \
            .when = WHEN_INPUTS                                                                                      \
    }
#define FEEDING(GATE, UP, DOWN, INNER, G, U, D)                                                         \
    {FAMILY_TENSOR("ffn_gate.weight", "mlp.gate_proj.weight", OF_LAYER(GATE), INNER, COUNT_WIDTH, G)},  \
        {FAMILY_TENSOR("ffn_up.weight", "mlp.up_proj.weight", OF_LAYER(UP), INNER, COUNT_WIDTH, U)},    \
    {                                                                                                   \
        FAMILY_TENSOR("ffn_down.weight", "mlp.down_proj.weight", OF_LAYER(DOWN), COUNT_WIDTH, INNER, D) \
    }

static const struct family_tensor dense_layer[] = {
    ATTENDING, FEEDING(gate, up, down, COUNT_INNER, PROJECTION_GATE, PROJECTION_UP, PROJECTION_DOWN)};

static const struct family_tensor experts_layer[] = {
    ATTENDING,
    FEEDING(shared_gate, shared_up, shared_down, COUNT_SHARED, PROJECTIONS, PROJECTIONS, PROJECTIONS),
    {FAMILY_TENSOR("post_ffw_norm_1.weight", "post_feedforward_layernorm_1.weight", OF_LAYER(shared_after), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate_inp.scale", "router.scale", OF_LAYER(router_norm), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate_inp.weight", "router.proj.weight", OF_LAYER(router), COUNT_EXPERTS, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("ffn_down_exps.scale", "router.per_expert_scale", OF_LAYER(expert_scales), COUNT_ONE, COUNT_EXPERTS,
                   PROJECTIONS)},
    {FAMILY_TENSOR("pre_ffw_norm_2.weight", "pre_feedforward_layernorm_2.weight", OF_LAYER(expert_norm), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_gate_up_exps.weight", "experts.gate_up_proj", OF_LAYER(gate), COUNT_GATE_UP, COUNT_WIDTH,
                   PROJECTIONS),
     .experts = true},
    {FAMILY_TENSOR("ffn_down_exps.weight", "experts.down_proj", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER, PROJECTIONS),
     .experts = true},
    {FAMILY_TENSOR("post_ffw_norm_2.weight", "post_feedforward_layernorm_2.weight", OF_LAYER(expert_after), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
};

#define OF_MODEL(field) offsetof(struct model_weights, field)
static const struct family_tensor before[] = {
    {FAMILY_TENSOR("token_embd.weight", "model.embed_tokens.weight", OF_MODEL(embedding), COUNT_VOCAB, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("per_layer_token_embd.weight", "model.embed_tokens_per_layer.weight", OF_MODEL(inputs), COUNT_VOCAB,
                   COUNT_ALL_INPUTS, PROJECTIONS),
     .when = WHEN_INPUTS},
    {FAMILY_TENSOR("per_layer_model_proj.weight", "model.per_layer_model_projection.weight", OF_MODEL(inputs_of),
                   COUNT_ALL_INPUTS, COUNT_WIDTH, PROJECTIONS),
     .when = WHEN_INPUTS},
    {FAMILY_TENSOR("per_layer_proj_norm.weight", "model.per_layer_projection_norm.weight", OF_MODEL(inputs_norm),
                   COUNT_ONE, COUNT_INPUTS, PROJECTIONS),
     .when = WHEN_INPUTS},
};

#define KEYS                                                                                               \
    {FAMILY_KEY(layers), "block_count", "num_hidden_layers", NULL, 1, CONFIG_LAYERS_MAX, false},           \
        {FAMILY_KEY(context), "context_length", "max_position_embeddings", NULL, 2, 1 << 20, false},       \
        {FAMILY_KEY(width), "embedding_length", "hidden_size", NULL, 2, 1 << 16, false},                   \
        {FAMILY_KEY(heads), "attention.head_count", "num_attention_heads", NULL, 1, 1 << 10, false},       \
        {FAMILY_KEY(kv_heads), "attention.head_count_kv", "num_key_value_heads", NULL, 1, 1 << 10, false}, \
        {FAMILY_KEY(form.whole_keys), NULL, "num_global_key_value_heads", NULL, 1, 1 << 10, true},         \
        {FAMILY_KEY(head_width), "attention.key_length_swa", "head_dim", NULL, 1, 1 << 10, false},         \
        {FAMILY_KEY(form.whole_width), "attention.key_length", "global_head_dim", NULL, 1, 1 << 10, true}, \
        {FAMILY_KEY(form.window), "attention.sliding_window", "sliding_window", NULL, 8, 1 << 20, false},  \
        {FAMILY_KEY(form.borrow),                                                                          \
         "attention.shared_kv_layers",                                                                     \
         "num_kv_shared_layers",                                                                           \
         NULL,                                                                                             \
         0,                                                                                                \
         CONFIG_LAYERS_MAX,                                                                                \
         true},                                                                                            \
        {FAMILY_KEY(form.inputs),                                                                          \
         "embedding_length_per_layer_input",                                                               \
         "hidden_size_per_layer_input",                                                                    \
         NULL,                                                                                             \
         0,                                                                                                \
         1 << 12,                                                                                          \
         true},                                                                                            \
    {                                                                                                      \
        FAMILY_KEY(vocab), NULL, "vocab_size", NULL, 2, CONFIG_VOCAB_MAX, false                            \
    }

static const struct family_key dense_keys[] = {
    KEYS,
    {FAMILY_KEY(inner), "feed_forward_length", "intermediate_size", NULL, 1, 1 << 20, false},
};
static const struct family_key experts_keys[] = {
    KEYS,
    {FAMILY_KEY(form.shared), "feed_forward_length", "intermediate_size", NULL, 1, 1 << 17, false},
    {FAMILY_KEY(inner), "expert_feed_forward_length", "moe_intermediate_size", NULL, 1, 1 << 20, false},
    {FAMILY_KEY(form.experts), "expert_count", "num_experts", NULL, 1, CONFIG_EXPERTS_MAX, false},
    {FAMILY_KEY(form.experts_used), "expert_used_count", "top_k_experts", NULL, 1, CONFIG_EXPERTS_USED_MAX, false},
};

#define FORM                                                                                       \
    .activation = ACTIVATION_GELU, .norms = NORMS_AROUND, .window_every = 6, .window_rope = 10000, \
    .scaled_embedding = true, .attention_width = 1, .normed_values = true

// Removes duplicate keys.
static void complete(struct model_config *c)
{
    if (c->form.whole_width == c->head_width) c->form.whole_width = 0;
    if (c->form.whole_keys == c->kv_heads) c->form.whole_keys = 0;
}

const struct family family_gemma4 = {
    .name = "gemma4",
    .hf = {{"gemma4_text", "Gemma4ForCausalLM"}},
    .hf_experts = "enable_moe_block",
    .has = {.head_norms = true, .form = {FORM}},
    .by_layer = true,
    .complete = complete,
    .keys = dense_keys,
    .key_count = sizeof dense_keys / sizeof dense_keys[0],
    .before = FAMILY_TENSORS(before),
    .of_layer = FAMILY_TENSORS(dense_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};

const struct family family_gemma4_experts = {
    .name = "gemma4",
    .hf = {{"gemma4_text", "Gemma4ForCausalLM"}},
    .hf_experts = "enable_moe_block",
    .has = {.head_norms = true, .form = {.experts = 1, .normed_apart = true, FORM}},
    .by_layer = true,
    .complete = complete,
    .keys = experts_keys,
    .key_count = sizeof experts_keys / sizeof experts_keys[0],
    .before = FAMILY_TENSORS(before),
    .of_layer = FAMILY_TENSORS(experts_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};
