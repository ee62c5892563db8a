// Qwen 3 Next, 3.5 and 3.6, text part: three of four layers have a recurrence instead of attention, and attention is
// gated. Vision tensors are ignored.
#include "llm/model/files/family_usual.h"

#define PAST "linear_attn."

#define ATTENDING                                                                                                      \
    {FAMILY_TENSOR("attn_q.weight", "self_attn.q_proj.weight", OF_LAYER(q), COUNT_GATED_QUERIES, COUNT_WIDTH,          \
                   PROJECTIONS),                                                                                       \
     .when = WHEN_ATTENDS},                                                                                            \
        {FAMILY_TENSOR("attn_q_norm.weight", "self_attn.q_norm.weight", OF_LAYER(q_norm), COUNT_ONE, COUNT_HEAD,       \
                       PROJECTIONS),                                                                                   \
         .when = WHEN_ATTENDS},                                                                                        \
        {FAMILY_TENSOR("attn_k.weight", "self_attn.k_proj.weight", OF_LAYER(k), COUNT_KEYS, COUNT_WIDTH, PROJECTIONS), \
         .when = WHEN_ATTENDS},                                                                                        \
        {FAMILY_TENSOR("attn_k_norm.weight", "self_attn.k_norm.weight", OF_LAYER(k_norm), COUNT_ONE, COUNT_HEAD,       \
                       PROJECTIONS),                                                                                   \
         .when = WHEN_ATTENDS},                                                                                        \
        {FAMILY_TENSOR("attn_v.weight", "self_attn.v_proj.weight", OF_LAYER(v), COUNT_KEYS, COUNT_WIDTH, PROJECTIONS), \
         .when = WHEN_ATTENDS},                                                                                        \
    {                                                                                                                  \
        FAMILY_TENSOR("attn_output.weight", "self_attn.o_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,      \
                      PROJECTIONS),                                                                                    \
            .when = WHEN_ATTENDS                                                                                       \
    }
#define CONVOLVING                                                                                         \
    {                                                                                                      \
        FAMILY_TENSOR("ssm_conv1d.weight", PAST "conv1d.weight", OF_LAYER(convolution), COUNT_STATE_MIXED, \
                      COUNT_STATE_PAST, PROJECTIONS),                                                      \
            .when = WHEN_RECURS, .order = ORDER_MIXED, .numbers = NUMBERS_EXACT, .thin = true              \
    }
#define REMEMBERING                                                                                                  \
    {FAMILY_TENSOR("ssm_dt.bias", PAST "dt_bias", OF_LAYER(forget_bias), COUNT_ONE, COUNT_STATE_HEADS, PROJECTIONS), \
     .when = WHEN_RECURS, .order = ORDER_HEADS, .numbers = NUMBERS_EXACT},                                           \
        {FAMILY_TENSOR("ssm_a", PAST "A_log", OF_LAYER(decays), COUNT_ONE, COUNT_STATE_HEADS, PROJECTIONS),          \
         .when = WHEN_RECURS, .order = ORDER_HEADS, .numbers = NUMBERS_DECAYS},                                      \
        {FAMILY_TENSOR("ssm_norm.weight", PAST "norm.weight", OF_LAYER(state_norm), COUNT_ONE, COUNT_STATE_WIDTH,    \
                       PROJECTIONS),                                                                                 \
         .when = WHEN_RECURS, .numbers = NUMBERS_EXACT},                                                             \
    {                                                                                                                \
        FAMILY_TENSOR("ssm_out.weight", PAST "out_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_STATE_VALUES,      \
                      PROJECTIONS),                                                                                  \
            .when = WHEN_RECURS, .order = ORDER_COLUMNS                                                              \
    }
#define ATTENTION_NORM                                                                                                \
    {                                                                                                                 \
        FAMILY_TENSOR("attn_norm.weight", "input_layernorm.weight", OF_LAYER(attention_norm), COUNT_ONE, COUNT_WIDTH, \
                      PROJECTIONS)                                                                                    \
    }
#define FEED_NORM                                                                                                      \
    {                                                                                                                  \
        FAMILY_TENSOR("post_attention_norm.weight", "post_attention_layernorm.weight", OF_LAYER(feed_norm), COUNT_ONE, \
                      COUNT_WIDTH, PROJECTIONS)                                                                        \
    }
#define MIXERS                                                                                                         \
    ATTENDING,                                                                                                         \
        {FAMILY_TENSOR("attn_qkv.weight", PAST "in_proj_qkv.weight", OF_LAYER(q), COUNT_STATE_MIXED, COUNT_WIDTH,      \
                       PROJECTIONS),                                                                                   \
         .when = WHEN_RECURS, .order = ORDER_MIXED},                                                                   \
        {FAMILY_TENSOR("attn_gate.weight", PAST "in_proj_z.weight", OF_LAYER(k), COUNT_STATE_VALUES, COUNT_WIDTH,      \
                       PROJECTIONS),                                                                                   \
         .when = WHEN_RECURS, .order = ORDER_VALUES},                                                                  \
        CONVOLVING,                                                                                                    \
        {FAMILY_TENSOR("ssm_beta.weight", PAST "in_proj_b.weight", OF_LAYER(writes), COUNT_STATE_HEADS, COUNT_WIDTH,   \
                       PROJECTIONS),                                                                                   \
         .when = WHEN_RECURS, .order = ORDER_HEADS},                                                                   \
        {FAMILY_TENSOR("ssm_alpha.weight", PAST "in_proj_a.weight", OF_LAYER(forgets), COUNT_STATE_HEADS, COUNT_WIDTH, \
                       PROJECTIONS),                                                                                   \
         .when = WHEN_RECURS, .order = ORDER_HEADS},                                                                   \
        REMEMBERING

static const struct family_tensor dense_layer[] = {
    ATTENTION_NORM,
    MIXERS,
    FEED_NORM,
    {FAMILY_TENSOR("ffn_gate.weight", "mlp.gate_proj.weight", OF_LAYER(gate), COUNT_INNER, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_up.weight", "mlp.up_proj.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_down.weight", "mlp.down_proj.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER, PROJECTIONS)},
};

#define EXPERTS                                                                                                      \
    {FAMILY_TENSOR("ffn_gate_inp.weight", "mlp.gate.weight", OF_LAYER(router), COUNT_EXPERTS, COUNT_WIDTH,           \
                   PROJECTIONS)},                                                                                    \
        {FAMILY_TENSOR("ffn_gate_exps.weight", "mlp.experts.*.gate_proj.weight", OF_LAYER(gate), COUNT_INNER,        \
                       COUNT_WIDTH, PROJECTIONS),                                                                    \
         .experts = true, .hf_stacked = "mlp.experts.gate_up_proj", .part = PART_FIRST},                             \
        {FAMILY_TENSOR("ffn_up_exps.weight", "mlp.experts.*.up_proj.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, \
                       PROJECTIONS),                                                                                 \
         .experts = true, .hf_stacked = "mlp.experts.gate_up_proj", .part = PART_SECOND},                            \
        {FAMILY_TENSOR("ffn_down_exps.weight", "mlp.experts.*.down_proj.weight", OF_LAYER(down), COUNT_WIDTH,        \
                       COUNT_INNER, PROJECTIONS),                                                                    \
         .experts = true, .hf_stacked = "mlp.experts.down_proj"},                                                    \
        {FAMILY_TENSOR("ffn_gate_inp_shexp.weight", "mlp.shared_expert_gate.weight", OF_LAYER(shared_route),         \
                       COUNT_ONE, COUNT_WIDTH, PROJECTIONS),                                                         \
         .numbers = NUMBERS_EXACT, .thin = true},                                                                    \
        {FAMILY_TENSOR("ffn_gate_shexp.weight", "mlp.shared_expert.gate_proj.weight", OF_LAYER(shared_gate),         \
                       COUNT_SHARED, COUNT_WIDTH, PROJECTIONS)},                                                     \
        {FAMILY_TENSOR("ffn_up_shexp.weight", "mlp.shared_expert.up_proj.weight", OF_LAYER(shared_up), COUNT_SHARED, \
                       COUNT_WIDTH, PROJECTIONS)},                                                                   \
    {                                                                                                                \
        FAMILY_TENSOR("ffn_down_shexp.weight", "mlp.shared_expert.down_proj.weight", OF_LAYER(shared_down),          \
                      COUNT_WIDTH, COUNT_SHARED, PROJECTIONS)                                                        \
    }

static const struct family_tensor experts_layer[] = {ATTENTION_NORM, MIXERS, FEED_NORM, EXPERTS};

// Qwen 3 Next: what heads that share keys have lies side by side, and Hugging Face's files have it by these.
static const struct family_tensor next_layer[] = {
    ATTENTION_NORM,
    ATTENDING,
    {FAMILY_TENSOR("attn_qkv.weight", PAST "in_proj_qkvz.weight", OF_LAYER(q), COUNT_STATE_MIXED, COUNT_WIDTH,
                   PROJECTIONS),
     .when = WHEN_RECURS, .order = ORDER_BY_KEY},
    {FAMILY_TENSOR("attn_gate.weight", PAST "in_proj_qkvz.weight", OF_LAYER(k), COUNT_STATE_VALUES, COUNT_WIDTH,
                   PROJECTIONS),
     .when = WHEN_RECURS, .order = ORDER_GATES_BY_KEY},
    CONVOLVING,
    {FAMILY_TENSOR("ssm_ba.weight", PAST "in_proj_ba.weight", OF_LAYER(writes), COUNT_STATE_RATES, COUNT_WIDTH,
                   PROJECTIONS),
     .when = WHEN_RECURS},
    REMEMBERING,
    FEED_NORM,
    EXPERTS,
};

#define OF_LANES(field) offsetof(struct hyper_connections_weights, field)
// Qwen 4: a row's streams are mixed in place of norms.
#define MIXING(GGUF, HF, FIELD, WHEN)                                                                             \
    {FAMILY_TENSOR(GGUF "_norm.weight", HF ".hc_norm.weight", OF_LAYER(FIELD) + OF_LANES(norm), COUNT_ONE,        \
                   COUNT_ALL_LANES, PROJECTIONS),                                                                 \
     .when = (WHEN)},                                                                                             \
        {FAMILY_TENSOR(GGUF "_down.weight", HF ".input_mix_weight_down.weight", OF_LAYER(FIELD) + OF_LANES(down), \
                       COUNT_LANES_RANK, COUNT_ALL_LANES, PROJECTIONS),                                           \
         .when = (WHEN)},                                                                                         \
    {                                                                                                             \
        FAMILY_TENSOR(GGUF "_up.weight", HF ".input_mix_weight_up.weight", OF_LAYER(FIELD) + OF_LANES(up),        \
                      COUNT_ALL_LANES, COUNT_LANES_RANK, PROJECTIONS),                                            \
            .when = (WHEN)                                                                                        \
    }
#define GIVING(GGUF, HF, FIELD)                                                                                  \
    {                                                                                                            \
        FAMILY_TENSOR(GGUF "_inject.weight", HF ".block_inject_weight.weight", OF_LAYER(FIELD) + OF_LANES(give), \
                      COUNT_LANES, COUNT_ALL_LANES, PROJECTIONS)                                                 \
    }

static const struct family_tensor lanes_layer[] = {
    MIXING("hc_attn", "attn_hyper_connection", attention_lanes, WHEN_ALWAYS),
    GIVING("hc_attn", "attn_hyper_connection", attention_lanes),
    MIXERS,
    MIXING("hc_ffn", "mlp_hyper_connection", feed_lanes, WHEN_ALWAYS),
    GIVING("hc_ffn", "mlp_hyper_connection", feed_lanes),
    {FAMILY_TENSOR("ffn_gate.weight", "mlp.gate_proj.weight", OF_LAYER(gate), COUNT_INNER, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_up.weight", "mlp.up_proj.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_down.weight", "mlp.down_proj.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER, PROJECTIONS)},
    MIXING("hc_head", "model.hyper_connection_mixer", last_lanes, WHEN_LAST),
};

#define STATE_KEYS                                                                                       \
    {FAMILY_KEY(form.state_heads), "ssm.time_step_rank", "linear_num_value_heads", NULL, 1, 256, false}, \
        {FAMILY_KEY(form.state_keys), "ssm.group_count", "linear_num_key_heads", NULL, 1, 256, false},   \
        {FAMILY_KEY(form.state_width), "ssm.state_size", "linear_key_head_dim", NULL, 1, 256, false},    \
        {FAMILY_KEY(form.state_width), NULL, "linear_value_head_dim", NULL, 1, 256, true},               \
        {FAMILY_KEY(form.state_past), "ssm.conv_kernel", "linear_conv_kernel_dim", NULL, 1, 8, false},   \
    {                                                                                                    \
        FAMILY_KEY(form.attend_every), "full_attention_interval", "full_attention_interval", NULL, 1,    \
            CONFIG_LAYERS_MAX, true                                                                      \
    }

static const struct family_key dense_keys[] = {FAMILY_KEYS("feed_forward_length", "intermediate_size"), STATE_KEYS};
static const struct family_key experts_keys[] = {
    FAMILY_KEYS("expert_feed_forward_length", "moe_intermediate_size"),
    {FAMILY_KEY(form.shared), "expert_shared_feed_forward_length", "shared_expert_intermediate_size", NULL, 1, 1 << 17,
     false},
    {FAMILY_KEY(form.experts), "expert_count", "num_experts", "num_local_experts", 1, CONFIG_EXPERTS_MAX, false},
    {FAMILY_KEY(form.experts_used), "expert_used_count", "num_experts_per_tok", NULL, 1, CONFIG_EXPERTS_USED_MAX,
     false},
    STATE_KEYS,
};

// Attention looks for the tokens that count among more than `indexer_budget`: texts are no longer than that.
static const struct family_key lanes_keys[] = {
    FAMILY_KEYS("feed_forward_length", "intermediate_size"),
    {FAMILY_KEY(context), NULL, "indexer_budget", NULL, 2, 1 << 20, true},
    {FAMILY_KEY(form.lanes), "hyper_connection.count", "hc_count", NULL, 2, 16, false},
    {FAMILY_KEY(form.lanes_rank), "hyper_connection.low_rank", "hc_lowrank", NULL, 1, 8192, false},
    STATE_KEYS,
};

#define AHEAD                                                                                          \
    .hf_draft = "mtp.layers.0.", .hf_draft_own = {"mtp.fc.weight", "mtp.pre_fc_norm_embedding.weight", \
                                                  "mtp.pre_fc_norm_hidden.weight", "mtp.norm.weight"}

const struct family family_qwen35 = {
    .name = "qwen35",
    .hf = {{"qwen3_5_text", "Qwen3_5ForCausalLM"}},
    .has = {.head_norms = true, .form = {.gated = true, .attend_every = 4}},
    .hf_norms_from_0 = true,
    .keys = dense_keys,
    .key_count = sizeof dense_keys / sizeof dense_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(dense_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
    AHEAD,
};

const struct family family_qwen35_experts = {
    .name = "qwen35moe",
    .hf = {{"qwen3_5_moe_text", "Qwen3_5MoeForCausalLM"}},
    .has = {.head_norms = true, .form = {.experts = 1, .gated = true, .attend_every = 4}},
    .hf_norms_from_0 = true,
    .keys = experts_keys,
    .key_count = sizeof experts_keys / sizeof experts_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(experts_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
    AHEAD,
};

const struct family family_qwen3_next = {
    .name = "qwen3next",
    .hf = {{"qwen3_next", "Qwen3NextForCausalLM"}},
    .has = {.head_norms = true, .form = {.experts = 1, .gated = true, .attend_every = 4, .state_beside = true}},
    .hf_norms_from_0 = true,
    .keys = experts_keys,
    .key_count = sizeof experts_keys / sizeof experts_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(next_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
    AHEAD,
    .hf_only = {{"norm_topk_prob", "true", false},
                {"decoder_sparse_step", "1.0", false},
                {"mlp_only_layers", "[]", false}},
};

const struct family family_qwen4 = {
    .name = "qwen4",
    .hf = {{"qwen4_text", "Qwen4ForCausalLM"}},
    .has = {.head_norms = true, .form = {.gated = true, .attend_every = 4, .lanes = 1}},
    .hf_norms_from_0 = true,
    .keys = lanes_keys,
    .key_count = sizeof lanes_keys / sizeof lanes_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(lanes_layer),
    .after = {&family_last[1], 1},
    .hf_layers = "model.layers.",
    .hf_unused = {"indexer.index_qk_proj.weight", "indexer.q_layernorm.weight", "indexer.k_layernorm.weight"},
    .hf_only = {{"attention_bias", "false", false}, {"output_gate_type", "null", false}},
};
