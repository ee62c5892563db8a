#include "llm/tools/data/open_styles.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/tools/data/labels.h"
#include "llm/tools/data/markup.h"
#include "tools/text/text_buffer.h"

enum { SPACES_MOST = 256 };

const char *open_styles_space(const char *name, const char **attributes, size_t *count)
{
    *count = 1;
    if (is(name, "text:tab")) return "\t";
    if (is(name, "text:line-break")) return "\n";
    if (!is(name, "text:s")) return NULL;
    *count = markup_number(markup_attribute(attributes, "c"), 1, SPACES_MOST);
    return " ";
}

struct look open_styles_look(const struct open_styles *s, enum open_family family, const char *name)
{
    return look_of_style(name_map_find(&s->names, (char)family, name));
}

static void start_style(struct open_styles *s, const char **attributes)
{
    const char *called = markup_attribute(attributes, "family");
    const char family = is(called, "text")               ? OPEN_TEXT
                        : is(called, "table-cell")       ? OPEN_CELL
                        : !called || is(called, "table") ? OPEN_TABLE
                        : is(called, "paragraph")        ? OPEN_PARAGRAPH
                                                         : 0;
    s->style = family ? name_map_add(&s->names, family, markup_attribute(attributes, "name"), sizeof *s->style) : NULL;
    if (!s->style) return;
    s->style->parent =
        name_map_add(&s->names, family, markup_attribute(attributes, "parent-style-name"), sizeof *s->style);
    s->style->look.list =
        name_map_add(&s->names, OPEN_LIST, markup_attribute(attributes, "list-style-name"), sizeof *s->list);
}

static void read_properties(struct look *look, const char **attributes)
{
    const char *display = markup_attribute(attributes, "display");
    const char *struck = markup_attribute(attributes, "text-line-through-style");
    const char *position = markup_attribute(attributes, "text-position");
    const char *font = markup_attribute(attributes, "font-name");
    if (display) look->hidden = is(display, "none") || is(display, "false") ? LOOK_ON : LOOK_OFF;
    if (struck) look->struck = is(struck, "none") ? LOOK_OFF : LOOK_ON;
    if (font) look->font = look_font_named(font);
    if (!position) return;
    // "super 58%" or "-33% 58%". Letters that keep their size are only shifted.
    const char *size = strchr(position, ' ');
    const double height = text_begins(text_slice(position), "super") ? 1
                          : text_begins(text_slice(position), "sub") ? -1
                                                                     : strtod(position, NULL);
    look->position = height == 0 || is(size, " 100%") ? LOOK_BASE : height > 0 ? LOOK_RAISED : LOOK_LOWERED;
}

static enum list_format format_named(const char *name, bool repeated)
{
    static const struct {
        const char *start;
        enum list_format format, repeated;
    } formats[] = {{"a", LIST_LOWER, LIST_LOWER_REPEATED},
                   {"A", LIST_UPPER, LIST_UPPER_REPEATED},
                   {"i", LIST_LOWER_ROMAN, LIST_LOWER_ROMAN},
                   {"I", LIST_UPPER_ROMAN, LIST_UPPER_ROMAN},
                   {"01", LIST_TWO_DIGITS, LIST_TWO_DIGITS},
                   {"а", LIST_LOWER_RUSSIAN, LIST_LOWER_RUSSIAN},
                   {"А", LIST_UPPER_RUSSIAN, LIST_UPPER_RUSSIAN},
                   {"①", LIST_CIRCLED, LIST_CIRCLED},
                   {"一", LIST_CHINESE, LIST_CHINESE}};
    if (!name || !*name) return LIST_NONE;
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (text_begins(text_slice(name), formats[i].start)) return repeated ? formats[i].repeated : formats[i].format;
    return LIST_DECIMAL;
}

// LibreOffice's own pattern, "%1%.%2%)", can say more than the standard's attributes.
static void read_pattern(struct list_level *level, const char *pattern)
{
    for (size_t size; *pattern; pattern += size) {
        char part[LIST_PATTERN], *end;
        const unsigned long named = *pattern == '%' ? strtoul(pattern + 1, &end, 10) : 0;
        const bool number = named >= 1 && named <= LIST_LEVELS && *end == '%';
        size = number ? (size_t)(end + 1 - pattern) : 1 + strcspn(pattern + 1, "%");
        if (number)
            snprintf(part, sizeof part, "%%%c", (char)('0' + named));
        else
            snprintf(part, sizeof part, "%.*s", (int)size, pattern);
        list_text_add(level->pattern, LIST_PATTERN, part);
    }
}

