// A link is replaced by a hard link to its file, which takes no space here; in the result each name is a separate file.
#include "node/sandbox/links.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/folder.h"

enum {
    PATH_MOST = 4096,
    DEEP = 60,  // maximum depth of a result (pack.c), less its own folders
    LINKS_MOST = 10000,
    FOLLOWED_MOST = 40,    // links in a chain, as in the kernel
    ENTRIES_MOST = 100000  // files and folders that replace links
};

static const char draft[] = ".mycel-link";

struct links {
    int top;
    const char *shown;
    uint64_t room, entries;  // remaining bytes and entries
    char **paths;            // paths of the links, inside the folder
    size_t count, capacity;
};

static bool add(struct links *l, const char *path)
{
    if (l->count == l->capacity) {
        const size_t capacity = l->capacity ? 2 * l->capacity : 16;
        char **grown = realloc(l->paths, capacity * sizeof *grown);
        if (!grown) return false;
        l->paths = grown;
        l->capacity = capacity;
    }
    l->paths[l->count] = strdup(path);
    return l->paths[l->count] && ++l->count < LINKS_MOST;
}

// Finds all links below the folder `at` with the path `inside`. False: there are too many.
static bool find_links(struct links *l, int at, const char *inside, uint32_t depth)
{
    DIR *d = depth < DEEP ? folder_list(at) : NULL;
    bool more = true;
    for (const char *name = d ? folder_next(d) : NULL; name && more; name = folder_next(d)) {
        char path[PATH_MOST];
        struct stat st;
        if (snprintf(path, sizeof path, "%s%s%s", inside, *inside ? "/" : "", name) >= (int)sizeof path ||
            fstatat(dirfd(d), name, &st, AT_SYMLINK_NOFOLLOW))
            continue;
        if (S_ISLNK(st.st_mode)) more = add(l, path);
        if (!S_ISDIR(st.st_mode)) continue;
        const int inner = openat(dirfd(d), name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (inner >= 0) more = find_links(l, inner, path, depth + 1);
        if (inner >= 0) close(inner);
    }
    if (d) closedir(d);
    return more;
}

// ---- resolving links ----

static bool stat_inside(const struct links *l, const char *path, struct stat *st)
{
    const char *name;
    const int at = folder_holding(l->top, path, &name);
    const bool found = at >= 0 && fstatat(at, name, st, AT_SYMLINK_NOFOLLOW) == 0;
    if (at >= 0) close(at);
    return found;
}

// Puts the target of the link at `path` before the rest of the path, `left`. *whole: the target is an absolute path.
static bool read_link(const struct links *l, const char *path, char left[PATH_MOST], bool *whole)
{
    char to[PATH_MOST], all[PATH_MOST];
    const char *name, *rest = to;
    const int at = folder_holding(l->top, path, &name);
    const ssize_t size = at >= 0 ? readlinkat(at, name, to, sizeof to - 1) : -1;
    if (at >= 0) close(at);
    if (size <= 0) return false;
    to[size] = '\0';
    *whole = to[0] == '/';
    if (*whole) {
        const size_t shown = strlen(l->shown);
        if (strncmp(to, l->shown, shown) != 0 || (to[shown] && to[shown] != '/')) return false;
        rest = to + shown;
    }
    if (snprintf(all, sizeof all, "%s/%s", rest, left) >= (int)sizeof all) return false;
    memcpy(left, all, sizeof all);
    return true;
}

static void step_up(char *path)
{
    char *slash = strrchr(path, '/');
    *(slash ? slash : path) = '\0';
}

// Resolves `path` to a plain path inside the folder without links. False: it leads to nothing in there.
static bool resolve(const struct links *l, const char *path, char out[PATH_MOST], struct stat *st)
{
    char left[PATH_MOST];
    uint32_t followed = 0;
    snprintf(left, sizeof left, "%s", path);
    out[0] = '\0';
    for (;;) {
        const char *part = left + strspn(left, "/");
        const size_t size = strcspn(part, "/"), used = strlen(out);
        if (size == 0) break;
        char name[PATH_MOST];
        snprintf(name, sizeof name, "%.*s", (int)size, part);
        memmove(left, part + size, strlen(part + size) + 1);
        if (strcmp(name, ".") == 0) continue;
        if (strcmp(name, "..") == 0) {
            if (used == 0) return false;
            step_up(out);
            continue;
        }
        if (used + size + 2 > PATH_MOST) return false;
        snprintf(out + used, PATH_MOST - used, "%s%s", used ? "/" : "", name);
        if (!stat_inside(l, out, st)) return false;
        if (!S_ISLNK(st->st_mode)) continue;
        bool whole;
        if (++followed > FOLLOWED_MOST || !read_link(l, out, left, &whole)) return false;
        if (whole)
            out[0] = '\0';
        else
            step_up(out);
    }
    return out[0] && stat_inside(l, out, st);
}

// ---- replacing links ----

static bool use_room(struct links *l, uint64_t bytes)
{
    if (bytes > l->room || l->entries == 0) return false;
    l->room -= bytes;
    l->entries--;
    return true;
}

static void place_file(struct links *l, const char *from, const char *path, const struct stat *st)
{
    const char *name, *its;
    const int at = folder_holding(l->top, path, &name), its_at = folder_holding(l->top, from, &its);
    // Without a flag: if it has become a link, it isn't followed, and stays a link.
    if (at >= 0 && its_at >= 0 && use_room(l, (uint64_t)st->st_size) && linkat(its_at, its, at, draft, 0) == 0 &&
        renameat(at, draft, at, name))
        (void)unlinkat(at, draft, 0);
    if (at >= 0) close(at);
    if (its_at >= 0) close(its_at);
}

// Copies the folder `from` to `to` with hard links; -1: only counts. False: there are too many files, too large or too
// deep ones.
static bool walk(struct links *l, int from, int to, uint32_t depth)
{
    DIR *d = depth < DEEP ? folder_list(from) : NULL;
    bool good = d;
    for (const char *name = d ? folder_next(d) : NULL; name && good; name = folder_next(d)) {
        struct stat st;
        if (fstatat(dirfd(d), name, &st, AT_SYMLINK_NOFOLLOW)) continue;
        if (S_ISREG(st.st_mode)) {
            good = to < 0 ? use_room(l, (uint64_t)st.st_size) : linkat(dirfd(d), name, to, name, 0) == 0;
        } else if (S_ISDIR(st.st_mode)) {
            const int inner = openat(dirfd(d), name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
            if (to >= 0) (void)mkdirat(to, name, 0755);
            const int its = to < 0 ? -1 : openat(to, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
            good = inner >= 0 && (to < 0 ? use_room(l, 0) : its >= 0) && walk(l, inner, its, depth + 1);
            if (inner >= 0) close(inner);
            if (its >= 0) close(its);
        }
    }
    if (d) closedir(d);
    return good;
}

static uint32_t depth_of(const char *path)
{
    uint32_t depth = 1;
    for (; *path; path++) depth += *path == '/';
    return depth;
}

static void place_folder(struct links *l, const char *from, const char *path)
{
    const size_t size = strlen(from);
    if (strncmp(path, from, size) == 0 && path[size] == '/') return;  // it would contain itself
    const struct links before = *l;
    const char *name, *its;
    const int at = folder_holding(l->top, path, &name), its_at = folder_holding(l->top, from, &its);
    const int inner = its_at >= 0 ? openat(its_at, its, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (at < 0 || inner < 0 || !walk(l, inner, -1, depth_of(path))) {
        l->room = before.room;
        l->entries = before.entries;
    } else if (unlinkat(at, name, 0) == 0 && mkdirat(at, name, 0755) == 0) {
        const int to = openat(at, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (to >= 0) (void)walk(l, inner, to, depth_of(path));
        if (to >= 0) close(to);
    }
    if (at >= 0) close(at);
    if (its_at >= 0) close(its_at);
    if (inner >= 0) close(inner);
}

// The deepest links first, so that a folder is complete before a link to it becomes its copy. The order is the same on
// every machine, and so is the choice of links that don't fit.
static int by_depth(const void *a, const void *b)
{
    const char *const x = *(char *const *)a, *const y = *(char *const *)b;
    const uint32_t first = depth_of(x), second = depth_of(y);
    return first == second ? strcmp(x, y) : first < second ? 1 : -1;
}

void links_settle(const char *folder, const char *shown, uint64_t most)
{
    struct links l = {.shown = shown, .room = most, .entries = ENTRIES_MOST};
    l.top = open(folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (l.top < 0) return;
    (void)find_links(&l, l.top, "", 0);
    if (l.count) qsort(l.paths, l.count, sizeof *l.paths, by_depth);
    // Links to files first, so that folders have these files when they are copied.
    for (int folders = 0; folders < 2; folders++)
        for (size_t i = 0; i < l.count; i++) {
            char to[PATH_MOST];
            struct stat st, now;
            if (!stat_inside(&l, l.paths[i], &now) || !S_ISLNK(now.st_mode) || !resolve(&l, l.paths[i], to, &st))
                continue;
            if (!folders && S_ISREG(st.st_mode)) place_file(&l, to, l.paths[i], &st);
            if (folders && S_ISDIR(st.st_mode)) place_folder(&l, to, l.paths[i]);
        }
    for (size_t i = 0; i < l.count; i++) free(l.paths[i]);
    free(l.paths);
    close(l.top);
}
