// Conversion of SentencePiece's BPE between tokenizer.json (type BPE with byte_fallback) and the keys of a GGUF file,
// where the result of a merge has a score by the merge's position. Pure; any thread.
#ifndef LLM_MODEL_FILES_HF_PIECES_H
#define LLM_MODEL_FILES_HF_PIECES_H

#include <jansson.h>

#include "core/error.h"
#include "llm/model/files/gguf_write.h"
#include "llm/model/text/tokenizer.h"

// Whether the file has such a tokenizer.
bool hf_pieces_is(const json_t *tokenizer);

// The type of a token in the vocabulary.
enum token_type hf_pieces_type(const json_t *tokenizer, struct slice token);

// Writes the scores of the vocabulary's `count` tokens, and the settings for normalising a text. UNSUPPORTED,
// MALFORMED, NO_MEMORY with `why`.
CORE_MUST_USE enum core_err hf_pieces_put(const json_t *tokenizer, uint32_t count, struct gguf_writer *out, char *why);

// The members normalizer, decoder and model of such a tokenizer; may change `vocab`, which is indexed by token. NULL
// without memory.
json_t *hf_pieces_write(const struct tokenizer *t, json_t *vocab);
// A token as in the vocabulary: with U+2581 for each space.
json_t *hf_pieces_spell(struct slice bytes);

#endif
