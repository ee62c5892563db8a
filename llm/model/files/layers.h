// Settings of single layers in model files (struct family: by_layer): which layers have full attention, and how these
// and the last layers differ. Refuses layers that struct model_form can't describe. Pure; any thread.
#ifndef LLM_MODEL_FILES_LAYERS_H
#define LLM_MODEL_FILES_LAYERS_H

#include <jansson.h>

#include "llm/model/files/gguf_write.h"

// Call these after reading the family's counts. UNSUPPORTED or MALFORMED with the reason in `why`.
CORE_MUST_USE enum core_err layers_read_json(const json_t *json, struct model_config *c, char *why);
CORE_MUST_USE enum core_err layers_read_keys(const struct gguf *file, const char *family, struct model_config *c,
                                             char *why);

void layers_write_json(const struct model_config *c, json_t *json);
void layers_put_keys(const struct model_config *c, const char *family, struct gguf_writer *out);
// Whether layers_put_keys writes a key of this name, after the family's.
bool layers_have_key(const char *name);

// Divisors of the rotary frequencies in layers with full attention: 1, or a number so large that the pair isn't
// rotated. `numbers`: head_width / 2 of config_layer.
void layers_factors(const struct model_config *c, float *numbers);

#endif
