// Conversion of a Hugging Face folder's tokenizer to the keys of a GGUF file, and back. Pure; any thread.
#ifndef LLM_MODEL_FILES_HF_TOKENIZER_H
#define LLM_MODEL_FILES_HF_TOKENIZER_H

#include <jansson.h>

#include "core/error.h"
#include "llm/model/files/gguf_write.h"

// The folder's files; `settings` is tokenizer_config.json, `config` config.json; NULL: there is none. `chat_template`
// is the text of chat_template.jinja, size 0 without it.
struct hf_tokenizer {
    json_t *tokenizer, *settings, *config;
    struct slice chat_template;
    bool pools;  // of a decoder that is an embedding model: its end token is the one that follows each text
};

uint32_t hf_tokenizer_count(const struct hf_tokenizer *in);  // 1 more than its highest id, within CONFIG_VOCAB_MAX
// Puts all keys of the tokenizer; the model has `vocab` tokens. UNSUPPORTED, MALFORMED, NO_MEMORY with `why`.
CORE_MUST_USE enum core_err hf_tokenizer_read(const struct hf_tokenizer *in, uint32_t vocab, struct gguf_writer *out,
                                              char *why);

// The other direction: makes tokenizer.json and tokenizer_config.json from a file's keys; release them even after an
// error. Adds the numbers of special tokens to `model`, which is config.json.
CORE_MUST_USE enum core_err hf_tokenizer_write(const struct gguf *keys, const struct model_config *config,
                                               json_t *model, json_t **tokenizer, json_t **settings, char *why);

#endif
