// Carries out copies and removals that mesh/store/keep requests.
//
//   a copy      fetched (node/store/transfers.h) -> arrived -> marked and synced by `files` -> announced, durable
//   a removal   announced, durable -> removed by `files`
//   a release   earlier announcements are durable -> the hold is dropped by `files`
//
// Copies that arrive during a sync wait for the next one, which covers all of them.
//
// An object may be put again while its earlier copy expires. Its writer holds it (mesh/store/holds.h) until its name is
// durable, and a held object is neither announced as dropped nor removed. Removals and releases pass the same two
// queues in order, so a removal that began before the put still finds the hold.
#include <stdlib.h>

#include "node/home/self.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "mesh/store/holds.h"
#include "mesh/store/object.h"

enum { LEARN_AT_ONCE = 64 };

struct object_job {
    struct worker_job job;
    struct keeper *keeper;
    struct keep_task task;
    struct object_job *next;
    uint64_t after;  // continues once so much has been announced
    enum core_err err;
    bool forgotten;  // set by keeper_forget
};

static void append(struct object_job **first, struct object_job ***last, struct object_job *j)
{
    j->next = NULL;
    if (!*first) *last = first;
    **last = j;
    *last = &j->next;
}

static struct object_job *take_first(struct object_job **first)
{
    struct object_job *j = *first;
    *first = j->next;
    return j;
}

static void say_and_wait(struct keeper *k, struct object_job *j, const struct inventory_record *record)
{
    keeper_say(k, record);
    j->after = k->queued_bytes;
    k->copies.changes++;
    append(&k->copies.waiting, &k->copies.last_waiting, j);
}

static void end(struct object_job *j, enum core_err err)
{
    if (err && j->task.kind == KEEP_COPY) keeper_mark_partial(j->keeper, &j->task.root);
    keep_done(j->keeper->keep, &j->task.root, err, j->keeper->rt->now_ms);
    free(j);
}

static void report_copy(const struct object_job *j, enum core_err err)
{
    const struct keep_task *t = &j->task;
    struct keeper *k = j->keeper;
    if (err == CORE_ERR_NO_SPACE || err == CORE_ERR_IO) runtime_disk_failed(k->rt, err, "a copy for the mesh");
    event_emit(&k->rt->events, t->kind == KEEP_COPY ? "store.copied" : "store.removed", EV_HASH("object", &t->root),
               EV_U64("bytes", t->size), EV_TEXT("how", core_error_name(err)));
}

// ---- removals ----

static void remove_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct object_job *j = (struct object_job *)job;
    struct shared_store *s = j->keeper->store;
    for (bool more = true; more;) {  // in pieces, so that other threads can use the store in between
        pthread_mutex_lock(&s->mutex);
        more = store_learn(s->store, LEARN_AT_ONCE);
        pthread_mutex_unlock(&s->mutex);
    }
    pthread_mutex_lock(&s->mutex);
    job->err = object_let_go(s->store, &j->task.root);
    pthread_mutex_unlock(&s->mutex);
}

static void remove_done(struct worker_job *job)
{
    struct object_job *j = (struct object_job *)job;
    if (job->err != CORE_ERR_IN_USE) report_copy(j, job->err);
    end(j, job->err);
}

// Ends a removal later, so that keep_make_room doesn't choose the same object again at once.
static void refuse_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    job->err = CORE_ERR_IN_USE;
}

static void release_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    const struct object_job *j = (struct object_job *)job;
    object_release(j->keeper->store->store, &j->task.root);
}

static void release_done(struct worker_job *job)
{
    free(job);
}

void keeper_release(struct keeper *k, const struct core_hash *root)
{
    if (hash_is_zero(root) || !k->keep) return;
    struct object_job *j = calloc(1, sizeof *j);
    if (!j) return;  // then the object stays until the next start
    j->job = (struct worker_job){.name = "release", .priority = JOB_NORMAL, .run = release_run, .done = release_done};
    j->keeper = k;
    j->task = (struct keep_task){.kind = KEEP_REMOVE, .root = *root};
    j->after = k->queued_bytes;
    append(&k->copies.waiting, &k->copies.last_waiting, j);
}

// Earlier announcements may include the object, so it waits for them.
void keeper_forget(struct keeper *k, const struct core_hash *root)
{
    struct object_job *j = calloc(1, sizeof *j);
    if (!j) return;
    j->job = (struct worker_job){.name = "forget", .priority = JOB_NORMAL, .run = remove_run, .done = remove_done};
    j->keeper = k;
    j->task = (struct keep_task){.kind = KEEP_REMOVE, .root = *root};
    j->after = k->queued_bytes;
    j->forgotten = true;
    k->copies.changes++;
    append(&k->copies.waiting, &k->copies.last_waiting, j);
    keeper_told(k);
}

// ---- copies become durable ----

struct sync_job {
    struct worker_job job;
    struct keeper *keeper;
    struct object_job *first;
};

static enum core_err mark_copy(struct shared_store *s, struct keep_task *task)
{
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open_any(s->store, &task->root, &index);
    if (!err && object_missing(s->store, &index)) err = CORE_ERR_NOT_FOUND;  // it was removed together with another one
    // the requester may not have known the size
    task->size = index.size;
    object_index_free(&index);
    if (!err) err = object_keep(s->store, &task->root);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

static void sync_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    const struct sync_job *s = (struct sync_job *)job;
    for (struct object_job *j = s->first; j; j = j->next) j->err = mark_copy(s->keeper->store, &j->task);
    job->err = shared_store_sync(s->keeper->store);
}

