#include "llm/api/json_place.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "core/text.h"

enum { DEPTH = 8 };

// A list or an object that isn't closed yet.
struct level {
    bool list;
    size_t index;
    struct slice key;  // of an object's value that has begun
};

// Behind the string that begins at `i`, or `end`.
static size_t skip_string(struct slice text, size_t i, size_t end)
{
    for (i++; i < end && text.data[i] != '"'; i++) i += text.data[i] == '\\';
    return i < end ? i + 1 : end;
}

static void write_place(const struct level *levels, size_t depth, char out[JSON_PLACE_SIZE])
{
    size_t size = 0;
    for (size_t i = 0; i < depth && size < JSON_PLACE_SIZE; i++) {
        const struct level *l = &levels[i];
        const int length = l->key.size < JSON_PLACE_SIZE ? (int)l->key.size : JSON_PLACE_SIZE;
        if (l->list)
            size += (size_t)snprintf(out + size, JSON_PLACE_SIZE - size, "[%zu]", l->index);
        else if (length)
            size += (size_t)snprintf(out + size, JSON_PLACE_SIZE - size, "%s%.*s", i ? "." : "", length,
                                     (const char *)l->key.data);
    }
    if (size >= JSON_PLACE_SIZE || !text_is_plain(out, size)) out[0] = 0;
}

void json_place(struct slice text, size_t at, char out[JSON_PLACE_SIZE])
{
    struct level levels[DEPTH] = {{0}};
    struct slice last = {0};  // string
    size_t depth = 0;
    const size_t end = at < text.size ? at : text.size;
    out[0] = 0;
    for (size_t i = 0, next; i < end; i = next) {
        const uint8_t c = text.data[i];
        struct level *inner = depth ? &levels[depth - 1] : NULL;
        next = c == '"' ? skip_string(text, i, end) : i + 1;
        if (c == '"') last = (struct slice){text.data + i + 1, next - i > 1 ? next - i - 2 : 0};
        if (c == '{' || c == '[') {
            if (depth == DEPTH) return;
            levels[depth++] = (struct level){.list = c == '['};
        } else if (!inner) {
            continue;
        } else if (c == '}' || c == ']') {
            depth--;
        } else if (c == ':') {
            inner->key = last;
        } else if (c == ',') {
            inner->index++;
            inner->key = (struct slice){0};
        }
    }
    write_place(levels, depth, out);
}
