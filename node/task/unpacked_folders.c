#include "node/task/unpacked_folders.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/bytes.h"
#include "node/task/compiler.h"
#include "node/sandbox/folder.h"

enum { PATH_ROOM = 4096, UNUSED_S = 3600 };

static bool path_of(const char *tasks, const struct core_hash *object, char out[PATH_ROOM])
{
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, object->bytes, CORE_HASH_SIZE);
    return snprintf(out, PATH_ROOM, "%s/unpacked/%s", tasks, hex) < PATH_ROOM;
}

// Folders are made anew, files are linked. Takes over `from`.
static bool link_entries(int from, int to)
{
    DIR *d = from >= 0 ? fdopendir(from) : NULL;
    bool good = d && to >= 0;
    const char *name;
    while (good && (name = folder_next(d))) {
        struct stat st;
        good = !fstatat(from, name, &st, AT_SYMLINK_NOFOLLOW);
        if (good && S_ISDIR(st.st_mode)) {
            static const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
            good = !mkdirat(to, name, 0755);
            const int inner = good ? openat(to, name, flags) : -1;
            good = good && link_entries(openat(from, name, flags), inner);
            if (inner >= 0) close(inner);
        } else if (good) {
            good = !linkat(from, name, to, name, 0);
        }
    }
    if (d)
        closedir(d);
    else if (from >= 0)
        close(from);
    return good;
}

static bool link_folder(const char *from, const char *to)
{
    static const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    const int source = open(from, flags);
    if (source < 0 || mkdir(to, 0755)) {
        if (source >= 0) close(source);
        return false;
    }
    const int target = open(to, flags);
    const bool good = link_entries(source, target);
    if (target >= 0) close(target);
    if (!good) folder_remove(to);
    return good;
}

bool unpacked_folder_take(const char *tasks, const struct core_hash *object, const char *path)
{
    char kept[PATH_ROOM];
    if (!path_of(tasks, object, kept) || !link_folder(kept, path)) return false;
    (void)utimensat(AT_FDCWD, kept, NULL, 0);  // used now; an error only ends its time earlier
    return true;
}

void unpacked_folder_add(const char *tasks, const struct core_hash *object, const char *path)
{
    char kept[PATH_ROOM];
    if (snprintf(kept, sizeof kept, "%s/unpacked", tasks) >= (int)sizeof kept) return;
    (void)mkdir(kept, 0755);  // an error shows in the next step
    if (path_of(tasks, object, kept)) (void)link_folder(path, kept);
}

static void sweep_cache(const char *tasks, const char *cache, bool all)
{
    char folder[PATH_ROOM], path[PATH_ROOM + NAME_MAX];
    const char *name;
    if (snprintf(folder, sizeof folder, "%s/%s", tasks, cache) >= (int)sizeof folder) return;
    DIR *d = opendir(folder);
    while (d && (name = folder_next(d))) {
        struct stat st;
        snprintf(path, sizeof path, "%s/%s", folder, name);
        if (all || (!lstat(path, &st) && st.st_mtime + UNUSED_S < time(NULL))) folder_remove(path);
    }
    if (d) closedir(d);
}

void unpacked_folders_sweep(const char *tasks, bool all)
{
    sweep_cache(tasks, "unpacked", all);
    sweep_cache(tasks, TASK_CACHES_FOLDER, all);
}
