// Default sampling settings: the model's own, from the keys general.sampling.* of its file, or else llama.cpp's. An
// import converts generation_config.json to such keys. Pure; any thread.
#ifndef LLM_MODEL_FILES_SAMPLING_DEFAULTS_H
#define LLM_MODEL_FILES_SAMPLING_DEFAULTS_H

#include <jansson.h>
#include <math.h>

#include "llm/model/answer/logit_bias.h"
#include "llm/model/answer/sample.h"

struct gguf;
struct gguf_writer;

#define SAMPLING_UNSAID NAN  // of a temperature or a share
enum { SAMPLING_TOP_K_UNSAID = UINT32_MAX };

struct sampling_defaults {
    float temperature, top_p, min_p, repeat;  // `repeat` and `repeat_last` as in struct logit_bias
    uint32_t top_k, repeat_last;
};

// `file` may be NULL; invalid values are ignored.
struct sampling_defaults sampling_defaults_of(const struct gguf *file);
// Fills in missing settings; in `bias`, a `repeat` of 0 counts as missing.
void sampling_defaults_fill(const struct sampling_defaults *u, struct sampling *s, struct logit_bias *bias);

// Converts generation_config.json (NULL: there is none) of a model with at most `context` tokens.
void sampling_defaults_put(const json_t *settings, uint32_t context, struct gguf_writer *out);

#endif
