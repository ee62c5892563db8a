#include "tools/data/text_buffer.h"

#include <stdlib.h>

#include "core/check.h"

void text_buffer_insert(struct text_buffer *b, size_t at, struct slice more)
{
    check(at <= b->size);
    if (b->size + more.size >= b->capacity) {
        b->capacity = 2 * (b->size + more.size) + 1;
        b->data = realloc(b->data, b->capacity);
        check(b->data);
    }
    if (more.size == 0) return;
    memmove(b->data + at + more.size, b->data + at, b->size - at);
    memcpy(b->data + at, more.data, more.size);
    b->size += more.size;
}

void text_buffer_add(struct text_buffer *b, struct slice more)
{
    text_buffer_insert(b, b->size, more);
}

const char *text_buffer_string(struct text_buffer *b)
{
    text_buffer_add(b, (struct slice){0});
    b->data[b->size] = 0;
    return (const char *)b->data;
}

void text_buffer_free(struct text_buffer *b)
{
    free(b->data);
    *b = (struct text_buffer){0};
}
