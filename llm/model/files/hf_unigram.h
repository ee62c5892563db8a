// Conversion of SentencePiece's unigram tokenizer from tokenizer.json (type Unigram) to the keys of a GGUF file. Pure;
// any thread.
#ifndef LLM_MODEL_FILES_HF_UNIGRAM_H
#define LLM_MODEL_FILES_HF_UNIGRAM_H

#include <jansson.h>

#include "llm/model/files/gguf_write.h"
#include "llm/model/text/vocabulary.h"

bool hf_unigram_is(const json_t *tokenizer);
// The type of token `index`, unless a list of special tokens overrides it.
enum token_type hf_unigram_type(const json_t *tokenizer, uint64_t index, struct slice token);
// Writes the scores of `count` tokens, and the settings for character normalisation and spaces. UNSUPPORTED, with
// `why`, for a normalisation that GGUF can't express; MALFORMED; NO_MEMORY.
CORE_MUST_USE enum core_err hf_unigram_put(const json_t *tokenizer, uint32_t count, struct gguf_writer *out, char *why);

#endif
