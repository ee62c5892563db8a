// Tensors from a Hugging Face folder, converted to the layout of GGUF files. Some files combine several tensors into
// one, or have another order (struct place_spread). gpt-oss has its experts in 4 bits: NAME_blocks and NAME_scales are
// MXFP4 with neighbouring values in one byte. One thread.
#ifndef LLM_MODEL_FILES_HF_TENSOR_H
#define LLM_MODEL_FILES_HF_TENSOR_H

#include "llm/model/files/stream_writer.h"
#include "llm/model/files/tensor_names.h"
#include "llm/model/files/shards.h"

struct hf_tensor {
    struct place_name name;     // its name in the folder
    enum hip_weight_type type;  // type for writing
    struct safetensor numbers;  // values of the requested expert
    const uint8_t *scales;      // of blocks of MXFP4, or NULL
};

// Adapts a place to this folder, which has the experts in separate tensors, or in one.
struct place hf_tensor_place(const struct shards *shards, struct place place);
// `prefixes`: as in struct family. NOT_FOUND, UNKNOWN_TYPE, MALFORMED, TRUNCATED with `why`.
CORE_MUST_USE enum core_err hf_tensor_find(const struct shards *shards, const char *const *prefixes,
                                           const struct place *place, uint32_t expert, struct hf_tensor *out,
                                           char *why);
// NON_FINITE, NO_MEMORY, and what `write` returns.
CORE_MUST_USE enum core_err hf_tensor_write(const struct hf_tensor *tensor, const struct place *place,
                                            stream_writer_write *write, void *context);

#endif
