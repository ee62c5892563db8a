// The keys of a GGUF file for a model whose tokens are bytes, with a tokenizer of 256 tokens and no merges. Pure; any
// thread.
#ifndef LLM_MODEL_FILES_BYTES_KEYS_H
#define LLM_MODEL_FILES_BYTES_KEYS_H

#include "llm/model/files/gguf.h"

struct bytes_keys {
    struct writer file;
    struct gguf *gguf;
};

CORE_MUST_USE enum core_err bytes_keys_open(struct bytes_keys *out, const struct model_config *config, char *why);
void bytes_keys_close(struct bytes_keys *k);  // zeros are fine

#endif
