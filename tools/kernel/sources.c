// The preprocessor names the headers that it has read, also those that a macro names. A search of the texts adds those
// behind another side of an #if, which a later step of the compiler may take.
#include "tools/kernel/sources.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "hip/user/compiler/includes.h"
#include "hip/user/compiler/source.h"
#include "hip/user/ir/module.h"
#include "runs/ledger/record/write.h"

struct snapshot {
    struct kernel_sources *sources;
    struct kernel_request request;
    struct toolchain tools;
    char *paths[KERNEL_RECIPE_FILES_MAX];  // absolute, without . and ..
    uint32_t count;
    uint64_t bytes;
    char *folders[KERNEL_OPTIONS_MAX + 1];  // those of -I, and the working one; the same form
    bool is_used[KERNEL_OPTIONS_MAX + 1];   // a header was found through it
    enum core_err err;                      // the first, with the request's log
};

// The path from `base` on as it is written, without . and ..; "" is the root. The caller frees it.
static char *clean_path(const char *base, const char *path)
{
    char *clean;
    check(asprintf(&clean, "%s/%s", *path == '/' ? "" : base, path) >= 0);
    size_t used = 0;
    for (const char *name = clean; *(name += strspn(name, "/"));) {
        const size_t size = strcspn(name, "/");
        if (size == 2 && strncmp(name, "..", 2) == 0) {
            while (used && clean[--used] != '/') continue;
        } else if (size > 1 || *name != '.') {
            memmove(clean + used, name - 1, size + 1);
            used += size + 1;
        }
        name += size;
    }
    clean[used] = 0;
    return clean;
}

static bool lies_in(const char *path, const char *folder, size_t size)
{
    return strncmp(path, folder, size) == 0 && (path[size] == '/' || !path[size]);
}

static void note_folders(struct snapshot *s, const char *path)
{
    const struct kernel_request *r = &s->request;
    s->is_used[r->folder_count] |= lies_in(path, s->tools.working, strlen(s->folders[r->folder_count]));
    for (uint32_t i = 0; i < r->folder_count; i++) {
        // A name may lead out of its folder by .., so each beginning of the path counts.
        for (const char *end = path; !s->is_used[i] && (end = strchr(end + 1, '/'));) {
            char *begin = strndup(path, (size_t)(end - path));
            check(begin);
            char *clean = clean_path("", begin);
            s->is_used[i] = strcmp(clean, s->folders[i]) == 0;
            free(clean);
            free(begin);
        }
    }
}

// Returns the text of a file that is new.
static struct slice add_header(void *context, const char *path)
{
    struct snapshot *s = context;
    struct slice text = {0};
    char *clean = clean_path("", path);
    bool is_new = !s->err;
    note_folders(s, path);
    for (uint32_t i = 0; i < s->count && is_new; i++) is_new = strcmp(s->paths[i], clean) != 0;
    if (is_new) {
        const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        s->err = s->count == KERNEL_RECIPE_FILES_MAX ? CORE_ERR_TOO_LARGE
                                                     : toolchain_read(fd, KERNEL_RECIPE_BYTES_MAX - s->bytes, &text);
        if (fd >= 0) close(fd);
        if (s->err)
            snprintf(s->request.log, KERNEL_LOG_SIZE, "%.4000s: %s; a record holds up to %d files and %d MiB of source",
                     path, core_error_text(s->err), KERNEL_RECIPE_FILES_MAX, KERNEL_RECIPE_BYTES_MAX >> 20);
    }
    if (!is_new || s->err) {
        free(clean);
        return text;
    }
    s->bytes += text.size;
    s->paths[s->count] = clean;
    return s->sources->texts[s->count++] = text;
}

static void add_included(struct excerpt *e, void *context)
{
    struct snapshot *s = context;
    for (const struct source_file *file = e->tokens.files; file; file = file->next) {
        if (!file->is_included || file->is_ours) continue;
        char *path = (char *)(uintptr_t)ir_format(e->tokens.m, "%s%s%s", *file->path == '/' ? "" : s->tools.sources,
                                                  *file->path == '/' ? "" : "/", file->path);
        const struct slice text = add_header(s, path);
        *strrchr(path, '/') = 0;
        if (text.size) kernel_includes_each(&s->tools, path, text, add_header, s);
    }
}

