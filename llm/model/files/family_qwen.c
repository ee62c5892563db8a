// Qwen 2 and 3, and Qwen 3 with experts.
#include "llm/model/files/family_usual.h"

const struct family family_qwen2 = {
    .name = "qwen2",
    .hf = {{"qwen2", "Qwen2ForCausalLM"}},
    .has = {.biases = true},
    .keys = family_usual_keys,
    .key_count = FAMILY_USUAL_KEYS,
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(family_dense_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};

const struct family family_qwen3 = {
    .name = "qwen3",
    .hf = {{"qwen3", "Qwen3ForCausalLM"}},
    .has = {.head_norms = true},
    .keys = family_usual_keys,
    .key_count = FAMILY_USUAL_KEYS,
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(family_dense_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};

static const struct family_tensor experts_layer[] = {
    FAMILY_ATTENTION,
    FAMILY_EXPERTS("mlp", "gate_proj", "up_proj", "down_proj"),
};

static const struct family_key experts_keys[] = {
    FAMILY_KEYS("expert_feed_forward_length", "moe_intermediate_size"),
    {FAMILY_KEY(form.experts), "expert_count", "num_experts", "num_local_experts", 1, CONFIG_EXPERTS_MAX, false},
    {FAMILY_KEY(form.experts_used), "expert_used_count", "num_experts_per_tok", NULL, 1, CONFIG_EXPERTS_USED_MAX,
     false},
};

const struct family family_qwen3_experts = {
    .name = "qwen3moe",
    .hf = {{"qwen3_moe", "Qwen3MoeForCausalLM"}},
    .has = {.head_norms = true, .form = {.experts = 1}},
    .keys = experts_keys,
    .key_count = sizeof experts_keys / sizeof experts_keys[0],
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(experts_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
    .hf_only = {{"norm_topk_prob", "true", true},
                {"decoder_sparse_step", "1.0", false},
                {"mlp_only_layers", "[]", false}},
};
