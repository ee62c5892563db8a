#include "llm/api/field.h"

#include <stdio.h>
#include <string.h>

#include "core/text.h"
#include "llm/model/files/json.h"

bool field_read_number(const char *name, const json_t *value, double from, double to, double *out,
                       struct request_error *why)
{
    const double number = json_number_value(value);
    if (json_is_number(value) && number >= from && number <= to) {
        *out = number;
        return true;
    }
    char must[64];
    snprintf(must, sizeof must, "a number from %g to %g", from, to);
    return request_wrong(why, name, must);
}

bool field_read_count(const char *name, const json_t *value, uint32_t from, uint32_t to, uint32_t *out,
                      struct request_error *why)
{
    if (json_is_integer(value) && json_integer_value(value) >= from && json_integer_value(value) <= to) {
        *out = (uint32_t)json_integer_value(value);
        return true;
    }
    char must[64];
    snprintf(must, sizeof must, "a whole number from %u to %u", from, to);
    return request_wrong(why, name, must);
}

bool field_read_flag(const char *name, const json_t *value, bool *out, struct request_error *why)
{
    *out = json_is_true(value);
    return json_is_boolean(value) || request_wrong(why, name, "true or false");
}

// Asks for nothing by being empty, false, "none", "text" or {"type":"text"}.
bool field_unused(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    (void)r;
    const json_t *type = json_is_object(value) ? json_object_get(value, "type") : value;
    const char *text = json_string_value(type);
    if (json_is_false(value) || (json_is_array(value) && json_array_size(value) == 0) ||
        (json_is_object(value) && json_object_size(value) == 0) || (text && !*text))
        return true;
    if (text && (strcmp(text, "none") == 0 || strcmp(text, "text") == 0 || strcmp(text, "auto") == 0)) return true;
    return request_refuse(why, 400, name, "unsupported_parameter", "'%s' isn't supported here", name);
}

// Unsupported sampling settings, with the value that disables them: programs send all of them.
static bool take_neutral(const char *name, const json_t *value, double neutral, struct request_error *why)
{
    char must[64];
    if (json_is_number(value) && json_number_value(value) == neutral) return true;
    snprintf(must, sizeof must, "%g, which leaves it out", neutral);
    return request_wrong(why, name, must);
}

bool field_zero(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    (void)r;
    return take_neutral(name, value, 0, why);
}

bool field_one(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    (void)r;
    return take_neutral(name, value, 1, why);
}

bool field_model(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    r->model = json_string_value(value);
    return r->model || request_wrong(why, name, "a model's name");
}

bool field_suffix(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    if (!json_is_string(value)) return request_wrong(why, name, "a text");
    r->suffix = json_slice(value);
    return r->suffix.size <= REQUEST_TEXT_MAX || request_refuse(why, 400, name, "string_above_max_length",
                                                                "'%s' has more than %d bytes", name, REQUEST_TEXT_MAX);
}

// ---- tables ----

// False: the table doesn't have it.
static bool find_field(const struct request *r, const char *key, const struct field_table *t, const char **name,
                       field_reader **read)
{
    for (size_t i = 0; i < t->count; i++) {
        const struct field *f = &t->fields[i];
        if (strcmp(key, f->name) != 0 || !(f->kinds & 1u << r->kind)) continue;
        *name = f->name;
        *read = f->read;
        return true;
    }
    const bool asks = r->kind == REQUEST_CHAT || r->kind == REQUEST_COMPLETION;
    for (size_t i = 0; i < t->group_count && asks; i++)
        for (const char *const *at = t->groups[i].names; *at; at++) {
            if (strcmp(key, *at) != 0) continue;
            *name = *at;
            *read = t->groups[i].read;
            return true;
        }
    return false;
}

static bool read_field(struct request *r, const char *within, const char *key, const json_t *value,
                       const struct field_table *table, struct request_error *why)
{
    const char *name;
    field_reader *read;
    char at[sizeof why->field];
    if (json_is_null(value)) return true;  // nothing is asked
    if (find_field(r, key, table, &name, &read)) {
        if (!read || !within[0]) return !read || read(r, name, value, why);
        snprintf(at, sizeof at, "%s%s", within, name);
        return read(r, at, value, why);
    }
    snprintf(at, sizeof at, "%s%s", within, key);
    if (table->open) {
        request_ignore(r->ignored, at);
        return true;
    }
    if (strlen(key) + strlen(within) >= sizeof at || !text_is_plain(key, strlen(key)))
        return request_refuse(why, 400, NULL, "unknown_parameter", "unknown field");
    return request_refuse(why, 400, at, "unknown_parameter", "unknown field '%s'", at);
}

bool fields_read(struct request *r, const char *within, const json_t *object, const struct field_table *table,
                 struct request_error *why)
{
    const json_t *before = r->parsed_object;
    const char *key;
    json_t *value;
    bool good = true;
    r->parsed_object = object;
    json_object_foreach((json_t *)object, key, value) good = good && read_field(r, within, key, value, table, why);
    r->parsed_object = before;
    return good;
}
