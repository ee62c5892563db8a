// Dependencies of tasks (`task run --after`). A task that names earlier ones begins paused. The peer that made it
// resumes it once all their parts have succeeded, and cancels it if one can't (task_failure). Loop's thread.
//
// The mesh forgets a task soon after its results were fetched. So HOME/after has the ids of the succeeded tasks that a
// waiting one names, for as long as it waits. For a task that is forgotten already, the command's record vouches.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/runtime.h"
#include "node/task/verbs_task.h"

enum outcome { OUTCOME_OPEN, OUTCOME_SUCCEEDED, OUTCOME_FAILED, OUTCOME_UNKNOWN };
enum { FILE_LIMIT = 64 << 20 };

static const char file_name[] = "after";

static bool has_differing_part(const struct task_ref *ref)
{
    struct task_verdict verdict;
    const uint32_t parts = task_spec_workers_needed(&ref->it.spec) > 1 ? task_spec_distinct(&ref->it.spec) : 0;
    for (uint32_t p = 0; p < parts; p++)
        if (task_ref_verdict(ref, p, &verdict) && verdict.differs) return true;
    return false;
}

static int by_id(const void *a, const void *b)
{
    return hash_compare(a, b);
}

static bool is_remembered(const struct tasks *all, const struct core_hash *id)
{
    const struct task_successes *known = &all->successes;
    return known->count && bsearch(id, known->ids, known->count, sizeof *id, by_id);
}

static enum outcome outcome_of(const struct tasks *all, const struct core_hash *id)
{
    struct task_ref ref;
    if (!task_ref_find(all->protocol->peer, id, &ref))
        return is_remembered(all, id) ? OUTCOME_SUCCEEDED : OUTCOME_UNKNOWN;
    if (ref.it.status.failed || ref.it.status.too_large) return OUTCOME_FAILED;
    if (ref.it.status.complete) return has_differing_part(&ref) ? OUTCOME_FAILED : OUTCOME_SUCCEEDED;
    return ref.it.has_ended || ref.it.is_given_up ? OUTCOME_FAILED : OUTCOME_OPEN;
}

static bool earlier_at(const struct task_spec *spec, size_t index, struct core_hash *id)
{
    if (index >= spec->tail.after.size / CORE_HASH_SIZE) return false;
    memcpy(id->bytes, spec->tail.after.data + index * CORE_HASH_SIZE, CORE_HASH_SIZE);
    return true;
}

// ---- remembered successes ----

// Ids in any order, perhaps several times.
struct id_list {
    struct core_hash *ids;
    uint32_t count, room;
    bool lacks_memory;
};

static void add_id(struct id_list *l, const struct core_hash *id)
{
    if (l->count == l->room) {
        struct core_hash *grown = realloc(l->ids, (2 * l->room + TASK_AFTER_MAX) * sizeof *grown);
        l->lacks_memory |= !grown;
        if (!grown) return;
        l->ids = grown;
        l->room = 2 * l->room + TASK_AFTER_MAX;
    }
    l->ids[l->count++] = *id;
}

static void read_successes(struct tasks *all)
{
    uint8_t *bytes;
    size_t size;
    if (all->successes.is_read) return;
    all->successes.is_read = true;
    if (home_read(&all->rt->home, file_name, FILE_LIMIT, &bytes, &size)) return;
    all->successes.ids = (struct core_hash *)bytes;
    all->successes.count = (uint32_t)(size / CORE_HASH_SIZE);
    qsort(bytes, all->successes.count, CORE_HASH_SIZE, by_id);
}

// Replaces the remembered ids by the list, which it takes over. The file is written only for a new id, since spare ones
// do no harm. After an error the ids are remembered until the peer stops.
static enum core_err keep_successes(struct tasks *all, struct id_list *l)
{
    struct task_successes *known = &all->successes;
    uint32_t count = 0;
    bool has_new = false;
    if (l->lacks_memory) {
        free(l->ids);
        return CORE_ERR_NO_MEMORY;
    }
    if (l->count) qsort(l->ids, l->count, sizeof *l->ids, by_id);
    for (uint32_t i = 0; i < l->count; i++) {
        if (count && hash_equal(&l->ids[count - 1], &l->ids[i])) continue;
        has_new |= !is_remembered(all, &l->ids[i]);
        l->ids[count++] = l->ids[i];
    }
    if (known->count && !count) home_remove(&all->rt->home, file_name);
    free(known->ids);
    known->ids = l->ids;
    known->count = count;
    const struct slice bytes = {(const uint8_t *)l->ids, count * sizeof *l->ids};
    return has_new ? home_write(&all->rt->home, file_name, bytes) : CORE_ERR_OK;
}

