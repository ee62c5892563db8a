#include "mesh/store/files.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/hash_many.h"
#include "mesh/store/disk.h"

// ---- drafts ----

static void name_draft(struct store *s, struct store_draft *draft)
{
    snprintf(draft->name, sizeof draft->name, "tmp/file%llu", (unsigned long long)s->temporary++);
}

enum core_err store_draft_new(struct store *s, struct store_draft *draft)
{
    name_draft(s, draft);
    draft->fd = openat(s->dir_fd, draft->name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return draft->fd < 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
}

enum core_err store_draft_link(struct store *s, int fd, struct store_draft *draft)
{
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    name_draft(s, draft);
    draft->fd = -1;
    if (linkat(AT_FDCWD, path, s->dir_fd, draft->name, AT_SYMLINK_FOLLOW) != 0) return core_error_from_errno(errno);
    draft->fd = openat(s->dir_fd, draft->name, O_RDONLY | O_CLOEXEC);
    if (draft->fd >= 0) return CORE_ERR_OK;
    enum core_err err = core_error_from_errno(errno);
    store_draft_drop(s, draft);
    return err;
}

void store_draft_drop(struct store *s, struct store_draft *draft)
{
    if (draft->fd >= 0) close(draft->fd);
    draft->fd = -1;
    unlinkat(s->dir_fd, draft->name, 0);
}

enum core_err store_nameless(struct store *s, int *fd)
{
    *fd = openat(s->dir_fd, "tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (*fd >= 0) return CORE_ERR_OK;
    // A file system without such files: one that has lost its name, which can't be linked again.
    struct store_draft draft;
    enum core_err err = store_draft_new(s, &draft);
    if (err) return err;
    *fd = draft.fd;
    draft.fd = -1;
    store_draft_drop(s, &draft);
    return CORE_ERR_OK;
}

enum core_err store_draft_keep(struct store *s, struct store_draft *draft, const struct object_index *index)
{
    // The index first: a file without one names nothing, and is removed when the store is opened.
    enum core_err err = object_write_index(s, index);
    if (!err && fchmod(draft->fd, 0400)) err = core_error_from_errno(errno);
    if (!err) {
        places_remove(&s->places, &index->root);  // a spoilt one makes room
        err = places_add(&s->places, index, true);
    }
    if (!err) err = disk_adopt(s, DISK_FILE, &index->root, draft->name);
    if (err) {
        places_remove(&s->places, &index->root);
        store_draft_drop(s, draft);
        return err;
    }
    close(draft->fd);
    draft->fd = -1;
    // Their bytes lie in the file; it is durable before they go.
    bool alone = false;
    for (uint32_t i = 0; i < index->chunk_count && !alone; i++) alone = disk_has(s, DISK_CHUNK, &index->chunks[i]);
    if (alone) err = store_sync(s);
    for (uint32_t i = 0; i < index->chunk_count && alone && !err; i++)
        err = disk_remove(s, DISK_CHUNK, &index->chunks[i]);
    return err;
}

// ---- those that are kept ----

enum core_err store_file_open(struct store *s, const struct core_hash *root, int *fd, bool *checked)
{
    const struct place_file *f = places_file(&s->places, root);
    *fd = -1;
    if (!f) return CORE_ERR_NOT_FOUND;
    *checked = f->checked;
    return disk_open(s, DISK_FILE, root, fd);
}

void store_file_checked(struct store *s, const struct core_hash *root)
{
    struct place_file *f = places_file(&s->places, root);
    if (f) f->checked = true;
}

uint64_t store_given(const struct store *s, const struct core_hash *root)
{
    const struct place_file *f = places_file(&s->places, root);
    return f ? f->given : 0;
}

void store_gave(struct store *s, const struct core_hash *chunk)
{
    const struct place *at = places_find(&s->places, chunk, NULL);
    if (at) s->places.files[at->file].given += at->size;
}

// Ignores this object's file: chunks that other objects need must exist in another place.
static enum core_err store_file_remove(struct store *s, const struct core_hash *root)
{
    places_remove(&s->places, root);
    return disk_remove(s, DISK_FILE, root);
}

enum core_err files_restore(struct store *s)
{
    struct core_hash *roots;
    uint32_t count;
    enum core_err err = disk_list(s, DISK_FILE, &roots, &count);
    for (uint32_t i = 0; !err && i < count; i++) {
        struct object_index index;
        err = object_open_any(s, &roots[i], &index);
        const bool whole = !err && disk_size(s, DISK_FILE, &roots[i]) == index.size;
        if (whole)
            err = places_add(&s->places, &index, false);
        else if (!err || err == CORE_ERR_NOT_FOUND || err == CORE_ERR_VERIFY_FAILED)
            err = disk_remove(s, DISK_FILE, &roots[i]);
        object_index_free(&index);
    }
    free(roots);
    return err;
}

enum core_err files_read(struct store *s, const struct place *at, void *out, size_t capacity, size_t *size)
{
    int fd;
    *size = at->size;
    if (at->size > capacity) return CORE_ERR_TOO_LARGE;
    enum core_err err = disk_open(s, DISK_FILE, &s->places.files[at->file].root, &fd);
    if (err) return err;
    err = file_read_at(fd, out, at->size, at->offset);
    close(fd);
    return err == CORE_ERR_IO ? CORE_ERR_VERIFY_FAILED : err;  // as disk_read
}

enum core_err files_get(struct store *s, const struct core_hash *hash, void *out, size_t capacity, size_t *size)
{
    struct place *at = places_find(&s->places, hash, NULL);
    if (!at) return CORE_ERR_NOT_FOUND;
    const enum core_err err = files_read(s, at, out, capacity, size);
    if (err && err != CORE_ERR_TRUNCATED && err != CORE_ERR_NOT_FOUND && err != CORE_ERR_VERIFY_FAILED) return err;
    const struct core_hash actual = err ? (struct core_hash){0} : hash_leaf(out, at->size);
    if (!err && hash_equal(&actual, hash)) return CORE_ERR_OK;
    at->size = 0;
    s->places.files[at->file].checked = false;
    return CORE_ERR_VERIFY_FAILED;
}

enum core_err files_release(struct store *s, const struct object_index *index,
                            bool (*kept)(const void *context, const struct core_hash *hash), const void *context)
{
    if (!places_file(&s->places, &index->root)) return CORE_ERR_OK;
    bool saved = false;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; !err && i < index->chunk_count; i++) {
        const struct core_hash *hash = &index->chunks[i];
        size_t size;
        if (!kept(context, hash) || disk_has(s, DISK_CHUNK, hash) || places_find(&s->places, hash, &index->root))
            continue;
        err = files_get(s, hash, s->buffer, STORE_CHUNK_SIZE, &size);
        if (err == CORE_ERR_VERIFY_FAILED || err == CORE_ERR_NOT_FOUND) {  // lost already
            err = CORE_ERR_OK;
            continue;
        }
        if (!err) err = disk_write(s, DISK_CHUNK, hash, s->buffer, size);
        saved = true;
    }
    if (!err && saved) err = store_sync(s);
    return err ? err : store_file_remove(s, &index->root);
}

// ---- without a store ----

struct indexing {
    int fd, copy;
    struct file_progress *progress;
    uint8_t *buffer;  // HASH_AT_ONCE chunks
    struct object_index *index;
};

// The part of `size` bytes that lies in the file from `at` on.
static enum core_err index_part(const struct indexing *j, uint64_t at, uint64_t size)
{
    struct object_index *index = j->index;
    struct object_part *part = &index->parts[index->part_count++];
    *part = (struct object_part){.size = size, .first = index->chunk_count};
    for (const uint64_t end = at + size; at < end;) {
        struct slice leaves[HASH_AT_ONCE];
        uint32_t count = 0;
        size_t now = 0;
        for (; count < HASH_AT_ONCE && at + now < end; now += leaves[count++].size) {
            const uint64_t left = end - at - now;
            leaves[count] = (struct slice){j->buffer + now, left < STORE_CHUNK_SIZE ? left : STORE_CHUNK_SIZE};
        }
        enum core_err err = file_cancelled(j->progress) ? CORE_ERR_INTERRUPTED : CORE_ERR_OK;
        if (!err) err = file_read_at(j->fd, j->buffer, now, at);
        if (!err && j->copy >= 0) err = file_write_at(j->copy, (struct slice){j->buffer, now}, at);
        if (err) return err;
        if (j->copy >= 0) file_write_out(j->copy, at, now);
        hash_leaves(leaves, count, index->chunks + index->chunk_count);
        index->chunk_count += count;
        part->count += count;
        at += now;
        if (j->progress) atomic_store(&j->progress->done, at);
    }
    return CORE_ERR_OK;
}

enum core_err object_index_parts(int fd, const uint64_t *sizes, uint32_t parts, int copy,
                                 struct file_progress *progress, struct object_index *index)
{
    uint64_t chunks = 0, size = 0, at = 0;
    *index = (struct object_index){0};
    for (uint32_t i = 0; i < parts; i++) {
        chunks += sizes[i] / STORE_CHUNK_SIZE + (sizes[i] % STORE_CHUNK_SIZE != 0);
        size += sizes[i];
    }
    if (chunks > OBJECT_INDEX_LIMIT / CORE_HASH_SIZE - parts) return CORE_ERR_TOO_LARGE;
    // Shares whole blocks if the file system can: a snapshot of the file at one moment.
    if (copy >= 0 && ioctl(copy, FICLONE, fd) == 0) {
        if (ftruncate(copy, (off_t)size)) return core_error_from_errno(errno);
        fd = copy;
        copy = -1;
    }
    const struct indexing j = {fd, copy, progress, malloc(HASH_AT_ONCE * STORE_CHUNK_SIZE), index};
    index->parts = calloc(parts, sizeof *index->parts);
    index->chunks = malloc((chunks + 1) * sizeof *index->chunks);
    enum core_err err = j.buffer && index->parts && index->chunks ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; !err && i < parts; at += sizes[i++]) err = index_part(&j, at, sizes[i]);
    free(j.buffer);
    if (!err) err = object_index_finish(index);
    if (err) object_index_free(index);
    return err;
}

