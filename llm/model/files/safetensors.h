// Safetensors reader. The file has a u64 size, a JSON object of that size with the tensors, and their data. All
// returned values are checked. Views point into the file's bytes. Pure; any thread once it is open.
#ifndef LLM_MODEL_FILES_SAFETENSORS_H
#define LLM_MODEL_FILES_SAFETENSORS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "llm/hip/weight.h"

struct safetensors;

struct safetensor {
    enum hip_weight_type type;  // F32, F16 or BF16; not set for bytes
    uint32_t dimensions;        // 1 to 4
    uint32_t rows, columns;     // columns: the last dimension; rows: all others multiplied, 1 for a vector
    const uint8_t *data;
};

// `name`: the file's name, for error texts. TRUNCATED, MALFORMED, TOO_LARGE, NO_MEMORY.
CORE_MUST_USE enum core_err safetensors_open(struct safetensors **out, struct slice file, const char *name, char *why);
void safetensors_close(struct safetensors *s);  // NULL is fine

bool safetensors_has(const struct safetensors *s, const char *tensor);
// NOT_FOUND, UNKNOWN_TYPE, MALFORMED, TRUNCATED.
CORE_MUST_USE enum core_err safetensors_find(const struct safetensors *s, const char *tensor, struct safetensor *out,
                                             char *why);
// The same for bytes (U8).
CORE_MUST_USE enum core_err safetensors_find_bytes(const struct safetensors *s, const char *tensor,
                                                   struct safetensor *out, char *why);
// Calls `each` with every tensor's name until it returns false.
void safetensors_names(const struct safetensors *s, bool (*each)(void *context, const char *tensor), void *context);

#endif
