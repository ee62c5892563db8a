#include "llm/tools/data/format_parts.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/utf8.h"

static void add(struct format_section *s, enum format_part_kind kind, char letter, const char *text, size_t size)
{
    if (s->count < FORMAT_PARTS)
        s->parts[s->count] = (struct format_part){kind, letter, size < 255 ? (uint8_t)size : 255, text, size};
    s->count++;
    s->text |= kind == PART_CELL_TEXT;
    s->date |= kind == PART_DATE || kind == PART_ELAPSED || kind == PART_HALF;
}

static size_t run_of(const char *text)
{
    size_t size = 1;
    while ((text[size] | 0x20) == (text[0] | 0x20)) size++;
    return size;
}

static size_t character(const char *text)
{
    size_t size = *text != 0;
    while (((uint8_t)text[size] & 0xc0) == 0x80) size++;
    return size;
}

static void read_condition(struct format_section *s, const char *text)
{
    const bool equal = text[1] == '=', unequal = text[0] == '<' && text[1] == '>';
    s->compares = unequal ? '!' : equal ? (text[0] == '<' ? 'l' : 'g') : text[0];
    s->with = strtod(text + 1 + (equal || unequal), NULL);
}

// "407", "1070000" with a calendar in its third byte, "F800", or as newer files have it: "de-DE", "x-sysdate".
static void read_language(struct format_section *s, const char *text)
{
    char *end;
    const unsigned long number = strtoul(text, &end, 16);
    const unsigned long lcid = *end == ']' ? number & 0xffff : 0;
    s->language = *end == ']' ? region_of_lcid((unsigned)lcid) : region_of_tag(text);
    s->pointed = lcid == 0x807 || lcid == 0x100c || lcid == 0x810 || lcid == 0x80a;  // Switzerland, Mexico
    if (lcid == 0xf800 || strncmp(text, "x-sysdate", 9) == 0) s->system = SYSTEM_LONG_DATE;
    if (lcid == 0xf400 || strncmp(text, "x-systime", 9) == 0) s->system = SYSTEM_TIME;
    if (lcid == 0x411 || strncmp(text, "ja", 2) == 0) s->calendar = CALENDAR_JAPAN;
    if (lcid == 0x404 || strncmp(text, "zh-TW", 5) == 0) s->calendar = CALENDAR_TAIWAN;
    if (*end == ']' && (number >> 16 & 0x7f) == 7) s->calendar = CALENDAR_BUDDHIST;
}

// [Red], [h], [>=100], [$€-407]
static size_t read_bracket(struct format_section *s, const char *text)
{
    const size_t size = strcspn(text, "]");
    const char *inner = text + 1, *dash;
    if (!text[size]) return 1;
    if (*inner == '$') {
        dash = memchr(inner, '-', size - 1);
        const char *end = dash ? dash : text + size;
        if (end > inner + 1) add(s, PART_TEXT, 0, inner + 1, (size_t)(end - inner - 1));
        if (dash) read_language(s, dash + 1);
    } else if (strchr("<>=", *inner)) {
        read_condition(s, inner);
    } else if (strchr("hmsHMS", *inner) && run_of(inner) == size - 1) {
        add(s, PART_ELAPSED, (char)(*inner | 0x20), inner, size - 1);
    }
    return size + 1;
}

bool format_has_digits(const struct format_section *s)
{
    for (size_t i = 0; i < s->count && i < FORMAT_PARTS; i++)
        if (s->parts[i].kind == PART_DIGIT) return true;
    return false;
}

