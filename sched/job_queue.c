#include "sched/job_queue.h"

#include <sys/param.h>

#include "core/check.h"

static bool is_first_of_kind(const struct job_queue *q, const struct job_queue_entry *e)
{
    const struct job_queue_entry *first = q->oldest;
    while (first->needs != e->needs) first = first->next;
    return first == e;
}

// `kind` is the number of older kinds.
static bool may_ask(const struct job_queue *q, uint32_t kind, uint32_t kinds)
{
    const uint32_t rotating = JOB_QUEUE_ASKING - JOB_QUEUE_STEADY;
    if (kind < JOB_QUEUE_STEADY) return true;
    return (kind + q->rotation * rotating) % (kinds - JOB_QUEUE_STEADY) < rotating;
}

static void arrange(struct job_queue *q)
{
    uint32_t kinds = 0, kind = 0, asking = 0;
    for (struct job_queue_entry *e = q->oldest; e; e = e->next) {
        if (e->next) e->next->turn_ms = MAX(e->next->turn_ms, e->turn_ms + 1);
        e->is_first_of_kind = is_first_of_kind(q, e);
        kinds += e->is_first_of_kind;
    }
    for (struct job_queue_entry *e = q->oldest; e; e = e->next) {
        e->asks = e->is_first_of_kind && may_ask(q, kind, kinds);
        kind += e->is_first_of_kind;
        asking += e->asks;
    }
    check(asking <= JOB_QUEUE_ASKING && (!q->oldest || q->oldest->asks));
}

void job_queue_add(struct job_queue *q, struct job_queue_entry *e)
{
    struct job_queue_entry **link = &q->oldest;
    while (*link && (*link)->created_ms <= e->created_ms) link = &(*link)->next;
    e->turn_ms = e->created_ms;
    e->next = *link;
    *link = e;
    arrange(q);
}

void job_queue_remove(struct job_queue *q, struct job_queue_entry *e)
{
    struct job_queue_entry **link = &q->oldest;
    while (*link && *link != e) link = &(*link)->next;
    if (!*link) return;
    *link = e->next;
    e->next = NULL;
    arrange(q);
}

void job_queue_start(struct job_queue *q, struct job_queue_entry *e, uint64_t wall_ms)
{
    if (e->next) e->next->turn_ms = MAX(e->next->turn_ms, wall_ms);
    job_queue_remove(q, e);
}

void job_queue_tick(struct job_queue *q, uint64_t now_ms)
{
    if (q->rotation == now_ms / JOB_QUEUE_ROTATION_MS) return;
    q->rotation = now_ms / JOB_QUEUE_ROTATION_MS;
    arrange(q);
}
