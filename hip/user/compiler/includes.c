#include "hip/user/compiler/includes.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hip/user/device/headers.h"
#include "hip/user/formats/dependencies.h"

enum { HEADERS_MAX = 256 };

struct search {
    const struct kernel_request *request;
    FILE *dependencies;
    struct hash_state state;
    uint32_t count;
    struct {
        dev_t device;
        ino_t inode;
    } seen[HEADERS_MAX];
};

static bool scan_text(struct search *s, const char *folder, struct slice text);

// Hashes what is at the path, also if there is nothing.
static bool scan_file(struct search *s, const char *folder, const char *name, int size)
{
    char path[PATH_MAX];
    struct stat facts;
    struct slice text = {0};
    uint32_t place = 0;
    const bool absolute = *name == '/';
    if (snprintf(path, sizeof path, "%s/%.*s", absolute ? "" : folder, size, name) >= PATH_MAX) return false;
    const bool found = !stat(path, &facts) && !S_ISDIR(facts.st_mode);
    while (found && place < s->count && (s->seen[place].device != facts.st_dev || s->seen[place].inode != facts.st_ino))
        place++;
    hash_add(&s->state, &(uint32_t){found ? place + 1 : 0}, sizeof(uint32_t));
    if (s->dependencies) kernel_dependency_write(s->dependencies, KERNEL_DEPENDS_ON_HEADER, path);
    if (!found || place < s->count) return true;
    if (s->count == HEADERS_MAX || !S_ISREG(facts.st_mode)) return false;
    s->seen[place].device = facts.st_dev;
    s->seen[s->count++].inode = facts.st_ino;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool known = !toolchain_read(fd, KERNEL_IMAGE_MAX, &text);
    if (fd >= 0) close(fd);
    *strrchr(path, '/') = 0;
    known = known && scan_text(s, path, text);
    free((void *)(uintptr_t)text.data);
    return known;
}

static bool is_word(char c)
{
    return c == '_' || (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z');
}

// `word` is no part of a longer one. A directive follows a #, or a comment or a line's splice that may hide one.
static bool names_file(const char *text, const char *word, size_t size)
{
    static const char *const directives[] = {"include", "include_next", "import", "embed"};
    const char *before = word;
    while (before > text && (before[-1] == ' ' || before[-1] == '\t')) before--;
    const bool hidden = before - text >= 2 && (!memcmp(before - 2, "*/", 2) || !memcmp(before - 2, "\\\n", 2));
    const bool is_test = size > 6 && memcmp(word, "__has_", 6) == 0;
    if (!is_test && !hidden && (before == text || before[-1] != '#')) return false;
    const size_t skipped = is_test ? 6 : 0;
    for (size_t i = 0; i < sizeof directives / sizeof *directives; i++)
        if (strlen(directives[i]) == size - skipped && !memcmp(word + skipped, directives[i], size - skipped))
            return true;
    return false;
}

struct directive {
    const char *name;  // NULL: it can't be known
    int size;
    bool is_quoted;
    bool is_next;  // it passes over the first header of that name
};

// Finds the next directive from `*at` on that names a file, and moves `*at` behind its keyword. False: there is none.
static bool next_directive(struct slice text, const char **at, struct directive *d)
{
    const char *begin = (const char *)text.data, *end = begin + text.size;
    while (*at < end) {
        const char *word = *at;
        while (*at < end && is_word(**at)) ++*at;
        if (*at == word) ++*at;
        if (!is_word(*word) || !names_file(begin, word, (size_t)(*at - word))) continue;
        *d = (struct directive){.is_next = memcmp(*at - 4, "next", 4) == 0};
        while (*at < end && (**at == ' ' || **at == '\t' || **at == '(')) ++*at;
        if (*at == end || (**at != '"' && **at != '<')) return true;
        d->is_quoted = **at == '"';
        const char *name = *at + 1, *close = memchr(name, d->is_quoted ? '"' : '>', (size_t)(end - name));
        if (!close || close - name >= PATH_MAX) return true;
        d->name = name;
        d->size = (int)(close - name);
        return true;
    }
    return false;
}

static bool scan_text(struct search *s, const char *folder, struct slice text)
{
    const struct core_hash hash = hash_bytes(text.data, text.size);
    struct directive d;
    hash_add(&s->state, hash.bytes, sizeof hash.bytes);
    for (const char *at = (const char *)text.data; next_directive(text, &at, &d);) {
        if (!d.name || !scan_file(s, folder, d.name, d.size) || !scan_file(s, ".", d.name, d.size)) return false;
        for (uint32_t i = 0; i < s->request->folder_count; i++)
            if (!scan_file(s, s->request->folders[i], d.name, d.size)) return false;
    }
    return true;
}

bool kernel_includes_hash(const struct toolchain *t, struct slice source, struct core_hash *hash, FILE *dependencies)
{
    struct search *s = calloc(1, sizeof *s);
    if (s) s->request = t->request;
    if (s) s->dependencies = dependencies;
    if (s) hash_begin(&s->state);
    const bool known = s && scan_text(s, t->sources, source);
    if (known) *hash = hash_end(&s->state);
    free(s);
    return known;
}

// True: the search ends with this folder.
static bool pass_header(const struct toolchain *t, const char *folder, const struct directive *d,
                        kernel_header_fn *each, void *context)
{
    struct stat facts;
    char *path;
    const bool is_relative = *folder != '/';
    if (asprintf(&path, "%s%s%s/%.*s", is_relative ? t->working : "", is_relative ? "/" : "", folder, d->size,
                 d->name) < 0)
        return false;
    const bool found = !stat(path, &facts) && S_ISREG(facts.st_mode);
    const struct slice text = found ? each(context, path) : (struct slice){0};
    *strrchr(path, '/') = 0;
    if (text.size) kernel_includes_each(t, path, text, each, context);
    free(path);
    return found && !d->is_next;
}

void kernel_includes_each(const struct toolchain *t, const char *folder, struct slice text, kernel_header_fn *each,
                          void *context)
{
    struct directive d;
    for (const char *at = (const char *)text.data; next_directive(text, &at, &d);) {
        if (!d.name || *d.name == '/') continue;
        bool found =
            d.is_quoted && (pass_header(t, folder, &d, each, context) || pass_header(t, t->working, &d, each, context));
        for (uint32_t i = 0; i < t->request->folder_count && !found; i++)
            found = pass_header(t, t->request->folders[i], &d, each, context);
    }
}

static bool has_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/%s", *name == '/' ? "" : folder, name) < PATH_MAX && !access(path, R_OK);
}

bool kernel_includes_find(const struct toolchain *t, const char *beside, const char *name)
{
    char stubs[PATH_MAX];
    snprintf(stubs, sizeof stubs, "%s/stubs", t->folder);
    bool found = has_file(stubs, name) || has_file(t->folder, name) ||
                 (beside && (has_file(beside, name) || has_file(t->working, name)));
    for (uint32_t i = 0; i < t->request->folder_count && !found; i++) found = has_file(t->request->folders[i], name);
    return found;
}

static bool is_our_header(const char *folder, const char *name)
{
    const struct kernel_header *h = kernel_headers;
    while (h->name && (strcmp(h->folder, folder) != 0 || strcmp(h->name, name) != 0)) h++;
    return h->name;
}

bool kernel_includes_is_sdk(const char *name)
{
    return is_our_header("sdk/", name);
}

bool kernel_includes_is_hidden(const struct toolchain *t, const char *name)
{
    return kernel_includes_is_sdk(name) && !is_our_header("stubs/", name) && kernel_includes_find(t, NULL, name);
}