static enum core_err find_files(struct snapshot *s)
{
    struct kernel_request *r = &s->request;
    const char *slash = strrchr(r->file, '/');
    enum core_err err = toolchain_find(&s->tools, r);
    if (err) return err;
    for (uint32_t i = 0; i <= r->folder_count; i++)
        s->folders[i] = clean_path(s->tools.working, i < r->folder_count ? r->folders[i] : ".");
    uint8_t *copy = calloc(r->source.size + 1, 1);
    if (!copy) return CORE_ERR_NO_MEMORY;
    s->paths[0] = clean_path(s->tools.sources, slash ? slash + 1 : r->file);
    s->sources->texts[s->count++] = (struct slice){memcpy(copy, r->source.data, r->source.size), r->source.size};
    s->bytes = r->source.size;
    if (module_is(r->source)) return CORE_ERR_OK;
    kernel_includes_each(&s->tools, s->tools.sources, r->source, add_header, s);
    if (!s->err) err = kernel_source_read(&s->tools, r, "", add_included, s);
    return err ? err : s->err;
}

// Shortens the first `size` bytes of `top` to a folder that holds the path, too.
static size_t widen(const char *top, size_t size, const char *path)
{
    while (!lies_in(path, top, size))
        while (top[--size] != '/') continue;
    return size;
}

static const char *relative(const char *path, size_t top)
{
    return path[top] ? path + top + 1 : ".";
}

// Folders through which no header was found stay private.
static enum core_err write_recipe(struct snapshot *s, struct writer *w)
{
    struct kernel_recipe *recipe = &s->sources->recipe;
    const uint32_t given = s->request.folder_count;
    char *beside = clean_path(s->tools.sources, ".");
    const char *working = s->is_used[given] ? s->folders[given] : beside;
    size_t top = widen(beside, strlen(beside), working);
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < s->count; i++) top = widen(beside, top, s->paths[i]);
    for (uint32_t i = 0; i < given; i++)
        if (s->is_used[i]) top = widen(beside, top, s->folders[i]);
    recipe->request = s->request;
    recipe->request.folder_count = 0;
    for (uint32_t i = 0; i < given; i++)
        if (s->is_used[i]) recipe->request.folders[recipe->request.folder_count++] = relative(s->folders[i], top);
    recipe->working = relative(working, top);
    recipe->file_count = s->count;
    for (uint32_t i = 0; i < s->count && !err; i++) {
        recipe->files[i].path = relative(s->paths[i], top);
        err = record_object_root(s->sources->texts[i], &recipe->files[i].object);
    }
    kernel_recipe_write(w, recipe);
    free(beside);
    return err;
}

enum core_err kernel_sources_take(struct kernel_sources *sources, const struct kernel_request *request,
                                  char why[KERNEL_LOG_SIZE])
{
    struct snapshot *s = calloc(1, sizeof *s);
    struct writer w = writer_over(malloc(KERNEL_RECIPE_MAX), KERNEL_RECIPE_MAX);
    memset(sources, 0, sizeof *sources);
    sources->encoded.data = w.data;
    why[0] = 0;
    if (!s || !w.data) {
        free(s);
        return CORE_ERR_NO_MEMORY;
    }
    s->sources = sources;
    s->request = *request;
    enum core_err err = find_files(s);
    if (err) memcpy(why, s->request.log, KERNEL_LOG_SIZE);
    if (!err) err = write_recipe(s, &w);
    sources->encoded.size = w.size;
    if (!err && (w.overflowed || !kernel_recipe_read(&sources->recipe, sources->encoded))) {
        snprintf(why, KERNEL_LOG_SIZE, "a header's path has more than %d bytes", KERNEL_RECIPE_PATH_MAX);
        err = CORE_ERR_TOO_LARGE;
    }
    toolchain_close(&s->tools);
    for (uint32_t i = 0; i < s->count; i++) free(s->paths[i]);
    for (uint32_t i = 0; i <= KERNEL_OPTIONS_MAX; i++) free(s->folders[i]);
    free(s);
    return err;
}

void kernel_sources_free(struct kernel_sources *s)
{
    free((void *)(uintptr_t)s->encoded.data);
    for (uint32_t i = 0; i < KERNEL_RECIPE_FILES_MAX; i++) free((void *)(uintptr_t)s->texts[i].data);
    memset(s, 0, sizeof *s);
}
