// A text in memory that grows. A zeroed one is empty. One thread.
#ifndef TOOLS_DATA_TEXT_BUFFER_H
#define TOOLS_DATA_TEXT_BUFFER_H

#include <string.h>

#include "core/bytes.h"

struct text_buffer {
    uint8_t *data;
    size_t size, capacity;
};

// `more` must not be a part of the buffer.
void text_buffer_add(struct text_buffer *b, struct slice more);
void text_buffer_insert(struct text_buffer *b, size_t at, struct slice more);
// The text with a zero behind it, valid until the buffer changes.
const char *text_buffer_string(struct text_buffer *b);
void text_buffer_free(struct text_buffer *b);

static inline struct slice text_buffer_from(const struct text_buffer *b, size_t from)
{
    return (struct slice){b->data ? b->data + from : NULL, b->size - from};
}

static inline struct slice text_slice(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

#endif
