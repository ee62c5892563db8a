// Dependencies of tasks (`task run --after`). A task that names earlier ones begins paused. The peer that made it
// resumes it once all their parts have succeeded, and cancels it if one can't (task_failure). Loop's thread.
#include <stdio.h>
#include <string.h>

#include "node/runtime.h"
#include "node/task/verbs_task.h"

enum outcome { OUTCOME_OPEN, OUTCOME_SUCCEEDED, OUTCOME_FAILED, OUTCOME_UNKNOWN };

static bool replicas_differ(const struct task_ref *ref)
{
    struct task_part_result one, other;
    const uint32_t parts = ref->it.spec.replicas > 1 ? task_spec_distinct(&ref->it.spec) : 0;
    for (uint32_t p = 0; p < parts; p++)
        if (task_ref_result(ref, p, &one) && task_ref_result(ref, p + parts, &other) &&
            !hash_equal(&one.object, &other.object))
            return true;
    return false;
}

static bool is_remembered(const struct tasks *all, const struct core_hash *id)
{
    for (uint32_t i = 0; i < all->successes.count && i < TASK_AFTER_REMEMBERED; i++)
        if (hash_equal(&all->successes.ids[i], id)) return true;
    return false;
}

static enum outcome outcome_of(const struct tasks *all, const struct core_hash *id)
{
    struct task_ref ref;
    if (!task_ref_find(all->protocol->peer, id, &ref))
        return is_remembered(all, id) ? OUTCOME_SUCCEEDED : OUTCOME_UNKNOWN;
    if (ref.it.status.failed || ref.it.status.too_large) return OUTCOME_FAILED;
    if (ref.it.status.complete) return replicas_differ(&ref) ? OUTCOME_FAILED : OUTCOME_SUCCEEDED;
    return ref.it.has_ended || ref.it.is_given_up ? OUTCOME_FAILED : OUTCOME_OPEN;
}

static bool earlier_at(const struct task_spec *spec, size_t index, struct core_hash *id)
{
    if (index >= spec->tail.after.size / CORE_HASH_SIZE) return false;
    memcpy(id->bytes, spec->tail.after.data + index * CORE_HASH_SIZE, CORE_HASH_SIZE);
    return true;
}

bool task_after_read(struct tasks *all, struct session *s, struct core_hash ids[TASK_AFTER_MAX], struct task_spec *spec)
{
    const json_t *list = json_object_get(s->request, "after");
    const size_t count = json_array_size(list);
    if (count > TASK_AFTER_MAX) {
        session_fail(s, CORE_ERR_USAGE, "name the last ones", "--after takes %d tasks at most", TASK_AFTER_MAX);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const char *text = json_string_value(json_array_get(list, i));
        struct task_ref earlier;
        if (!task_with_id(all, s, text, &earlier)) return false;
        ids[i] = earlier.it.id;
        if (outcome_of(all, &ids[i]) != OUTCOME_FAILED) continue;
        session_fail(s, CORE_ERR_REFUSED, "'mycel task ls' lists the tasks",
                     "--after %.8s: that task has failed parts, or was cancelled", text);
        return false;
    }
    spec->tail.after = (struct slice){ids[0].bytes, count * CORE_HASH_SIZE};
    return true;
}

// An entry needn't be remembered, since its queue stays while any task waits (queues_close_spent).
static bool may_begin(struct tasks *all, const struct task_ref *ref)
{
    struct core_hash id;
    bool may = true;
    for (size_t i = 0; earlier_at(&ref->it.spec, i, &id); i++) {
        const bool succeeded = outcome_of(all, &id) == OUTCOME_SUCCEEDED;
        if (succeeded && peer_job_find(all->protocol->peer, &id, &task_kind) && !is_remembered(all, &id))
            all->successes.ids[all->successes.count++ % TASK_AFTER_REMEMBERED] = id;
        may &= succeeded;
    }
    return may;
}

static void review_entries(struct tasks *all, const struct job *job, uint32_t entries)
{
    char text[TASK_FAILURE_SIZE];
    struct task_queue_status queue;
    struct task_ref ref;
    for (uint32_t i = 0; i < entries; i++) {
        if (!task_entry_is_held(job, i) || !task_ref_of_entry(job, i, &ref) || ref.it.is_released || ref.it.is_given_up)
            continue;
        const bool begins = may_begin(all, &ref);
        if (!task_queue_status(job, &queue) || queue.backlog >= TASK_QUEUE_BACKLOG) continue;
        if (begins || task_after_failure(all, &ref, text))
            task_ref_command(all, &ref, begins ? RUN_RESUME : RUN_CANCEL);
    }
}

uint32_t task_after_second(struct tasks *all)
{
    const struct job *job;
    struct task_queue_status queue;
    struct task_ref ref;
    uint32_t waiting = 0;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (job_ended(job) || !task_made_here(all, job)) continue;
        if (task_queue_status(job, &queue)) {
            waiting += queue.held + queue.backlog;
            if (queue.held) review_entries(all, job, queue.entries);
            continue;
        }
        task_ref_of_job(job, &ref);
        if (ref.it.status.state != RUN_PAUSED || !ref.it.spec.tail.after.size) continue;
        waiting++;
        if (may_begin(all, &ref)) task_ref_command(all, &ref, RUN_RESUME);
    }
    return waiting;
}

bool task_after_awaited(const struct tasks *all, const struct task_ref *ref, struct core_hash *id)
{
    for (size_t i = 0; ref->it.status.state == RUN_PAUSED && earlier_at(&ref->it.spec, i, id); i++)
        if (outcome_of(all, id) == OUTCOME_OPEN) return true;
    return false;
}

const char *task_after_failure(const struct tasks *all, const struct task_ref *ref, char text[TASK_FAILURE_SIZE])
{
    const struct task_status status = ref->it.status;
    struct core_hash id;
    char digits[TASKS_DIGITS + 1];
    if (status.state == RUN_RUNNING || status.counted || !task_made_here(all, ref->job)) return NULL;
    for (size_t i = 0; earlier_at(status.spec, i, &id); i++) {
        const enum outcome outcome = outcome_of(all, &id);
        const bool is_lost = outcome == OUTCOME_UNKNOWN && status.state == RUN_PAUSED;
        if (outcome != OUTCOME_FAILED && !is_lost) continue;
        hex_encode(digits, id.bytes, TASKS_DIGITS / 2);
        snprintf(text, TASK_FAILURE_SIZE, "it comes after task %s, which %s", digits,
                 is_lost ? "this peer doesn't know any more" : "has failed parts or was cancelled");
        return text;
    }
    return NULL;
}
