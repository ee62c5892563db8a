// Settings of sentence-transformers for encoders: the longest text, the pooling, or that the model is a cross-encoder.
// A folder's sentence_bert_config.json, 1_Pooling/config.json and config.json become keys of the GGUF file, and the
// additional layers of a cross-encoder become tensors of it (llm/model/answer/rerank_score.h). Pure; any thread.
#ifndef LLM_MODEL_FILES_SENTENCE_TRANSFORMERS_H
#define LLM_MODEL_FILES_SENTENCE_TRANSFORMERS_H

#include <jansson.h>

#include "core/bytes.h"
#include "core/error.h"
#include "llm/model/config.h"

struct gguf;
struct gguf_writer;

struct sentence_transformers {
    uint32_t longest;  // longest text in tokens
    bool first;        // uses the first token's state as the embedding, not the mean of all
    bool judges;       // cross-encoder: returns a score instead of an embedding ..
    bool squashed;     // .. between 0 and 1
    bool separated;    // reads two end tokens between a question and a text, as XLM-R does, instead of one
};

// UNSUPPORTED, with `why`, for another pooling.
CORE_MUST_USE enum core_err sentence_transformers_of(const struct gguf *file, const struct model_config *config,
                                                     struct sentence_transformers *out, char *why);

// Files of a folder; NULL: it has no such file.
struct sentence_transformers_files {
    const json_t *config, *settings, *pooling, *modules, *tokenizer;  // the last: tokenizer_config.json
};
CORE_MUST_USE enum core_err sentence_transformers_put(const struct sentence_transformers_files *files,
                                                      const struct model_config *config, struct gguf_writer *out,
                                                      char *why);

// Additional tensors of a cross-encoder; false past the last, or if `config` (config.json) describes another kind of
// model.
struct sentence_transformers_tensor {
    const char *gguf, *hf;
};
bool sentence_transformers_tensor_at(const json_t *config, size_t i, struct sentence_transformers_tensor *out);
// The name of a GGUF file's tensor if it is one of them, or else NULL.
const char *sentence_transformers_tensor_name(struct slice name);

#endif
