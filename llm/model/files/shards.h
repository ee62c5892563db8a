// Tensors of a Hugging Face folder, which may be spread over several files. One thread.
#ifndef LLM_MODEL_FILES_SHARDS_H
#define LLM_MODEL_FILES_SHARDS_H

#include "llm/model/files/folder.h"
#include "llm/model/files/safetensors.h"

struct shards;

// Opens all files listed in model.safetensors.index.json, which maps tensors to files. Without such an index, or if its
// files are missing, opens model.safetensors. NOT_FOUND names the missing one.
CORE_MUST_USE enum core_err shards_open(struct shards **out, const struct folder_files *files, char *why);
void shards_close(struct shards *s);  // NULL is fine

bool shards_have(const struct shards *s, const char *tensor);
CORE_MUST_USE enum core_err shards_find(const struct shards *s, const char *tensor, struct safetensor *out, char *why);
CORE_MUST_USE enum core_err shards_find_bytes(const struct shards *s, const char *tensor, struct safetensor *out,
                                              char *why);
// The name of a tensor for which `known` returns false; NULL: there is none.
const char *shards_unknown(const struct shards *s, bool (*known)(void *context, const char *tensor), void *context);

#endif
