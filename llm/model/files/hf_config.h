// Conversion between Hugging Face's config.json and struct model_config. Pure; any thread.
#ifndef LLM_MODEL_FILES_HF_CONFIG_H
#define LLM_MODEL_FILES_HF_CONFIG_H

#include <jansson.h>

#include "core/error.h"
#include "llm/hip/weight.h"
#include "llm/model/config.h"

// Accepts the older keys (rope_theta, rope_scaling) and the newer one (rope_parameters). `tied` is the value in
// config.json, or false if missing. UNSUPPORTED or MALFORMED with the reason in `why`.
CORE_MUST_USE enum core_err hf_config_read(const json_t *json, struct model_config *out, char *why);

// For a model whose tensors have `type`; writes both forms of the keys, for older and newer readers. NULL without
// memory.
json_t *hf_config_write(const struct model_config *config, enum hip_weight_type type);

#endif
