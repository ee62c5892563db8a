#include "llm/api/out.h"

#include <stdlib.h>
#include <string.h>

bool text_add(struct text *t, const char *data, size_t size)
{
    if (t->size + size > t->capacity) {
        const size_t capacity = 2 * (t->size + size);
        char *grown = realloc(t->data, capacity);
        if (!grown) return false;
        t->data = grown;
        t->capacity = capacity;
    }
    if (size) memcpy(t->data + t->size, data, size);
    t->size += size;
    return true;
}

bool text_add_json(struct text *t, const char *before, json_t *json, const char *behind)
{
    char *text = json ? json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    const bool good = text && text_add(t, before, strlen(before)) && text_add(t, text, strlen(text)) &&
                      text_add(t, behind, strlen(behind));
    json_decref(json);
    free(text);
    return good;
}

bool text_add_event(struct text *t, const char *name, json_t *json)
{
    const bool named = !name || (text_add(t, "event: ", 7) && text_add(t, name, strlen(name)) && text_add(t, "\n", 1));
    if (named) return text_add_json(t, "data: ", json, "\n\n");
    json_decref(json);
    return false;
}
