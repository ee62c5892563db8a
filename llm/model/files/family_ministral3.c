// Ministral 3 and Mistral Small 3 with the same architecture: LLaMA's layers with YaRN. Beyond the original context
// length, queries would be scaled, which isn't supported, so texts end there.
#include "llm/model/files/family_usual.h"

const struct family family_ministral3 = {
    .name = "mistral3",
    .hf = {{"ministral3", "Ministral3ForCausalLM"}},
    .has = {.form = {.rope = ROPE_YARN}},
    .pairs = true,
    .keys = family_usual_keys,
    .key_count = FAMILY_USUAL_KEYS,
    .before = FAMILY_TENSORS(family_embedding),
    .of_layer = FAMILY_TENSORS(family_dense_layer),
    .after = FAMILY_TENSORS(family_last),
    .hf_layers = "model.layers.",
};
