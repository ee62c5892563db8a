// A model's folder in memory, which an export writes and an import reads.
#ifndef TESTS_UNIT_LLM_MODEL_FOLDER_H
#define TESTS_UNIT_LLM_MODEL_FOLDER_H

#include "unit/llm/model/tiny.h"

#include <stdio.h>

#include "llm/model/files/export.h"
#include "llm/model/files/folder.h"

enum { FILES = 8 };

struct folder {
    uint32_t count;
    char names[FILES][64];
    struct writer files[FILES];
};

UNUSED static enum core_err begin(void *context, const char *name)
{
    struct folder *f = context;
    check(f->count < FILES);
    snprintf(f->names[f->count++], sizeof f->names[0], "%s", name);
    return CORE_ERR_OK;
}

UNUSED static enum core_err add(void *context, const void *bytes, size_t size)
{
    struct folder *f = context;
    return tiny_write(&f->files[f->count - 1], bytes, size);
}

UNUSED static struct slice *file_at(struct folder *f, const char *name, struct slice *out)
{
    for (uint32_t i = 0; i < f->count; i++) {
        if (strcmp(f->names[i], name) != 0) continue;
        *out = (struct slice){f->files[i].data, f->files[i].size};
        return out;
    }
    return NULL;
}

UNUSED static enum core_err map(void *context, const char *name, struct slice *out)
{
    return file_at(context, name, out) ? CORE_ERR_OK : CORE_ERR_NOT_FOUND;
}

UNUSED static void empty(struct folder *f)
{
    for (uint32_t i = 0; i < f->count; i++) free(f->files[i].data);
    *f = (struct folder){0};
}

UNUSED static void export(struct folder *out, const struct export_order *order)
{
    char why[CONFIG_WHY_SIZE];
    const struct export_sink sink = {begin, add, out};
    if (export_model(order, &sink, why)) core_check_failed(why, "export", 0);
}

#endif
