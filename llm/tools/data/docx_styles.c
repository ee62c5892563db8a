#include "llm/tools/data/docx_styles.h"

#include <string.h>
#include <strings.h>

#include "llm/tools/data/list_numbers.h"
#include "llm/tools/data/markup.h"

enum { NAMED_STYLE = 's', NAMED_LIST = 'l', NAMED_ABSTRACT = 'a' };

struct reading_styles {
    struct docx_styles *styles;
    struct archive *archive;
    struct look *look;  // that properties set; NULL: none
    struct look_style *style;
    unsigned skipped;  // open elements with properties of other things
    struct list_style *list;
    unsigned level;
};

static uint8_t switch_of(const char *value)
{
    return !value || markup_true(value) ? LOOK_ON : LOOK_OFF;
}

struct look docx_styles_look(const struct docx_styles *s, const char *id)
{
    return look_of_style(name_map_find(&s->names, NAMED_STYLE, id));
}

void docx_styles_property(struct docx_styles *s, struct look *look, const char *name, const char **attributes)
{
    const char *value = markup_attribute(attributes, "val");
    if (is(name, "vanish")) look->hidden = switch_of(value);
    if (is(name, "strike")) look->struck = switch_of(value);
    if (is(name, "dstrike")) look->struck_twice = switch_of(value);
    if (is(name, "rFonts")) {
        const char *font = markup_attribute(attributes, "ascii");
        if (font) look->font = look_font_named(font);
        if (markup_attribute(attributes, "asciiTheme")) look->font = LOOK_LETTERS;
    }
    if (!value) return;
    if (is(name, "vertAlign")) look->position = look_position_named(value);
    if (is(name, "outlineLvl")) {
        const unsigned level = markup_number(value, 0, 9);
        look->rank = (uint8_t)(level < 9 ? level + 1 : LOOK_BODY);
    }
    if (is(name, "ilvl")) look->level = (uint8_t)(markup_number(value, 0, LIST_LEVELS - 1) + 1);
    if (is(name, "numId")) look->list = name_map_add(&s->names, NAMED_LIST, value, sizeof *look->list);
}

// ---- styles ----

static bool is_of_others(const char *name)
{
    return is(name, "tblStylePr") || is(name, "rPrChange") || is(name, "pPrChange");
}

static struct look_style *style_named(struct reading_styles *r, const char *id)
{
    return name_map_add(&r->styles->names, NAMED_STYLE, id, sizeof(struct look_style));
}

static void start_styles(void *context, const char *name, const char **attributes)
{
    struct reading_styles *r = context;
    const char *value = markup_attribute(attributes, "val");
    name = markup_local(name);
    r->skipped += is_of_others(name);
    if (r->skipped > 0) return;
    if (is(name, "docDefaults")) {
        r->look = &r->styles->defaults;
    } else if (is(name, "style")) {
        const char *type = markup_attribute(attributes, "type");
        r->style = style_named(r, markup_attribute(attributes, "styleId"));
        r->look = r->style ? &r->style->look : NULL;
        if (type && is(type, "paragraph") && markup_true(markup_attribute(attributes, "default")))
            r->styles->paragraph = r->style;
    } else if (r->style && is(name, "basedOn")) {
        r->style->parent = style_named(r, value);
    } else if (r->style && is(name, "name") && value) {  // in English, whatever the id's language
        if (strncasecmp(value, "heading", 7) == 0) r->style->look.rank = (uint8_t)markup_number(value + 7, 1, 9);
        if (strcasecmp(value, "title") == 0) r->style->look.rank = 1;
    } else if (r->look) {
        docx_styles_property(r->styles, r->look, name, attributes);
    }
    markup_limit(r->archive, &r->styles->names);
}

static void end_styles(void *context, const char *name)
{
    struct reading_styles *r = context;
    r->skipped -= is_of_others(markup_local(name));
}

// ---- lists ----

