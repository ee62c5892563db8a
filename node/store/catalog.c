#include "node/store/catalog.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/hash_many.h"
#include "mesh/buffer.h"
#include "node/net/network.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "mesh/store/files.h"

enum { LENT_KEPT = 16 << 20 };

static struct catalog_object *find_root(const struct catalog *c, const struct core_hash *root)
{
    for (uint32_t i = c->count; i > 0; i--)
        if (hash_equal(&c->objects[i - 1]->root, root)) return c->objects[i - 1];
    return NULL;
}

const struct catalog_object *catalog_find(const struct catalog *c, const struct core_hash *root)
{
    return find_root(c, root);
}

static void free_object(struct catalog_object *o)
{
    free(o->chunks);
    free(o->index);
    free(o->waiters);
    free(o);
}

static bool grow(struct catalog *c)
{
    if (c->count < c->capacity) return true;
    uint32_t capacity = c->capacity ? 2 * c->capacity : 64;
    struct catalog_object **grown = realloc(c->objects, capacity * sizeof(struct catalog_object *));
    if (!grown) return false;
    c->objects = grown;
    c->capacity = capacity;
    return true;
}

void catalog_add(struct catalog *c, const struct core_hash *run, const struct core_hash *root, const char *name,
                 const struct catalog_format *format, const void *shape)
{
    check(strlen(name) < RUN_FILE_NAME && c->count <= CATALOG_MAX);
    // Runs with the same training have the same parameters, each in its own file.
    const struct catalog_object *same = find_root(c, root);
    if (same && strcmp(same->name, name) == 0) return;
    if (c->count == CATALOG_MAX)
        runtime_refused(c->rt, CATALOG_MAX, "states of runs that members can fetch", "`mycel runs rm` old runs");
    if (c->count == CATALOG_MAX || !grow(c)) return;
    struct catalog_object *o = calloc(1, sizeof *o + format->shape_size);
    if (!o) return;
    *o = (struct catalog_object){.root = *root, .run = *run, .format = format, .serial = ++c->serial};
    memcpy(o->shape, shape, format->shape_size);
    strncpy(o->name, name, sizeof o->name - 1);
    c->objects[c->count++] = o;
}

void catalog_forget_file(struct catalog *c, const char *name)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        if (strcmp(c->objects[i]->name, name) == 0)
            free_object(c->objects[i]);
        else
            c->objects[kept++] = c->objects[i];
    }
    c->count = kept;
}

void catalog_rest(struct catalog *c, const struct core_hash *run)
{
    for (uint32_t i = 0; i < c->count; i++) {
        struct catalog_object *o = c->objects[i];
        if (o->state != CATALOG_INDEXED || !hash_equal(&o->run, run)) continue;
        free(o->chunks);
        free(o->index);
        o->chunks = NULL;
        o->index = NULL;
        o->chunk_count = 0;
        o->state = CATALOG_KNOWN;
    }
}

void catalog_trim(struct catalog *c)
{
    if (c->lent && !c->serving) buffer_pool_trim(c->lent);
}

void catalog_close(struct catalog *c)
{
    if (c->lent) buffer_pool_close(c->lent);
    c->lent = NULL;
    for (uint32_t i = 0; i < c->count; i++) free_object(c->objects[i]);
    free(c->objects);
    c->objects = NULL;
    c->count = c->capacity = 0;
}

// ---- indexing, on a worker ----

struct index_job {
    struct worker_job job;
    struct catalog *catalog;
    const struct home *home;
    uint64_t serial;
    struct core_hash root;
    char name[RUN_FILE_NAME];
    const struct catalog_format *format;
    struct object_index index;
    struct catalog_chunk *chunks;
    uint8_t *encoded;
    size_t encoded_size;
    uint64_t shape[];  // a copy, since the object may be forgotten meanwhile
};

