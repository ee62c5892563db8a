#include "llm/model/files/hf_defaults.h"

#include "llm/model/files/json.h"

#define JSON(...) #__VA_ARGS__

// Values of transformers 5.27's classes, if anything here depends on them; with the names of older files for rotary
// positions, used if there are no newer ones.
static const struct {
    const char *type, *values;
} defaults[] = {
    {"llama", JSON({
         "vocab_size" : 32000,
         "hidden_size" : 4096,
         "intermediate_size" : 11008,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "max_position_embeddings" : 2048
     })},
    {"mistral", JSON({
         "vocab_size" : 32000,
         "hidden_size" : 4096,
         "intermediate_size" : 14336,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "num_key_value_heads" : 8,
         "max_position_embeddings" : 131072,
         "sliding_window" : 4096
     })},
    {"mixtral", JSON({
         "vocab_size" : 32000,
         "hidden_size" : 4096,
         "intermediate_size" : 14336,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "num_key_value_heads" : 8,
         "max_position_embeddings" : 131072,
         "num_local_experts" : 8,
         "num_experts_per_tok" : 2,
         "rms_norm_eps" : 1e-05,
         "rope_theta" : 1000000
     })},
    {"qwen2", JSON({
         "vocab_size" : 151936,
         "hidden_size" : 4096,
         "intermediate_size" : 22016,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "max_position_embeddings" : 32768
     })},
    {"qwen3", JSON({
         "vocab_size" : 151936,
         "hidden_size" : 4096,
         "intermediate_size" : 22016,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "head_dim" : 128,
         "max_position_embeddings" : 32768
     })},
    {"qwen3_moe", JSON({
         "vocab_size" : 151936,
         "hidden_size" : 2048,
         "intermediate_size" : 6144,
         "num_hidden_layers" : 24,
         "num_attention_heads" : 32,
         "num_key_value_heads" : 4,
         "max_position_embeddings" : 32768,
         "moe_intermediate_size" : 768,
         "num_experts_per_tok" : 8,
         "num_experts" : 128
     })},
    {"gpt2", JSON({
         "vocab_size" : 50257,
         "n_positions" : 1024,
         "n_embd" : 768,
         "n_layer" : 12,
         "n_head" : 12,
         "layer_norm_epsilon" : 1e-05
     })},
    {"smollm3", JSON({
         "vocab_size" : 128256,
         "hidden_size" : 2048,
         "intermediate_size" : 11008,
         "num_hidden_layers" : 36,
         "num_attention_heads" : 16,
         "num_key_value_heads" : 4,
         "max_position_embeddings" : 32768,
         "rope_theta" : 2000000
     })},
    {"olmo2", JSON({
         "vocab_size" : 50304,
         "hidden_size" : 4096,
         "intermediate_size" : 11008,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "max_position_embeddings" : 2048,
         "rms_norm_eps" : 1e-05
     })},
    {"olmo3", JSON({
         "vocab_size" : 50304,
         "hidden_size" : 4096,
         "intermediate_size" : 11008,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "max_position_embeddings" : 2048,
         "sliding_window" : 4096,
         "rms_norm_eps" : 1e-05,
         "rope_theta" : 500000
     })},
    {"gemma3_text", JSON({
         "vocab_size" : 262208,
         "hidden_size" : 2304,
         "intermediate_size" : 9216,
         "num_hidden_layers" : 26,
         "num_attention_heads" : 8,
         "num_key_value_heads" : 4,
         "head_dim" : 256,
         "max_position_embeddings" : 131072,
         "sliding_window" : 4096,
         "query_pre_attn_scalar" : 256,
         "rope_theta" : 1000000
     })},
    {"gpt_oss", JSON({
         "vocab_size" : 201088,
         "hidden_size" : 2880,
         "intermediate_size" : 2880,
         "num_hidden_layers" : 36,
         "num_attention_heads" : 64,
         "num_key_value_heads" : 8,
         "head_dim" : 64,
         "max_position_embeddings" : 131072,
         "num_local_experts" : 128,
         "num_experts_per_tok" : 4,
         "sliding_window" : 128,
         "rms_norm_eps" : 1e-05,
         "rope_theta" : 150000,
         "rope_scaling" : {
             "rope_type" : "yarn",
             "factor" : 32,
             "beta_fast" : 32,
             "beta_slow" : 1,
             "truncate" : false,
             "original_max_position_embeddings" : 4096
         }
     })},
    {"phi3", JSON({
         "vocab_size" : 32064,
         "hidden_size" : 3072,
         "intermediate_size" : 8192,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 32,
         "max_position_embeddings" : 4096,
         "rms_norm_eps" : 1e-05
     })},
    {"ministral3", JSON({
         "vocab_size" : 131072,
         "hidden_size" : 4096,
         "intermediate_size" : 14336,
         "num_hidden_layers" : 34,
         "num_attention_heads" : 32,
         "num_key_value_heads" : 8,
         "head_dim" : 128,
         "max_position_embeddings" : 262144,
         "rms_norm_eps" : 1e-05,
         "rope_theta" : 1000000,
         "rope_scaling" : {
             "factor" : 16,
             "original_max_position_embeddings" : 16384,
             "beta_fast" : 32,
             "beta_slow" : 1,
             "mscale_all_dim" : 1,
             "mscale" : 1,
             "llama_4_scaling_beta" : 0.1,
             "rope_type" : "yarn"
         }
     })},
    {"qwen3_5_text", JSON({
         "vocab_size" : 248320,
         "hidden_size" : 4096,
         "intermediate_size" : 12288,
         "num_hidden_layers" : 32,
         "num_attention_heads" : 16,
         "num_key_value_heads" : 4,
         "head_dim" : 256,
         "max_position_embeddings" : 32768,
         "linear_num_key_heads" : 16,
         "linear_num_value_heads" : 32,
         "linear_key_head_dim" : 128,
         "linear_value_head_dim" : 128,
         "linear_conv_kernel_dim" : 4,
         "partial_rotary_factor" : 0.25
     })},
    {"qwen3_5_moe_text", JSON({
         "vocab_size" : 248320,
         "hidden_size" : 2048,
         "num_hidden_layers" : 40,
         "num_attention_heads" : 16,
         "num_key_value_heads" : 2,
         "head_dim" : 256,
         "max_position_embeddings" : 32768,
         "moe_intermediate_size" : 512,
         "shared_expert_intermediate_size" : 512,
         "num_experts" : 256,
         "num_experts_per_tok" : 8,
         "linear_num_key_heads" : 16,
         "linear_num_value_heads" : 32,
         "linear_key_head_dim" : 128,
         "linear_value_head_dim" : 128,
         "linear_conv_kernel_dim" : 4,
         "partial_rotary_factor" : 0.25
     })},
    {"glm4_moe", JSON({
         "vocab_size" : 151552,
         "hidden_size" : 4096,
         "intermediate_size" : 10944,
         "num_hidden_layers" : 46,
         "num_attention_heads" : 96,
         "num_key_value_heads" : 8,
         "max_position_embeddings" : 131072,
         "moe_intermediate_size" : 1408,
         "num_experts_per_tok" : 8,
         "n_routed_experts" : 128,
         "first_k_dense_replace" : 1,
         "rms_norm_eps" : 1e-05,
         "partial_rotary_factor" : 0.5
     })},
    {"bert", JSON({
         "vocab_size" : 30522,
         "hidden_size" : 768,
         "intermediate_size" : 3072,
         "num_hidden_layers" : 12,
         "num_attention_heads" : 12,
         "max_position_embeddings" : 512,
         "layer_norm_eps" : 1e-12
     })},
    {"xlm-roberta", JSON({
         "vocab_size" : 30522,
         "hidden_size" : 768,
         "intermediate_size" : 3072,
         "num_hidden_layers" : 12,
         "num_attention_heads" : 12,
         "max_position_embeddings" : 512,
         "layer_norm_eps" : 1e-12
     })},
    {"qwen3_next", JSON({
         "vocab_size" : 151936,
         "hidden_size" : 2048,
         "intermediate_size" : 5632,
         "num_hidden_layers" : 48,
         "num_attention_heads" : 16,
         "num_key_value_heads" : 2,
         "head_dim" : 256,
         "max_position_embeddings" : 32768,
         "moe_intermediate_size" : 512,
         "shared_expert_intermediate_size" : 512,
         "num_experts" : 512,
         "num_experts_per_tok" : 10,
         "linear_num_key_heads" : 16,
         "linear_num_value_heads" : 32,
         "linear_key_head_dim" : 128,
         "linear_value_head_dim" : 128,
         "linear_conv_kernel_dim" : 4,
         "partial_rotary_factor" : 0.25
     })},
    {"gemma4_text", JSON({
         "vocab_size" : 262144,
         "hidden_size" : 2304,
         "intermediate_size" : 9216,
         "num_hidden_layers" : 30,
         "num_attention_heads" : 8,
         "num_key_value_heads" : 4,
         "head_dim" : 256,
         "max_position_embeddings" : 131072,
         "sliding_window" : 512,
         "hidden_size_per_layer_input" : 256,
         "rope_theta" : 1000000,
         "partial_rotary_factor" : 0.25,
         "rope_scaling" : {"rope_type" : "proportional"}
     })},
    {"qwen4_text", JSON({
         "vocab_size" : 248320,
         "hidden_size" : 2048,
         "intermediate_size" : 12288,
         "num_hidden_layers" : 40,
         "num_attention_heads" : 16,
         "num_key_value_heads" : 2,
         "head_dim" : 256,
         "max_position_embeddings" : 32768,
         "linear_num_key_heads" : 16,
         "linear_num_value_heads" : 32,
         "linear_key_head_dim" : 128,
         "linear_value_head_dim" : 128,
         "linear_conv_kernel_dim" : 4,
         "hc_count" : 4,
         "hc_lowrank" : 320,
         "indexer_budget" : 2048
     })},
};

json_t *hf_defaults_fill(const json_t *config, const struct family *family)
{
    json_t *whole = json_copy((json_t *)(uintptr_t)config), *values = NULL;
    const json_t *type = json_object_get(config, "model_type");
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0] && !values; i++)
        if (json_is(type, defaults[i].type)) values = json_loads(defaults[i].values, JSON_DECODE_INT_AS_REAL, NULL);
    for (const struct family_key *k = family->keys; k < family->keys + family->key_count; k++)
        if (k->hf_older && json_object_get(config, k->hf_older)) json_object_del(values, k->hf);
    json_object_update_missing(whole, values);
    json_decref(values);
    return whole;
}
