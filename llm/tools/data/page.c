#include "llm/tools/data/page.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/utf8.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/page_entities.inc"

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

static void add_point(struct page *p, unsigned long point)
{
    uint8_t bytes[4];
    add_text(p, bytes, utf8_write(bytes, point == 0xa0 ? ' ' : (uint32_t)point));
}

static bool add_named(struct page *p, const char *name)
{
    char key[PAGE_WORD + 2], *end;
    const int size = snprintf(key, sizeof key, "&%s;", name);
    const char *found = strstr(entities, key);
    if (!found) return false;
    add_point(p, strtoul(found + size, &end, 16));
    if (*end == ',') add_point(p, strtoul(end + 1, NULL, 16));
    return true;
}

static bool add_numbered(struct page *p, const char *digits)
{
    char *end;
    const bool hex = digits[0] == 'x' || digits[0] == 'X';
    const unsigned long point = strtoul(digits + hex, &end, hex ? 16 : 10);
    const bool is_surrogate = point >= 0xd800 && point < 0xe000;
    if (*end || !point || point > 0x10ffff || is_surrogate) return false;
    add_point(p, point);
    return true;
}

static void end_entity(struct page *p, bool closed)
{
    p->word[p->size] = 0;
    p->state = PAGE_TEXT;
    if (closed && (p->word[0] == '#' ? add_numbered(p, p->word + 1) : add_named(p, p->word))) return;
    add_text(p, "&", 1);
    add_text(p, p->word, p->size);
    if (closed) add_text(p, ";", 1);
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
