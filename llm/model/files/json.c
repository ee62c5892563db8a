#include "llm/model/files/json.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_text.h"
#include "llm/model/files/error_text.h"

enum core_err json_read(json_t **out, struct slice text, const char *name, char *why)
{
    json_error_t error;
    *out = json_from_text(text, JSON_DECODE_INT_AS_REAL, &error);
    if (!*out)
        return error_text_say(why, CORE_ERR_MALFORMED, "%s, line %d: %s", name, error.line,
                              error_text_name((struct slice){(const uint8_t *)error.text, strlen(error.text)}).text);
    if (json_is_object(*out)) return CORE_ERR_OK;
    json_decref(*out);
    *out = NULL;
    return error_text_say(why, CORE_ERR_MALFORMED, "%s isn't a valid JSON object", name);
}

struct slice json_slice(const json_t *value)
{
    if (!json_is_string(value)) return (struct slice){NULL, 0};
    return (struct slice){(const uint8_t *)json_string_value(value), json_string_length(value)};
}

bool json_is(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

bool json_whole(const json_t *value, uint64_t *out)
{
    const double number = json_real_value(value);
    if (!json_is_real(value) || !(number >= 0 && number <= 0x1p53) || number != floor(number)) return false;
    *out = (uint64_t)number;
    return true;
}

enum core_err json_count(const json_t *object, const char *name, uint32_t low, uint32_t high, uint32_t missing,
                         uint32_t *out, char *why)
{
    const json_t *value = json_object_get(object, name);
    *out = missing;
    if (!value || json_is_null(value)) {
        if (missing >= low) return CORE_ERR_OK;
        return error_text_say(why, CORE_ERR_MALFORMED, "config.json has no %s", name);
    }
    uint64_t number;
    if (!json_whole(value, &number) || number < low || number > high)
        return error_text_say(why, CORE_ERR_MALFORMED, "config.json: %s must be a whole number from %u to %u", name,
                              low, high);
    *out = (uint32_t)number;
    return CORE_ERR_OK;
}

float json_float(const json_t *object, const char *name, float missing)
{
    const json_t *value = json_object_get(object, name);
    return json_is_number(value) ? (float)json_number_value(value) : missing;
}

json_t *json_short(float value)
{
    char text[32];
    for (int digits = 6; digits <= 9; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, (double)value);
        if (strtof(text, NULL) == value) break;
    }
    return json_real(strtod(text, NULL));
}

// jansson hands out a few bytes at a time.
struct sink {
    stream_writer_write *write;
    void *context;
    enum core_err err;
    size_t held;
    char bytes[1 << 14];
};

static void flush(struct sink *s)
{
    if (!s->err && s->held) s->err = s->write(s->context, s->bytes, s->held);
    s->held = 0;
}

static int take(const char *bytes, size_t size, void *context)
{
    struct sink *s = context;
    if (size > sizeof s->bytes - s->held) flush(s);
    if (size > sizeof s->bytes) {
        if (!s->err) s->err = s->write(s->context, bytes, size);
    } else {
        memcpy(s->bytes + s->held, bytes, size);
        s->held += size;
    }
    return s->err ? -1 : 0;
}

enum core_err json_write(const json_t *json, size_t flags, stream_writer_write *write, void *context)
{
    struct sink s = {.write = write, .context = context};
    const int failed = json_dump_callback(json, take, &s, flags | JSON_REAL_PRECISION(9));
    flush(&s);
    return s.err ? s.err : failed ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}
