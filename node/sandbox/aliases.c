#include "node/sandbox/aliases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/path.h"

enum { LINKS_MAX = 40 };  // as the kernel's

// ---- lists ----

void path_list_add(struct path_list *list, const char *path, const char *what)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].path, path) == 0) return;
    struct path_entry *grown = realloc(list->items, (list->count + 1) * sizeof *grown);
    if (grown) list->items = grown;
    char *copy = grown ? strdup(path) : NULL;
    if (copy) list->items[list->count++] = (struct path_entry){copy, what};
    list->failed |= !copy;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct path_entry *)a)->path, ((const struct path_entry *)b)->path);
}

void path_list_sort(struct path_list *list)
{
    if (list->count) qsort(list->items, list->count, sizeof *list->items, by_path);
}

void path_list_free(struct path_list *list)
{
    for (size_t i = 0; i < list->count; i++) free(list->items[i].path);
    free(list->items);
    *list = (struct path_list){0};
}

// ---- symbolic links ----

bool aliases_resolve(const char *path, char real[PATH_MAX], struct path_list *links, const char *what)
{
    char rest[PATH_MAX], target[PATH_MAX];
    size_t used = 0, followed = 0;
    if (path[0] != '/' || snprintf(rest, sizeof rest, "%s", path) >= PATH_MAX) return false;
    for (char *name = rest; *(name += strspn(name, "/"));) {
        const size_t size = strcspn(name, "/"), before = used;
        struct stat st;
        if (size <= 2 && strncmp(name, "..", size) == 0) {
            while (size == 2 && used && real[--used] != '/') continue;
            name += size;
            continue;
        }
        if (used + size + 2 > PATH_MAX) return false;
        used += (size_t)snprintf(real + used, PATH_MAX - used, "/%.*s", (int)size, name);
        name += size;
        if (lstat(real, &st)) return false;
        if (!S_ISLNK(st.st_mode)) continue;
        const ssize_t length = readlink(real, target, sizeof target);
        if (length <= 0 || (size_t)length + strlen(name) >= PATH_MAX || ++followed > LINKS_MAX) return false;
        path_list_add(links, real, what);
        memmove(rest + length, name, strlen(name) + 1);
        name = memcpy(rest, target, (size_t)length);
        used = target[0] == '/' ? 0 : before;
    }
    if (!used) real[used++] = '/';
    real[used] = 0;
    return true;
}

// ---- mounts ----

// The kernel writes a space, a tab, a newline and a backslash as three octal digits.
static const char *unescape(char *text)
{
    char *to = text;
    for (const char *at = text; *at; at++, to++) {
        const bool escaped = at[0] == '\\' && strspn(at + 1, "01234567") >= 3;
        *to = escaped ? (char)((at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0')) : *at;
        at += escaped ? 3 : 0;
    }
    *to = 0;
    return text;
}

// A line of proc_pid_mountinfo(5): id, parent, device, root, mount point, options .. "-", type.
static bool read_mount(char *line, struct mount_entry *out)
{
    char *fields[5], *word;
    for (size_t i = 0; i < 5; i++)
        if (!(fields[i] = strsep(&line, " "))) return false;
    while ((word = strsep(&line, " ")) && strcmp(word, "-") != 0) continue;
    *out = (struct mount_entry){fields[2], unescape(fields[3]), unescape(fields[4]), strsep(&line, " ")};
    return out->type && out->root[0] == '/';
}

bool mount_table_open(struct mount_table *table)
{
    size_t room = 0, lines = 1;
    *table = (struct mount_table){0};
    FILE *file = fopen("/proc/self/mountinfo", "re");
    const bool read = file && getdelim(&table->text, &room, 0, file) > 0;
    if (file) fclose(file);
    if (!read) return false;
    for (const char *c = table->text; *c; c++) lines += *c == '\n';
    table->items = calloc(lines, sizeof *table->items);
    for (char *rest = table->text, *line; table->items && (line = strsep(&rest, "\n"));)
        table->count += read_mount(line, &table->items[table->count]);
    return table->items;
}

void mount_table_close(struct mount_table *table)
{
    free(table->text);
    free(table->items);
}

bool aliases_are_same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

// Replaces the folder `from` at the start of `path` by `to`. False: the path isn't within `from`.
static bool move_path(const char *path, const char *from, const char *to, char out[PATH_MAX])
{
    if (!path_is_within(path, from)) return false;
    const char *rest = path + strlen(from);
    rest += *rest == '/';
    return snprintf(out, PATH_MAX, "%s%s%s", to, *rest && to[1] ? "/" : "", rest) < PATH_MAX;
}

// A mount may be covered by another, and NFS gives different exports one device and root: so each guess is checked.
void aliases_add(const struct mount_table *table, const char *real, bool pieces, struct path_list *to, const char *what)
{
    const struct mount_entry *const end = table->items + table->count;
    char on_device[PATH_MAX], other[PATH_MAX];
    path_list_add(to, real, what);
    for (const struct mount_entry *own = table->items; own < end; own++) {
        if (!move_path(real, own->at, own->root, on_device)) continue;
        for (const struct mount_entry *m = table->items; m < end; m++) {
            if (m == own || strcmp(m->device, own->device) != 0) continue;
            if (move_path(on_device, m->root, m->at, other)) {
                if (aliases_are_same_file(other, real)) path_list_add(to, other, what);
            } else if (pieces && move_path(m->root, on_device, real, other) && aliases_are_same_file(other, m->at)) {
                path_list_add(to, m->at, what);
            }
        }
    }
}
