#include "node/task/queues.h"

#include <sys/param.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/task_draft.h"
#include "node/task/tasks.h"

enum { SPENT_MS = 60000 };  // a queue without unfetched entries waits so long for further ones

static const struct task_spec *own_spec(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    if (job_ended(job) || !id_equal(&job->origin.maker, &all->self->key.id)) return NULL;
    task_status(job, &status);
    return status.spec;
}

// The queue that can take the job; NULL: none. `siblings` counts tasks and entries that would share one with it.
static const struct job *find_queue(const struct tasks *all, const struct task_spec *wanted, uint32_t *siblings)
{
    const struct job *job;
    struct task_queue_status queue;
    *siblings = 0;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        const struct task_spec *spec = own_spec(all, job);
        const bool is_queue = spec && task_queue_status(job, &queue);
        if (!spec || !(is_queue || task_queue_admits(spec)) || !task_queue_is_shared(spec, wanted)) continue;
        if (is_queue && queue.is_growing) return job;
        *siblings += is_queue ? queue.unfetched : 1;
    }
    return NULL;
}

bool queues_want(const struct tasks *all, const struct task_spec *job)
{
    uint32_t siblings;
    if (!task_queue_admits(job) || part_kind_of(job->program)->begin) return false;
    return find_queue(all, job, &siblings) || siblings >= QUEUES_FROM_TASKS;
}

enum core_err queues_add(struct tasks *all, struct task_spec *job, bool is_awaited, struct core_hash *id)
{
    struct protocol *p = all->protocol;
    struct task_queue_status queue;
    uint8_t body[STATEMENT_BODY];
    uint32_t siblings;
    const struct job *found = find_queue(all, job, &siblings);
    struct task_spec spec = task_queue_spec(job);
    struct core_hash run = found ? found->run : (struct core_hash){{0}};
    if (found && task_queue_status(found, &queue) && queue.backlog >= TASK_QUEUE_BACKLOG) {
        runtime_refused(all->rt, TASK_QUEUE_BACKLOG, "submitted jobs that wait for their queue's deciders",
                        "`task run` waits until they have caught up; start the members that are offline");
        return CORE_ERR_WOULD_BLOCK;
    }
    enum core_err err = found ? CORE_ERR_OK : task_spec_start(all, &spec, &run);
    if (err) return err;
    // Its time tells a job from an equal one.
    job->created_ms = all->queued_ms = MAX(node_wall_ms(), all->queued_ms + 1);
    struct writer w = writer_over(body, sizeof body);
    task_entry_write(&w, job);
    check(!w.overflowed);
    return peer_say(p->peer, &run, is_awaited, TASK_ORDER_ADD, (struct slice){body, w.size}, all->rt->now_ms, &p->out,
                    id);
}

// Without room or disk space the order is lost; its callers repeat it.
static void give_order(struct tasks *all, const struct task_ref *ref, enum task_queue_order order)
{
    struct protocol *p = all->protocol;
    struct core_hash said;
    const struct slice entry = {ref->it.id.bytes, CORE_HASH_SIZE};
    if (!peer_say(p->peer, &ref->job->run, 0, order, entry, all->rt->now_ms, &p->out, &said)) protocol_perform(p);
}

void task_ref_command(struct tasks *all, const struct task_ref *ref, enum run_command_kind kind)
{
    struct protocol *p = all->protocol;
    check(kind == RUN_RESUME || kind == RUN_CANCEL);
    if (ref->is_entry)
        give_order(all, ref, kind == RUN_RESUME ? TASK_ORDER_RELEASE : TASK_ORDER_CANCEL);
    else if (!peer_run_command(p->peer, &ref->it.id, kind, all->rt->now_ms, &p->out))
        protocol_perform(p);
}

void task_ref_take(struct tasks *all, const struct task_ref *ref)
{
    if (!ref->is_entry)
        tasks_tell(all, &ref->it.id, &(struct task_reply){.what = TASK_TAKEN});
    else if (id_equal(&ref->it.spec.creator, &all->self->key.id))
        give_order(all, ref, TASK_ORDER_TAKE);
}

void queues_close_spent(struct tasks *all)
{
    const struct job *job;
    struct task_queue_status queue;
    struct task_ref ref;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (!task_queue_status(job, &queue) || queue.unfetched || !own_spec(all, job)) continue;
        task_ref_of_job(job, &ref);
        if (!ref.it.status.taken && all->rt->now_ms >= queue.changed_ms + SPENT_MS) task_ref_take(all, &ref);
    }
}
