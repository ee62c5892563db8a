#include "llm/tools/hub/cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/open/hub_home.h"

static enum core_err make_folders(char *path)
{
    for (char *c = path + 1;; c++) {
        if (*c && *c != '/') continue;
        const char was = *c;
        *c = 0;
        const bool made = mkdir(path, 0777) == 0 || errno == EEXIST;
        *c = was;
        if (!made) return core_error_from_errno(errno);
        if (!was) return CORE_ERR_OK;
    }
}

__attribute__((format(printf, 3, 4))) static void path_in(const struct hub_cache *c, char path[CACHE_PATH_SIZE],
                                                          const char *format, ...)
{
    va_list args;
    const int size = snprintf(path, CACHE_PATH_SIZE, "%s/", c->folder);
    va_start(args, format);
    vsnprintf(path + size, CACHE_PATH_SIZE - (size_t)size, format, args);
    va_end(args);
}

static bool read_ref(struct hub_cache *c)
{
    char path[CACHE_PATH_SIZE];
    path_in(c, path, "refs/main");
    FILE *file = fopen(path, "re");
    const bool good = file && fscanf(file, "%64[0-9a-f]", c->commit) == 1;
    if (file) fclose(file);
    return good;
}

enum core_err hub_cache_open(struct hub_cache *c, const char *repo, const char *commit)
{
    char top[CACHE_PATH_SIZE / 4], path[CACHE_PATH_SIZE];
    *c = (struct hub_cache){0};
    if (!hub_home_variable("HF_HUB_CACHE", top, sizeof top) && !hub_home_path("hub", top, sizeof top))
        return CORE_ERR_TOO_LARGE;
    const int head = snprintf(c->folder, sizeof c->folder, "%s/models--", top);
    for (size_t at = (size_t)head; *repo && at + 3 < sizeof c->folder; repo++) {
        c->folder[at++] = *repo == '/' ? '-' : *repo;
        if (*repo == '/') c->folder[at++] = '-';
    }
    snprintf(c->commit, sizeof c->commit, "%s", commit);
    if (!commit[0]) return read_ref(c) ? CORE_ERR_OK : CORE_ERR_NOT_FOUND;
    path_in(c, path, "blobs");
    enum core_err err = make_folders(path);
    path_in(c, path, "refs");
    if (!err) err = make_folders(path);
    path_in(c, path, "snapshots/%s", c->commit);
    return err ? err : make_folders(path);
}

bool hub_cache_has(const struct hub_cache *c, const struct hub_file *file)
{
    char path[CACHE_PATH_SIZE];
    struct stat st;
    path_in(c, path, "blobs/%s", file->hash);
    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && (uint64_t)st.st_size == file->size;
}

void hub_cache_unfinished(const struct hub_cache *c, const struct hub_file *file, char path[CACHE_PATH_SIZE])
{
    path_in(c, path, "blobs/%s.incomplete", file->hash);
}

enum core_err hub_cache_link(const struct hub_cache *c, const struct hub_file *file)
{
    char path[CACHE_PATH_SIZE], to[HUB_HASH_SIZE + 16];
    hub_cache_path(c, file, path);
    const bool inner = strchr(file->path, '/');
    char *end = strrchr(path, '/');
    *end = 0;
    const enum core_err err = make_folders(path);
    *end = '/';
    if (err) return err;
    snprintf(to, sizeof to, "%s../../blobs/%s", inner ? "../" : "", file->hash);
    unlink(path);
    return symlink(to, path) == 0 ? CORE_ERR_OK : core_error_from_errno(errno);
}

enum core_err hub_cache_finish(const struct hub_cache *c, const struct hub_file *file)
{
    char from[CACHE_PATH_SIZE], to[CACHE_PATH_SIZE];
    hub_cache_unfinished(c, file, from);
    path_in(c, to, "blobs/%s", file->hash);
    return rename(from, to) == 0 ? hub_cache_link(c, file) : core_error_from_errno(errno);
}

enum core_err hub_cache_commit(const struct hub_cache *c)
{
    char path[CACHE_PATH_SIZE];
    path_in(c, path, "refs/main");
    FILE *file = fopen(path, "we");
    if (!file) return core_error_from_errno(errno);
    const bool good = fputs(c->commit, file) >= 0;
    return fclose(file) == 0 && good ? CORE_ERR_OK : core_error_from_errno(errno);
}

void hub_cache_path(const struct hub_cache *c, const struct hub_file *file, char path[CACHE_PATH_SIZE])
{
    path_in(c, path, "snapshots/%s%s%s", c->commit, file ? "/" : "", file ? file->path : "");
}

static void list_file(int folder, const char *name, json_t *list)
{
    char to[CACHE_PATH_SIZE];
    struct stat st;
    const ssize_t size = readlinkat(folder, name, to, sizeof to - 1);
    if (size <= 0 || fstatat(folder, name, &st, 0) != 0) return;  // its blob was deleted
    to[size] = 0;
    const char *hash = strrchr(to, '/');
    json_array_append_new(
        list, json_pack("{s:s, s:s, s:I}", "path", name, "oid", hash ? hash + 1 : to, "size", (json_int_t)st.st_size));
}

static void list_folder(int outer, const char *name, json_t *list)
{
    char path[CACHE_PATH_SIZE];
    const int file = openat(outer, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = file < 0 ? NULL : fdopendir(file);
    for (const struct dirent *e; folder && (e = readdir(folder));)
        if (snprintf(path, sizeof path, "%s/%s", name, e->d_name) < (int)sizeof path) list_file(outer, path, list);
    if (folder) closedir(folder);
}

json_t *hub_cache_list(const struct hub_cache *c)
{
    char path[CACHE_PATH_SIZE];
    json_t *list = json_array();
    hub_cache_path(c, NULL, path);
    DIR *folder = opendir(path);
    for (const struct dirent *e; folder && (e = readdir(folder));) {
        list_file(dirfd(folder), e->d_name, list);
        if (e->d_name[0] != '.') list_folder(dirfd(folder), e->d_name, list);
    }
    if (folder) closedir(folder);
    return list;
}
