// GPT-2: learned positions, LayerNorm, a feed-forward block without a gate, biases everywhere.
#include "llm/model/files/family_usual.h"

static const struct family_tensor layer[] = {
    {FAMILY_TENSOR("attn_norm.weight", "ln_1.weight", OF_LAYER(attention_norm), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("attn_norm.bias", "ln_1.bias", OF_LAYER(attention_norm_bias), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("attn_qkv.weight", "attn.c_attn.weight", OF_LAYER(q), COUNT_QUERIES_KEYS_VALUES, COUNT_WIDTH,
                   PROJECTION_Q),
     .turned = true},
    {FAMILY_TENSOR("attn_qkv.bias", "attn.c_attn.bias", OF_LAYER(q_bias), COUNT_ONE, COUNT_QUERIES_KEYS_VALUES,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_output.weight", "attn.c_proj.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,
                   PROJECTION_OUT),
     .turned = true},
    {FAMILY_TENSOR("attn_output.bias", "attn.c_proj.bias", OF_LAYER(out_bias), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_norm.weight", "ln_2.weight", OF_LAYER(feed_norm), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_norm.bias", "ln_2.bias", OF_LAYER(feed_norm_bias), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_up.weight", "mlp.c_fc.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, PROJECTION_UP),
     .turned = true},
    {FAMILY_TENSOR("ffn_up.bias", "mlp.c_fc.bias", OF_LAYER(up_bias), COUNT_ONE, COUNT_INNER, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_down.weight", "mlp.c_proj.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER, PROJECTION_DOWN),
     .turned = true},
    {FAMILY_TENSOR("ffn_down.bias", "mlp.c_proj.bias", OF_LAYER(down_bias), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
};

#define OF_MODEL(field) offsetof(struct model_weights, field)
static const struct family_tensor before[] = {
    {FAMILY_TENSOR("token_embd.weight", "transformer.wte.weight", OF_MODEL(embedding), COUNT_VOCAB, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("position_embd.weight", "transformer.wpe.weight", OF_MODEL(positions), COUNT_CONTEXT, COUNT_WIDTH,
                   PROJECTIONS)},
};
static const struct family_tensor after[] = {
    {FAMILY_TENSOR("output_norm.weight", "transformer.ln_f.weight", OF_MODEL(final_norm), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("output_norm.bias", "transformer.ln_f.bias", OF_MODEL(final_norm_bias), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("output.weight", "lm_head.weight", OF_MODEL(head), COUNT_VOCAB, COUNT_WIDTH, PROJECTIONS),
     .when = WHEN_UNTIED},
};

static const struct family_key keys[] = {
    {FAMILY_KEY(layers), "block_count", "n_layer", NULL, 1, CONFIG_LAYERS_MAX, false},
    {FAMILY_KEY(context), "context_length", "n_positions", "n_ctx", 2, 1 << 20, false},
    {FAMILY_KEY(width), "embedding_length", "n_embd", NULL, 2, 1 << 16, false},
    {FAMILY_KEY(inner), "feed_forward_length", "n_inner", NULL, 1, 1 << 20, true},
    {FAMILY_KEY(heads), "attention.head_count", "n_head", NULL, 1, 1 << 10, false},
    {FAMILY_KEY(vocab), NULL, "vocab_size", NULL, 2, CONFIG_VOCAB_MAX, false},
};

const struct family family_gpt2 = {
    .name = "gpt2",
    .hf = {{"gpt2", "GPT2LMHeadModel"}},
    .has =
        {.biases = true,
         .form = {.means = true, .positions = true, .plain = true, .all_biases = true, .activation = ACTIVATION_GELU}},
    .keys = keys,
    .key_count = sizeof keys / sizeof keys[0],
    .before = FAMILY_TENSORS(before),
    .of_layer = FAMILY_TENSORS(layer),
    .after = FAMILY_TENSORS(after),
    .hf_layers = "transformer.h.",
    .hf_prefixes = {"transformer."},
    .hf_unused = {".attn.bias", ".attn.masked_bias"},
    .hf_only = {{"scale_attn_weights", "true", false},
                {"scale_attn_by_inverse_layer_idx", "false", false},
                {"add_cross_attention", "false", false}},
};
