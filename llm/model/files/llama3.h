// Llama 3's rope scaling in GGUF files: one divisor for the frequency of each pair of a head's dimensions. The formula
// is that of struct rope_scaling. Pure; any thread.
#ifndef LLM_MODEL_FILES_LLAMA3_H
#define LLM_MODEL_FILES_LLAMA3_H

#include <stdbool.h>

#include "llm/model/config.h"

// `factors`: head_width / 2 floats.
void llama3_factors(const struct model_config *config, const struct rope_scaling *scaling, float *factors);

// Whether the scaling can be recognised from a file's factors: true for Llama's own models, from 1 to 4 over 8192
// tokens.
bool llama3_is_known(const struct rope_scaling *scaling);

// Finds the scaling for these factors (little-endian floats, aligned or not), if it is a known one.
bool llama3_recognise(const uint8_t *factors, const struct model_config *config, struct rope_scaling *out);

#endif
