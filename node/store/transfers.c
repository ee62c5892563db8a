#include "node/store/transfers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/hash_many.h"
#include "mesh/buffer.h"
#include "node/compute/worker.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "mesh/store/files.h"

// TOGETHER: as many chunks as AVX2 hashes at once. TIMEOUT_MS: a chunk may take long on a busy line, and sending it
// twice would make that worse.
enum { TOGETHER = 4, GATHER_MS = 20, TIMEOUT_MS = 40000, ALONE_RETRY_MS = 200 };

static enum fetch_have have_chunk(void *context, uint32_t place, const struct core_hash *hash, uint32_t size)
{
    const struct transfer *t = context;
    struct shared_store *s = t->all->store;
    if (t->only && !chunk_set_has(t->only, place)) return FETCH_UNWANTED;
    pthread_mutex_lock(&s->mutex);
    bool has = store_has_size(s->store, hash, size);
    pthread_mutex_unlock(&s->mutex);
    return has ? FETCH_HAS : FETCH_LACKS;
}

static enum fetch_have have_block(void *context, uint32_t place, const struct core_hash *hash, uint32_t size)
{
    const struct transfer_file *f = ((const struct transfer *)context)->file;
    (void)size;
    return place < f->block_count && hash_equal(&f->blocks[place], hash) ? FETCH_HAS : FETCH_LACKS;
}

static bool speaks(void *context, const struct core_id *peer)
{
    const struct transfers *all = ((const struct transfer *)context)->all;
    return links_is_up(all->network->links, peer);
}

struct transfer_file *transfer_file_new(int fd, const struct core_id *member)
{
    struct transfer_file *f = calloc(1, sizeof *f);
    if (!f) {
        close(fd);
        return NULL;
    }
    f->fd = fd;
    f->member = *member;
    f->users = 1;
    return f;
}

void transfer_file_drop(struct transfer_file *f)
{
    if (!f || --f->users > 0) return;
    close(f->fd);
    object_index_free(&f->index);
    free(f->blocks);
    free(f);
}

static bool is_among(const struct core_id *ids, uint32_t count, const struct core_id *id)
{
    for (uint32_t i = 0; i < count; i++)
        if (id_equal(&ids[i], id)) return true;
    return false;
}

static uint32_t candidates(struct transfers *all, const struct core_id *first, uint32_t firsts, struct core_id *out)
{
    const struct gossip *g = peer_gossip(all->protocol->peer);
    uint32_t count = 0;
    while (count < firsts && count < FETCH_PEERS_MAX) {
        out[count] = first[count];
        count++;
    }
    firsts = count;
    for (uint32_t i = 0; i < gossip_member_count(g) && count < FETCH_PEERS_MAX; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        bool reachable = m.state == GOSSIP_ALIVE || (!m.slow && links_is_up(all->network->links, &m.id));
        if (m.self || !reachable || is_among(out, firsts, &m.id)) continue;
        out[count++] = m.id;
    }
    return count;
}

static void end_those_behind(struct transfers *all, uint64_t serial, enum core_err err)
{
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        const struct transfer t = all->items[i];
        if (!t.serial || t.behind != serial) continue;
        all->items[i] = (struct transfer){0};
        t.done(t.context, err);
    }
}

// Ends finished transfers. Their `done` may start others.
static void settle(struct transfers *all)
{
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer *t = &all->items[i];
        if (!t->fetch) continue;
        struct fetch_progress p = fetch_progress(t->fetch);
        if (p.state != FETCH_DONE && p.state != FETCH_FAILED) continue;
        enum core_err err = p.state == FETCH_FAILED ? fetch_failure(t->fetch) : CORE_ERR_OK;
        struct transfer ended = *t;
        fetch_close(t->fetch);
        *t = (struct transfer){0};
        transfer_file_drop(ended.file);
        event_emit(&all->rt->events, "fetch.ended", EV_HASH("object", &ended.root),
                   EV_TEXT("how", core_error_name(err)));
        ended.done(ended.context, err);
        end_those_behind(all, ended.serial, err);
    }
}

// It fetches a whole object into the store, from any member.
static bool is_plain(const struct transfer *t)
{
    return !t->file && !t->only && !t->alone;
}

