// Unfetched results that this peer takes into custody (runs/task/custody.c): those of its cancelled tasks at once, and
// those of its finished ones after a week, or earlier while it has very many. It names itself as the only keeper of
// each object, so it fetches a copy, and the other members remove theirs. Without room on its disk, the mesh goes on
// keeping them. Loop's thread.
#include <sys/param.h>

#include "node/clock.h"
#include "node/home/disk_space.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/task/verbs_task.h"

enum {
    MESH_KEEPS_DAYS = 7,
    REVIEWS_A_DAY = 24 * 60,
    CROWDED = JOBS_MAX,  // finished tasks of this peer; the limit is four times that (runs/peer_table.c)
};

// A pass over the objects of one task.
struct review {
    struct tasks *all;
    const struct job *job;
    void (*visit)(struct review *r, const struct task_ref *ref, const struct kept_object *object);
    uint64_t missing_bytes;  // of the objects that aren't on this peer's disk
    bool has_room;
    bool has_announced;
};

static void visit_result(struct review *r, const struct task_ref *ref, const struct task_part_result *result)
{
    const bool is_kernel = task_spec_is_kernel(&ref->it.spec), has_failed = result->outcome == TASK_PART_FAILED;
    struct kept_object object = {result->object, result->size, is_kernel ? "err" : "out", result->part};
    // Otherwise the hash is that of the part's value.
    if ((has_failed || !ref->it.spec.reduce) && !hash_is_zero(&object.root)) r->visit(r, ref, &object);
    if (!is_kernel) return;
    object.what = "out";
    for (uint32_t at = 0; tasks_find_kept(r->all, &ref->it.id, &at, &object);) r->visit(r, ref, &object);
}

static void visit_task(struct review *r, const struct task_ref *ref)
{
    const struct task_spec *spec = &ref->it.spec;
    struct task_part_result result;
    struct keep_object list;
    if (!keep_find(r->all->keeper->keep, &spec->inputs, &list) && list.here)  // it has the names of the parts
        r->visit(r, ref, &(struct kept_object){list.root, list.size, "in", 0});
    if (task_builtin_of(spec->program)) return;
    for (uint32_t part = 0; part < task_spec_copies(spec); part++) {
        if (!task_part_result(ref->job, ref->it.part + part, &result)) continue;
        result.part = part;
        visit_result(r, ref, &result);
    }
}

static void visit_all(struct review *r)
{
    struct task_ref ref;
    task_ref_of_job(r->job, &ref);
    if (!ref.it.spec.tail.queue) visit_task(r, &ref);
    for (uint32_t i = 0; task_ref_of_entry(r->job, i, &ref); i++)
        if (!ref.it.has_ended) visit_task(r, &ref);
}

static void count_missing(struct review *r, const struct task_ref *ref, const struct kept_object *object)
{
    (void)ref;
    const struct keep *keep = r->all->keeper->keep;
    struct keep_object o;
    const uint64_t size = MIN(object->size, UINT64_MAX / 4 / TASK_COPIES / TASK_PARTS_MAX);  // workers name any size
    if (keep_find(keep, &object->root, &o) || !o.here) r->missing_bytes += keep_disk_bytes(keep, size);
}

static void claim(struct review *r, const struct task_ref *ref, const struct kept_object *object)
{
    uint8_t buffer[TASK_READERS_SIZE];
    const struct slice readers = task_tail_readers(&ref->it.spec.tail, &ref->it.spec.creator, buffer);
    r->has_announced |= tasks_claim(r->all, &ref->it.id, object, r->has_room, readers);
}

static struct review begin_review(struct tasks *all, const struct job *job)
{
    struct review r = {.all = all, .job = job, .visit = count_missing};
    visit_all(&r);
    const uint64_t bytes = r.missing_bytes;
    r.has_room = !bytes || (!disk_space_short(&all->rt->home, bytes) && keeper_make_room(all->keeper, bytes));
    r.has_room &= !keep_is_ephemeral(all->keeper->keep, &all->self->key.id);
    r.visit = claim;
    return r;
}

// True: it has announced claims, which aren't durable yet.
static bool review_cancelled(struct tasks *all, const struct job *job)
{
    const struct core_hash run = job->run;
    struct task_status status;
    task_status(job, &status);
    if (task_builtin_of(status.spec->program)) {  // only the whole has a meaning
        tasks_tell(all, &run, &(struct task_reply){.what = TASK_DISCARDS, .part = TASK_WHOLE});
        return false;
    }
    struct review r = begin_review(all, job);
    visit_all(&r);
    if (!r.has_announced) tasks_tell(all, &run, &(struct task_reply){.what = TASK_KEPT});
    return r.has_announced;
}

// The same.
static bool review_finished(struct tasks *all, const struct job *job)
{
    const struct core_hash run = job->run;
    struct review r = begin_review(all, job);
    if (!r.has_room) return false;
    visit_all(&r);
    if (!r.has_announced && !r.missing_bytes && total_files_are_here(all, job)) {
        task_after_review(all);
        tasks_tell(all, &run, &(struct task_reply){.what = TASK_KEPT});
    }
    return r.has_announced;
}

static bool awaits_fetch(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    struct task_queue_status queue;
    if (job_ended(job) || task_is_in_custody(job) || !task_made_here(all, job)) return false;
    if (task_queue_status(job, &queue) && (queue.backlog || !queue.unfetched)) return false;
    task_status(job, &status);
    return (status.complete || status.halted) && !status.taken && !task_has_caller(all, &job->run);
}

static bool review_all_finished(struct tasks *all)
{
    const struct job *job;
    uint32_t count = 0;
    bool has_announced = false;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) count += awaits_fetch(all, job);
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {  // the oldest first
        if (!awaits_fetch(all, job)) continue;
        const bool is_old = node_wall_ms() >= job->origin.created_ms + MESH_KEEPS_DAYS * all->self->day_ms;
        if (count-- > CROWDED || is_old) has_announced |= review_finished(all, job);
    }
    return has_announced;
}

void kept_results_review(struct tasks *all)
{
    const struct job *job;
    bool has_announced = false;
    if (all->keeper->durable_bytes < all->claimed_at) return;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++)
        if (task_custody_of(job) == TASK_CUSTODY_DUE) has_announced |= review_cancelled(all, job);
    if (all->rt->now_ms >= all->custody_ms) {
        has_announced |= review_all_finished(all);
        if (!has_announced) all->custody_ms = all->rt->now_ms + all->self->day_ms / REVIEWS_A_DAY;
    }
    if (has_announced) all->claimed_at = all->keeper->queued_bytes;
}
