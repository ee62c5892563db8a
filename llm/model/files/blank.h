// A blank model: a GGUF file with the keys of an architecture and a tokenizer, and without tensors. It is the base of a
// run that trains a model of tokens from nothing. Pure; any thread.
#ifndef LLM_MODEL_FILES_BLANK_H
#define LLM_MODEL_FILES_BLANK_H

#include "llm/model/config.h"
#include "llm/model/files/gguf_write.h"

#define BLANK_TIED_KEY "mycel.blank.tied"  // a flag, which marks such a file

// Copies the keys of a file's tokenizer.
void blank_put_tokenizer(const struct gguf *from, struct gguf_writer *out);
// Sets `config->vocab` from the tokenizer in the GGUF file `vocabulary`, and writes the blank model to `out`, whose
// data the caller frees in any case. Errors of gguf_open, tokenizer_open and config_check, with `why`.
CORE_MUST_USE enum core_err blank_make(struct slice vocabulary, struct model_config *config, struct writer *out,
                                       char *why);

#endif
