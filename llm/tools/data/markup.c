#include "llm/tools/data/markup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <expat.h>

struct markup {
    struct archive *archive;
    const struct markup_reader *reader;
    void *context;
    XML_Parser parser;
    unsigned depth;
    uint64_t given;
    enum core_err err;
};

const char *markup_local(const char *name)
{
    const char *colon = strchr(name, ':');
    return colon ? colon + 1 : name;
}

const char *markup_attribute(const char **attributes, const char *local)
{
    for (; *attributes; attributes += 2)
        if (strcmp(markup_local(attributes[0]), local) == 0) return attributes[1];
    return NULL;
}

bool markup_true(const char *value)
{
    return value && (strcmp(value, "1") == 0 || strcmp(value, "true") == 0 || strcmp(value, "on") == 0);
}

unsigned markup_number(const char *value, unsigned least, unsigned most)
{
    const long long number = value ? strtoll(value, NULL, 10) : 0;
    return number < least ? least : number > most ? most : (unsigned)number;
}

bool markup_is_any(const char *name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(name, names[i]) == 0) return true;
    return false;
}

void markup_stop(struct archive *a, enum core_err err)
{
    if (!a->stop) a->stop = err;
}

void markup_spend(struct archive *a, uint64_t size)
{
    const enum core_err err = archive_spend(a, size);
    if (err) markup_stop(a, err);
}

void markup_limit(struct archive *a, struct name_map *map)
{
    markup_spend(a, map->bytes);
    map->bytes = 0;
}

static void refuse(struct markup *m, enum core_err err, const char *why)
{
    if (m->err) return;
    m->err = err;
    snprintf(m->archive->why, ARCHIVE_WHY, "%s", why);
    XML_StopParser(m->parser, XML_FALSE);
}

static void check_stop(struct markup *m)
{
    if (!m->archive->stop || m->err) return;
    m->err = m->archive->stop;
    XML_StopParser(m->parser, XML_FALSE);
}

static void on_start(void *context, const char *name, const char **attributes)
{
    struct markup *m = context;
    if (m->err) return;
    if (++m->depth > MARKUP_DEPTH_MAX) {
        refuse(m, CORE_ERR_MALFORMED, "its parts are nested deeper than in an office document");
        return;
    }
    m->reader->start(m->context, name, attributes);
    check_stop(m);
}

static void on_end(void *context, const char *name)
{
    struct markup *m = context;
    if (m->err) return;
    m->depth--;
    if (m->reader->end) m->reader->end(m->context, name);
    check_stop(m);
}

static void on_text(void *context, const char *text, int size)
{
    struct markup *m = context;
    if (m->err) return;
    if (m->reader->text) m->reader->text(m->context, (struct slice){(const uint8_t *)text, (size_t)size});
    check_stop(m);
}

static void on_type(void *context, const char *name, const char *system, const char *public, int internal)
{
    (void)name, (void)system, (void)public, (void)internal;
    refuse(context, CORE_ERR_MALFORMED, "it declares a document type (DTD), which office documents don't have");
}

static enum core_err parse(struct markup *m, struct slice bytes, bool last)
{
    const enum XML_Status status = XML_Parse(m->parser, (const char *)bytes.data, (int)bytes.size, last);
    if (m->err) return m->err;
    if (status != XML_STATUS_OK) {
        snprintf(m->archive->why, ARCHIVE_WHY, "it is damaged (%s); open it in its program and save it again",
                 XML_ErrorString(XML_GetErrorCode(m->parser)));
        return CORE_ERR_MALFORMED;
    }
    m->given += bytes.size;
    // A tag that doesn't end would be read again from its start with each block.
    const XML_Index at = XML_GetCurrentByteIndex(m->parser);
    if (!last && at >= 0 && m->given > (uint64_t)at + MARKUP_TAG_MAX) {
        refuse(m, CORE_ERR_MALFORMED, "one of its tags is longer than in an office document");
        return m->err;
    }
    return CORE_ERR_OK;
}

static enum core_err take(void *context, struct slice bytes)
{
    return parse(context, bytes, false);
}

enum core_err markup_read(struct archive *a, const char *entry, const struct markup_reader *reader, void *context)
{
    if (a->stop) return a->stop;
    struct markup m = {.archive = a, .reader = reader, .context = context, .parser = XML_ParserCreate(NULL)};
    if (!m.parser) return CORE_ERR_NO_MEMORY;
    XML_SetUserData(m.parser, &m);
    XML_SetElementHandler(m.parser, on_start, on_end);
    XML_SetCharacterDataHandler(m.parser, on_text);
    XML_SetStartDoctypeDeclHandler(m.parser, on_type);
    enum core_err err = archive_read(a, entry, take, &m);
    if (!err) err = parse(&m, (struct slice){0}, true);
    XML_ParserFree(m.parser);
    return err;
}

enum core_err markup_read_optional(struct archive *a, const char *entry, const struct markup_reader *reader,
                                   void *context)
{
    return entry && archive_holds(a, entry) ? markup_read(a, entry, reader, context) : CORE_ERR_OK;
}

struct counting {
    const char *local;
    uint64_t *count;
};

static void count_element(void *context, const char *name, const char **attributes)
{
    const struct counting *c = context;
    (void)attributes;
    *c->count += strcmp(markup_local(name), c->local) == 0;
}

enum core_err markup_count(struct archive *a, const char *entry, const char *local, uint64_t *count)
{
    static const struct markup_reader reader = {.start = count_element};
    const enum core_err err = markup_read_optional(a, entry, &reader, &(struct counting){local, count});
    if (err != CORE_ERR_MALFORMED) return err;
    a->why[0] = 0;
    return CORE_ERR_OK;
}

struct root {
    struct archive *archive;
    char *name;
};

static void take_root(void *context, const char *name, const char **attributes)
{
    const struct root *r = context;
    (void)attributes;
    snprintf(r->name, MARKUP_ROOT, "%s", markup_local(name));
    markup_stop(r->archive, CORE_ERR_INTERRUPTED);
}

enum core_err markup_root(struct archive *a, const char *entry, char name[MARKUP_ROOT])
{
    static const struct markup_reader reader = {.start = take_root};
    const enum core_err err = markup_read(a, entry, &reader, &(struct root){a, name});
    const bool found = a->stop != CORE_ERR_OK;
    a->stop = CORE_ERR_OK;
    return found ? CORE_ERR_OK : err;
}
