#include "node/task/queues.h"

#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/reach.h"
#include "node/task/task_draft.h"
#include "node/task/tasks.h"

enum {
    SPENT_MS = 60000,  // a queue without unfetched entries waits so long for further ones
    STREAM_MS = 1000,  // a longer pause ends a stream of submissions
};

static const struct task_spec *own_spec(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    if (job_ended(job) || !id_equal(&job->origin.maker, &all->self->key.id)) return NULL;
    task_status(job, &status);
    return status.spec;
}

// ---- needs that a worker has accepted ----

static uint64_t needs_key(const struct task_spec *job)
{
    const uint64_t numbers[] = {job->cpus, task_spec_gpus(job), job->tail.reach.network, job->tail.hosts.size};
    const char *program = (const char *)job->program.data;
    struct task_folder folder;
    struct hash_state state;
    uint64_t key;
    hash_begin(&state);
    hash_add(&state, numbers, sizeof numbers);
    if (job->tail.hosts.size) hash_add(&state, job->tail.hosts.data, job->tail.hosts.size);
    // A job's own script has a new name each time.
    const char *slash = strrchr(program, '/');
    const bool is_script = slash && (program[0] != '/' || task_reach_covers(&job->tail.reach, program));
    if (!is_script) hash_add(&state, program, strlen(program) + 1);
    for (size_t at = 0; task_reach_next_folder(&job->tail.reach, &at, &folder);) {
        hash_add(&state, &folder.writable, sizeof folder.writable);
        hash_add(&state, folder.path, (size_t)(strrchr(folder.path, '/') - folder.path));
    }
    memcpy(&key, hash_end(&state).bytes, sizeof key);
    return key;
}

bool queues_know_fit(const struct tasks *all, const struct task_spec *job)
{
    const struct known_fits *fits = &all->fits;
    const uint64_t key = needs_key(job);
    for (uint32_t i = 0; i < MIN(fits->count, QUEUES_FITS); i++)
        if (fits->list[i].key == key && job->memory_bytes <= fits->list[i].memory_bytes) return true;
    return false;
}

void queues_note_fit(struct tasks *all, const struct task_spec *job)
{
    all->fits.list[all->fits.count++ % QUEUES_FITS] = (struct known_fit){needs_key(job), job->memory_bytes};
    all->fits.used_ms = all->rt->now_ms;
}

static bool has_worker(const struct job *queue)
{
    struct task_worker_status w;
    for (uint32_t i = 0; task_worker_at(queue, i, &w); i++)
        if (w.alive && w.slots) return true;
    return false;
}

// ---- submitting ----

// A queue keeps the number of its voters, so it is left once a new one would outlive more failures.
static bool is_fit_for_more(const struct tasks *all, const struct task_queue_status *queue)
{
    struct core_id ids[TASK_DECIDERS_MAX];
    return queue->can_decide && queue->voters >= peer_deciders(all->protocol->peer, ids, TASK_DECIDERS_MAX);
}

// The queue that can take a job; NULL: none. A stored queue of another form takes no more.
static const struct job *find_queue(const struct tasks *all)
{
    const struct job *job, *found = NULL;
    struct task_queue_status queue;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        const struct task_spec *spec = own_spec(all, job);
        if (!spec || !spec->tail.crash_retries || !task_queue_status(job, &queue)) continue;
        if (queue.is_growing && is_fit_for_more(all, &queue)) found = job;
    }
    return found;
}

bool queues_want(const struct task_draft *d)
{
    uint8_t body[STATEMENT_BODY];
    struct writer w = writer_over(body, sizeof body);
    if (!d->may_queue || !task_queue_admits(&d->spec) || part_kind_of(d->spec.program)->begin) return false;
    task_entry_write(&w, &d->spec, &(struct task_entry_extras){0});
    return !w.overflowed && w.size + variables_sealed_size(&d->spec.tail, d->values) <= sizeof body;
}

enum core_err queues_add(struct tasks *all, struct task_draft *d, struct core_hash *id)
{
    struct protocol *p = all->protocol;
    struct task_queue_status queue;
    uint8_t body[STATEMENT_BODY], sealed[STATEMENT_BODY];
    const struct job *found = find_queue(all);
    struct task_spec spec = task_queue_spec();
    struct core_hash run = found ? found->run : (struct core_hash){{0}};
    if (found && task_queue_status(found, &queue) && queue.backlog >= TASK_QUEUE_BACKLOG) {
        runtime_refused(all->rt, TASK_QUEUE_BACKLOG, "submitted jobs that wait for their queue's deciders",
                        "`task run` waits until they have caught up; start the members that are offline");
        return CORE_ERR_WOULD_BLOCK;
    }
    if (all->rt->now_ms >= all->fits.used_ms + STREAM_MS) all->fits.count = 0;
    all->fits.used_ms = all->rt->now_ms;
    const bool can_begin = !d->spec.tail.after.size && (!found || has_worker(found));
    const bool is_awaited = d->is_awaited || (can_begin && !queues_know_fit(all, &d->spec));
    enum core_err err = found ? CORE_ERR_OK : task_spec_start(all, &spec, &run);
    if (err) return err;
    // Its time tells a job from an equal one.
    d->spec.created_ms = all->queued_ms = MAX(node_wall_ms(), all->queued_ms + 1);
    struct task_entry_extras extras = {.repeat_key = d->repeat_key};
    if (d->values.size) {
        extras.sealed_values = (struct slice){sealed, variables_sealed_size(&d->spec.tail, d->values)};
        err = variables_seal(all, &run, &d->spec.tail, d->values, sealed);
        if (err) return err;
    }
    struct writer w = writer_over(body, sizeof body);
    task_entry_write(&w, &d->spec, &extras);
    check(!w.overflowed);
    return peer_say(p->peer, &run, is_awaited, TASK_ORDER_ADD, (struct slice){body, w.size}, all->rt->now_ms, &p->out,
                    id);
}

// ---- orders ----

void queues_order(struct tasks *all, const struct core_hash *queue, enum task_queue_order order, struct slice body)
{
    struct protocol *p = all->protocol;
    struct core_hash said;
    if (!peer_say(p->peer, queue, 0, order, body, all->rt->now_ms, &p->out, &said)) protocol_perform(p);
}

static void give_order(struct tasks *all, const struct task_ref *ref, enum task_queue_order order)
{
    queues_order(all, &ref->job->run, order, (struct slice){ref->it.id.bytes, CORE_HASH_SIZE});
}

void task_ref_discard(struct tasks *all, const struct task_ref *ref)
{
    const struct core_hash run = ref->job->run;
    tasks_tell(all, &run,
               &(struct task_reply){.what = TASK_DISCARDS, .part = ref->is_entry ? ref->it.part : TASK_WHOLE});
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
    if (task_is_in_custody(ref->job))
        task_ref_discard(all, ref);
    else if (!ref->is_entry)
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
