#include "llm/tools/data/html_style.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { RULES_BYTES = 1 << 22, WORD = 64 };

#define SPACES " \t\r\n"

struct html_rule {
    struct look look;
    bool opens;  // another rule shows the element, as when a reader clicks a question
};

static bool is_at(const char *text, const char *word)
{
    return strncasecmp(text, word, strlen(word)) == 0;
}

// Up to the text's end or a closing brace.
static struct look look_declared(const char *at)
{
    struct look look = {0};
    for (size_t size; *at && *at != '}'; at += size + (at[size] == ';')) {
        at += strspn(at, SPACES);
        size = strcspn(at, ";}");
        const char *value = memchr(at, ':', size);
        if (!value) continue;
        value += 1 + strspn(value + 1, SPACES);
        if (is_at(at, "display") || is_at(at, "visibility"))
            look.hidden = is_at(value, "none") || is_at(value, "hidden") ? LOOK_ON
                          : look.hidden                                  ? look.hidden
                                                                         : LOOK_OFF;
        if (is_at(at, "text-decoration") && memmem(at, size, "line-through", 12)) look.struck = LOOK_ON;
        if (is_at(at, "vertical-align") && is_at(value, "super")) look.position = LOOK_RAISED;
        if (is_at(at, "vertical-align") && is_at(value, "sub")) look.position = LOOK_LOWERED;
    }
    return look;
}

static bool is_name(char c)
{
    return c == '-' || c == '_' || (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c & 0x80);
}

// ".name" and "#name" get the look. Any selector that shows an element keeps the names in it from hiding one.
static void add_selector(struct name_map *rules, const char *at, const char *end, struct look look, bool always)
{
    while (at < end && strchr(SPACES, *at)) at++;
    while (at < end && strchr(SPACES, end[-1])) end--;
    const char *first = at;
    while (first < end && is_name(*first)) first++;  // of the element
    for (size_t size; at < end && rules->bytes < RULES_BYTES; at += 1 + size) {
        char name[WORD];
        for (size = 0; at + 1 + size < end && is_name(at[1 + size]);) size++;
        const bool alone = always && at == first && at + 1 + size == end;
        if ((*at != '.' && *at != '#') || size >= WORD || (!alone && look.hidden != LOOK_OFF)) continue;
        snprintf(name, sizeof name, "%.*s", (int)size, at + 1);
        struct html_rule *rule = name_map_add(rules, *at, name, sizeof *rule);
        if (alone) rule->look = look_over(rule->look, look);
        rule->opens |= !alone;
    }
}

static const char *behind_comments(const char *at)
{
    for (;;) {
        at += strspn(at, SPACES);
        const char *end = is_at(at, "/*") ? strstr(at, "*/") : is_at(at, "<!--") ? at + 2 : at;
        if (end == at) return at;
        if (!end) return at + strlen(at);
        at = end + 2;
    }
}

void html_style_read(struct name_map *rules, const char *sheet)
{
    unsigned conditions = 0;  // open blocks such as @media
    for (const char *at = behind_comments(sheet); *at; at = behind_comments(at)) {
        const char *brace = at + strcspn(at, "{};");
        if (!*brace) return;
        if (*brace != '{' || *at == '@') {
            conditions += (*brace == '{') - (*brace == '}' && conditions > 0);
            at = brace + 1;
            continue;
        }
        const struct look look = look_declared(brace + 1);
        for (const char *end; at < brace && (look.hidden || look.struck || look.position); at = end + 1) {
            end = at + strcspn(at, ",{");
            add_selector(rules, at, end, look, conditions == 0);
        }
        at = brace + strcspn(brace, "}");
        at += *at != 0;
    }
}

static struct look look_of_rule(const struct name_map *rules, char kind, const char *name)
{
    const struct html_rule *rule = name_map_find(rules, kind, name);
    struct look look = rule ? rule->look : (struct look){0};
    if (rule && rule->opens) look.hidden = 0;
    return look;
}

struct look html_style_look(const struct name_map *rules, const char *classes, const char *id, const char *style)
{
    struct look look = {0};
    for (size_t size; classes && *classes; classes += size + strspn(classes + size, SPACES)) {
        char name[WORD];
        size = strcspn(classes, SPACES);
        snprintf(name, sizeof name, "%.*s", (int)size, classes);
        look = look_over(look, look_of_rule(rules, '.', name));
    }
    look = look_over(look, look_of_rule(rules, '#', id));
    return style ? look_over(look, look_declared(style)) : look;
}
