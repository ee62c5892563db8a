// Separates fused tensors of GGUF files, which mycel's families have one by one: those in early Qwen 3 Next files, in
// Qwen 3.5 files since llama.cpp fuses matrices with the same input, and in files made with the --fuse flags of its
// converter. Rows are copied unchanged, so values keep their bits. Pure; any thread.
#ifndef LLM_MODEL_FILES_UNFUSE_H
#define LLM_MODEL_FILES_UNFUSE_H

#include "llm/model/files/gguf.h"
#include "llm/model/files/gguf_write.h"

enum { UNFUSE_PIECES = 4 };

// How to separate a tensor's rows: they consist of `groups` groups with the same pieces. Each piece goes to one of
// `count` tensors, which first gets that piece of all groups, then its next one.
struct unfuse {
    uint32_t count;  // 0: the tensor isn't fused
    const char *names[3];
    uint32_t groups, pieces, rows[UNFUSE_PIECES], to[UNFUSE_PIECES];
};

// `file` has the model's keys. MALFORMED: the tensor's size doesn't match them.
CORE_MUST_USE enum core_err unfuse_of(const struct gguf *file, const struct gguf_tensor *t, struct unfuse *out,
                                      char *why);
bool unfuse_any(const struct gguf *file);

// Add all resulting tensors to the head's list, and write their data.
void unfuse_put(const struct gguf_tensor *t, const struct unfuse *a, struct gguf_writer *w);
CORE_MUST_USE enum core_err unfuse_write(const struct gguf_tensor *t, const struct unfuse *a,
                                         stream_writer_write *write, void *context);

#endif
