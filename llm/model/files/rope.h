// Rotary position settings in model files, with their scaling for longer texts: Llama 3's method (GGUF stores its
// factors: llama3.h), YaRN, and that of a family whose layers with windows aren't scaled. Pure; any thread.
#ifndef LLM_MODEL_FILES_ROPE_H
#define LLM_MODEL_FILES_ROPE_H

#include "llm/model/files/gguf_write.h"
#include "llm/model/files/json.h"

// `rope` is the object in config.json with the scaling, or NULL. UNSUPPORTED for an unknown method, MALFORMED.
CORE_MUST_USE enum core_err rope_read(const json_t *json, const json_t *rope, struct model_config *config, char *why);
json_t *rope_write(const struct model_config *config, bool newer);  // `newer`: includes the base

// The same for the GGUF keys of the architecture `family`, without Llama 3's factors. `pairs`: from struct family.
CORE_MUST_USE enum core_err rope_read_keys(const struct gguf *file, const char *family, bool pairs,
                                           struct model_config *config, char *why);
void rope_put_keys(const struct model_config *config, const char *family, struct gguf_writer *out);

#endif