// Finds a transfer of the same object into the store; NULL: there is none.
static struct transfer *same(struct transfers *all, const struct core_hash *root, const struct transfer *as)
{
    for (int i = 0; i < TRANSFERS_MAX && is_plain(as); i++) {
        struct transfer *t = &all->items[i];
        if (t->fetch && is_plain(t) && hash_equal(&t->root, root)) return t;
    }
    return NULL;
}

// `as`: its settings; the other fields are filled in here.
static enum core_err start(struct transfers *all, const struct core_hash *root, const struct core_id *first,
                           uint32_t firsts, const struct transfer *as)
{
    runtime_on_loop(all->rt);
    check(as->done);
    enum core_err err = CORE_ERR_LIMIT;
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer *t = &all->items[i], *other = same(all, root, as);
        if (t->serial) continue;
        if (other) {
            *t = *as;
            t->serial = ++all->serial;
            t->behind = other->serial;
            if (!as->size_limit) fetch_allow_any_size(other->fetch);
            for (uint32_t k = 0; k < firsts; k++)
                fetch_candidate(other->fetch, &first[k], all->rt->now_ms, &all->protocol->out);
            return CORE_ERR_OK;
        }
        const struct fetch_options options = {.have = as->file ? have_block : have_chunk,
                                              .speaks = as->alone ? NULL : speaks,
                                              .retry_ms = as->alone ? ALONE_RETRY_MS : 0,
                                              .size_limit = as->size_limit,
                                              .context = t,
                                              .self = all->network->self->key.id,
                                              .leaves = as->file,
                                              .judged_elsewhere = true,
                                              // No member has announced the object: one search is enough.
                                              .sweeps = as->file && !firsts ? 1 : 0,
                                              .timeout_ms = TIMEOUT_MS,
                                              .in_flight = 24,
                                              .per_peer = 4,
                                              .quick = 2};
        struct fetch *fetch;
        err = fetch_open(&fetch, &options);
        if (err) break;
        *t = *as;
        t->fetch = fetch;
        t->serial = ++all->serial;
        t->all = all;
        t->root = *root;
        struct core_id peers[FETCH_PEERS_MAX];
        const uint32_t count = as->alone ? as->alone_count : candidates(all, first, firsts, peers);
        fetch_start(t->fetch, root, as->alone ? as->alone : peers, count, all->rt->now_ms, &all->protocol->out);
        return CORE_ERR_OK;
    }
    transfer_file_drop(as->file);
    return err;
}

enum core_err transfers_start(struct transfers *all, const struct core_hash *root, const struct core_id *first,
                              void (*done)(void *context, enum core_err err), void *context)
{
    return transfers_start_from(all, root, first, first != NULL, done, context);
}

enum core_err transfers_start_from(struct transfers *all, const struct core_hash *root, const struct core_id *first,
                                   uint32_t firsts, void (*done)(void *context, enum core_err err), void *context)
{
    return transfers_start_file(all, root, first, firsts, NULL, done, context);
}

enum core_err transfers_start_within(struct transfers *all, const struct core_hash *root, const struct core_id *first,
                                     uint32_t firsts, uint64_t size_limit,
                                     void (*done)(void *context, enum core_err err), void *context)
{
    return start(all, root, first, firsts,
                 &(struct transfer){.size_limit = size_limit, .done = done, .context = context});
}

enum core_err transfers_start_some(struct transfers *all, const struct core_hash *root, const struct core_id *first,
                                   const struct chunk_set *only, void (*done)(void *context, enum core_err err),
                                   void *context)
{
    return start(all, root, first, 1, &(struct transfer){.only = only, .done = done, .context = context});
}

enum core_err transfers_start_alone(struct transfers *all, const struct core_hash *root, const struct core_id *sources,
                                    uint32_t count, uint64_t size_limit, const struct chunk_set *only,
                                    void (*done)(void *context, enum core_err err), void *context)
{
    const struct transfer as = {.only = only,
                                .size_limit = size_limit,
                                .alone = sources,
                                .alone_count = count,
                                .done = done,
                                .context = context};
    return start(all, root, NULL, 0, &as);
}

