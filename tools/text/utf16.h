// Converts UTF-16 to UTF-8, in pieces of any size. An unpaired surrogate becomes U+FFFD. Pure.
#ifndef TOOLS_TEXT_UTF16_H
#define TOOLS_TEXT_UTF16_H

#include <stdbool.h>

#include "core/bytes.h"

struct utf16 {
    bool big_endian;
    bool half;  // `byte` is half a code unit
    uint8_t byte;
    uint32_t first;  // first surrogate of a pair; 0: none
};

// `out` holds utf16_room(size) bytes. Returns the bytes written. An empty `in` ends the text.
size_t utf16_room(size_t size);
size_t utf16_read(struct utf16 *s, struct slice in, uint8_t *out);

// Converts a short text in place: UTF-16 with a byte order mark, as Windows writes it, becomes UTF-8 without the mark;
// other texts stay unchanged. Returns the new size, at most `room`, which `text` has.
size_t utf16_settle(char *text, size_t size, size_t room);

#endif
