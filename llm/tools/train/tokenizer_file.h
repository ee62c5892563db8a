// The tokenizer that a model file names: a GGUF file, a tokenizer.json or its folder, or hf:OWNER/NAME. It is read with
// the caller's permissions. One thread.
#ifndef LLM_TOOLS_TRAIN_TOKENIZER_FILE_H
#define LLM_TOOLS_TRAIN_TOKENIZER_FILE_H

#include "core/bytes.h"

struct call;

// Writes a GGUF file with only its keys to a zeroed `out`, whose data the caller frees. A relative path begins in the
// folder of `model_file`. Returns the exit status.
int tokenizer_file_read(struct call *call, const char *name, const char *model_file, struct writer *out);

#endif
