// The rule for which results of a report count (task_job.c, invariants 1 and 2). Voters also count for a trial, and
// revert that.
#include "runs/task/queue_parts.h"

bool task_has_other_copy(const struct task_job *m, uint32_t copy, const struct core_id *worker)
{
    for (uint32_t other = task_next_copy(m, copy); other != copy; other = task_next_copy(m, other)) {
        if (!m->parts[other].report) continue;
        const struct task_part_result r = task_result_at(m->parts[other].report, m->parts[other].at, other);
        if (id_equal(&r.worker, worker)) return true;
    }
    return false;
}

static bool may_count(const struct task_job *m, const struct task_report *report, const struct task_part_result *r)
{
    if (m->parts[r->part].report || task_part_is_barred(m, r->part)) return false;
    return !task_has_other_copy(m, r->part, &r->worker) && task_verdicts_admit(m, &r->worker) &&
           !task_is_stale(m, report, r->part) && task_lease_covers(m, r);
}

uint32_t task_count(struct task_job *m, const struct task_report *report)
{
    struct task_results all = task_results_of(report);
    uint32_t count = 0;
    for (struct task_part_result r; task_results_next(&all, &r);) {
        if (!may_count(m, report, &r)) continue;
        m->parts[r.part].report = report->bytes.data;
        m->parts[r.part].at = (uint16_t)all.at;
        count++;
    }
    return count;
}

bool task_report_counts(const struct task_job *m, const struct task_report *report)
{
    struct task_results all = task_results_of(report);
    for (struct task_part_result r; task_results_next(&all, &r);)
        if (may_count(m, report, &r)) return true;
    return false;
}

void task_uncount(struct task_job *m, const struct task_report *report)
{
    struct task_results all = task_results_of(report);
    for (struct task_part_result r; task_results_next(&all, &r);)
        if (m->parts[r.part].report == report->bytes.data) m->parts[r.part].report = NULL;
}
