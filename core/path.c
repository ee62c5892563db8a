#include "core/path.h"

#include <string.h>

static bool is_dots(const char *name, size_t size, size_t dots)
{
    return size == dots && strncmp(name, "..", dots) == 0;
}

bool path_is_clean(const char *path)
{
    if (strcmp(path, "/") == 0) return true;
    for (const char *c = path; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f) return false;
    if (path[0] != '/') return false;
    for (size_t size; *path; path += size) {
        size = strcspn(++path, "/");
        if (!size || is_dots(path, size, 1) || is_dots(path, size, 2)) return false;
    }
    return true;
}

bool path_is_within(const char *path, const char *folder)
{
    const size_t size = strlen(folder);
    return size == 1 || (strncmp(path, folder, size) == 0 && (!path[size] || path[size] == '/'));
}

static bool append_names(const char *path, char *out, size_t room, size_t *used)
{
    for (size_t size; *(path += strspn(path, "/")); path += size) {
        size = strcspn(path, "/");
        if (is_dots(path, size, 2)) {
            while (*used && out[--*used] != '/') continue;
        } else if (!is_dots(path, size, 1)) {
            if (*used + 1 + size >= room) return false;
            out[(*used)++] = '/';
            memcpy(out + *used, path, size);
            *used += size;
        }
    }
    return true;
}

bool path_make_clean(const char *base, const char *path, char *out, size_t size)
{
    size_t used = 0;
    if (size < 2 || (path[0] != '/' && !append_names(base, out, size, &used))) return false;
    if (!append_names(path, out, size, &used)) return false;
    if (!used) out[used++] = '/';
    out[used] = 0;
    return path_is_clean(out);
}
