// UTF-8 as defined by the Unicode standard (table 3-7): no overlong forms, no surrogates. Pure; any thread.
#ifndef CORE_UTF8_H
#define CORE_UTF8_H

#include <stdbool.h>

#include "core/bytes.h"

enum { UTF8_REPLACEMENT = 0xfffd, UTF8_GROWTH = 3 /* a byte that is no text becomes three */ };

// Length of the sequence at the start of non-empty `text`. *good false: length of an invalid sequence, which counts as
// one error (the standard's "maximal subpart").
size_t utf8_step(struct slice text, bool *good);
// Length of the well-formed beginning of `text`.
size_t utf8_good(struct slice text);
// Length of `text` without an incomplete sequence at its end, whose rest may still arrive.
size_t utf8_whole(struct slice text);
// Writes `text` with U+FFFD for each error; `out` holds UTF8_GROWTH * size bytes. Returns the bytes written.
size_t utf8_repair(struct slice text, uint8_t *out);

// The code point at `at`, which starts a well-formed sequence, and its length in *size.
static inline uint32_t utf8_point(const uint8_t *at, uint32_t *size)
{
    const uint32_t lead = at[0];
    if (lead < 0x80) {
        *size = 1;
        return lead;
    }
    if (lead < 0xe0) {
        *size = 2;
        return (lead & 0x1f) << 6 | (at[1] & 0x3f);
    }
    if (lead < 0xf0) {
        *size = 3;
        return (lead & 0x0f) << 12 | (at[1] & 0x3fu) << 6 | (at[2] & 0x3f);
    }
    *size = 4;
    return (lead & 0x07) << 18 | (at[1] & 0x3fu) << 12 | (at[2] & 0x3fu) << 6 | (at[3] & 0x3f);
}
// Writes a code point, at most 4 bytes. Returns their number.
uint32_t utf8_write(uint8_t *out, uint32_t point);

#endif
