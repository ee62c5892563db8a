#include "llm/tools/data/page.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/utf8.h"
#include "llm/tools/data/markup.h"

enum { ATTRIBUTES_MOST = 32, STYLE_MOST = 1 << 20 };

bool page_begins(struct slice head)
{
    static const char *const starts[] = {"<!doctype html", "<html", "<head", "<body"};
    while (head.size > 0 && strchr(" \t\r\n", head.data[0])) head = (struct slice){head.data + 1, head.size - 1};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (head.size > strlen(starts[i]) && strncasecmp((const char *)head.data, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

static void add_text(struct page *p, const void *bytes, size_t size)
{
    if (!p->skip[0])
        html_text(p->html, (struct slice){bytes, size});
    else if (strcmp(p->skip, "style") == 0 && p->style.size + size < STYLE_MOST)
        text_buffer_add(&p->style, (struct slice){bytes, size});
}

// ---- letters by name ----

// `names`: of the characters from `first` on, each before a space.
static uint32_t in_row(const char *name, const char *names, uint32_t first)
{
    const size_t size = strlen(name);
    for (const char *at = names; *at; at += strcspn(at, " ") + 1, first++)
        if (strncmp(at, name, size) == 0 && at[size] == ' ') return first;
    return 0;
}

static uint32_t named(const char *name)
{
    // Those of Latin-1 from 160 on, in order; then others that texts have.
    static const char latin[] =
        "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn sup2 sup3 acute "
        "micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave Aacute Acirc Atilde Auml Aring "
        "AElig "
        "Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times "
        "Oslash Ugrave Uacute Ucirc Uuml Yacute THORN szlig agrave aacute acirc atilde auml aring aelig ccedil egrave "
        "eacute ecirc euml igrave iacute icirc iuml eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave "
        "uacute ucirc uuml yacute thorn yuml ";
    static const char greek[] =
        "alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi omicron pi rho "
        "sigmaf sigma tau upsilon phi chi psi omega ";
    static const char capital_greek[] =
        "Alpha Beta Gamma Delta Epsilon Zeta Eta Theta Iota Kappa Lambda Mu Nu Xi Omicron "
        "Pi Rho < Sigma Tau Upsilon Phi Chi Psi Omega ";
    static const struct {
        const char *name;
        uint32_t point;
    } others[] = {{"amp", '&'},       {"lt", '<'},        {"gt", '>'},        {"quot", '"'},     {"apos", '\''},
                  {"ndash", 0x2013},  {"mdash", 0x2014},  {"lsquo", 0x2018},  {"rsquo", 0x2019}, {"sbquo", 0x201a},
                  {"ldquo", 0x201c},  {"rdquo", 0x201d},  {"bdquo", 0x201e},  {"bull", 0x2022},  {"hellip", 0x2026},
                  {"euro", 0x20ac},   {"trade", 0x2122},  {"rarr", 0x2192},   {"larr", 0x2190},  {"minus", 0x2212},
                  {"OElig", 0x152},   {"oelig", 0x153},   {"Scaron", 0x160},  {"scaron", 0x161}, {"thinsp", 0x2009},
                  {"ensp", 0x2002},   {"emsp", 0x2003},   {"zwj", 0x200d},    {"zwnj", 0x200c},  {"lsaquo", 0x2039},
                  {"rsaquo", 0x203a}, {"dagger", 0x2020}, {"permil", 0x2030}, {"prime", 0x2032}, {"le", 0x2264},
                  {"ge", 0x2265},     {"ne", 0x2260},     {"asymp", 0x2248},  {"infin", 0x221e}, {"radic", 0x221a},
                  {"frasl", 0x2044},  {"check", 0x2713}};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(name, others[i].name) == 0) return others[i].point;
    uint32_t point = in_row(name, latin, 160);
    if (!point) point = in_row(name, greek, 0x3b1);
    return point ? point : in_row(name, capital_greek, 0x391);
}

static uint32_t entity(const char *name)
{
    if (name[0] != '#') return named(name);
    char *end;
    const bool hex = name[1] == 'x' || name[1] == 'X';
    const unsigned long point = strtoul(name + 1 + hex, &end, hex ? 16 : 10);
    return *end || end == name + 1 + hex || point > 0x10ffff || (point >= 0xd800 && point < 0xe000) ? 0
                                                                                                    : (uint32_t)point;
}

static void end_entity(struct page *p, bool closed)
{
    uint8_t bytes[4];
    p->word[p->size] = 0;
    const uint32_t point = closed ? entity(p->word) : 0;
    p->state = PAGE_TEXT;
    if (point == 0xa0) {
        add_text(p, " ", 1);
    } else if (point) {
        add_text(p, bytes, utf8_write(bytes, point));
    } else {
        add_text(p, "&", 1);
        add_text(p, p->word, p->size);
        if (closed) add_text(p, ";", 1);
    }
}

// ---- tags ----

// Splits the attributes in place into names and values.
static void split_attributes(char *at, const char *list[2 * ATTRIBUTES_MOST + 1])
{
    static const char spaces[] = " \t\r\n/";
    size_t count = 0;
    for (at += strspn(at, spaces); *at && count < 2 * ATTRIBUTES_MOST; at += strspn(at, spaces)) {
        list[count++] = at;
        for (; *at && *at != '=' && !strchr(spaces, *at); at++)
            if (*at >= 'A' && *at <= 'Z') *at |= 0x20;
        char *end = at;
        at += strspn(at, spaces);
        list[count++] = "";
        if (*at != '=') {
            *end = 0;
            continue;
        }
        *end = 0;
        at += 1 + strspn(at + 1, " \t\r\n");
        const char quote[] = {*at == '"' || *at == '\'' ? *at++ : 0, 0};
        list[count - 1] = at;
        at += strcspn(at, quote[0] ? quote : " \t\r\n");
        if (*at) *at++ = 0;
    }
    list[count] = NULL;
}

static void end_tag(struct page *p)
{
    static const char *const silent[] = {"script", "style", "title", "template", "svg"};
    const char *attributes[2 * ATTRIBUTES_MOST + 1];
    p->word[p->size] = p->attributes[p->used] = 0;
    p->state = PAGE_TEXT;
    p->named = false;
    const bool closing = p->word[0] == '/', empty = p->last == '/';
    const char *name = p->word + closing;
    if (p->skip[0]) {
        if (!closing || strcmp(name, p->skip) != 0) return;
        html_style(p->html, text_buffer_string(&p->style));
        p->style.size = 0;
        p->skip[0] = 0;
    } else if (closing) {
        html_end(p->html, name);
    } else if (markup_is_any(name, silent, sizeof silent / sizeof *silent)) {
        if (!empty) snprintf(p->skip, sizeof p->skip, "%.9s", name);
    } else if (name[0] != '!' && name[0] != '?') {
        split_attributes(p->attributes, attributes);
        html_start(p->html, name, attributes);
        if (empty) html_end(p->html, name);
    }
}

static void in_tag(struct page *p, uint8_t byte)
{
    if (p->skip[0] && byte == '<') {  // within a script: this may be its end
        p->size = 0;
        p->named = false;
        return;
    }
    const bool letters = (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
    if (p->size == 0 && !letters && byte != '/' && byte != '!' && byte != '?') {  // "a < b"
        p->state = PAGE_TEXT;
        add_text(p, "<", 1);
        page_read(p, (struct slice){&byte, 1});
        return;
    }
    if (p->named && (byte != '>' || p->quote) && p->used < PAGE_ATTRIBUTES - 1) p->attributes[p->used++] = (char)byte;
    if (p->quote) {
        if (byte == p->quote) p->quote = 0;
    } else if (byte == '>') {
        end_tag(p);
    } else if (p->named) {
        if ((byte == '"' || byte == '\'') && !p->skip[0]) p->quote = byte;
    } else if (strchr(" \t\r\n", byte) || (byte == '/' && p->size > 0)) {
        p->named = true;
    } else if (p->size < PAGE_WORD - 1) {
        p->word[p->size++] = (char)(byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte);
        if (p->size == 3 && memcmp(p->word, "!--", 3) == 0) {
            // Word puts its style sheets into comments, for old browsers.
            p->state = strcmp(p->skip, "style") == 0 ? PAGE_TEXT : PAGE_COMMENT;
            p->dashes = 2;
        }
    }
    p->last = byte;
}

void page_read(struct page *p, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.data[i];
        if (p->state == PAGE_TAG) {
            in_tag(p, byte);
        } else if (p->state == PAGE_COMMENT) {
            if (byte == '>' && p->dashes >= 2) p->state = PAGE_TEXT;
            p->dashes = byte == '-' ? p->dashes + 1 : 0;
        } else if (p->state == PAGE_ENTITY && p->size < PAGE_WORD - 1 && byte != '&' && byte != '<' && byte > ' ') {
            if (byte == ';')
                end_entity(p, true);
            else
                p->word[p->size++] = (char)byte;
        } else {
            if (p->state == PAGE_ENTITY) end_entity(p, false);
            if (byte == '<' || (byte == '&' && !p->skip[0])) {
                p->state = byte == '<' ? PAGE_TAG : PAGE_ENTITY;
                p->size = p->used = 0;
                p->quote = 0;
                p->named = false;
            } else {
                const size_t from = i;
                while (i + 1 < text.size && text.data[i + 1] != '<' && text.data[i + 1] != '&') i++;
                add_text(p, text.data + from, i + 1 - from);
            }
        }
    }
}

void page_end(struct page *p)
{
    if (!p->html) return;
    if (p->state == PAGE_ENTITY) end_entity(p, false);
    html_close(p->html);
    text_buffer_free(&p->style);
    p->html = NULL;
}
