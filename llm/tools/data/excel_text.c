#include "llm/tools/data/excel_text.h"

#include <stdlib.h>

#include "core/utf8.h"
#include "llm/tools/data/markup.h"

// A mark: this byte, and those of the look's fields; 0 in them is the cell's.
enum { MARK = 1, MARK_SIZE = 4, ESCAPE_SIZE = 7 };

void excel_text_font(struct look *look, const char *name, const char **attributes)
{
    const char *value = markup_attribute(attributes, "val");
    if (is(name, "strike")) look->struck = !value || markup_true(value) ? LOOK_ON : LOOK_OFF;
    if (value && (is(name, "name") || is(name, "rFont"))) look->font = look_font_named(value);
    if (value && is(name, "vertAlign")) look->position = look_position_named(value);
}

void excel_text_start(struct excel_text *t, const char *name, const char **attributes)
{
    t->within = is(name, "t");
    t->phonetic |= is(name, "rPh");  // how to pronounce it
    if (is(name, "rPr")) t->run = (struct look){.struck = LOOK_OFF, .position = LOOK_BASE, .font = LOOK_LETTERS};
    if (t->run.struck) excel_text_font(&t->run, name, attributes);
    const uint8_t mark[MARK_SIZE] = {MARK, t->run.struck, t->run.position, t->run.font};
    if (t->within && t->run.struck) text_buffer_add(&t->stored, (struct slice){mark, MARK_SIZE});
}

void excel_text_end(struct excel_text *t, const char *name)
{
    static const uint8_t mark[MARK_SIZE] = {MARK};
    t->within = false;
    t->phonetic &= !is(name, "rPh");
    if (!is(name, "r") || !t->run.struck) return;
    text_buffer_add(&t->stored, (struct slice){mark, MARK_SIZE});
    t->run = (struct look){0};
}

void excel_text_add(struct excel_text *t, struct slice text)
{
    if (t->within && !t->phonetic) text_buffer_add(&t->stored, text);
}

// "_x000D_" stands for a character that XML can't have. 0: the text doesn't begin so.
static uint32_t escaped(const uint8_t *text, size_t size)
{
    char digits[5] = "";
    if (size < ESCAPE_SIZE || text[0] != '_' || text[1] != 'x' || text[6] != '_') return 0;
    memcpy(digits, text + 2, 4);
    const unsigned long point = strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtoul(digits, NULL, 16) : 0;
    return point >= 0xd800 && point < 0xe000 ? 0 : (uint32_t)point;
}

void excel_text_show(struct slice stored, const struct look *cell, struct styled *out, struct left_out *left_out)
{
    struct look look = *cell;
    size_t from = 0;
    if (stored.size == 0) return;
    for (size_t at = 0; at < stored.size;) {
        uint8_t bytes[4];
        const uint8_t *here = stored.data + at;
        const uint32_t point = escaped(here, stored.size - at);
        if (!point && (*here != MARK || at + MARK_SIZE > stored.size)) {
            at++;
            continue;
        }
        styled_add(out, &look, (struct slice){stored.data + from, at - from}, left_out);
        if (!point) look = look_over(*cell, (struct look){.struck = here[1], .position = here[2], .font = here[3]});
        if (point && point != '\r') styled_add(out, &look, (struct slice){bytes, utf8_write(bytes, point)}, left_out);
        from = at += point ? ESCAPE_SIZE : MARK_SIZE;
    }
    styled_add(out, &look, (struct slice){stored.data + from, stored.size - from}, left_out);
}
