// Converts Windows-1252, in which Western programs wrote texts before UTF-8. Own code instead of iconv, whose tables
// some systems install apart. Pure.
#ifndef TOOLS_TEXT_WESTERN_H
#define TOOLS_TEXT_WESTERN_H

#include <stdbool.h>

#include "core/bytes.h"

enum { WESTERN_GROWTH = 3 };

// `out` holds WESTERN_GROWTH * in.size bytes. Returns the bytes written.
size_t western_read(struct slice in, uint8_t *out);
// Whether a text that isn't plain ASCII is Windows-1252 rather than UTF-8 or another encoding.
bool western_is(struct slice text);

#endif
