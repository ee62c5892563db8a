// LLaMA and Mistral, and Mixtral, which GGUF files also call "llama".
#include "llm/model/files/family_usual.h"

const struct family_tensor family_dense_layer[14] = {
    FAMILY_ATTENTION,
    {FAMILY_TENSOR("ffn_gate.weight", "mlp.gate_proj.weight", OF_LAYER(gate), COUNT_INNER, COUNT_WIDTH,
                   PROJECTION_GATE)},
    {FAMILY_TENSOR("ffn_up.weight", "mlp.up_proj.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH, PROJECTION_UP)},
    {FAMILY_TENSOR("ffn_down.weight", "mlp.down_proj.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER,
                   PROJECTION_DOWN)},
};

const struct family family_llama = {
    .name = "llama",
    .hf = {{"llama", "LlamaForCausalLM"}, {"mistral", "MistralForCausalLM"}},
    .pairs = true,
    .keys = family_usual_keys,
    .key_count = FAMILY_USUAL_KEYS,
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(family_dense_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};

static const struct family_tensor mixtral_layer[] = {
    FAMILY_ATTENTION,
    FAMILY_EXPERTS("block_sparse_moe", "w1", "w3", "w2"),
};

static const struct family_key mixtral_keys[] = {
    FAMILY_KEYS("feed_forward_length", "intermediate_size"),
    {FAMILY_KEY(form.experts), "expert_count", "num_local_experts", NULL, 1, CONFIG_EXPERTS_MAX, false},
    {FAMILY_KEY(form.experts_used), "expert_used_count", "num_experts_per_tok", NULL, 1, CONFIG_EXPERTS_USED_MAX,
     false},
};

const struct family family_mixtral = {
    .name = "llama",
    .hf = {{"mixtral", "MixtralForCausalLM"}},
    .has = {.form = {.experts = 1}},
    .pairs = true,
    .keys = mixtral_keys,
    .key_count = sizeof mixtral_keys / sizeof mixtral_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(mixtral_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};
