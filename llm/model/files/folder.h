// Import of a Hugging Face folder as one GGUF file: config.json, *.safetensors (also sharded, with their index),
// tokenizer.json, tokenizer_config.json, chat_template.jinja and generation_config.json. Matrices keep their type;
// vectors become F32, as GGUF requires. Names, rotary rows and tokenizer follow llama.cpp. The same folder gives the
// same bytes. Pure; any thread.
#ifndef LLM_MODEL_FILES_FOLDER_H
#define LLM_MODEL_FILES_FOLDER_H

#include "core/bytes.h"
#include "core/error.h"
#include "llm/model/files/stream_writer.h"

struct folder_files {
    // The bytes of the folder's file `name` (without a path), valid until the import returns. NOT_FOUND if there is
    // none.
    enum core_err (*map)(void *context, const char *name, struct slice *bytes);
    void *context;
};

// Checks everything before it writes the first byte. `why` (CONFIG_WHY_SIZE bytes) gets the file and the reason; an
// error of `write` is returned unchanged.
CORE_MUST_USE enum core_err folder_import(const struct folder_files *files, stream_writer_write *write, void *context,
                                          char *why);

#endif