enum core_err transfers_start_file(struct transfers *all, const struct core_hash *root, const struct core_id *first,
                                   uint32_t firsts, struct transfer_file *file,
                                   void (*done)(void *context, enum core_err err), void *context)
{
    return start(all, root, first, firsts, &(struct transfer){.file = file, .done = done, .context = context});
}

bool transfers_progress(const struct transfers *all, const void *context, struct fetch_progress *out)
{
    uint64_t serial = 0;
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        const struct transfer *t = &all->items[i];
        if (t->serial && t->context == context) serial = t->behind ? t->behind : t->serial;
    }
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        if (!all->items[i].fetch || all->items[i].serial != serial) continue;
        *out = fetch_progress(all->items[i].fetch);
        return true;
    }
    return false;
}

// If another transfer waits for this one, it goes on for that.
static bool hand_on(struct transfers *all, struct transfer *t)
{
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer *next = &all->items[i];
        if (!next->serial || next->behind != t->serial) continue;
        t->done = next->done;
        t->context = next->context;
        *next = (struct transfer){0};
        return true;
    }
    return false;
}

void transfers_cancel(struct transfers *all, void *context)
{
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer *t = &all->items[i];
        if (!t->serial || t->context != context || hand_on(all, t)) continue;
        fetch_close(t->fetch);
        transfer_file_drop(t->file);
        *t = (struct transfer){0};
    }
}

// ---- chunks, hashed and written by workers ----

struct chunk_job {
    struct worker_job job;
    struct transfers *all;
    uint64_t serial;
    struct core_id from;
    struct core_hash hash;
    struct buffer *bytes;
    struct slice data;
    bool right;
    struct transfer_file *file;  // NULL: the store
    int fd;
    uint32_t place_count;
    uint64_t places[];  // its positions in the file
};

static void chunk_write(struct chunk_job *j)
{
    struct worker_job *job = &j->job;
    for (uint32_t i = 0; i < j->place_count && !job->err; i++) job->err = file_write_at(j->fd, j->data, j->places[i]);
    for (uint32_t i = 0; i < j->place_count; i++) file_write_out(j->fd, j->places[i], j->data.size);
    if (j->file) return;
    job->err = shared_store_take(j->all->store, &j->hash, j->data);
}

static void write_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    chunk_write((struct chunk_job *)job);
}

static void hash_chunks(struct chunk_job *const *chunks, uint32_t count)
{
    struct slice data[HASH_AT_ONCE];
    struct core_hash hashes[HASH_AT_ONCE];
    check(count <= HASH_AT_ONCE);
    for (uint32_t i = 0; i < count; i++) data[i] = chunks[i]->data;
    hash_leaves(data, count, hashes);
    for (uint32_t i = 0; i < count; i++) chunks[i]->right = hash_equal(&hashes[i], &chunks[i]->hash);
}

// Handles small chunks, together with those waiting behind this one.
static void small_run(struct worker_job *job, struct worker *w)
{
    struct worker_job *jobs[HASH_AT_ONCE];
    struct chunk_job *chunks[HASH_AT_ONCE];
    const uint32_t count = worker_take_alike(w, job, jobs, HASH_AT_ONCE);
    for (uint32_t i = 0; i < count; i++) chunks[i] = (struct chunk_job *)jobs[i];
    hash_chunks(chunks, count);
    for (uint32_t i = 0; i < count; i++)
        if (chunks[i]->right) chunk_write(chunks[i]);
}

static void write_failed(struct transfers *all, struct transfer *t, enum core_err err)
{
    if (err == CORE_ERR_NO_SPACE && !t->file) runtime_disk_failed(all->rt, err, "fetched data");
    fetch_abort(t->fetch, err);
}

static void chunk_free(struct chunk_job *j)
{
    transfer_file_drop(j->file);
    buffer_drop(j->bytes);
    free(j);
}

static void chunk_done(struct worker_job *job)
{
    struct chunk_job *j = (struct chunk_job *)job;
    struct transfers *all = j->all;
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer *t = &all->items[i];
        if (!t->fetch || t->serial != j->serial || job->err == CORE_ERR_INTERRUPTED) continue;
        if (job->err)
            write_failed(all, t, job->err);
        else if (!fetch_judged(t->fetch, &j->from, &j->hash, j->data.size, j->right, all->rt->now_ms,
                               &all->protocol->out))
            node_strike(all->network, &j->from, MESSAGE_CHUNK, CORE_ERR_VERIFY_FAILED);
    }
    chunk_free(j);
    settle(all);
}

