// GGUF writer, version 3. First put all keys and the list of tensors, then write the head, then each tensor's data in
// the list's order, each followed by gguf_end_data. The same calls give the same bytes. Begin with a zeroed writer.
// gguf_write_head reports earlier errors. One thread.
#ifndef LLM_MODEL_FILES_GGUF_WRITE_H
#define LLM_MODEL_FILES_GGUF_WRITE_H

#include "llm/model/files/gguf.h"
#include "llm/model/files/stream_writer.h"

struct gguf_writer {
    struct writer keys, tensors;
    uint32_t keys_count, tensors_count;
    uint64_t data_size;
};

void gguf_put_text(struct gguf_writer *w, const char *name, struct slice value);
void gguf_put_word(struct gguf_writer *w, const char *name, const char *value);
void gguf_put_whole(struct gguf_writer *w, const char *name, uint32_t value);
void gguf_put_real(struct gguf_writer *w, const char *name, float value);
void gguf_put_flag(struct gguf_writer *w, const char *name, bool value);
void gguf_put_key(struct gguf_writer *w, const struct gguf_key *key);  // copies a key of another file
// Begins an array: exactly `count` of the calls below must follow, of the same type.
void gguf_put_array(struct gguf_writer *w, const char *name, enum gguf_type type, uint64_t count);
void gguf_add_text(struct gguf_writer *w, struct slice value);
void gguf_add_u8(struct gguf_writer *w, uint8_t value);
void gguf_add_i32(struct gguf_writer *w, int32_t value);
void gguf_add_f32(struct gguf_writer *w, float value);

// `rows` 0: a vector.
void gguf_put_tensor(struct gguf_writer *w, const char *name, enum hip_weight_type type, uint32_t columns,
                     uint32_t rows);
// A tensor of `count` matrices with `rows` rows each.
void gguf_put_matrices(struct gguf_writer *w, const char *name, enum hip_weight_type type, uint32_t columns,
                       uint32_t rows, uint32_t count);

CORE_MUST_USE enum core_err gguf_write_head(struct gguf_writer *w, stream_writer_write *write, void *context);
// Call it after the data of a tensor of `size` bytes.
CORE_MUST_USE enum core_err gguf_end_data(uint64_t size, stream_writer_write *write, void *context);
void gguf_writer_free(struct gguf_writer *w);

#endif
