// Scrubbing: disks lose data, so every second a part of this peer's objects is read and hashed, and damaged ones are
// fetched from other members. If none of them has the object, or the disk doesn't accept it any more, this copy doesn't
// count. Its remaining parts stay, for members that need them.
#include <stdlib.h>
#include <string.h>

#include "core/hash_many.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "mesh/store/object.h"

enum { CHUNKS_A_SECOND = 16 };

struct scrub_job {
    struct worker_job job;
    struct keeper *keeper;
    struct scrub at;             // a copy of the position, which advances
    bool spoilt[SCRUB_OBJECTS];  // for the finished ones
    uint32_t done, read;
};

// Continues with the first unfinished object. False: this second's share is used up before its end.
static bool read_on(struct scrub_job *j, uint8_t *buffer)
{
    struct shared_store *s = j->keeper->store;
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    const enum core_err err = object_open_any(s->store, &j->at.roots[j->done], &index);
    pthread_mutex_unlock(&s->mutex);
    if (err) {
        j->at.spoilt |= err == CORE_ERR_NOT_FOUND || err == CORE_ERR_VERIFY_FAILED;
        return true;
    }
    while (j->at.chunk < index.chunk_count && j->read < CHUNKS_A_SECOND) {
        struct chunk_read reads[HASH_AT_ONCE];
        uint32_t count = 0;
        for (; count < HASH_AT_ONCE && j->at.chunk + count < index.chunk_count && j->read < CHUNKS_A_SECOND;
             j->read++) {
            reads[count] = (struct chunk_read){.hash = index.chunks[j->at.chunk + count],
                                               .out = buffer + (size_t)count * STORE_CHUNK_SIZE};
            count++;
        }
        shared_store_chunks(s, reads, count);
        for (uint32_t i = 0; i < count; i++)
            j->at.spoilt |= reads[i].err == CORE_ERR_NOT_FOUND || reads[i].err == CORE_ERR_VERIFY_FAILED;
        j->at.chunk += count;
    }
    const bool whole = j->at.chunk >= index.chunk_count;
    object_index_free(&index);
    return whole;
}

static void scrub_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct scrub_job *j = (struct scrub_job *)job;
    uint8_t *buffer = malloc(HASH_AT_ONCE * STORE_CHUNK_SIZE);
    while (buffer && j->done < j->at.count && !atomic_load(&job->cancelled) && read_on(j, buffer)) {
        j->spoilt[j->done++] = j->at.spoilt;
        j->at.spoilt = false;
        j->at.chunk = 0;
    }
    free(buffer);
}

// ---- repair ----

struct mending {
    struct keeper *keeper;
    struct core_hash root;
};

static void mended(void *context, enum core_err err)
{
    struct mending *m = context;
    struct keeper *k = m->keeper;
    event_emit(&k->rt->events, "store.mended", EV_HASH("object", &m->root), EV_TEXT("how", core_error_name(err)));
    k->scrub.mended += !err;
    k->scrub.mending--;
    if (err == CORE_ERR_NOT_FOUND || err == CORE_ERR_IO) {
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_DROPS, .root = m->root});
        keeper_mark_partial(k, &m->root);
    }
    free(m);
}

static void mend(struct keeper *k, const struct core_hash *root)
{
    struct keep_object o;
    struct core_id holders[FETCH_PEERS_MAX];
    struct mending *m = malloc(sizeof *m);
    if (!m || keep_find(k->keep, root, &o) || !o.here) {  // removed meanwhile
        free(m);
        return;
    }
    *m = (struct mending){k, *root};
    const uint32_t count = keeper_holders(k, root, holders, FETCH_PEERS_MAX);
    k->scrub.found++;
    event_emit(&k->rt->events, "store.spoilt", EV_HASH("object", root), EV_U64("holders", count));
    if (transfers_start_from(k->transfers, root, holders, count, mended, m))
        free(m);
    else
        k->scrub.mending++;
}

static void scrub_done(struct worker_job *job)
{
    struct scrub_job *j = (struct scrub_job *)job;
    struct keeper *k = j->keeper;
    struct scrub *s = &k->scrub;
    s->busy = false;
    s->checked += j->read;
    s->count -= j->done;
    memmove(s->roots, s->roots + j->done, s->count * sizeof *s->roots);
    s->chunk = j->at.chunk;
    s->spoilt = j->at.spoilt;
    for (uint32_t i = 0; i < j->done && job->err != CORE_ERR_INTERRUPTED; i++)
        if (j->spoilt[i]) mend(k, &j->at.roots[i]);
    free(j);
}

void keeper_scrub(struct keeper *k)
{
    struct scrub *s = &k->scrub;
    const uint32_t objects = keep_count(k->keep);
    if (s->busy || s->mending || k->rt->disk.full) return;
    for (uint32_t seen = 0; seen < objects && seen < 16 * SCRUB_OBJECTS && s->count < SCRUB_OBJECTS; seen++) {
        struct keep_object o;
        if (s->cursor >= objects) s->cursor = 0;
        keep_at(k->keep, s->cursor++, &o);
        if (o.here && !o.copying) s->roots[s->count++] = o.root;
    }
    struct scrub_job *j = s->count ? calloc(1, sizeof *j) : NULL;
    if (!j) return;
    j->job = (struct worker_job){.name = "scrub", .priority = JOB_LOW, .run = scrub_run, .done = scrub_done};
    j->keeper = k;
    j->at = *s;
    s->busy = true;
    worker_submit(&k->files, &j->job);
}