struct check_job {
    struct worker_job job;
    struct transfers *all;
    uint32_t count;
    struct chunk_job *chunks[TOGETHER];
};

static void check_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct check_job *c = (struct check_job *)job;
    hash_chunks(c->chunks, c->count);
}

static void check_done(struct worker_job *job)
{
    struct check_job *c = (struct check_job *)job;
    for (uint32_t i = 0; i < c->count; i++) {
        struct chunk_job *j = c->chunks[i];
        j->job.err = job->err;
        if (j->right && !job->err)
            worker_submit(c->all->files, &j->job);
        else
            chunk_done(&j->job);
    }
    free(c);
}

static void check_gathered(struct transfers *all)
{
    if (all->gathered) worker_submit(&all->rt->sums, &all->gathered->job);
    all->gathered = NULL;
}

// False: no memory.
static bool gather(struct transfers *all, struct chunk_job *j)
{
    struct check_job *c = all->gathered ? all->gathered : calloc(1, sizeof *c);
    if (!c) return false;
    if (!all->gathered) {
        c->job = (struct worker_job){.name = "check", .priority = JOB_NORMAL, .run = check_run, .done = check_done};
        c->all = all;
        all->gathered = c;
        all->gathered_ms = all->rt->now_ms;
    }
    c->chunks[c->count++] = j;
    if (c->count == TOGETHER) check_gathered(all);
    return true;
}

static struct buffer *held(struct slice data, struct buffer *bulk)
{
    if (bulk) return buffer_keep(bulk);
    struct buffer *copy = buffer_new(data.size);
    if (copy) memcpy(buffer_data(copy), data.data, data.size);
    return copy;
}

// Offset of a chunk in the file.
static uint64_t offset_of(const struct object_index *index, uint32_t chunk)
{
    uint64_t before = 0;
    uint32_t part = 0;
    for (; chunk - index->parts[part].first >= index->parts[part].count; part++) before += index->parts[part].size;
    return before + (uint64_t)(chunk - index->parts[part].first) * STORE_CHUNK_SIZE;
}

static void judge(struct transfers *all, struct transfer *t, const struct core_id *from, const struct message *m,
                  struct buffer *bulk)
{
    const struct core_hash *hash = &m->chunk.hash;
    uint32_t places = 0, i = UINT32_MAX;
    while (t->file && (i = fetch_place(t->fetch, hash, i)) != UINT32_MAX) places++;
    struct chunk_job *j = calloc(1, sizeof *j + places * sizeof *j->places);
    struct buffer *bytes = held(m->bulk, bulk);
    if (!j || !bytes) {  // requested again after the timeout
        free(j);
        buffer_drop(bytes);
        return;
    }
    *j = (struct chunk_job){.job = {.name = "chunk", .priority = JOB_NORMAL, .run = write_run, .done = chunk_done},
                            .all = all,
                            .serial = t->serial,
                            .from = *from,
                            .hash = *hash,
                            .bytes = bytes,
                            .data = {bulk ? m->bulk.data : buffer_data(bytes), m->bulk.size},
                            .file = t->file,
                            .fd = t->file ? t->file->fd : -1};
    if (t->file) t->file->users++;
    while (j->place_count < places) {
        i = fetch_place(t->fetch, hash, i);
        j->places[j->place_count++] = offset_of(&t->file->index, i);
    }
    if (j->data.size < STORE_CHUNK_SIZE) {  // a small object, or the end of one
        j->job.run = small_run;
        worker_submit(all->files, &j->job);
    } else if (!gather(all, j)) {
        chunk_free(j);
    }
}

static void keep_index(struct transfers *all, struct transfer *t, const struct message *m)
{
    enum core_err err;
    if (t->file) {
        object_index_free(&t->file->index);
        err = object_index_decode(m->bulk, UINT64_MAX, &t->file->index);
        if (!err && !object_index_allows(&t->file->index, &t->file->member)) err = CORE_ERR_REFUSED;
        if (t->file->is_restricted) *t->file->is_restricted = t->file->index.reader_count > 0;
        // The file's old data is compared by MiB, which isn't possible for several parts.
        if (!err && t->file->index.part_count != 1 && t->file->block_count) err = CORE_ERR_UNSUPPORTED;
        if (!err && ftruncate(t->file->fd, (off_t)t->file->index.size)) err = core_error_from_errno(errno);
    } else {
        pthread_mutex_lock(&all->store->mutex);
        err = object_put_index(all->store->store, &t->root, m->bulk);
        pthread_mutex_unlock(&all->store->mutex);
    }
    if (err) write_failed(all, t, err);
}

