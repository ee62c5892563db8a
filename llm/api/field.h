// Typed readers for a request's JSON fields, with limits. On an error they return false, with the field and its allowed
// values in `why`. Pure.
#ifndef LLM_API_FIELD_H
#define LLM_API_FIELD_H

#include "llm/api/request.h"

// Reads a field's value into `r`. `name` is its JSON path in the request, for errors.
typedef bool field_reader(struct request *r, const char *name, const json_t *value, struct request_error *why);

struct field {
    const char *name;
    unsigned kinds;      // bits of enum request_kind
    field_reader *read;  // NULL: the field is ignored
};

// Fields with the same reader, in chats and completions.
struct field_group {
    field_reader *read;
    const char *names[48];
};

struct field_table {
    const struct field *fields;
    size_t count;
    const struct field_group *groups;
    size_t group_count;
    bool open;  // unknown fields are ignored and reported (request_ignore)
};

// Reads all fields of an object whose path in the request is `within`: "", or "options.". Unknown fields are refused by
// name, unless they are null or the table is open.
bool fields_read(struct request *r, const char *within, const json_t *object, const struct field_table *table,
                 struct request_error *why);

bool field_read_number(const char *name, const json_t *value, double from, double to, double *out,
                       struct request_error *why);
bool field_read_count(const char *name, const json_t *value, uint32_t from, uint32_t to, uint32_t *out,
                      struct request_error *why);
bool field_read_flag(const char *name, const json_t *value, bool *out, struct request_error *why);
// Accepts only values without effect: empty ones, false, "none", "auto", "text".
field_reader field_unused;
// For unsupported sampling settings: accept only the value that disables them, 0 or 1.
field_reader field_zero, field_one;
field_reader field_model;
field_reader field_suffix;  // text that should follow the answer

#endif
