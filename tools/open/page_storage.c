#include "tools/open/page_storage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/text.h"

enum { NAME_MAX_BYTES = 160, PATH_NAME_SIZE = 256, PATH_SIZE = HOME_PATH_SIZE + 256 };

// `name` "": the folder itself.
static void path_of(const struct page_storage *d, const char *folder, const char *name, char path[PATH_SIZE])
{
    char inside[PATH_NAME_SIZE];
    snprintf(inside, sizeof inside, "%s%s%s", folder, name[0] ? "/" : "", name);
    home_file(&d->home, inside, path);
}

static void remove_all(char *path)
{
    char *const roots[] = {path, NULL};
    FTS *fts = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    for (FTSENT *e; fts && (e = fts_read(fts));) {
        if (e->fts_info == FTS_DP) (void)rmdir(e->fts_accpath);
        if (e->fts_info != FTS_D && e->fts_info != FTS_DP) (void)unlink(e->fts_accpath);
    }
    if (fts) fts_close(fts);
}

// Deletes files of pages that crashed.
static void remove_left(const struct page_storage *d)
{
    char path[PATH_SIZE];
    path_of(d, "dropped", "", path);
    DIR *folder = opendir(path);
    for (struct dirent *e; folder && (e = readdir(folder));) {
        const long pid = strtol(e->d_name, NULL, 10);
        if (pid <= 0 || kill((pid_t)pid, 0) == 0 || errno != ESRCH) continue;
        path_of(d, "dropped", e->d_name, path);
        remove_all(path);
    }
    if (folder) closedir(folder);
}

enum core_err page_storage_open(struct page_storage *d)
{
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
    const bool own = data && data[0] == '/';
    *d = (struct page_storage){.home.lock = -1};
    if (!own && (!home || home[0] != '/')) return CORE_ERR_NOT_FOUND;
    const int size =
        snprintf(d->home.path, sizeof d->home.path, "%s%s/mycel", own ? data : home, own ? "" : "/.local/share");
    if (size >= (int)sizeof d->home.path) return CORE_ERR_TOO_LARGE;
    snprintf(d->dropped, sizeof d->dropped, "dropped/%d", getpid());
    enum core_err err = home_make_folders(&d->home, "talks/-");
    if (!err) err = home_make_folders(&d->home, "dropped/-");
    if (!err) remove_left(d);
    return err;
}

void page_storage_close(struct page_storage *d)
{
    char path[PATH_SIZE];
    path_of(d, d->dropped, "", path);
    remove_all(path);
}

bool page_storage_id(const char *text)
{
    return strlen(text) == PAGE_STORAGE_ID_SIZE - 1 && strspn(text, "0123456789abcdef") == PAGE_STORAGE_ID_SIZE - 1;
}

// ---- talks ----

static int newest_first(const void *a, const void *b)
{
    const json_int_t x = json_integer_value(json_object_get(*(json_t *const *)a, "changed_s")),
                     y = json_integer_value(json_object_get(*(json_t *const *)b, "changed_s"));
    return x < y ? 1 : x > y ? -1 : 0;
}

static json_t *describe(const struct page_storage *d, const char *id)
{
    char path[PATH_SIZE];
    struct stat file;
    path_of(d, "talks", id, path);
    json_t *talk = stat(path, &file) == 0 ? json_load_file(path, JSON_ALLOW_NUL, NULL) : NULL,
           *title = json_incref(json_object_get(talk, "title"));
    json_decref(talk);
    if (!title) return NULL;
    return json_pack("{s:s,s:o,s:I}", "id", id, "title", title, "changed_s", (json_int_t)file.st_mtime);
}

json_t *page_storage_talks(const struct page_storage *d)
{
    json_t *all[PAGE_STORAGE_TALKS_MAX], *list = json_array();
    size_t count = 0;
    char path[PATH_SIZE];
    path_of(d, "talks", "", path);
    DIR *folder = opendir(path);
    for (struct dirent *e; folder && count < PAGE_STORAGE_TALKS_MAX && (e = readdir(folder));)
        if (page_storage_id(e->d_name) && (all[count] = describe(d, e->d_name))) count++;
    if (folder) closedir(folder);
    qsort(all, count, sizeof(json_t *), newest_first);
    check(list);
    for (size_t i = 0; i < count; i++) json_array_append_new(list, all[i]);
    return list;
}

enum core_err page_storage_talk_read(const struct page_storage *d, const char *id, char **text, size_t *size)
{
    char path[PATH_SIZE];
    struct stat file;
    path_of(d, "talks", id, path);
    const int fd = page_storage_id(id) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) return CORE_ERR_NOT_FOUND;
    enum core_err err = fstat(fd, &file) ? CORE_ERR_IO : CORE_ERR_OK;
    *size = err ? 0 : (size_t)file.st_size;
    *text = err ? NULL : malloc(*size + 1);
    if (!err && !*text) err = CORE_ERR_NO_MEMORY;
    if (!err) err = file_read_at(fd, (uint8_t *)*text, *size, 0);
    close(fd);
    if (err) free(*text);
    return err;
}