void transfers_chunk(struct transfers *all, const struct core_id *from, const struct message *m, struct buffer *bulk)
{
    bool wrong = false;
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer *t = &all->items[i];
        if (!t->fetch) continue;
        switch (fetch_chunk(t->fetch, from, m, all->rt->now_ms, &all->protocol->out)) {
        case FETCH_KEEP_INDEX: keep_index(all, t, m); break;
        case FETCH_JUDGE: judge(all, t, from, m, bulk); break;
        case FETCH_WRONG: wrong = true; break;
        case FETCH_KEEP_CHUNK:  // only when chunks are checked immediately
        case FETCH_IGNORED: break;
        }
    }
    if (wrong) node_strike(all->network, from, MESSAGE_CHUNK, CORE_ERR_VERIFY_FAILED);
    settle(all);
}

bool transfers_piece(const struct transfers *all, const struct core_hash *hash, struct transfers_piece *out)
{
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        const struct transfer *t = &all->items[i];
        const uint32_t place = t->fetch && t->file ? fetch_has(t->fetch, hash) : UINT32_MAX;
        if (place == UINT32_MAX) continue;
        const struct object_index *index = &t->file->index;
        *out = (struct transfers_piece){
            .fd = dup(t->file->fd), .offset = offset_of(index, place), .size = object_chunk_size(index, place)};
        return out->fd >= 0;
    }
    return false;
}

enum core_err transfers_told(struct transfers *all, const struct core_id *from, const struct message *m)
{
    bool right = true;
    for (int i = 0; i < TRANSFERS_MAX; i++)
        if (all->items[i].fetch && !all->items[i].alone)
            right &= fetch_told(all->items[i].fetch, from, m, all->rt->now_ms, &all->protocol->out);
    return right ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

void transfers_gone(struct transfers *all, const struct core_id *peer)
{
    for (int i = 0; i < TRANSFERS_MAX; i++)
        if (all->items[i].fetch) fetch_peer_gone(all->items[i].fetch, peer, all->rt->now_ms, &all->protocol->out);
}

void transfers_back(struct transfers *all, const struct core_id *peer)
{
    for (const struct transfer *t = all->items; t < all->items + TRANSFERS_MAX; t++)
        if (t->fetch && (!t->alone || is_among(t->alone, t->alone_count, peer)))
            fetch_candidate(t->fetch, peer, all->rt->now_ms, &all->protocol->out);
}

void transfers_tick(struct transfers *all)
{
    if (all->rt->now_ms >= all->gathered_ms + GATHER_MS) check_gathered(all);
    for (int i = 0; i < TRANSFERS_MAX; i++)
        if (all->items[i].fetch && fetch_next_ms(all->items[i].fetch) <= all->rt->now_ms)
            fetch_tick(all->items[i].fetch, all->rt->now_ms, &all->protocol->out);
    settle(all);
}

uint64_t transfers_next_ms(const struct transfers *t)
{
    uint64_t next = t->gathered ? t->gathered_ms + GATHER_MS : UINT64_MAX;
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        if (!t->items[i].fetch) continue;
        uint64_t at = fetch_next_ms(t->items[i].fetch);
        enum fetch_state state = fetch_progress(t->items[i].fetch).state;
        if (state == FETCH_DONE || state == FETCH_FAILED) at = 0;
        if (at < next) next = at;
    }
    return next;
}

void transfers_close(struct transfers *t)
{
    for (uint32_t i = 0; t->gathered && i < t->gathered->count; i++) chunk_free(t->gathered->chunks[i]);
    free(t->gathered);
    for (int i = 0; i < TRANSFERS_MAX; i++) {
        if (t->items[i].fetch) fetch_close(t->items[i].fetch);
        transfer_file_drop(t->items[i].file);
    }
}
