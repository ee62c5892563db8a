#include "llm/tools/data/package.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/markup.h"

enum { LINKS_MOST = 1 << 14, PATH = 512 };

struct reading_links {
    struct archive *archive;
    struct package_links *links;
    const char *part;
};

char *package_copy(const char *text)
{
    char *copy = strdup(text);
    check(copy);
    return copy;
}

// "../media/a.png" of "xl/worksheets/sheet1.xml" as a path in the archive.
static char *path_of(const char *part, const char *target)
{
    char path[PATH] = "", slashed[PATH];
    snprintf(slashed, sizeof slashed, "%s", target);
    for (char *at = slashed; (at = strchr(at, '\\')) != NULL;) *at = '/';
    target = slashed;
    const char *slash = strrchr(part, '/');
    if (target[0] == '/') return package_copy(target + 1);
    if (slash) snprintf(path, sizeof path, "%.*s", (int)(slash - part), part);
    while (strncmp(target, "../", 3) == 0 || strncmp(target, "./", 2) == 0) {
        char *last = target[1] == '.' ? strrchr(path, '/') : path + strlen(path);
        *(last ? last : path) = 0;
        target += target[1] == '.' ? 3 : 2;
    }
    const size_t used = strlen(path);
    snprintf(path + used, sizeof path - used, "%s%.*s", used > 0 ? "/" : "", PATH / 2, target);
    return package_copy(path);
}

static void on_start(void *context, const char *name, const char **attributes)
{
    struct reading_links *r = context;
    if (strcmp(markup_local(name), "Relationship") != 0) return;
    const char *id = markup_attribute(attributes, "Id"), *type = markup_attribute(attributes, "Type");
    const char *target = markup_attribute(attributes, "Target"), *mode = markup_attribute(attributes, "TargetMode");
    if (!id || !type || !target || (mode && strcmp(mode, "External") == 0)) return;  // no link is ever followed out
    if (r->links->count == LINKS_MOST) {
        markup_stop(r->archive, CORE_ERR_TOO_LARGE);
        return;
    }
    if (r->links->count % 64 == 0) {
        r->links->all = realloc(r->links->all, (r->links->count + 64) * sizeof *r->links->all);
        check(r->links->all);
    }
    const char *word = strrchr(type, '/');
    r->links->all[r->links->count++] =
        (struct package_link){package_copy(id), package_copy(word ? word + 1 : type), path_of(r->part, target)};
}

enum core_err package_read(struct archive *a, const char *part, struct package_links *links)
{
    static const struct markup_reader reader = {.start = on_start};
    struct reading_links r = {a, links, part};
    char path[PATH];
    const char *slash = strrchr(part, '/');
    const int folder = slash ? (int)(slash - part) + 1 : 0;
    *links = (struct package_links){0};
    snprintf(path, sizeof path, "%.*s_rels/%s.rels", folder, part, part + folder);
    return markup_read_optional(a, path, &reader, &r);
}

void package_close(struct package_links *links)
{
    for (size_t i = 0; i < links->count; i++) {
        free(links->all[i].id);
        free(links->all[i].type);
        free(links->all[i].path);
    }
    free(links->all);
    *links = (struct package_links){0};
}

const char *package_by_type(const struct package_links *links, const char *type)
{
    for (size_t i = 0; i < links->count; i++)
        if (strcmp(links->all[i].type, type) == 0) return links->all[i].path;
    return NULL;
}

const struct package_link *package_by_id(const struct package_links *links, const char *id)
{
    for (size_t i = 0; i < links->count; i++)
        if (strcmp(links->all[i].id, id) == 0) return &links->all[i];
    return NULL;
}
