// Admission of tasks to this peer's slots. A task that may take parts also negotiates claims and leases for them, so
// hundreds of waiting tasks would keep all members busy with each other. Therefore only a window of each member's
// waiting tasks takes parts here, by priority and then by age. The others keep their offers, and are deferred.
#include <stdlib.h>

#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/tasks.h"

enum {
    WINDOW = 8,  // tasks of a member, beside one for each slot; as many again that need GPUs
    REVIEW_MS = 200,
};

struct candidate {
    struct task *task;
    const struct task_spec *spec;
};

static uint32_t window_of(const struct tasks *all)
{
    return WINDOW + tasks_slots(all);
}

static int compare_lines(const struct task_spec *a, const struct task_spec *b)
{
    const int order = id_compare(&a->creator, &b->creator);
    if (order) return order;
    // A task that waits for much GPU memory mustn't hold up those that need less.
    if (a->tail.gpu_memory != b->tail.gpu_memory) return a->tail.gpu_memory < b->tail.gpu_memory ? -1 : 1;
    return a->gpu - b->gpu;
}

static int by_line_and_turn(const void *one, const void *other)
{
    const struct task_spec *a = ((const struct candidate *)one)->spec, *b = ((const struct candidate *)other)->spec;
    if (compare_lines(a, b)) return compare_lines(a, b);
    if (a->priority != b->priority) return a->priority > b->priority ? -1 : 1;
    return (a->created_ms > b->created_ms) - (a->created_ms < b->created_ms);
}

// A task with --jobs may wait for its own parts, and would keep others from idle slots. Kernels and built-in programs
// hold no leases. A mixed queue has a window of its own.
static bool is_exempt(const struct task *t, const struct task_spec *spec)
{
    return t->builtin || task_spec_is_kernel(spec) || spec->tail.jobs || spec->tail.mixed;
}

static uint32_t count_tasks(const struct tasks *all)
{
    uint32_t count = 0;
    for (const struct task *t = all->first; t; t = t->next) count++;
    return count;
}

void admission_begin(struct task *t, const struct task_spec *spec)
{
    t->is_deferred = !is_exempt(t, spec) && count_tasks(t->all) > window_of(t->all);
    t->all->has_deferred |= t->is_deferred;
}

static void set_deferred(struct task *t, bool is_deferred)
{
    t->asked |= t->is_deferred != is_deferred;  // so it is told at this tick
    t->is_deferred = is_deferred;
}

void admission_review(struct tasks *all)
{
    if (!all->has_deferred || all->rt->now_ms < all->admission_ms) return;
    all->admission_ms = all->rt->now_ms + REVIEW_MS;
    struct candidate *waiting = malloc((count_tasks(all) + 1) * sizeof *waiting);
    uint32_t count = 0;
    if (!waiting) return;
    all->has_deferred = false;
    for (struct task *t = all->first; t; t = t->next) {
        const struct job *job = task_is_whole(t) ? peer_job_find(all->protocol->peer, &t->run, &task_kind) : NULL;
        struct task_status status;
        if (!job || job_ended(job)) continue;
        task_status(job, &status);
        if (status.complete && !status.spec->tail.queue) continue;
        if (!is_exempt(t, status.spec) && task_wants_slot(job))
            waiting[count++] = (struct candidate){t, status.spec};
        else if (status.would_take)  // otherwise it may want one soon, together with all others after a restart
            set_deferred(t, false);
        else
            all->has_deferred |= t->is_deferred;
    }
    qsort(waiting, count, sizeof *waiting, by_line_and_turn);
    for (uint32_t i = 0, first = 0; i < count; i++) {
        if (compare_lines(waiting[i].spec, waiting[first].spec)) first = i;
        set_deferred(waiting[i].task, i - first >= window_of(all));
        all->has_deferred |= waiting[i].task->is_deferred;
    }
    free(waiting);
}
