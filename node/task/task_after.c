// Dependencies of tasks (`task run --after`). A task that names earlier ones begins paused. The peer that made it
// resumes it once all their parts have succeeded, and cancels it if one can't (task_failure). Loop's thread.
#include <stdio.h>
#include <string.h>

#include "node/runtime.h"
#include "node/task/verbs_task.h"

enum outcome { OUTCOME_OPEN, OUTCOME_SUCCEEDED, OUTCOME_FAILED, OUTCOME_UNKNOWN };

static bool replicas_differ(const struct job *job, const struct task_spec *spec)
{
    struct task_part_result one, other;
    const uint32_t parts = spec->replicas > 1 ? task_spec_distinct(spec) : 0;
    for (uint32_t p = 0; p < parts; p++)
        if (task_part_result(job, p, &one) && task_part_result(job, p + parts, &other) &&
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
    const struct job *job = peer_job_find(all->protocol->peer, id, &task_kind);
    struct task_status status;
    if (is_remembered(all, id)) return OUTCOME_SUCCEEDED;
    if (!job) return OUTCOME_UNKNOWN;
    task_status(job, &status);
    if (status.failed || status.too_large) return OUTCOME_FAILED;
    if (status.complete) return replicas_differ(job, status.spec) ? OUTCOME_FAILED : OUTCOME_SUCCEEDED;
    return job_ended(job) || job_given_up(job) ? OUTCOME_FAILED : OUTCOME_OPEN;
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
        const struct job *job = task_with_id(all, s, text);
        if (!job) return false;
        ids[i] = job->run;
        if (outcome_of(all, &ids[i]) != OUTCOME_FAILED) continue;
        session_fail(s, CORE_ERR_REFUSED, "'mycel task ls' lists the tasks",
                     "--after %.8s: that task has failed parts, or was cancelled", text);
        return false;
    }
    spec->tail.after = (struct slice){ids[0].bytes, count * CORE_HASH_SIZE};
    return true;
}

void task_after_second(struct tasks *all)
{
    struct protocol *p = all->protocol;
    const struct job *job;
    for (uint32_t i = 0; (job = peer_job_at(p->peer, i, &task_kind)); i++) {
        struct task_status status;
        struct core_hash id;
        task_status(job, &status);
        if (status.state != RUN_PAUSED || !status.spec->tail.after.size || !task_made_here(all, job)) continue;
        bool may_begin = true;
        for (size_t k = 0; earlier_at(status.spec, k, &id); k++) {
            const bool succeeded = outcome_of(all, &id) == OUTCOME_SUCCEEDED;
            if (succeeded && !is_remembered(all, &id))
                all->successes.ids[all->successes.count++ % TASK_AFTER_REMEMBERED] = id;
            may_begin &= succeeded;
        }
        const struct core_hash run = job->run;
        if (may_begin && !peer_run_command(p->peer, &run, RUN_RESUME, all->rt->now_ms, &p->out)) protocol_perform(p);
    }
}

const struct job *task_after_awaited(const struct tasks *all, const struct job *job)
{
    struct task_status status;
    struct core_hash id;
    task_status(job, &status);
    for (size_t i = 0; status.state == RUN_PAUSED && earlier_at(status.spec, i, &id); i++)
        if (outcome_of(all, &id) == OUTCOME_OPEN) return peer_job_find(all->protocol->peer, &id, &task_kind);
    return NULL;
}

const char *task_after_failure(const struct tasks *all, const struct job *job, char text[TASK_FAILURE_SIZE])
{
    struct task_status status;
    struct core_hash id;
    char digits[TASKS_DIGITS + 1];
    task_status(job, &status);
    if (status.state == RUN_RUNNING || status.counted || !task_made_here(all, job)) return NULL;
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
