#include "runs/task/spans.h"

#include <string.h>

#include "runs/task/queue_parts.h"

typedef void span_fn(void *context, const struct task_span *span);

static void counted_spans(const struct task_job *m, uint64_t now_ms, uint64_t unix_ms, span_fn *each, void *context)
{
    uint64_t later_us[UINT8_MAX + 1] = {0};  // for each device: time of the batch's parts behind this one
    const uint8_t *report = NULL;
    for (uint32_t p = m->queue ? m->queue->count : m->copy_count; p-- > 0;) {
        if (!m->parts[p].report) continue;
        const struct task_part_result r = task_result_at(m->parts[p].report, m->parts[p].at, p);
        struct task_span span = {.worker = r.worker, .part = p, .count = 1, .took_ms = r.usage.took_ms};
        span.state = r.outcome == TASK_PART_DONE ? TASK_SPAN_DONE : TASK_SPAN_FAILED;
        span.began_ms = (int64_t)r.usage.began_ms - (int64_t)unix_ms;
        if (!r.usage.began_ms) {
            if (report != m->parts[p].report) memset(later_us, 0, sizeof later_us);
            report = m->parts[p].report;
            const uint64_t behind_ms = later_us[r.device] / 1000;
            later_us[r.device] += r.took_us;
            span.took_ms = later_us[r.device] / 1000 - behind_ms;
            span.began_ms = (int64_t)m->part_counted_ms[p] - (int64_t)(now_ms + behind_ms + span.took_ms);
        }
        each(context, &span);
    }
}

static void running_span(const struct task_job *m, const struct core_id *worker, struct task_range parts, bool began,
                         uint64_t for_ms, span_fn *each, void *context)
{
    if (m->parts[parts.first].report) return;
    each(context, &(struct task_span){*worker, parts.first, parts.count, began ? TASK_SPAN_RUNNING : TASK_SPAN_WAITING,
                                      -(int64_t)for_ms, for_ms});
}

void task_spans(const struct job *job, uint64_t now_ms, uint64_t unix_ms, span_fn *each, void *context)
{
    const struct task_job *m = job->own;
    counted_spans(m, now_ms, unix_ms, each, context);
    for (uint32_t i = 0; i < m->worker_count && !job_ended(job); i++) {
        const struct task_worker *w = &m->workers[i];
        for (const struct task_claim *c = w->claims; c && w->alive && i != m->self && c < w->claims + w->claim_count;
             c++)
            if (!c->is_dropped && c->since_ms <= now_ms)
                running_span(m, &w->id, (struct task_range){c->first, c->count}, !c->waits, now_ms - c->since_ms, each,
                             context);
        for (const struct task_attempt *a = m->attempts; a && i == m->self && a < m->attempts + m->attempt_count; a++)
            if (a->claimed && !a->ran && a->since_ms <= now_ms)
                running_span(m, &w->id, (struct task_range){a->part, a->count}, a->began && !a->waits,
                             now_ms - a->since_ms, each, context);
    }
}
