#include "tools/text/text_buffer.h"

#include <stdlib.h>

#include "core/check.h"
#include "core/utf8.h"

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

void text_buffer_add_line(struct text_buffer *b, struct slice line)
{
    if (b->size > 0) text_buffer_add(b, text_slice("\n"));
    text_buffer_add(b, line);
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

struct slice text_from(struct slice text, size_t at)
{
    return (struct slice){text.data + at, text.size - at};
}

bool text_begins(struct slice text, const char *start)
{
    return text.size >= strlen(start) && memcmp(text.data, start, strlen(start)) == 0;
}

bool text_ends(struct slice text, const char *end)
{
    return text.size >= strlen(end) && text_begins(text_from(text, text.size - strlen(end)), end);
}

bool text_holds(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.data, text.size, part, strlen(part));
}

size_t text_count_of(struct slice text, uint8_t byte)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) count += text.data[i] == byte;
    return count;
}

struct slice text_next_line(struct slice *text)
{
    const uint8_t *end = text->size > 0 ? memchr(text->data, '\n', text->size) : NULL;
    const struct slice line = {text->data, end ? (size_t)(end - text->data) : text->size};
    *text = end ? text_from(*text, line.size + 1) : (struct slice){0};
    return line;
}

uint32_t text_next_point(struct slice *text)
{
    bool good;
    const size_t size = utf8_step(*text, &good);
    const uint32_t point = good ? utf8_point(text->data, &(uint32_t){0}) : UTF8_REPLACEMENT;
    *text = text_from(*text, size);
    return point;
}
