// Table of the fields of model configuration: names, offsets and limits. Used to check them
// (config_fields.c), to read a model file (config_file.c) and to write canonical bytes (config_bytes.c).
#ifndef LLM_MODEL_CONFIG_FIELDS_H
#define LLM_MODEL_CONFIG_FIELDS_H

#include "llm/model/config.h"
#include "runs/train/update/settings.h"

// For byte-level models, or for all others: the common fields, then the specific ones.
struct fields fields_of_model(bool bytes);
// Fields of struct model_form, by their permanent numbers, from 1.
struct fields fields_of_form(void);

// Whether all fields of the form are 0, so that the canonical bytes have none.
bool form_is_plain(const struct model_config *config);

#endif
