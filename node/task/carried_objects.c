#include "node/task/carried_objects.h"

#include <stdlib.h>
#include <string.h>

#include "node/store/keeper.h"
#include "node/store/shared_files.h"

enum { BATCH_RESULTS = 1024 };  // they need one sync

struct carried_batch {
    struct worker_job job;
    struct tasks *all;
    struct carried_objects *owner;  // NULL: it is closed
    struct core_hash id;
    uint32_t count;
    struct carried_result {
        struct core_hash root;  // zero until the store holds it
        uint32_t part, size;
        uint8_t bytes[TASK_CARRIED_MAX];
    } results[BATCH_RESULTS];
};

// The object has one part of one chunk (mesh/store/object.h).
struct core_hash carried_object_root(struct slice carried)
{
    const struct core_hash chunk = hash_leaf(carried.data, carried.size);
    return hash_part(carried.size, &chunk);
}

static void put_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct carried_batch *b = (struct carried_batch *)job;
    for (struct carried_result *r = b->results; !job->err && r < b->results + b->count; r++)
        job->err = shared_store_put_bytes(b->all->store, (struct slice){r->bytes, r->size}, OBJECT_FOR_ALL, &r->root);
    if (!job->err) job->err = shared_store_sync(b->all->store);
}

static void put_done(struct worker_job *job)
{
    struct carried_batch *b = (struct carried_batch *)job;
    struct keeper *k = b->all->keeper;
    const struct carried_result *end = b->results + b->count;
    for (const struct carried_result *r = b->results; !job->err && r < end; r++)
        tasks_keep(b->all, &b->id, &r->root, r->size, OBJECT_FOR_ALL, "out", r->part);
    for (const struct carried_result *r = b->results; r < end; r++) {
        keeper_release(k, &r->root);
        if (job->err && !hash_is_zero(&r->root)) keeper_forget(k, &r->root);
    }
    if (b->owner) *b->owner = (struct carried_objects){.announced_at = k->queued_bytes, .err = job->err};
    free(b);
}

bool carried_objects_request(struct carried_objects *c, struct tasks *all, const struct core_hash *id,
                             const struct task_part_result *r)
{
    if (c->err || c->is_submitted || all->keeper->durable_bytes < c->announced_at) return false;
    const struct core_hash root = carried_object_root(r->carried);
    if (tasks_keeps(all, id, &root, "out", r->part)) return true;
    if (!c->batch && !(c->batch = calloc(1, sizeof *c->batch))) c->err = CORE_ERR_NO_MEMORY;
    struct carried_batch *b = c->batch;
    if (!b || b->count == BATCH_RESULTS) return false;
    b->all = all;
    b->owner = c;
    b->id = *id;
    struct carried_result *added = &b->results[b->count++];
    added->part = r->part;
    added->size = (uint32_t)r->carried.size;
    memcpy(added->bytes, r->carried.data, r->carried.size);
    return false;
}

void carried_objects_submit(struct carried_objects *c)
{
    if (!c->batch || c->is_submitted) return;
    c->is_submitted = true;
    c->batch->job = (struct worker_job){.name = "results", .priority = JOB_NORMAL, .run = put_run, .done = put_done};
    worker_submit(&c->batch->all->keeper->files, &c->batch->job);
}

void carried_objects_close(struct carried_objects *c)
{
    if (c->is_submitted)
        c->batch->owner = NULL;
    else
        free(c->batch);
}