static void read_level(struct list_style *list, bool bullet, const char **attributes)
{
    const unsigned number = markup_number(markup_attribute(attributes, "level"), 1, LIST_LEVELS);
    const unsigned shown = markup_number(markup_attribute(attributes, "display-levels"), 1, number);
    const char *prefix = markup_attribute(attributes, "num-prefix"),
               *suffix = markup_attribute(attributes, "num-suffix");
    const char *start = markup_attribute(attributes, "start-value");
    const char *pattern = markup_attribute(attributes, bullet ? "bullet-char" : "num-list-format");
    const bool repeated = markup_true(markup_attribute(attributes, "num-letter-sync"));
    struct list_level *level = &list->levels[number - 1];
    *level = (struct list_level){.format = bullet ? LIST_BULLET
                                                  : format_named(markup_attribute(attributes, "num-format"), repeated),
                                 .start = start ? markup_number(start, 0, INT32_MAX) : 1};
    if (pattern) {
        read_pattern(level, pattern);
        return;
    }
    list_text_add(level->pattern, LIST_PATTERN, prefix ? prefix : "");
    for (unsigned i = number - shown + 1; level->format != LIST_NONE && i <= number; i++) {
        const char part[] = {'%', (char)('0' + i), i < number ? '.' : 0, 0};
        if (list->levels[i - 1].format > LIST_BULLET) list_text_add(level->pattern, LIST_PATTERN, part);
    }
    list_text_add(level->pattern, LIST_PATTERN, suffix ? suffix : "");
}

void open_styles_element(struct open_styles *s, const char *name, const char **attributes)
{
    if (is(name, "style:style")) {
        start_style(s, attributes);
    } else if (is(name, "style:text-properties") || is(name, "style:table-properties")) {
        if (s->style) read_properties(&s->style->look, attributes);
    } else if (is(name, "text:list-style") || is(name, "text:outline-style")) {
        s->list = name_map_add(&s->names, OPEN_LIST, markup_attribute(attributes, "name"), sizeof *s->list);
        if (is(name, "text:outline-style") && s->list) s->list->base = &s->outline;
        if (is(name, "text:outline-style")) s->list = &s->outline;
        s->style = NULL;
    } else if (text_begins(text_slice(name), "text:list-level-style-") || is(name, "text:outline-level-style")) {
        if (s->list) read_level(s->list, strstr(name, "bullet") || strstr(name, "image"), attributes);
    } else if (!strstr(name, "-properties") && !text_begins(text_slice(name), "style:tab-stop") &&
               !is(name, "style:drop-cap") && !is(name, "style:background-image")) {
        s->style = NULL;  // number formats and defaults have properties, too
    }
    markup_limit(s->archive, &s->names);
}

// ---- their own part ----

struct reading_open_styles {
    struct open_styles *styles;
    struct left_out *left_out;
    bool common;  // among the styles that the content may name
    bool margin;  // in a header or footer that isn't counted yet
};

static bool is_margin(const char *name)
{
    return (text_begins(text_slice(name), "style:header") || text_begins(text_slice(name), "style:footer")) &&
           !strstr(name, "-style") && !strstr(name, "-properties");
}

static void on_start(void *context, const char *name, const char **attributes)
{
    struct reading_open_styles *r = context;
    r->common |= is(name, "office:styles");
    r->margin |= is_margin(name);
    if (r->common) open_styles_element(r->styles, name, attributes);
}

static void on_end(void *context, const char *name)
{
    struct reading_open_styles *r = context;
    r->common &= !is(name, "office:styles");
    r->margin &= !is_margin(name);
}

static void on_text(void *context, struct slice text)
{
    struct reading_open_styles *r = context;
    if (!r->margin || !r->left_out || label_trimmed(text).size == 0) return;
    r->left_out->counts[LEFT_OUT_HEADER]++;
    r->margin = false;
}

enum core_err open_styles_read(struct open_styles *s, struct archive *a, struct left_out *left_out)
{
    static const struct markup_reader reader = {on_start, on_end, on_text};
    struct reading_open_styles r = {.styles = s, .left_out = left_out};
    s->archive = a;
    return markup_read_optional(a, "styles.xml", &reader, &r);
}
