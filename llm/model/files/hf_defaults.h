// Default values of transformers' configuration classes. A config.json can omit default values, and those of multimodal
// models do: Google's for Gemma 3 has 5 of 20 keys. Pure; any thread.
#ifndef LLM_MODEL_FILES_HF_DEFAULTS_H
#define LLM_MODEL_FILES_HF_DEFAULTS_H

#include <jansson.h>

#include "llm/model/files/family.h"

// Returns a copy of `config` with the missing values, which the caller frees; NULL without memory.
json_t *hf_defaults_fill(const json_t *config, const struct family *family);

#endif