static enum core_err index_part(struct index_job *j, int fd, uint8_t *buffer, uint32_t part, uint64_t offset,
                                uint64_t size)
{
    struct object_part *p = &j->index.parts[part];
    *p = (struct object_part){.size = size, .first = j->index.chunk_count};
    for (uint64_t at = 0; at < size; at += STORE_CHUNK_SIZE) {
        uint32_t now = size - at < STORE_CHUNK_SIZE ? (uint32_t)(size - at) : STORE_CHUNK_SIZE;
        if (pread(fd, buffer, now, (off_t)(offset + at)) != (ssize_t)now) return CORE_ERR_IO;
        struct catalog_chunk *chunk = &j->chunks[j->index.chunk_count];
        *chunk = (struct catalog_chunk){.hash = hash_leaf(buffer, now), .offset = offset + at, .size = now};
        j->index.chunks[j->index.chunk_count++] = chunk->hash;
        p->count++;
    }
    j->index.size += size;
    return CORE_ERR_OK;
}

static enum core_err index_file(struct index_job *j, int fd, uint64_t file_size)
{
    const uint32_t parts = j->format->parts(j->shape, file_size);
    if (!parts) return CORE_ERR_TOO_SHORT;
    uint64_t most = parts + file_size / STORE_CHUNK_SIZE + 1;
    uint8_t *buffer = malloc(STORE_CHUNK_SIZE);
    j->index.parts = calloc(parts, sizeof *j->index.parts);
    j->index.part_count = parts;
    j->index.chunks = calloc(most, sizeof *j->index.chunks);
    j->chunks = calloc(most, sizeof *j->chunks);
    enum core_err err = buffer && j->index.parts && j->index.chunks && j->chunks ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < parts && !err; i++) {
        uint64_t offset, size;
        j->format->place(j->shape, i, file_size, &offset, &size);
        err = offset + size > file_size ? CORE_ERR_TOO_SHORT : index_part(j, fd, buffer, i, offset, size);
    }
    free(buffer);
    if (err) return err;
    j->encoded_size = object_index_size(&j->index);
    j->encoded = malloc(j->encoded_size);
    if (!j->encoded) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(j->encoded, j->encoded_size);
    object_index_encode(&w, &j->index);
    struct object_index check_index;
    err = object_index_decode((struct slice){j->encoded, w.size}, UINT64_MAX, &check_index);
    if (err) return err;
    bool right = hash_equal(&check_index.root, &j->root);
    object_index_free(&check_index);
    return right ? CORE_ERR_OK : CORE_ERR_VERIFY_FAILED;
}

static void index_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct index_job *j = (struct index_job *)job;
    char path[HOME_PATH_SIZE + 256];
    home_file(j->home, j->name, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        job->err = core_error_from_errno(errno);
        return;
    }
    off_t size = lseek(fd, 0, SEEK_END);
    job->err = size < 0 ? CORE_ERR_IO : index_file(j, fd, (uint64_t)size);
    close(fd);
}

// `lent` (may be NULL) has all the data, in memory that a peer of this host reads directly.
static void answer_lent(struct catalog *c, const struct core_id *to, const struct core_hash *hash, struct slice bulk,
                        struct buffer *lent, bool found)
{
    // A member that requests more than it reads has to wait; honest ones have few open requests, and repeat them.
    struct link_stats stats;
    if (bulk.size && links_stats_of(c->network->links, to, &stats) &&
        stats.queued_bytes[CHANNEL_BULK] > CATALOG_QUEUED_MAX) {
        c->network->dropped.chunks++;
        return;
    }
    struct message m = {.type = MESSAGE_CHUNK, .bulk = bulk};
    m.chunk.hash = *hash;
    m.chunk.found = found;
    event_emit(&c->rt->events, "chunk.answered", EV_ID("peer", to), EV_HASH("chunk", hash), EV_U64("found", found),
               EV_U64("bytes", bulk.size));
    struct node_link *link = lent ? node_link_find(c->network, to) : NULL;
    if (link) node_link_mark_used(c->network, link);
    if (!link || links_send_buffer(c->network->links, to, &m, lent)) send_queue_send(c->network, to, &m);
}

