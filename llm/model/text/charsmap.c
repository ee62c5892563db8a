#include "llm/model/text/charsmap.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"
#include "core/utf8.h"

enum { LONGEST = 255, TOGETHER = 5 };  // limits in bytes: a replacement; a grapheme that is looked up as a whole

enum core_err charsmap_open(struct charsmap *m, struct slice bytes, char *why)
{
    *m = (struct charsmap){0};
    if (!bytes.size) return CORE_ERR_OK;
    struct reader r = reader_over(bytes.data, bytes.size);
    const uint32_t size = read_u32(&r);
    if (r.failed || size % 4 || !size || size >= bytes.size - 4 || bytes.data[bytes.size - 1])
        return error_text_say(why, CORE_ERR_MALFORMED, "its tokenizer's precompiled_charsmap is corrupt");
    m->unit_count = size / 4;
    m->texts_size = bytes.size - 4 - size;
    m->units = malloc(size);
    m->texts = malloc(m->texts_size);
    if (!m->units || !m->texts) {
        charsmap_close(m);
        return CORE_ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < m->unit_count; i++) m->units[i] = read_u32(&r);
    read_bytes(&r, m->texts, m->texts_size);
    if (utf8_good((struct slice){m->texts, m->texts_size}) < m->texts_size) m->longest = LONGEST + 1;
    for (size_t at = 0, text; at < m->texts_size; at += text + 1) {
        text = strlen((const char *)m->texts + at);
        if (text > m->longest) m->longest = (uint32_t)(text < LONGEST ? text : LONGEST + 1);
    }
    if (m->longest <= LONGEST) return CORE_ERR_OK;
    charsmap_close(m);
    return error_text_say(why, CORE_ERR_MALFORMED,
                          "its tokenizer maps a character to invalid UTF-8, or to more than %d bytes", LONGEST);
}

void charsmap_close(struct charsmap *m)
{
    free(m->units);
    free(m->texts);
    *m = (struct charsmap){0};
}

// The first entry that `text` begins with.
static bool find_longest(const struct charsmap *m, struct slice text, struct slice *out)
{
    uint32_t at = 0;
    for (size_t i = 0; i <= text.size && at < m->unit_count; i++) {
        const uint32_t unit = m->units[at], offset = (unit >> 10) << ((unit & 1 << 9) >> 6);
        at ^= offset;
        if (i > 0 && unit >> 8 & 1) {
            const uint32_t place = at < m->unit_count ? m->units[at] & INT32_MAX : UINT32_MAX;
            if (place >= m->texts_size || (m->texts[place] & 0xc0) == 0x80) return false;
            *out = (struct slice){m->texts + place, strlen((const char *)m->texts + place)};
            return true;
        }
        if (i == text.size || !text.data[i]) return false;
        at ^= text.data[i];
        if (at >= m->unit_count || (m->units[at] & (1u << 31 | 0xff)) != text.data[i]) return false;
    }
    return false;
}

static bool is_mark(const struct unicode *u, uint32_t point)
{
    enum { NON_JOINER = 0x200c, JOINER = 0x200d, THAI_AM = 0xe33, LAO_AM = 0xeb3 };
    return (u->classes[point] & UNICODE_CLASS) == UNICODE_MARK || point == NON_JOINER || point == JOINER ||
           point == THAI_AM || point == LAO_AM;
}

// Bytes of a letter with the marks that stand on it.
static size_t with_marks(const struct unicode *u, struct slice text, size_t first)
{
    uint32_t step, point = utf8_point(text.data, &step);
    size_t size = first;
    if (point == '\r' && size < text.size && text.data[size] == '\n') return size + 1;
    if (point < ' ' || (u->classes[point] & UNICODE_CLASS) == UNICODE_OTHER) return size;
    while (size < text.size) {
        point = utf8_point(text.data + size, &step);
        if (!is_mark(u, point)) break;
        size += step;
    }
    return size;
}

struct slice charsmap_next(const struct charsmap *m, const struct unicode *u, struct slice text, size_t *size,
                           size_t *alone)
{
    uint32_t first;
    struct slice found;
    utf8_point(text.data, &first);
    *size = first;
    const size_t whole = m->unit_count && !*alone ? with_marks(u, text, first) : first;
    if (whole > first && whole <= TOGETHER && find_longest(m, (struct slice){text.data, whole}, &found)) {
        *size = whole;
        return found;
    }
    *alone = *alone ? *alone - first : whole - first;
    return find_longest(m, (struct slice){text.data, first}, &found) ? found : (struct slice){text.data, first};
}
