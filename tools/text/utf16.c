// Own code instead of a library: a few lines, and the same text on every machine.
#include "tools/text/utf16.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"

size_t utf16_room(size_t size)
{
    return 3 * (size / 2 + 2);
}

static size_t unit(struct utf16 *s, uint32_t value, uint8_t *out)
{
    size_t size = 0;
    const uint32_t first = s->first;
    s->first = 0;
    if (first && value >= 0xdc00 && value < 0xe000)
        return utf8_write(out, 0x10000 + ((first - 0xd800) << 10) + value - 0xdc00);
    if (first) size = utf8_write(out, UTF8_REPLACEMENT);
    if (value >= 0xd800 && value < 0xdc00) {
        s->first = value;
        return size;
    }
    return size + utf8_write(out + size, value >= 0xdc00 && value < 0xe000 ? UTF8_REPLACEMENT : value);
}

size_t utf16_read(struct utf16 *s, struct slice in, uint8_t *out)
{
    size_t size = 0;
    for (size_t i = 0; i < in.size; i++) {
        const uint32_t byte = in.data[i];
        if (s->half) size += unit(s, s->big_endian ? s->byte * 256u + byte : byte * 256u + s->byte, out + size);
        s->byte = (uint8_t)byte;
        s->half = !s->half;
    }
    if (in.size == 0 && (s->first || s->half)) {
        size = utf8_write(out, UTF8_REPLACEMENT);
        *s = (struct utf16){.big_endian = s->big_endian};
    }
    return size;
}

size_t utf16_settle(char *text, size_t size, size_t room)
{
    const bool little = size >= 2 && memcmp(text, "\xff\xfe", 2) == 0;
    if (!little && (size < 2 || memcmp(text, "\xfe\xff", 2) != 0)) return size;
    struct utf16 s = {.big_endian = !little};
    uint8_t *out = malloc(utf16_room(size));
    check(out);
    size_t made = utf16_read(&s, (struct slice){(const uint8_t *)text + 2, size - 2}, out);
    made += utf16_read(&s, (struct slice){0}, out + made);
    if (made > room) made = room;
    memcpy(text, out, made);
    free(out);
    return made;
}
