// Conversion of BERT's tokenizer from tokenizer.json (type WordPiece) to the keys of a GGUF file. Pure; any thread.
#ifndef LLM_MODEL_FILES_HF_WORDPIECE_H
#define LLM_MODEL_FILES_HF_WORDPIECE_H

#include <jansson.h>

#include "core/bytes.h"
#include "core/error.h"

enum { HF_WORDPIECE_MAX = 512 };  // longest token, in bytes, that can be converted

bool hf_wordpiece_is(const json_t *tokenizer);
// UNSUPPORTED with `why` if its normalisation differs from that of llm/model/text/wordpiece.h.
CORE_MUST_USE enum core_err hf_wordpiece_check(const json_t *tokenizer, char *why);
// Converts a token to the form in GGUF files: with U+2581 at the beginning of a word, and without the ## inside one.
struct slice hf_wordpiece_spell(struct slice token, uint8_t out[HF_WORDPIECE_MAX]);

#endif
