#include "node/job/copies.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/job/mount/snapshot.h"
#include "node/job/records.h"

static int compare_hashes(const void *a, const void *b)
{
    return strcmp(a, b);
}

static bool has_hash(const struct job_copies *set, const char *hash)
{
    return tfind(hash, &set->hashes, compare_hashes);
}

static void add_hash(struct job_copies *set, const char *hash)
{
    char *item = strdup(hash);
    if (item && tsearch(item, &set->hashes, compare_hashes)) return;
    free(item);
    set->is_incomplete = true;
}

// Frozen files come first in a manifest. Most have none, and each job's end looks at all of them.
static bool begins_with_live_file(const char *record)
{
    char path[PATH_MAX];
    uint8_t head[3 * PATH_MAX];
    struct folder_manifest manifest;
    struct folder_manifest_file file;
    snprintf(path, sizeof path, "%s/" SNAPSHOT_MANIFEST, record);
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return false;
    const ssize_t size = read(fd, head, sizeof head);
    close(fd);
    return size > 0 && folder_manifest_begin((struct slice){head, (size_t)size}, &manifest) &&
           folder_manifest_next(&manifest, &file) && file.kind != SNAPSHOT_FROZEN;
}

// A damaged manifest starts no job, and so needs no copies.
uint64_t job_copies_add(struct job_copies *set, const char *record)
{
    struct writer bytes;
    struct folder_manifest manifest;
    struct folder_manifest_file file;
    uint64_t added = 0;
    if (begins_with_live_file(record)) return 0;
    const int error = folder_snapshot_load(record, SNAPSHOT_MANIFEST, &bytes);
    if (error && error != ENOENT && error != ENOTDIR) set->is_incomplete = true;
    (void)folder_manifest_begin((struct slice){bytes.data, bytes.size}, &manifest);
    while (folder_manifest_next(&manifest, &file) && file.kind == SNAPSHOT_FROZEN) {
        if (has_hash(set, file.hash)) continue;
        add_hash(set, file.hash);
        added += file.size;
    }
    free(bytes.data);
    return added;
}

void job_copies_free(struct job_copies *set)
{
    tdestroy(set->hashes, free);
}

// The marker is emptied and not deleted, since the time of a record's folder is that of its job's end.
void job_copies_release(const char *record)
{
    char marker[PATH_MAX], path[PATH_MAX];
    struct stat st;
    struct writer bytes;
    struct folder_manifest manifest;
    snprintf(marker, sizeof marker, "%s/" SNAPSHOT_ON_CHANGE, record);
    if (stat(marker, &st) || !st.st_size) return;
    snprintf(path, sizeof path, "%s/" SNAPSHOT_MANIFEST, record);
    const bool is_read = !folder_snapshot_load(record, SNAPSHOT_MANIFEST, &bytes) &&
                         folder_manifest_begin((struct slice){bytes.data, bytes.size}, &manifest);
    if (is_read && truncate(path, (off_t)(bytes.size - manifest.rest.size)) == 0) (void)!truncate(marker, 0);
    free(bytes.data);
}

static void add_all_records(struct job_copies *set, const char *home)
{
    char path[PATH_MAX];
    DIR *records = opendir(job_record_path(path, home, "", ""));
    set->is_incomplete = !records;
    if (!records) return;
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(records);
        if (!entry) break;
        if (entry->d_name[0] != '.') (void)job_copies_add(set, job_record_path(path, home, entry->d_name, ""));
    }
    set->is_incomplete |= errno != 0;
    closedir(records);
}

// Any other name is a copy that a killed submission hasn't finished.
static void remove_unused(DIR *copies, const struct job_copies *used)
{
    for (const struct dirent *entry; (entry = readdir(copies));) {
        const bool stays = strcmp(entry->d_name, SNAPSHOT_LOCK) == 0 || has_hash(used, entry->d_name);
        if (!stays) (void)unlinkat(dirfd(copies), entry->d_name, 0);
    }
}

void job_copies_sweep(const char *home)
{
    char path[PATH_MAX];
    struct job_copies used = {0};
    DIR *copies = opendir(job_record_path(path, home, SNAPSHOT_COPIES, ""));
    if (!copies) return;
    const int lock = openat(dirfd(copies), SNAPSHOT_LOCK, O_RDWR | O_CLOEXEC);
    if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) == 0) {
        add_all_records(&used, home);
        if (!used.is_incomplete) remove_unused(copies, &used);
    }
    if (lock >= 0) close(lock);
    closedir(copies);
    job_copies_free(&used);
}
