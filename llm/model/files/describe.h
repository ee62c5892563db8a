// Writes struct model_config as keys of a GGUF file, which llm/model/files/base.h reads. Pure; any thread.
#ifndef LLM_MODEL_FILES_DESCRIBE_H
#define LLM_MODEL_FILES_DESCRIBE_H

#include "llm/model/files/gguf_write.h"
#include "llm/model/files/tensor_names.h"

void describe_put(const struct model_config *config, struct gguf_writer *out);   // keys of the architecture
void describe_put_type(enum hip_weight_type matrices, struct gguf_writer *out);  // keys of most tensors' type
void describe_put_place(const struct place *place, enum hip_weight_type type, struct gguf_writer *out);  // a tensor
// For Llama 3's rope scaling: the tensor of its factors, which comes before all others, and its data. Does nothing
// without such scaling.
void describe_put_factors(const struct model_config *config, struct gguf_writer *out);
CORE_MUST_USE enum core_err describe_write_factors(const struct model_config *config, stream_writer_write *write,
                                                   void *context);

#endif
