// State of a task for its driver (task_job.h).
#include "runs/task/verdict_parts.h"

void task_status(const struct job *job, struct task_status *status)
{
    const struct task_job *m = job->own;
    *status = (struct task_status){.spec = &m->spec,
                                   .state = m->state,
                                   .counted = m->counted,
                                   .failed = m->failed,
                                   .unsettled = m->verdicts ? m->verdicts->unsettled : 0,
                                   .differing = m->verdicts ? m->verdicts->differing : 0,
                                   .waiting = m->waiting_count,
                                   .running = m->attempt_count,
                                   .complete = task_is_complete(m),
                                   .too_large = task_is_too_large(m),
                                   .halted = task_is_halted(m),
                                   .left_out = task_is_left_out(m),
                                   .would_take = m->would_take,
                                   .lease_ms = task_lease_until_ms(m),
                                   .taken = m->taken};
    if (m->custody != TASK_CUSTODY_FINISHED) return;
    status->state = RUN_RUNNING;
    status->halted = !status->complete;
    status->taken = false;
}

bool task_part_result(const struct job *job, uint32_t part, struct task_part_result *result)
{
    const struct task_job *m = job->own;
    if (part >= m->copy_count || !m->parts[part].report) return false;
    *result = task_result_at(m->parts[part].report, m->parts[part].at, part);
    return true;
}

struct slice task_part_report(const struct job *job, uint32_t part)
{
    const struct task_job *m = job->own;
    struct reader in = reader_over(m->parts[part].report, TASK_REPORT_LIMIT);
    return task_report_next(&in).bytes;
}

bool task_report_at(const struct job *job, uint32_t index, struct task_report *report)
{
    const struct task_job *m = job->own;
    if (index >= m->waiting_count) return false;
    *report = task_report_of((struct slice){m->waiting[index].bytes, m->waiting[index].size});
    return true;
}

bool task_worker_at(const struct job *job, uint32_t index, struct task_worker_status *worker)
{
    const struct task_job *m = job->own;
    if (index >= m->worker_count) return false;
    const struct task_worker *w = &m->workers[index];
    *worker =
        (struct task_worker_status){.id = w->id, .slots = w->slots, .alive = w->alive, .why = w->why ? w->why : ""};
    return true;
}