// Behind a number's digits letters are a unit, even without quotation marks.
static size_t read_letters(struct format_section *s, const char *at)
{
    static const char *const halves[] = {"am/pm", "a/p", "上午/下午"};
    const char letter = (char)(*at | 0x20);
    const size_t run = strchr("ymdhsebgqawYMDHSEBGQAW", *at) ? run_of(at) : 0;
    const bool number = format_has_digits(s) || (s->count > 0 && s->parts[0].kind == PART_GENERAL);
    if (strncasecmp(at, "general", 7) == 0) return add(s, PART_GENERAL, 0, at, 7), 7;
    for (size_t i = 0; i < sizeof halves / sizeof *halves; i++)
        if (strncasecmp(at, halves[i], strlen(halves[i])) == 0)
            return add(s, PART_HALF, 0, at, strlen(halves[i])), strlen(halves[i]);
    if (number && letter == 'e' && (at[1] == '+' || at[1] == '-')) return add(s, PART_EXPONENT, at[1], at, 2), 2;
    const size_t least = letter == 'a' ? 3 : letter == 'w' || letter == 'b' ? 2 : 1;
    const bool date = strchr("ymdhs", letter) || !strpbrk(at, "0#?");  // "EUR 0.00" has no era
    if (!number && run >= least && date) return add(s, PART_DATE, letter, at, run), run;
    add(s, PART_TEXT, 0, at, character(at));
    return character(at);
}

static size_t read_part(struct format_section *s, const char *at)
{
    const struct format_part *last = s->count > 0 && s->count <= FORMAT_PARTS ? &s->parts[s->count - 1] : NULL;
    size_t size;
    switch (*at) {
    case '"':
        size = strcspn(at + 1, "\"");
        add(s, PART_TEXT, 0, at + 1, size);
        return size + 1 + (at[size + 1] != 0);
    case '\\':
        size = character(at + 1);
        add(s, PART_TEXT, 0, at + 1, size);
        return 1 + size;
    case '_': add(s, PART_TEXT, 0, " ", 1); return 1 + character(at + 1);
    case '*': return 1 + character(at + 1);
    case '[': return read_bracket(s, at);
    case '0':
    case '#':
    case '?': add(s, PART_DIGIT, *at, at, 1); return 1;
    case '@': add(s, PART_CELL_TEXT, 0, at, 1); return 1;
    case ',': add(s, PART_COMMA, 0, at, 1); return 1;
    case '%': add(s, PART_PERCENT, 0, at, 1); return 1;
    case '.':
        size = strspn(at + 1, "0");
        if (last && size > 0 && ((last->kind == PART_DATE || last->kind == PART_ELAPSED) && last->letter == 's')) {
            add(s, PART_SUBSECOND, 0, at + 1, size);
            return 1 + size;
        }
        add(s, PART_POINT, 0, at, 1);
        return 1;
    case '/':
        add(s, format_has_digits(s) && strchr("0123456789#?", at[1]) && at[1] ? PART_SLASH : PART_TEXT, 0, at, 1);
        return 1;
    default: break;
    }
    return read_letters(s, at);
}

// An m behind hours or beside seconds is minutes.
static void settle_minutes(struct format_section *s)
{
    char before = 0;
    bool minutes = false;
    for (size_t i = 0; i < s->count; i++) {
        struct format_part *part = &s->parts[i];
        if (part->kind != PART_DATE && part->kind != PART_ELAPSED) continue;
        size_t next = i + 1;
        while (next < s->count && s->parts[next].kind != PART_DATE && s->parts[next].kind != PART_ELAPSED) next++;
        const bool seconds = next < s->count && s->parts[next].letter == 's';
        if (part->kind == PART_DATE && part->letter == 'm' && part->count < 3 &&
            (before == 'h' || seconds || (before == 's' && !minutes)))
            part->letter = 'i';
        before = part->letter;
        minutes |= before == 'i';
    }
}

bool format_section_next(const char **code, struct format_section *s)
{
    const char *at = *code;
    if (!at) return false;
    s->count = 0;
    s->date = s->text = s->pointed = false;
    s->compares = 0;
    s->language = NULL;
    s->system = SYSTEM_NONE;
    s->calendar = CALENDAR_GREGORIAN;
    while (*at && *at != ';') at += read_part(s, at);
    *code = *at ? at + 1 : NULL;
    if (s->count > FORMAT_PARTS) return false;
    settle_minutes(s);
    return true;
}

void formatted_put(struct formatted *o, const void *text, size_t size)
{
    if (o->size + size >= NUMBER_TEXT) size = utf8_whole((struct slice){text, NUMBER_TEXT - 1 - o->size});
    memcpy(o->text + o->size, text, size);
    o->size += size;
    o->text[o->size] = 0;
}

void formatted_text(struct formatted *o, const char *text)
{
    formatted_put(o, text, strlen(text));
}
