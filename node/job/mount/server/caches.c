// Libraries' caches on the server: writable mounts whose present files are read-only. A file's time of change tells
// which these are, so a cache's size costs nothing.
#include <string.h>
#include <sys/stat.h>

#include "core/path.h"
#include "node/job/mount/server/state.h"

void folder_server_guard_cache(struct folder_server *s, const char *mount)
{
    folder_append(&s->caches, mount, strlen(mount) + 1);
    s->caches_ns = folder_disk_time_ns();
}

const char *folder_find_cache(const struct folder_server *s, const char *path)
{
    for (size_t at = 0; at < s->caches.size;) {
        const char *cache = (const char *)s->caches.data + at;
        if (path_is_within(path, cache)) return cache;
        at += strlen(cache) + 1;
    }
    return NULL;
}

// An empty file has nothing to lose, and programs open their locks for writing.
bool folder_is_present_in_cache(const struct folder_server *s, const char *path, const struct folder_entry *entry)
{
    const bool has_content = entry->mode && !S_ISDIR(entry->mode) && entry->size;
    return has_content && entry->ctime_ns < s->caches_ns && folder_find_cache(s, path);
}
