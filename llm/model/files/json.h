// JSON files of a model's folder, by jansson. Pure; any thread.
#ifndef LLM_MODEL_FILES_JSON_H
#define LLM_MODEL_FILES_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "llm/model/files/stream_writer.h"

// Parses a JSON object; free it with json_decref. MALFORMED, with the file's name and line in `why`.
CORE_MUST_USE enum core_err json_read(json_t **out, struct slice text, const char *name, char *why);

// The bytes of a string; size 0 for other values. Valid as long as `value`.
struct slice json_slice(const json_t *value);
bool json_is(const json_t *value, const char *text);

// Whether `value` is a whole number from 0 to 2^53. Some files have integers beyond 64 bits (model_max_length), so all
// numbers are read as reals.
bool json_whole(const json_t *value, uint64_t *out);

// The member `name` as a whole number from `low` to `high`; `missing` if it is absent or null.
CORE_MUST_USE enum core_err json_count(const json_t *object, const char *name, uint32_t low, uint32_t high,
                                       uint32_t missing, uint32_t *out, char *why);
float json_float(const json_t *object, const char *name, float missing);

// The shortest decimal number that reads back as `value`.
json_t *json_short(float value);

CORE_MUST_USE enum core_err json_write(const json_t *json, size_t flags, stream_writer_write *write, void *context);

#endif
