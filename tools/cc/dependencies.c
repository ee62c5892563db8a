// Rules for make, as -M and -MD ask for them. They leave out our headers, which are temporary files.
#include <stdlib.h>
#include <string.h>

#include "tools/cc/cc.h"

// The bytes of the spaces and continued lines at `text`.
static size_t measure_gap(const char *text)
{
    const char *at = text;
    while (*at == ' ' || strncmp(at, "\\\n", 2) == 0) at += *at == ' ' ? 1 : 2;
    return (size_t)(at - text);
}

// The bytes of a path, whose spaces are escaped, or of a line's end.
static size_t measure_path(const char *text)
{
    const char *at = text;
    if (*at == '\n') return 1;
    while (*at && *at != ' ' && *at != '\n') at += strncmp(at, "\\ ", 2) == 0 ? 2 : 1;
    return (size_t)(at - text);
}

// Removes the paths with this folder's name in place, but for the first target. Returns the new size.
static size_t drop_paths(char *rules, const char *folder)
{
    size_t kept = 0;
    for (const char *at = rules; *at;) {
        const size_t gap = measure_gap(at), size = gap + measure_path(at + gap);
        if (at == rules || !memmem(at, size, folder, strlen(folder))) {
            memmove(rules + kept, at, size);
            kept += size;
        }
        at += size;
    }
    return kept;
}

// "" and "-" stand for the standard output.
static void name_rules_file(const struct cc_build *b, const char *target, char path[PATH_MAX])
{
    const struct cc_words *given = &b->flags.dependencies;
    const char *ending = strrchr(basename(target), '.');
    if (b->flags.goal == CC_DEPENDENCIES)
        snprintf(path, PATH_MAX, "%s", b->flags.output);
    else
        snprintf(path, PATH_MAX, "%.*s.d", (int)(ending ? (size_t)(ending - target) : strlen(target)), target);
    for (size_t i = 0; i + 1 < given->count; i++)
        if (strcmp(given->all[i], "-MF") == 0) snprintf(path, PATH_MAX, "%s", given->all[i + 1]);
}

bool cc_write_dependencies(const struct cc_build *b, const struct cc_source *s)
{
    const struct cc_words *given = &b->flags.dependencies;
    const char *target = b->flags.output[0] && b->flags.goal != CC_DEPENDENCIES ? b->flags.output : s->object;
    struct slice rules = {0};
    char path[PATH_MAX];
    if (!given->count) return true;
    struct cc_words c = cc_clang(b, s->language == CC_C ? "-w -x c" : "-w -x c++");
    cc_add_language(b, s, &c);
    cc_add_folders(b, &c);
    cc_add_all(&c, given);
    cc_add_split(&c, "-MF -", " ");
    if (!cc_contains(given, "-MT") && !cc_contains(given, "-MQ")) cc_add(&c, "-MQ%s", target);
    cc_add(&c, "%s", s->path);
    name_rules_file(b, target, path);
    bool done = cc_run(b, &c, &rules, NULL);
    if (done) {
        rules.size = drop_paths((char *)(uintptr_t)rules.data, basename(b->tools.folder));
        done = cc_save_or_print(b, path, rules);
    }
    cc_release(&rules);
    return done;
}