static void answer(struct catalog *c, const struct core_id *to, const struct core_hash *hash, struct slice bulk,
                   bool found)
{
    answer_lent(c, to, hash, bulk, NULL, found);
}

static void index_done(struct worker_job *job)
{
    struct index_job *j = (struct index_job *)job;
    struct catalog *c = j->catalog;
    struct catalog_object *o = NULL;
    for (uint32_t i = 0; i < c->count; i++)
        if (c->objects[i]->serial == j->serial) o = c->objects[i];
    if (o) {
        o->state = job->err ? CATALOG_SPOILT : CATALOG_INDEXED;
        if (!job->err) {
            o->chunks = j->chunks;
            o->chunk_count = j->index.chunk_count;
            o->index = j->encoded;
            o->index_size = j->encoded_size;
            j->chunks = NULL;
            j->encoded = NULL;
        }
        for (uint32_t i = 0; i < o->waiter_count; i++)
            answer(c, &o->waiters[i], &o->root, (struct slice){o->index, o->index_size}, !job->err);
        free(o->waiters);
        o->waiters = NULL;
        o->waiter_count = 0;
    }
    free(j->index.parts);
    free(j->index.chunks);
    free(j->chunks);
    free(j->encoded);
    free(j);
}

static void ask_index(struct catalog *c, struct catalog_object *o, const struct core_id *to)
{
    check(o->state == CATALOG_KNOWN || o->state == CATALOG_INDEXING);
    bool waits = false;
    if (!o->waiters && !(o->waiters = calloc(CATALOG_WAITERS, sizeof *o->waiters))) return;
    for (uint32_t i = 0; i < o->waiter_count; i++) waits |= id_equal(&o->waiters[i], to);
    if (waits) return;
    if (o->waiter_count < CATALOG_WAITERS)
        o->waiters[o->waiter_count++] = *to;
    else
        c->network->dropped.waiters++;
    if (o->state == CATALOG_INDEXING) return;
    struct index_job *j = calloc(1, sizeof *j + o->format->shape_size);
    if (!j) return;
    j->job = (struct worker_job){.name = "index", .priority = JOB_NORMAL, .run = index_run, .done = index_done};
    j->catalog = c;
    j->home = &c->rt->home;
    j->serial = o->serial;
    j->root = o->root;
    memcpy(j->name, o->name, sizeof j->name);
    j->format = o->format;
    memcpy(j->shape, o->shape, o->format->shape_size);
    o->state = CATALOG_INDEXING;
    worker_submit(&c->rt->io, &j->job);
}

// ---- serving ----

static bool serve_chunk(struct catalog *c, const struct core_id *to, const struct core_hash *hash, uint8_t *buffer)
{
    for (uint32_t i = c->count; i > 0; i--) {
        struct catalog_object *o = c->objects[i - 1];
        for (uint32_t k = 0; k < o->chunk_count; k++) {
            const struct catalog_chunk *chunk = &o->chunks[k];
            if (!hash_equal(&chunk->hash, hash)) continue;
            char path[HOME_PATH_SIZE + 256];
            home_file(&c->rt->home, o->name, path);
            int fd = open(path, O_RDONLY | O_CLOEXEC);
            if (fd < 0) return false;
            ssize_t size = pread(fd, buffer, chunk->size, (off_t)chunk->offset);
            close(fd);
            if (size != (ssize_t)chunk->size) return false;
            answer(c, to, hash, (struct slice){buffer, chunk->size}, true);
            return true;
        }
    }
    return false;
}

struct serve_job {
    struct worker_job job;
    struct catalog *catalog;
    struct core_id to;
    struct core_hash hash;
    size_t size;
    struct buffer *bytes;  // STORE_CHUNK_SIZE
    bool in_file;          // position of a chunk that is still being fetched:
    struct transfers_piece piece;
};

