#include "node/store/shared_files.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/hash_many.h"
#include "node/store/host_files.h"
#include "mesh/store/holds.h"

enum { PIPE_MS = 60000, PARTS = 2 /* of an object that is put */ };

static enum core_err draft_new(struct shared_store *s, struct store_draft *draft)
{
    pthread_mutex_lock(&s->mutex);
    enum core_err err = store_draft_new(s->store, draft);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

static enum core_err draft_link(struct shared_store *s, int fd, struct store_draft *draft)
{
    pthread_mutex_lock(&s->mutex);
    enum core_err err = store_draft_link(s->store, fd, draft);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

// Does the object stay when the store is cleaned?
enum stay { STAYS_NOT, STAYS_KEPT, STAYS_PINNED };

// Under the lock that has covered the object's put. `out` receives the root once the object stays.
static enum core_err make_stay(struct shared_store *s, const struct core_hash *root, enum stay stay,
                               struct core_hash *out)
{
    if (stay == STAYS_NOT) return CORE_ERR_OK;
    enum core_err err = stay == STAYS_PINNED ? object_pin(s->store, root) : object_keep(s->store, root);
    if (!err && stay == STAYS_KEPT) err = object_hold(s->store, root);
    if (!err) *out = *root;
    return err;
}

// Finishes the draft file.
static enum core_err draft_keep(struct shared_store *s, struct store_draft *draft, const struct object_index *index,
                                enum stay stay, struct core_hash *root)
{
    // Without holding the lock, since gigabytes are written to disk.
    const enum core_err synced = fsync(draft->fd) ? core_error_from_errno(errno) : CORE_ERR_OK;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = synced;
    if (err)
        store_draft_drop(s->store, draft);
    else
        err = store_draft_keep(s->store, draft, index);
    if (!err) err = make_stay(s, &index->root, stay, root);
    pthread_mutex_unlock(&s->mutex);
    if (!err) err = shared_store_sync(s);
    if (!err && !index->reader_count) host_files_tell(&index->root, s->path);
    return err;
}

static void draft_drop(struct shared_store *s, struct store_draft *draft)
{
    pthread_mutex_lock(&s->mutex);
    store_draft_drop(s->store, draft);
    pthread_mutex_unlock(&s->mutex);
}

// ---- a local file becomes an object ----

static enum core_err unchanged(int fd, const struct stat *st)
{
    struct stat now;
    if (fstat(fd, &now)) return core_error_from_errno(errno);
    const bool same = now.st_size == st->st_size && now.st_mtim.tv_sec == st->st_mtim.tv_sec &&
                      now.st_mtim.tv_nsec == st->st_mtim.tv_nsec;
    return same ? CORE_ERR_OK : CORE_ERR_VERIFY_FAILED;
}

// An open file, and how its object should be stored.
struct putting {
    int fd;
    const uint64_t *sizes;  // sizes of the object's parts
    uint32_t parts;
    enum stay stay;
    struct slice readers;
    struct stat st;
};

static enum core_err put_slices(struct shared_store *s, const struct slice *parts, uint32_t count, enum stay stay,
                                struct slice readers, struct core_hash *root)
{
    struct core_hash made;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_put_for(s->store, parts, count, readers, &made);
    if (!err) err = make_stay(s, &made, stay, root);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

enum core_err shared_store_put_bytes(struct shared_store *s, struct slice bytes, struct slice readers,
                                     struct core_hash *root)
{
    return put_slices(s, &bytes, 1, STAYS_KEPT, readers, root);
}

// The chunks aren't durable yet.
static enum core_err put_chunks(struct shared_store *s, const struct putting *p, struct core_hash *root)
{
    const size_t size = (size_t)p->st.st_size;
    struct slice parts[PARTS];
    uint8_t *bytes = malloc(size + 1), *at = bytes;
    if (!bytes) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < p->parts; at += p->sizes[i++]) parts[i] = (struct slice){at, (size_t)p->sizes[i]};
    enum core_err err = file_read_at(p->fd, bytes, size, 0);
    if (err == CORE_ERR_TRUNCATED) err = CORE_ERR_VERIFY_FAILED;  // the file has changed
    if (!err) err = unchanged(p->fd, &p->st);
    if (!err) err = put_slices(s, parts, p->parts, p->stay, p->readers, root);
    free(bytes);
    return err;
}

static enum core_err put_whole(struct shared_store *s, const struct putting *p, struct file_progress *progress,
                               struct core_hash *root)
{
    struct store_draft draft;
    struct object_index index;
    // A file from shared_store_new_file has no name, and no other process writes to it.
    const bool ours = p->st.st_nlink == 0 && draft_link(s, p->fd, &draft) == CORE_ERR_OK;
    enum core_err err = ours ? CORE_ERR_OK : draft_new(s, &draft);
    if (err) return err;
    err = object_index_parts(p->fd, p->sizes, p->parts, ours ? -1 : draft.fd, progress, &index);
    if (!err) err = object_index_restrict(&index, p->readers);
    if (!err) err = unchanged(p->fd, &p->st);
    if (err == CORE_ERR_TRUNCATED) err = CORE_ERR_VERIFY_FAILED;
    if (err)
        draft_drop(s, &draft);
    else
        err = draft_keep(s, &draft, &index, p->stay, root);
    object_index_free(&index);
    return err;
}

static enum core_err put(struct shared_store *s, struct putting *p, struct file_progress *progress,
                         struct core_hash *root)
{
    return p->st.st_size < STORE_FILE_LEAST ? put_chunks(s, p, root) : put_whole(s, p, progress, root);
}

enum core_err shared_store_put_file(struct shared_store *s, int fd, struct file_progress *progress,
                                    struct core_hash *root)
{
    enum core_err err = shared_store_put_soon(s, fd, OBJECT_FOR_ALL, progress, root);
    return err ? err : shared_store_sync(s);
}

enum core_err shared_store_put_soon(struct shared_store *s, int fd, struct slice readers,
                                    struct file_progress *progress, struct core_hash *root)
{
    struct putting p = {.fd = fd, .parts = 1, .stay = STAYS_KEPT, .readers = readers};
    if (fstat(fd, &p.st)) return core_error_from_errno(errno);
    if (!S_ISREG(p.st.st_mode)) return CORE_ERR_UNSUPPORTED;
    const uint64_t size = (uint64_t)p.st.st_size;
    p.sizes = &size;
    return put(s, &p, progress, root);
}

enum core_err shared_store_put_parts(struct shared_store *s, int fd, const uint64_t *sizes, uint32_t parts,
                                     struct core_hash *root)
{
    struct putting p = {.fd = fd, .sizes = sizes, .parts = parts, .stay = STAYS_PINNED};
    uint64_t size = 0;
    check(parts <= PARTS);
    for (uint32_t i = 0; i < parts; i++) size += sizes[i];
    if (fstat(fd, &p.st)) return core_error_from_errno(errno);
    check((uint64_t)p.st.st_size == size);
    const enum core_err err = put(s, &p, NULL, root);
    return err ? err : shared_store_sync(s);
}

// Copies the next bytes of a pipe to the draft.
static enum core_err pour(int from, int to, uint64_t size, struct file_progress *progress)
{
    uint8_t *buffer = malloc(STORE_CHUNK_SIZE);
    enum core_err err = buffer ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint64_t at = 0; !err && at < size;) {
        struct pollfd p = {.fd = from, .events = POLLIN};
        const size_t now = size - at < STORE_CHUNK_SIZE ? size - at : STORE_CHUNK_SIZE;
        if (poll(&p, 1, PIPE_MS) == 0) err = CORE_ERR_TIMED_OUT;
        const ssize_t n = err ? 0 : read(from, buffer, now);
        if (n < 0 && errno != EINTR) err = core_error_from_errno(errno);
        if (n == 0 && !err) err = CORE_ERR_TRUNCATED;
        if (n <= 0) continue;
        err = file_write_at(to, (struct slice){buffer, (size_t)n}, at);
        at += (size_t)n;
        if (progress) atomic_store(&progress->done, at);
    }
    free(buffer);
    return err;
}

enum core_err shared_store_put_pipe(struct shared_store *s, int fd, uint64_t size, struct slice readers,
                                    struct file_progress *progress, struct core_hash *root)
{
    struct store_draft draft;
    struct object_index index = {0};
    enum core_err err = draft_new(s, &draft);
    if (err) return err;
    err = pour(fd, draft.fd, size, progress);
    if (!err) err = object_index_file(draft.fd, size, -1, NULL, &index);
    if (!err) err = object_index_restrict(&index, readers);
    if (err)
        draft_drop(s, &draft);
    else
        err = draft_keep(s, &draft, &index, STAYS_KEPT, root);
    object_index_free(&index);
    return err;
}

enum core_err shared_store_new_file(struct shared_store *s, int *fd)
{
    pthread_mutex_lock(&s->mutex);
    enum core_err err = store_nameless(s->store, fd);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

// ---- an object is mapped ----

static enum core_err map(int fd, uint64_t size, struct slice *bytes)
{
    if (size == 0) return CORE_ERR_TOO_SHORT;
    void *at = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED) return core_error_from_errno(errno);
    *bytes = (struct slice){at, size};
    return CORE_ERR_OK;
}

// Maps this store's own file. NOT_FOUND also if it is damaged: then its chunks are checked one by one.
static enum core_err map_own(struct shared_store *s, const struct core_hash *root, struct slice *bytes)
{
    struct object_index index;
    int fd = -1;
    bool checked = false;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open(s->store, root, &index);
    if (!err) err = store_file_open(s->store, root, &fd, &checked);
    pthread_mutex_unlock(&s->mutex);
    if (!err && !checked) {
        err = object_check_file(fd, &index, NULL);
        pthread_mutex_lock(&s->mutex);
        if (!err) store_file_checked(s->store, root);
        pthread_mutex_unlock(&s->mutex);
    }
    if (!err) err = map(fd, index.size, bytes);
    if (fd >= 0) close(fd);
    object_index_free(&index);
    return err == CORE_ERR_VERIFY_FAILED ? CORE_ERR_NOT_FOUND : err;
}

// Uses the file of another peer on this host: by a link, or as a copy if it is on another disk.
static enum core_err take_hosts(struct shared_store *s, const struct core_hash *root)
{
    struct object_index index, copied = {0};
    struct store_draft draft;
    int fd;
    enum core_err err = host_files_find(root, &fd, &index);
    if (err) return err;
    const bool linked = draft_link(s, fd, &draft) == CORE_ERR_OK;
    if (linked) {
        err = object_check_file(draft.fd, &index, NULL);
    } else {
        err = draft_new(s, &draft);
        if (!err) err = object_index_file(fd, index.size, draft.fd, NULL, &copied);
        if (!err) err = object_check_file(draft.fd, &index, NULL);
    }
    if (!err)
        err = draft_keep(s, &draft, &index, STAYS_NOT, NULL);
    else if (draft.fd >= 0)
        draft_drop(s, &draft);
    close(fd);
    object_index_free(&copied);
    object_index_free(&index);
    return err == CORE_ERR_VERIFY_FAILED ? CORE_ERR_NOT_FOUND : err;
}

// Copies all chunks of an object to a file. It reads to the end even if some are damaged, so that a single fetch can
// replace all missing chunks.
static enum core_err copy_chunks(struct shared_store *s, const struct object_index *index, int fd,
                                 struct file_progress *progress)
{
    uint8_t *buffer = malloc(HASH_AT_ONCE * STORE_CHUNK_SIZE);
    enum core_err err = buffer ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    bool spoilt = false;
    uint64_t at = 0;
    for (uint32_t i = 0; !err && i < index->chunk_count;) {
        struct chunk_read reads[HASH_AT_ONCE];
        uint32_t count = 0;
        for (; count < HASH_AT_ONCE && i + count < index->chunk_count; count++)
            reads[count] =
                (struct chunk_read){.hash = index->chunks[i + count], .out = buffer + (size_t)count * STORE_CHUNK_SIZE};
        if (file_cancelled(progress)) {
            err = CORE_ERR_INTERRUPTED;
            break;
        }
        shared_store_chunks(s, reads, count);
        for (uint32_t n = 0; n < count && !err; n++, i++) {
            const uint32_t size = object_chunk_size(index, i);
            err = reads[n].err;
            const bool wrong = err == CORE_ERR_VERIFY_FAILED || (!err && reads[n].size != size);
            if (wrong) err = CORE_ERR_OK;
            if (!wrong && !err) err = file_write_at(fd, (struct slice){reads[n].out, size}, at);
            spoilt |= wrong;
            at += size;
        }
        if (!err) file_write_out(fd, 0, at);
        if (progress) atomic_store(&progress->done, at);
    }
    free(buffer);
    return !err && spoilt ? CORE_ERR_NOT_FOUND : err;
}

// Joins chunks that are stored separately, or in a partly damaged file.
static enum core_err gather(struct shared_store *s, const struct core_hash *root)
{
    struct object_index index;
    struct store_draft draft = {.fd = -1};
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open(s->store, root, &index);
    if (err == CORE_ERR_VERIFY_FAILED || (!err && object_missing(s->store, &index))) err = CORE_ERR_NOT_FOUND;
    if (!err) err = store_draft_new(s->store, &draft);
    pthread_mutex_unlock(&s->mutex);
    if (!err) err = copy_chunks(s, &index, draft.fd, NULL);
    if (!err)
        err = draft_keep(s, &draft, &index, STAYS_NOT, NULL);
    else if (draft.fd >= 0)
        draft_drop(s, &draft);
    object_index_free(&index);
    return err;
}

enum core_err shared_store_map(struct shared_store *s, const struct core_hash *root, struct slice *bytes)
{
    *bytes = (struct slice){0};
    enum core_err err = map_own(s, root, bytes);
    if (err != CORE_ERR_NOT_FOUND) return err;
    err = take_hosts(s, root);
    if (err == CORE_ERR_NOT_FOUND) err = gather(s, root);
    return err ? err : map_own(s, root, bytes);
}

void shared_store_unmap(struct slice bytes)
{
    if (bytes.size) munmap((void *)(uintptr_t)bytes.data, bytes.size);
}

enum core_err shared_store_write(struct shared_store *s, const struct core_hash *root, const struct core_id *member,
                                 int fd, struct file_progress *progress)
{
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open_for(s->store, root, member, &index);
    if (!err && object_missing(s->store, &index)) err = CORE_ERR_NOT_FOUND;
    pthread_mutex_unlock(&s->mutex);
    if (!err) err = copy_chunks(s, &index, fd, progress);
    if (!err && ftruncate(fd, (off_t)index.size)) err = core_error_from_errno(errno);
    object_index_free(&index);
    return err == CORE_ERR_VERIFY_FAILED ? CORE_ERR_NOT_FOUND : err;
}
