// A text in memory that grows, and what readers ask of a piece of text. A zeroed one is empty. One thread.
#ifndef TOOLS_TEXT_TEXT_BUFFER_H
#define TOOLS_TEXT_TEXT_BUFFER_H

#include <stdbool.h>
#include <string.h>

#include "core/bytes.h"

struct text_buffer {
    uint8_t *data;
    size_t size, capacity;
};

// `more` must not be a part of the buffer.
void text_buffer_add(struct text_buffer *b, struct slice more);
void text_buffer_add_line(struct text_buffer *b, struct slice line);  // behind a newline, unless it is the first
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

struct slice text_from(struct slice text, size_t at);
bool text_begins(struct slice text, const char *start);
bool text_ends(struct slice text, const char *end);
bool text_holds(struct slice text, const char *part);
size_t text_count_of(struct slice text, uint8_t byte);
// Take the next line, without its end, or character off the text. Behind the last line its data is NULL.
struct slice text_next_line(struct slice *text);
uint32_t text_next_point(struct slice *text);

#endif
