// Converts text to UTF-8 by iconv, in pieces of any size. What is no character becomes U+FFFD. One thread for each.
#ifndef TOOLS_TEXT_CONVERTER_H
#define TOOLS_TEXT_CONVERTER_H

#include <stdbool.h>

#include "tools/text/text_buffer.h"

enum { CONVERTER_CUT = 16, CONVERTER_GROWTH = 3 /* a byte that is no text becomes three */ };

// Follows "it is" or "FILE is", with the encoding as its argument.
#define CONVERTER_MISSING "in %s, for which this system lacks glibc's iconv module (gconv); save it as UTF-8"

struct converter {
    void *iconv;  // NULL: closed
    size_t unit;  // bytes of a code unit
    uint8_t cut[CONVERTER_CUT];
    size_t size;  // bytes of an incomplete character
};

// `encoding` has iconv's name, and grows by CONVERTER_GROWTH at most. False: the system can't convert it.
bool converter_open(struct converter *c, const char *encoding);
// `out` holds CONVERTER_GROWTH * (in.size + CONVERTER_CUT) bytes. Returns the bytes written. An empty `in` ends the
// text.
size_t converter_read(struct converter *c, struct slice in, uint8_t *out);
void converter_close(struct converter *c);

// Converts a whole text from the byte `from` on. False, as converter_open.
bool converter_replace(struct text_buffer *text, size_t from, const char *encoding);
// The encoding that a byte order mark of UTF-16 names, as Windows writes it. NULL: the text begins with none.
const char *converter_marked(struct slice text);
// Converts a short text with such a mark in place, and drops the mark; other texts stay unchanged. `size` becomes at
// most `room`, which `text` has. False, as converter_open: then it is 0.
bool converter_settle(char *text, size_t *size, size_t room);

#endif
