// GGUF reader (versions 2 and 3, little-endian): keys with values, and tensors. All sizes, offsets and types are
// checked at open, so callers can rely on them. All views point into the file's bytes, which must outlive the reader.
// Reading is pure and safe from any thread once the file is open.
#ifndef LLM_MODEL_FILES_GGUF_H
#define LLM_MODEL_FILES_GGUF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "llm/hip/weight.h"
#include "llm/model/config.h"

enum {
    GGUF_DIMENSIONS = 4,
    GGUF_KEYS_MAX = 1 << 16,
    GGUF_TENSORS_MAX = 1 << 20,
};

enum gguf_type {  // the file's numbers
    GGUF_U8,
    GGUF_I8,
    GGUF_U16,
    GGUF_I16,
    GGUF_U32,
    GGUF_I32,
    GGUF_F32,
    GGUF_FLAG,
    GGUF_TEXT,
    GGUF_ARRAY,
    GGUF_U64,
    GGUF_I64,
    GGUF_F64,
    GGUF_TYPES
};

struct gguf_key {
    struct slice name;
    enum gguf_type type;  // type of the value, or of an array's elements; never GGUF_ARRAY
    bool array;
    uint64_t count;      // 1, or the length of the array
    struct slice value;  // as in the file: little-endian numbers; a text is a u64 size and its bytes
};

struct gguf_tensor {
    struct slice name;
    enum hip_weight_type type;
    uint32_t dimensions;
    uint64_t size[GGUF_DIMENSIONS];  // elements; the first is the length of a row; 1 past `dimensions`
    uint64_t offset;                 // of its data, from the file's first byte
    struct slice data;
};

struct gguf;

// TRUNCATED, MALFORMED, UNKNOWN_VERSION, UNKNOWN_TYPE, TOO_LARGE or NO_MEMORY; `why` (CONFIG_WHY_SIZE bytes) gets the
// reason and its place.
CORE_MUST_USE enum core_err gguf_open(struct gguf **out, struct slice file, char *why);
void gguf_close(struct gguf *g);  // NULL is fine

uint32_t gguf_type_number(enum hip_weight_type type);  // its number in files

// All keys and all tensors, in the file's order.
const struct gguf_key *gguf_keys(const struct gguf *g, uint32_t *count);
const struct gguf_tensor *gguf_tensors(const struct gguf *g, uint32_t *count);

// By name; NULL where there is none.
const struct gguf_key *gguf_find_key(const struct gguf *g, const char *name);
const struct gguf_tensor *gguf_find_tensor(const struct gguf *g, const char *name);
// Reads all numbers. NON_FINITE: a tensor, named in `why` (CONFIG_WHY_SIZE bytes), has NaN or infinity.
CORE_MUST_USE enum core_err gguf_check_finite(const struct gguf *g, char *why);

// Read a single value. False, with `out` unchanged, if the key is missing or has another kind. gguf_whole accepts
// non-negative integers of any width, gguf_number also integers.
bool gguf_whole(const struct gguf *g, const char *name, uint64_t *out);
bool gguf_number(const struct gguf *g, const char *name, double *out);
bool gguf_flag(const struct gguf *g, const char *name, bool *out);
bool gguf_text(const struct gguf *g, const char *name, struct slice *out);

// Read an array's elements. For texts, begin with `at` 0; false after the last one, or if the array has no texts.
bool gguf_next_text(const struct gguf_key *key, size_t *at, struct slice *out);
double gguf_number_at(const struct gguf_key *key, uint64_t index);  // 0 for a text

#endif
