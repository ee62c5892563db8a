// Output buffer of a reply to a client. One thread.
#ifndef LLM_API_OUT_H
#define LLM_API_OUT_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "core/bytes.h"

struct text {
    char *data;
    size_t size, capacity;
};

// Appends data. False: no memory.
bool text_add(struct text *t, const char *data, size_t size);
// Appends JSON between two texts. Takes the reference.
bool text_add_json(struct text *t, const char *before, json_t *json, const char *behind);
// Appends a server-sent event, with a name or without one (NULL). Takes the reference.
bool text_add_event(struct text *t, const char *name, json_t *json);

#endif