// ---- submitting ----

static bool is_vouched_for(const struct session *s, const struct core_hash *id)
{
    const json_t *list = json_object_get(s->request, "succeeded");
    struct core_hash named;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text && hex_decode(named.bytes, CORE_HASH_SIZE, text) && hash_equal(&named, id)) return true;
    }
    return false;
}

enum core_err task_after_remember(struct tasks *all, const struct session *s, const struct task_spec *spec)
{
    struct id_list l = {0};
    struct core_hash id;
    read_successes(all);
    for (size_t i = 0; earlier_at(spec, i, &id); i++) {
        const enum outcome outcome = outcome_of(all, &id);
        const bool has_succeeded = outcome == OUTCOME_UNKNOWN ? is_vouched_for(s, &id) : outcome == OUTCOME_SUCCEEDED;
        if (has_succeeded && !is_remembered(all, &id)) add_id(&l, &id);
    }
    all->successes.reviewed = 0;
    if (!l.count && !l.lacks_memory) return CORE_ERR_OK;
    for (uint32_t i = 0; i < all->successes.count; i++) add_id(&l, &all->successes.ids[i]);
    return keep_successes(all, &l);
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
        if (text && hex_decode(ids[i].bytes, CORE_HASH_SIZE, text) && is_vouched_for(s, &ids[i])) continue;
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

// ---- waiting ----

// Lists the earlier tasks that have succeeded. True: all have.
static bool may_begin(const struct tasks *all, const struct task_ref *ref, struct id_list *succeeded)
{
    struct core_hash id;
    bool may = true;
    for (size_t i = 0; earlier_at(&ref->it.spec, i, &id); i++) {
        const bool has_succeeded = outcome_of(all, &id) == OUTCOME_SUCCEEDED;
        if (has_succeeded) add_id(succeeded, &id);
        may &= has_succeeded;
    }
    return may;
}

// True: an order may still be needed.
static bool review_entries(struct tasks *all, const struct job *job, struct id_list *succeeded)
{
    char text[TASK_FAILURE_SIZE];
    struct task_queue_status queue;
    struct task_ref ref;
    bool is_unsettled = false;
    for (uint32_t i = 0; task_entry_id(job, i); i++) {
        if (!task_entry_may_be_held(job, i) || !task_ref_of_entry(job, i, &ref) || !ref.it.spec.tail.after.size)
            continue;
        const bool begins = may_begin(all, &ref, succeeded);
        if (!begins && !task_after_failure(all, &ref, text)) continue;
        is_unsettled = true;
        const bool is_ordered = ref.it.is_released || ref.it.is_given_up;
        if (!is_ordered && task_queue_status(job, &queue) && queue.backlog < TASK_QUEUE_BACKLOG)
            task_ref_command(all, &ref, begins ? RUN_RESUME : RUN_CANCEL);
    }
    return is_unsettled;
}

// A number that changes whenever the outcome of a task may have.
static uint64_t state_of_tasks(const struct tasks *all)
{
    const struct job *job;
    struct task_queue_status queue;
    uint64_t state = 1, key;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        memcpy(&key, job->run.bytes, sizeof key);
        state += key * (1 + 2 * chain_height(job->chain) + job_given_up(job));
        if (task_queue_status(job, &queue)) state += queue.backlog;
    }
    return state;
}

void task_after_review(struct tasks *all)
{
    const uint64_t state = state_of_tasks(all);
    const struct job *job;
    struct task_ref ref;
    struct id_list succeeded = {0};
    bool is_unsettled = false;
    if (state == all->successes.reviewed) return;
    read_successes(all);
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (job_ended(job) || !task_made_here(all, job)) continue;
        task_ref_of_job(job, &ref);
        if (ref.it.spec.tail.queue) {
            is_unsettled |= review_entries(all, job, &succeeded);
        } else if (ref.it.status.state == RUN_PAUSED && ref.it.spec.tail.after.size &&
                   may_begin(all, &ref, &succeeded)) {
            is_unsettled = true;
            task_ref_command(all, &ref, RUN_RESUME);
        }
    }
    const enum core_err err = keep_successes(all, &succeeded);
    if (err == CORE_ERR_NO_SPACE) runtime_disk_failed(all->rt, err, "the tasks that others come after");
    all->successes.reviewed = is_unsettled || err ? 0 : state;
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