static size_t talks_count(const struct page_storage *d)
{
    char path[PATH_SIZE];
    size_t count = 0;
    path_of(d, "talks", "", path);
    DIR *folder = opendir(path);
    for (struct dirent *e; folder && (e = readdir(folder));) count += page_storage_id(e->d_name);
    if (folder) closedir(folder);
    return count;
}

static const char *text_of(const json_t *talk, const char *key)
{
    const char *text = json_string_value(json_object_get(talk, key));
    return text ? text : "";
}

static enum core_err write_after(const struct page_storage *d, const char *id, const json_t *talk, struct slice text)
{
    char name[32], path[PATH_SIZE];
    path_of(d, "talks", id, path);
    json_t *before = json_load_file(path, JSON_ALLOW_NUL, NULL);
    const bool other = before && strcmp(text_of(before, "stamp"), text_of(talk, "after")) != 0;
    json_decref(before);
    if (other) return CORE_ERR_EXISTS;
    if (access(path, F_OK) && talks_count(d) >= PAGE_STORAGE_TALKS_MAX) return CORE_ERR_LIMIT;
    snprintf(name, sizeof name, "talks/%s", id);
    return home_write(&d->home, name, text);
}

enum core_err page_storage_talk_write(const struct page_storage *d, const char *id, struct slice text)
{
    char path[PATH_SIZE];
    json_t *talk = json_loadb((const char *)text.data, text.size, JSON_ALLOW_NUL, NULL);
    enum core_err err = CORE_ERR_MALFORMED;
    path_of(d, "talks", "", path);
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);  // its lock: other pages of this user write, too
    if (page_storage_id(id) && json_is_string(json_object_get(talk, "title")))
        err =
            folder >= 0 && flock(folder, LOCK_EX) == 0 ? write_after(d, id, talk, text) : core_error_from_errno(errno);
    if (folder >= 0) close(folder);
    json_decref(talk);
    return err;
}

enum core_err page_storage_talk_forget(const struct page_storage *d, const char *id)
{
    char path[PATH_SIZE];
    path_of(d, "talks", id, path);
    return page_storage_id(id) && unlink(path) == 0 ? CORE_ERR_OK : CORE_ERR_NOT_FOUND;
}

static bool talk_names(const struct page_storage *d, const char *id, const char *document)
{
    char path[PATH_SIZE];
    size_t i;
    json_t *turn;
    bool found = false;
    path_of(d, "talks", id, path);
    json_t *talk = json_load_file(path, JSON_ALLOW_NUL, NULL);
    json_array_foreach(json_object_get(talk, "turns"), i, turn)
    {
        const json_t *documents = json_object_get(turn, "documents");
        found |= strcmp(text_of(json_object_get(turn, "document"), "id"), document) == 0;  // as mycel 1.0 saves it
        for (size_t k = 0; k < json_array_size(documents); k++)
            found |= strcmp(text_of(json_array_get(documents, k), "id"), document) == 0;
    }
    json_decref(talk);
    return found;
}

bool page_storage_talks_name(const struct page_storage *d, const char *document)
{
    char path[PATH_SIZE];
    bool found = false;
    path_of(d, "talks", "", path);
    DIR *folder = opendir(path);
    for (struct dirent *e; folder && !found && (e = readdir(folder));)
        found = page_storage_id(e->d_name) && talk_names(d, e->d_name, document);
    if (folder) closedir(folder);
    return found;
}

// ---- dropped files ----

enum core_err page_storage_drop(const struct page_storage *d, const char *name, int *fd, char id[PAGE_STORAGE_ID_SIZE])
{
    char path[PATH_SIZE];
    uint8_t drawn[(PAGE_STORAGE_ID_SIZE - 1) / 2];
    const size_t size = strlen(name);
    if (!size || size > NAME_MAX_BYTES || name[0] == '.' || strchr(name, '/') || !text_is_plain(name, size))
        return CORE_ERR_MALFORMED;
    randombytes_buf(drawn, sizeof drawn);
    sodium_bin2hex(id, PAGE_STORAGE_ID_SIZE, drawn, sizeof drawn);
    char inside[PATH_NAME_SIZE];
    snprintf(inside, sizeof inside, "%s/%s/%s", d->dropped, id, name);
    enum core_err err = home_make_folders(&d->home, inside);
    if (err) return err;
    home_file(&d->home, inside, path);
    *fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return *fd < 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
}

char *page_storage_find(void *desk, const char *id)
{
    const struct page_storage *d = desk;
    char path[PATH_SIZE], *found = NULL;
    if (!page_storage_id(id)) return NULL;
    path_of(d, d->dropped, id, path);
    DIR *folder = opendir(path);
    for (struct dirent *e; folder && !found && (e = readdir(folder));)
        if (e->d_name[0] != '.' && asprintf(&found, "%s/%s", path, e->d_name) < 0) found = NULL;
    if (folder) closedir(folder);
    return found;
}