static enum list_format format_named(const char *name)
{
    static const struct {
        const char *name;
        enum list_format format;
    } formats[] = {{"none", LIST_NONE},
                   {"bullet", LIST_BULLET},
                   {"decimalZero", LIST_TWO_DIGITS},
                   {"lowerLetter", LIST_LOWER_REPEATED},
                   {"upperLetter", LIST_UPPER_REPEATED},
                   {"lowerRoman", LIST_LOWER_ROMAN},
                   {"upperRoman", LIST_UPPER_ROMAN},
                   {"russianLower", LIST_LOWER_RUSSIAN},
                   {"russianUpper", LIST_UPPER_RUSSIAN},
                   {"decimalEnclosedCircle", LIST_CIRCLED},
                   {"decimalEnclosedCircleChinese", LIST_CIRCLED},
                   {"chineseCounting", LIST_CHINESE},
                   {"chineseCountingThousand", LIST_CHINESE},
                   {"japaneseCounting", LIST_CHINESE},
                   {"taiwaneseCountingThousand", LIST_CHINESE}};
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (is(name, formats[i].name)) return formats[i].format;
    return LIST_DECIMAL;
}

static void read_level(struct reading_styles *r, const char *name, const char *value)
{
    struct list_level *level = &r->list->levels[r->level];
    if (is(name, "lvl")) *level = (struct list_level){.format = LIST_DECIMAL};
    if (is(name, "isLgl")) level->legal = switch_of(value) == LOOK_ON;
    if (!value) return;
    if (is(name, "start")) level->start = markup_number(value, 0, INT32_MAX);
    if (is(name, "startOverride")) list_restart(r->list, r->level, markup_number(value, 0, INT32_MAX));
    if (is(name, "numFmt")) level->format = format_named(value);
    if (is(name, "lvlRestart")) level->continues = (uint8_t)(markup_number(value, 0, LIST_LEVELS) + 1);
    if (is(name, "lvlText")) list_text_add(level->pattern, LIST_PATTERN, value);
    struct look_style *style = is(name, "pStyle") ? name_map_find(&r->styles->names, NAMED_STYLE, value) : NULL;
    if (style && !style->look.level) style->look.level = (uint8_t)(r->level + 1);
}

// Paragraphs name a list, `num`. Lists with the same `abstractNum` share its levels and count on together.
static void start_numbering(void *context, const char *name, const char **attributes)
{
    struct reading_styles *r = context;
    struct name_map *names = &r->styles->names;
    const char *value = markup_attribute(attributes, "val"), *level = markup_attribute(attributes, "ilvl");
    name = markup_local(name);
    if (level) r->level = markup_number(level, 0, LIST_LEVELS - 1);
    if (is(name, "abstractNum"))
        r->list = name_map_add(names, NAMED_ABSTRACT, markup_attribute(attributes, "abstractNumId"), sizeof *r->list);
    else if (is(name, "num"))
        r->list = name_map_add(names, NAMED_LIST, markup_attribute(attributes, "numId"), sizeof *r->list);
    else if (r->list && is(name, "abstractNumId"))
        r->list->base = name_map_add(names, NAMED_ABSTRACT, value, sizeof *r->list);
    else if (r->list && is(name, "numStyleLink"))
        r->list->base = docx_styles_look(r->styles, value).list;
    else if (r->list)
        read_level(r, name, value);
    markup_limit(r->archive, names);
}

enum core_err docx_styles_read(struct docx_styles *s, struct archive *a, const char *styles, const char *numbering)
{
    static const struct markup_reader style_reader = {.start = start_styles, .end = end_styles};
    static const struct markup_reader list_reader = {.start = start_numbering};
    struct reading_styles r = {.styles = s, .archive = a};
    const enum core_err err = markup_read_optional(a, styles, &style_reader, &r);
    return err ? err : markup_read_optional(a, numbering, &list_reader, &r);
}
