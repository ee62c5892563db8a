#include "core/utf8.h"

#include <string.h>

size_t utf8_step(struct slice text, bool *good)
{
    const uint8_t lead = text.data[0];
    *good = lead < 0x80;
    if (*good) return 1;
    const size_t size = lead < 0xc2 ? 0 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : lead < 0xf5 ? 4 : 0;
    // The second byte excludes overlong forms, surrogates and values above U+10FFFF.
    uint8_t low = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
    uint8_t high = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
    for (size_t i = 1; i < size; i++) {
        if (i == text.size || text.data[i] < low || text.data[i] > high) return i;
        low = 0x80;
        high = 0xbf;
    }
    *good = size > 0;
    return size ? size : 1;
}

size_t utf8_good(struct slice text)
{
    size_t at = 0;
    while (at < text.size) {
        uint64_t eight;
        if (text.size - at >= sizeof eight) {
            memcpy(&eight, text.data + at, sizeof eight);
            if (!(eight & 0x8080808080808080u)) {
                at += sizeof eight;
                continue;
            }
        }
        bool good;
        size_t step = utf8_step((struct slice){text.data + at, text.size - at}, &good);
        if (!good) return at;
        at += step;
    }
    return at;
}

size_t utf8_whole(struct slice text)
{
    for (size_t back = 1; back <= 3 && back <= text.size; back++) {
        const uint8_t byte = text.data[text.size - back];
        if (byte < 0x80) break;
        if (byte < 0xc0) continue;
        bool good;
        const size_t wanted = byte < 0xc2 ? 0 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : byte < 0xf5 ? 4 : 0;
        size_t step = utf8_step((struct slice){text.data + text.size - back, back}, &good);
        return wanted > back && step == back ? text.size - back : text.size;
    }
    return text.size;
}

size_t utf8_repair(struct slice text, uint8_t *out)
{
    size_t written = 0;
    for (size_t at = 0; at < text.size;) {
        size_t size = utf8_good((struct slice){text.data + at, text.size - at});
        memcpy(out + written, text.data + at, size);
        written += size;
        at += size;
        if (at == text.size) break;
        bool good;
        at += utf8_step((struct slice){text.data + at, text.size - at}, &good);
        written += utf8_write(out + written, UTF8_REPLACEMENT);
    }
    return written;
}

uint32_t utf8_write(uint8_t *out, uint32_t point)
{
    if (point < 0x80) {
        out[0] = (uint8_t)point;
        return 1;
    }
    const uint32_t size = point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
    for (uint32_t i = size - 1; i > 0; i--, point >>= 6) out[i] = (uint8_t)(0x80 | (point & 0x3f));
    out[0] = (uint8_t)((0xf00u >> size & 0xff) | point);
    return size;
}
