#include "tools/text/western.h"

#include <string.h>

#include "core/utf8.h"
#include "tools/text/kind.h"

// From 0x80 on; the others are Unicode's. 0: no character.
static const uint16_t signs[32] = {0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021,
                                   0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0,      0x017d, 0,
                                   0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
                                   0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178};

size_t western_read(struct slice in, uint8_t *out)
{
    size_t size = 0;
    for (size_t i = 0; i < in.size; i++) {
        const uint8_t byte = in.data[i];
        const uint32_t point = byte < 0x80 || byte >= 0xa0 ? byte : signs[byte - 0x80];
        size += utf8_write(out + size, point || !byte ? point : UTF8_REPLACEMENT);
    }
    return size;
}

bool western_is(struct slice text)
{
    size_t good = 0, bad = 0;
    for (size_t at = 0; at < text.size;) {
        bool valid;
        const size_t size = utf8_step((struct slice){text.data + at, text.size - at}, &valid);
        good += valid && size > 1;
        bad += !valid;
        at += size;
    }
    return bad > 8 * good && strcmp(kind_old_encoding(text).name, KIND_WESTERN) == 0;
}
