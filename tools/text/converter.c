#include "tools/text/converter.h"

#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"

bool converter_open(struct converter *c, const char *encoding)
{
    iconv_t opened = iconv_open("UTF-8", encoding);
    *c = (struct converter){.unit = strncmp(encoding, "UTF-16", 6) == 0 ? 2 : 1};
    if (opened != (iconv_t)-1) c->iconv = opened;
    return c->iconv;
}

size_t converter_read(struct converter *c, struct slice in, uint8_t *out)
{
    size_t left = c->size + in.size, room = CONVERTER_GROWTH * left;
    char *joined = malloc(left + 1), *from = joined, *to = (char *)out;
    check(joined);
    memcpy(joined, c->cut, c->size);
    if (in.size > 0) memcpy(joined + c->size, in.data, in.size);
    while (left > 0 && iconv(c->iconv, &from, &left, &to, &room) == (size_t)-1) {
        const bool is_cut = errno == EINVAL;
        if (is_cut && in.size > 0 && left < CONVERTER_CUT) break;  // the rest of it comes with the next piece
        const size_t skipped = is_cut && c->unit > 1 ? left : c->unit;
        check(room >= CONVERTER_GROWTH && left >= skipped);
        to += utf8_write((uint8_t *)to, UTF8_REPLACEMENT);
        room -= CONVERTER_GROWTH;
        from += skipped;
        left -= skipped;
    }
    memcpy(c->cut, from, left);
    c->size = left;
    free(joined);
    return (size_t)((uint8_t *)to - out);
}

void converter_close(struct converter *c)
{
    if (c->iconv) iconv_close(c->iconv);
    *c = (struct converter){0};
}

bool converter_replace(struct text_buffer *text, size_t from, const char *encoding)
{
    struct converter c;
    if (!converter_open(&c, encoding)) return false;
    const struct slice old = text_buffer_from(text, from);
    uint8_t *made = malloc(CONVERTER_GROWTH * (old.size + CONVERTER_CUT));
    check(made);
    size_t size = converter_read(&c, old, made);
    size += converter_read(&c, (struct slice){0}, made + size);
    converter_close(&c);
    text->size = from;
    text_buffer_add(text, (struct slice){made, size});
    free(made);
    return true;
}

const char *converter_marked(struct slice text)
{
    if (text_begins(text, "\xff\xfe")) return "UTF-16LE";
    return text_begins(text, "\xfe\xff") ? "UTF-16BE" : NULL;
}

bool converter_settle(char *text, size_t *size, size_t room)
{
    const char *encoding = converter_marked((struct slice){(const uint8_t *)text, *size});
    struct text_buffer copy = {0};
    if (!encoding) return true;
    text_buffer_add(&copy, (struct slice){(const uint8_t *)text + 2, *size - 2});
    const bool is_converted = converter_replace(&copy, 0, encoding);
    if (!is_converted) copy.size = 0;
    *size = copy.size < room ? copy.size : room;
    if (*size) memcpy(text, copy.data, *size);
    text_buffer_free(&copy);
    return is_converted;
}
