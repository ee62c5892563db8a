#include "node/task/task_ref.h"

#include "runs/peer.h"

void task_ref_of_job(const struct job *job, struct task_ref *ref)
{
    struct task_queue_status queue;
    *ref = (struct task_ref){
        .job = job, .it = {.id = job->run, .has_ended = task_has_ended(job), .is_given_up = task_is_given_up(job)}};
    task_status(job, &ref->it.status);
    ref->it.spec = *ref->it.status.spec;
    ref->it.status.spec = &ref->it.spec;
    if (!task_queue_status(job, &queue)) return;
    ref->it.spec.parts = queue.entries ? queue.entries : 1;
    if (queue.entries > ref->it.status.counted && queue.backlog) ref->it.status.complete = false;
}

bool task_ref_of_entry(const struct job *queue, uint32_t index, struct task_ref *ref)
{
    ref->job = queue;
    ref->is_entry = true;
    return task_entry_at(queue, index, &ref->it);
}

bool task_ref_find(const struct peer *peer, const struct core_hash *id, struct task_ref *ref)
{
    const struct job *job = peer_job_find(peer, id, &task_kind);
    if (job) task_ref_of_job(job, ref);
    if (job) return true;
    for (uint32_t i = 0; (job = peer_job_at(peer, i, &task_kind)); i++)
        if (task_ref_of_entry(job, task_entry_find(job, id), ref)) return true;
    return false;
}

uint32_t task_ref_kept_parts(const struct task_ref *ref)
{
    if (!ref->it.has_ended || ref->is_entry || !task_is_in_custody(ref->job)) return 0;
    struct task_verdict verdict;
    uint32_t count = 0;
    for (uint32_t part = 0; part < task_spec_distinct(&ref->it.spec); part++)
        count += task_ref_verdict(ref, part, &verdict);
    return count;
}

bool task_ref_result(const struct task_ref *ref, uint32_t part, struct task_part_result *result)
{
    if (part >= ref->it.spec.parts || !task_part_result(ref->job, ref->it.part + part, result)) return false;
    result->part = part;
    return true;
}

bool task_ref_verdict(const struct task_ref *ref, uint32_t part, struct task_verdict *verdict)
{
    if (part >= ref->it.spec.parts || !task_part_verdict(ref->job, ref->it.part + part, verdict)) return false;
    for (uint32_t i = 0; i < TASK_COPIES; i++) verdict->copies[i].part = part;
    return true;
}

bool task_ref_worker_at(const struct task_ref *ref, uint32_t index, struct task_worker_status *worker)
{
    if (!task_worker_at(ref->job, index, worker)) return false;
    const char *refusal = ref->is_entry && worker->slots ? task_entry_refusal(ref->job, ref->it.part, index) : NULL;
    if (!refusal) return true;
    worker->slots = 0;
    worker->why = refusal;
    return true;
}

void task_refs_with_program(const struct peer *peer, const struct core_id *maker, struct slice program,
                            uint64_t repeat_key, bool (*each)(void *context, const struct task_ref *ref), void *context)
{
    const struct job *job;
    struct task_queue_status queue;
    struct task_ref ref;
    for (uint32_t i = 0; (job = peer_job_at(peer, i, &task_kind)); i++) {
        if (task_has_ended(job) || !id_equal(&job->origin.maker, maker)) continue;
        if (!task_queue_status(job, &queue)) {
            task_ref_of_job(job, &ref);
            if (!each(context, &ref)) return;
            continue;
        }
        const uint32_t last = task_entry_find_repeat(job, program, repeat_key, queue.entries);
        if (last == UINT32_MAX) continue;
        if (task_ref_of_entry(job, task_entry_find_repeat(job, program, repeat_key, last), &ref) &&
            !each(context, &ref))
            return;
        if (task_ref_of_entry(job, last, &ref) && !each(context, &ref)) return;
    }
}