// The owner may have changed the file.
static void serve_piece(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct serve_job *j = (struct serve_job *)job;
    const struct slice data = {buffer_data(j->bytes), j->piece.size};
    job->err = file_read_at(j->piece.fd, buffer_data(j->bytes), data.size, j->piece.offset);
    const struct core_hash hash = job->err ? (struct core_hash){0} : hash_leaf(data.data, data.size);
    if (!job->err && !hash_equal(&hash, &j->hash)) job->err = CORE_ERR_NOT_FOUND;
    j->size = data.size;
}

// Together with the jobs waiting behind this one.
static void serve_run(struct worker_job *job, struct worker *w)
{
    struct worker_job *jobs[HASH_AT_ONCE];
    struct chunk_read reads[HASH_AT_ONCE];
    const uint32_t count = worker_take_alike(w, job, jobs, HASH_AT_ONCE);
    struct shared_store *s = ((struct serve_job *)job)->catalog->store;
    for (uint32_t i = 0; i < count; i++) {
        const struct serve_job *j = (const struct serve_job *)jobs[i];
        reads[i] = (struct chunk_read){.hash = j->hash, .out = buffer_data(j->bytes)};
    }
    shared_store_give(s, reads, count);
    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < count; i++) {
        struct serve_job *j = (struct serve_job *)jobs[i];
        j->size = reads[i].size;
        jobs[i]->err = reads[i].err;
        if (!reads[i].err)
            store_gave(s->store, &j->hash);
        else if (reads[i].err == CORE_ERR_NOT_FOUND)  // the hash may be that of an object's index
            jobs[i]->err = store_serve(s->store, &j->to, &j->hash, reads[i].out, STORE_CHUNK_SIZE, &j->size);
    }
    pthread_mutex_unlock(&s->mutex);
}

static void serve_done(struct worker_job *job)
{
    struct serve_job *j = (struct serve_job *)job;
    struct catalog *c = j->catalog;
    uint8_t *bytes = buffer_data(j->bytes);
    if (j->in_file) close(j->piece.fd);
    c->serving--;
    if (!job->err) {
        const bool lent = j->size == STORE_CHUNK_SIZE && buffer_seal(j->bytes);
        answer_lent(c, &j->to, &j->hash, (struct slice){bytes, j->size}, lent ? j->bytes : NULL, true);
    } else if (job->err != CORE_ERR_INTERRUPTED && !serve_chunk(c, &j->to, &j->hash, bytes)) {
        answer(c, &j->to, &j->hash, (struct slice){0}, false);
    }
    buffer_drop(j->bytes);
    free(j);
}

void catalog_serve(struct catalog *c, const struct core_id *to, const struct core_hash *hash)
{
    runtime_on_loop(c->rt);
    struct catalog_object *o = find_root(c, hash);
    if (o && o->state == CATALOG_INDEXED) {
        answer(c, to, hash, (struct slice){o->index, o->index_size}, true);
        return;
    }
    if (o && o->state != CATALOG_SPOILT) {
        ask_index(c, o, to);
        return;
    }
    if (!c->lent) c->lent = buffer_pool_open(LENT_KEPT);
    struct serve_job *j = c->lent && c->serving < CATALOG_SERVING_MAX ? calloc(1, sizeof *j) : NULL;
    if (j) j->bytes = buffer_pool_new_slab(c->lent, STORE_CHUNK_SIZE);
    if (j && !j->bytes) j->bytes = buffer_new(STORE_CHUNK_SIZE);
    if (!j || !j->bytes) {  // the member will ask again
        free(j);
        c->network->dropped.chunks++;
        return;
    }
    j->job = (struct worker_job){.name = "serve", .priority = JOB_NORMAL, .run = serve_run, .done = serve_done};
    j->catalog = c;
    j->to = *to;
    j->hash = *hash;
    j->in_file = transfers_piece(c->transfers, hash, &j->piece);
    if (j->in_file) j->job.run = serve_piece;
    c->serving++;
    worker_submit(c->files, &j->job);
}