enum core_err object_index_file(int fd, uint64_t size, int copy, struct file_progress *progress,
                                struct object_index *index)
{
    return object_index_parts(fd, &size, 1, copy, progress, index);
}

enum core_err object_check_file(int fd, const struct object_index *index, struct file_progress *progress)
{
    struct stat st;
    if (fstat(fd, &st)) return core_error_from_errno(errno);
    if ((uint64_t)st.st_size != index->size) return CORE_ERR_VERIFY_FAILED;
    uint8_t *buffer = malloc(HASH_AT_ONCE * STORE_CHUNK_SIZE);
    enum core_err err = buffer ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    uint64_t at = 0;
    for (uint32_t i = 0; !err && i < index->chunk_count;) {
        struct slice leaves[HASH_AT_ONCE];
        struct core_hash hashes[HASH_AT_ONCE];
        uint32_t count = 0;
        size_t now = 0;
        for (; count < HASH_AT_ONCE && i + count < index->chunk_count; now += leaves[count++].size)
            leaves[count] = (struct slice){buffer + now, object_chunk_size(index, i + count)};
        if (file_cancelled(progress)) err = CORE_ERR_INTERRUPTED;
        if (!err) err = file_read_at(fd, buffer, now, at);
        if (err) break;
        hash_leaves(leaves, count, hashes);
        if (memcmp(hashes, index->chunks + i, count * sizeof *hashes) != 0) err = CORE_ERR_VERIFY_FAILED;
        i += count;
        at += now;
        if (progress) atomic_store(&progress->done, at);
    }
    free(buffer);
    return err;
}

enum core_err store_chunk_open(struct store *s, const struct core_hash *hash, int *fd)
{
    return disk_open(s, DISK_CHUNK, hash, fd);
}
