// JSON values that many answers contain, in the forms of docs/reference/json.md. Any thread.
#ifndef CORE_JSON_VALUES_H
#define CORE_JSON_VALUES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"
#include "core/sign.h"

enum { VALUES_TIME_SIZE = 32 };

// RFC 3339; false for a time beyond the calendar.
bool time_text(char out[VALUES_TIME_SIZE], uint64_t seconds);

json_t *json_hash(const struct core_hash *h);
json_t *json_id(const struct core_id *id);
json_t *json_path(const char *path);  // bytes that aren't UTF-8 become '?'
json_t *json_time(uint64_t seconds);  // as time_text, or null
json_t *json_number(double value);    // null unless finite

#endif
