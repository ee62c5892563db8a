// Internals of the export formats (llm/model/files/export.h). Pure; any thread.
#ifndef LLM_MODEL_FILES_EXPORT_PARTS_H
#define LLM_MODEL_FILES_EXPORT_PARTS_H

#include "llm/model/files/export.h"
#include "llm/model/files/merged.h"

struct export_parts {
    const struct export_order *order;
    const struct export_sink *sink;
    struct merged model;
    const struct gguf *keys;  // keys for the model's configuration and its tokenizer
    char *why;
};

enum core_err export_gguf(const struct export_parts *e);
enum core_err export_gguf_adapter(const struct export_parts *e);
enum core_err export_safetensors(const struct export_parts *e);
enum core_err export_peft(const struct export_parts *e);

// Writes all rows of a tensor with merged_write; error texts name the tensor.
enum core_err export_tensor(const struct export_parts *e, const struct place *place, enum hip_weight_type type,
                            bool pairs);
// Writes the rows of its adapter's first or second factor, in F32.
enum core_err export_factor(const struct export_parts *e, const struct place *place, bool second, bool pairs);

#endif
