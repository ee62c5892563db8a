#include "llm/tools/data/look.h"

#include <string.h>
#include <strings.h>

enum { PARENTS_MOST = 64 };

struct look look_over(struct look below, struct look above)
{
    if (above.hidden) below.hidden = above.hidden;
    if (above.struck) below.struck = above.struck;
    if (above.struck_twice) below.struck_twice = above.struck_twice;
    if (above.position) below.position = above.position;
    if (above.font) below.font = above.font;
    if (above.rank) below.rank = above.rank;
    if (above.level) below.level = above.level;
    if (above.list) below.list = above.list;
    return below;
}

struct look look_of_style(const struct look_style *style)
{
    struct look look = {0};
    for (unsigned i = 0; style && i < PARENTS_MOST; i++, style = style->parent) look = look_over(style->look, look);
    return look;
}

// LibreOffice numbers its declarations of one font: "Symbol1".
static bool is_font(const char *name, const char *font)
{
    const size_t size = strlen(font);
    return strncasecmp(name, font, size) == 0 && strspn(name + size, "0123456789") == strlen(name + size);
}

enum look_font look_font_named(const char *name)
{
    if (is_font(name, "Symbol")) return LOOK_SYMBOL;
    if (is_font(name, "Wingdings")) return LOOK_WINGDINGS;
    return is_font(name, "Wingdings ") || is_font(name, "Webdings") ? LOOK_PICTURES : LOOK_LETTERS;
}

enum look_position look_position_named(const char *name)
{
    return strcmp(name, "superscript") == 0 ? LOOK_RAISED : strcmp(name, "subscript") == 0 ? LOOK_LOWERED : LOOK_BASE;
}
