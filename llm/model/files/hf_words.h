// Pre-tokenizers of tokenizer.json, to and from the names that GGUF files have for them (llm/model/text/split.h). Pure;
// any thread.
#ifndef LLM_MODEL_FILES_HF_WORDS_H
#define LLM_MODEL_FILES_HF_WORDS_H

#include <jansson.h>

#include "core/error.h"
#include "llm/model/text/split.h"

// UNSUPPORTED, with the unsupported part in `why`.
CORE_MUST_USE enum core_err hf_words_read(const json_t *tokenizer, const char **name, char *why);

json_t *hf_words_write(const struct split_rule *rule);  // the member "pre_tokenizer"

#endif