static void sync_come(struct keeper *k);

static void sync_done(struct worker_job *job)
{
    struct sync_job *s = (struct sync_job *)job;
    struct keeper *k = s->keeper;
    k->copies.syncing = false;
    while (s->first) {
        struct object_job *j = take_first(&s->first);
        const enum core_err err = job->err ? job->err : j->err;
        report_copy(j, err);
        if (err)
            end(j, err);
        else
            say_and_wait(
                k, j, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = j->task.root, .size = j->task.size});
    }
    free(s);
    sync_come(k);
}

static void sync_come(struct keeper *k)
{
    if (k->copies.syncing || !k->copies.come) return;
    struct sync_job *s = calloc(1, sizeof *s);
    if (!s) return;  // tried again with the next copy that arrives
    s->job = (struct worker_job){.name = "keep", .priority = JOB_NORMAL, .run = sync_run, .done = sync_done};
    s->keeper = k;
    s->first = k->copies.come;
    k->copies.come = NULL;
    k->copies.syncing = true;
    worker_submit(&k->files, &s->job);
}

// ---- received copies ----

static void copied(void *context, enum core_err err)
{
    struct object_job *j = context;
    struct keeper *k = j->keeper;
    if (err == CORE_ERR_TOO_LARGE)
        runtime_refused(k->rt, k->room, "bytes of the disk for objects that are larger than announced",
                        "start the peer with more --disk, or `mycel store pin` the object if you want it");
    if (err) {
        end(j, err);
        return;
    }
    keep_arrived(k->keep, &j->task.root);
    append(&k->copies.come, &k->copies.last_come, j);
    sync_come(k);
}

// Room was reserved for the announced size, which may be unknown or wrong. Beyond it, each of the copies that may run
// at once gets its share of the free room. 0: no limit, for an object that the owner has pinned.
static uint64_t size_limit(const struct keeper *k, const struct keep_task *task)
{
    struct keep_object o;
    uint64_t room, free_bytes;
    if (keep_find(k->keep, &task->root, &o) || o.pinned || !keep_room(k->keep, &k->self->key.id, &room, &free_bytes))
        return 0;
    return task->size + free_bytes / (task->size ? KEEPER_COPYING * KEEP_SMALL : KEEPER_COPYING) + 1;
}

static void copy_from_others(struct object_job *j)
{
    struct core_id holders[FETCH_PEERS_MAX];
    struct keeper *k = j->keeper;
    const uint32_t count = keeper_holders(k, &j->task.root, holders, FETCH_PEERS_MAX);
    // This peer may end meanwhile. 0: the size isn't known.
    if (!j->task.size || j->task.size > STORE_CHUNK_SIZE) keeper_mark_partial(k, &j->task.root);
    const enum core_err err =
        transfers_start_within(k->transfers, &j->task.root, holders, count, size_limit(k, &j->task), copied, j);
    if (err) copied(j, err);
}

static void adopted(void *context, enum core_err err)
{
    struct object_job *j = context;
    if (err && err != CORE_ERR_INTERRUPTED)
        copy_from_others(j);
    else
        copied(j, err);
}

void keeper_begin(struct keeper *k, const struct keep_task *task)
{
    struct object_job *j = calloc(1, sizeof *j);
    if (!j) {
        keep_done(k->keep, &task->root, CORE_ERR_NO_MEMORY, k->rt->now_ms);
        return;
    }
    j->keeper = k;
    j->task = *task;
    if (task->kind == KEEP_REMOVE && object_is_held(k->store->store, &task->root)) {
        j->job = (struct worker_job){.name = "remove", .priority = JOB_NORMAL, .run = refuse_run, .done = remove_done};
        worker_submit(&k->files, &j->job);
    } else if (task->kind == KEEP_REMOVE) {  // announced first, so that nobody relies on the copy when it is removed
        j->job = (struct worker_job){.name = "remove", .priority = JOB_NORMAL, .run = remove_run, .done = remove_done};
        say_and_wait(k, j, &(struct inventory_record){.kind = INVENTORY_DROPS, .root = task->root});
    } else if (!k->of_runs || !k->of_runs->adopt(k, &task->root, adopted, j)) {
        copy_from_others(j);
    }
}

void keeper_told(struct keeper *k)
{
    while (k->copies.waiting && k->copies.waiting->after <= k->durable_bytes) {
        struct object_job *j = take_first(&k->copies.waiting);
        struct keep_object o;
        k->copies.changes -= j->job.run != release_run;
        if (j->forgotten && !keep_find(k->keep, &j->task.root, &o) && o.here)
            free(j);
        else if (j->task.kind == KEEP_REMOVE)
            worker_submit(&k->files, &j->job);
        else
            end(j, CORE_ERR_OK);
    }
}

void keeper_drop_copies(struct keeper *k)
{
    while (k->copies.come) free(take_first(&k->copies.come));
    while (k->copies.waiting) free(take_first(&k->copies.waiting));
}
