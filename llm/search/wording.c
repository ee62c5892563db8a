#include "llm/search/wording.h"

#include <string.h>

#include "core/unicode.h"
#include "core/utf8.h"

// No negation, no "or", no comparison, and no word for "each".
static const char fillers[] =
    "a|all|an|and|are|at|by|calculate|can|compute|contain|contains|could|did|do|does|file|files|for|from|give|has|have|"
    "how|i|in|is|it|its|list|listed|me|much|my|of|on|our|please|s|sheet|spreadsheet|table|tables|tell|that|the|their|"
    "there|these|this|to|was|we|were|what|where|whole|with|you|document|documents|text|pdf|attached|"
    "alle|aller|aus|berechne|bitte|das|datei|dateien|dem|den|der|des|die|diese|diesem|dieser|dieses|dokument|dokumente|"
    "dokuments|du|ein|eine|enthält|es|für|gib|gibt|haben|hat|hoch|im|ist|kannst|liste|mir|mit|sind|stehen|tabelle|und|"
    "von|wie|"
    "a-t-il|avec|ce|ces|cet|cette|contient|d|dans|de|donne-moi|est|et|fichier|"
    "l|la|le|les|ont|pour|quel|quelle|sont|tableau|texte|tous|toutes|un|une|à";

static uint32_t plain_point(uint32_t point)
{
    if (point <= ' ' || point == '_' || point == 0xa0 || point == 0x202f) return ' ';
    if (point == 0x2018 || point == 0x2019) return '\'';
    return (point >= 0x201c && point <= 0x201e) || point == 0xab || point == 0xbb ? '"' : point;
}

bool wording_read(struct wording *w, struct slice text, bool lower)
{
    w->size = 0;
    if (text.size > WORDING_MAX || utf8_good(text) != text.size) return false;
    for (uint32_t at = 0, step; at < text.size; at += step) {
        uint8_t bytes[4];
        const uint32_t point = plain_point(utf8_point(text.data + at, &step));
        const uint32_t size = utf8_write(bytes, lower ? unicode_lower(point) : point);
        if (point == ' ' && (!w->size || w->text[w->size - 1] == ' ')) continue;
        if (w->size + size > WORDING_MAX) return false;
        memcpy(w->text + w->size, bytes, size);
        w->size += size;
    }
    w->size -= w->size && w->text[w->size - 1] == ' ';
    w->text[w->size] = 0;
    memset(w->ticked, 0, w->size);
    return true;
}

// A point or a comma within a number or a file's name separates nothing, and signs such as '-' and '>' never do.
static bool separates(const struct wording *w, size_t at)
{
    if (at >= w->size || strchr(" \"'()?;:", w->text[at])) return true;
    return strchr(".,!", w->text[at]) && (at + 1 == w->size || strchr(" \"')?.!", w->text[at + 1]));
}

struct wording_span wording_find(const struct wording *w, const char *phrase, size_t size)
{
    for (size_t at = 0; size && at + size <= w->size; at++) {
        if (w->text[at] != phrase[0] || memcmp(w->text + at, phrase, size) != 0) continue;
        if ((!at || separates(w, at - 1)) && separates(w, at + size) && !memchr(w->ticked + at, true, size))
            return (struct wording_span){at, size};
    }
    return (struct wording_span){0};
}

struct wording_span wording_find_any(const struct wording *w, const char *phrases)
{
    for (size_t size;; phrases += size + 1) {
        size = strcspn(phrases, "|");
        const struct wording_span found = wording_find(w, phrases, size);
        if (found.size || !phrases[size]) return found;
    }
}

struct wording_span wording_find_name(const struct wording *w, struct slice name, bool *exact)
{
    // Endings of the name, and those that replace them.
    static const char *const forms[][2] = {{"", ""},   {"", "s"}, {"", "es"}, {"y", "ies"}, {"", "n"},
                                           {"", "en"}, {"", "e"}, {"", "er"}, {"", "x"},    {"s", ""}};
    const uint8_t *bracket = name.size > 1 ? memchr(name.data + 1, '(', name.size - 1) : NULL;
    struct wording own;
    if (!wording_read(&own, name, true)) return (struct wording_span){0};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        char form[WORDING_MAX + 4];
        const size_t end = strlen(forms[i][0]), more = strlen(forms[i][1]);
        if (i && (own.size < 3 + end || strcmp(own.text + own.size - end, forms[i][0]) != 0)) continue;
        memcpy(form, own.text, own.size - end);
        memcpy(form + own.size - end, forms[i][1], more);
        const struct wording_span found = wording_find(w, form, own.size - end + more);
        if (exact) *exact = !i;
        if (found.size) return found;
    }
    return bracket ? wording_find_name(w, (struct slice){name.data, (size_t)(bracket - name.data)}, exact)
                   : (struct wording_span){0};
}

void wording_tick(struct wording *w, struct wording_span span)
{
    memset(w->ticked + span.at, true, span.size);
}

bool wording_tick_all(struct wording *w, const char *phrases)
{
    bool any = false;
    for (struct wording_span found; (found = wording_find_any(w, phrases)).size; any = true) wording_tick(w, found);
    return any;
}

bool wording_tick_file(struct wording *w, const char *name)
{
    const char *slash = strrchr(name, '/'), *base = slash ? slash + 1 : name, *point = strrchr(base, '.');
    struct wording_span found = wording_find_name(w, (struct slice){(const uint8_t *)base, strlen(base)}, NULL);
    if (!found.size && point)
        found = wording_find_name(w, (struct slice){(const uint8_t *)base, (size_t)(point - base)}, NULL);
    wording_tick(w, found);
    return found.size > 0;
}

void wording_tick_fillers(struct wording *w)
{
    wording_tick_all(w, "s'il te plaît|s'il vous plaît|il y a|y a-t-il");  // before their single words
    wording_tick_all(w, fillers);
}

struct wording_span wording_rest(const struct wording *w, size_t at)
{
    size_t size = 0;
    while (at < w->size && (w->ticked[at] || separates(w, at))) at++;
    while (!separates(w, at + size)) size++;
    return (struct wording_span){at, size};
}
