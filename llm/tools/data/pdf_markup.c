#include "llm/tools/data/pdf_markup.h"

#include <string.h>

#include "core/utf8.h"

enum { NUMBER_MOST = 1000000 };

static struct slice before(struct slice text, char end)
{
    const uint8_t *at = text.size ? memchr(text.data, end, text.size) : NULL;
    return (struct slice){text.data, at ? (size_t)(at - text.data) : text.size};
}

bool pdf_markup_next(struct slice *all, struct slice *line)
{
    if (!all->size) return false;
    *line = text_next_line(all);
    while (line->size && line->data[0] <= ' ') *line = text_from(*line, 1);
    return true;
}

struct slice pdf_markup_value(struct slice line, const char *name)
{
    const uint8_t *at = memmem(line.data, line.size, name, strlen(name));
    return at ? before(text_from(line, (size_t)(at - line.data) + strlen(name)), '"') : (struct slice){line.data, 0};
}

float pdf_markup_number(struct slice line, const char *name)
{
    const struct slice text = pdf_markup_value(line, name);
    const bool negative = text.size && text.data[0] == '-';
    float value = 0, unit = 1;
    bool fraction = false;
    for (size_t i = negative; i < text.size && value < NUMBER_MOST && unit > 0.005f; i++) {
        const float digit = (float)(text.data[i] - '0');
        if (text.data[i] == '.')
            fraction = true;
        else if (digit < 0 || digit > 9)
            break;
        else
            value = fraction ? value + digit * (unit /= 10) : 10 * value + digit;
    }
    return negative ? -value : value;
}

struct slice pdf_markup_content(struct slice line)
{
    const size_t tag = before(line, '>').size;
    return before(text_from(line, tag + (tag < line.size)), '<');
}

size_t pdf_markup_text(struct slice content, uint8_t *out)
{
    static const char *const written[][2] = {
        {"&amp;", "&"},    {"&lt;", "<"},        {"&gt;", ">"},       {"&quot;", "\""}, {"&#34;", "\""},
        {"&apos;", "'"},   {"\ufb00", "ff"},     {"\ufb01", "fi"},    {"\ufb02", "fl"}, {"\ufb03", "ffi"},
        {"\ufb04", "ffl"}, {"\uf0b7", "\u2022"}, {"\uf0a7", "\u2022"}};  // bullets of the fonts Symbol and Wingdings
    enum { WRITTEN = sizeof written / sizeof *written };
    size_t size = 0;
    while (content.size) {
        const uint8_t first = content.data[0];
        bool good;
        size_t step = utf8_step(content, &good), i = first == '&' || first == 0xef ? 0 : WRITTEN;
        while (i < WRITTEN && !text_begins(content, written[i][0])) i++;
        if (i < WRITTEN) {
            step = strlen(written[i][0]);
            memcpy(out + size, written[i][1], strlen(written[i][1]));
            size += strlen(written[i][1]);
        } else if (!good) {
            size += utf8_write(out + size, 0xfffd);
        } else if (first >= ' ' && first != 0x7f) {
            memcpy(out + size, content.data, step);
            size += step;
        }
        content = text_from(content, step);
    }
    return size;
}
