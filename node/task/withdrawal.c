// Withdrawal from tasks: ends the work that this peer's owner doesn't allow any more, or that it does while it rests.
#include <stdatomic.h>

#include "node/borrowers.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/task/tasks.h"

// Ends the task's programs on this peer, idle ones too. Other members take its parts.
static void give_back(struct task *t)
{
    for (struct task_part *p = t->parts; p;) {
        const bool queued = p->stage == PART_QUEUED;
        if (p->stage == PART_RUNNING) part_give_back(p);
        if (queued) part_lose(p, "rests");
        p = queued ? t->parts : p->next;  // the task's answer may have changed the list
    }
    warm_workers_end(t);
}

bool task_is_allowed(const struct tasks *all, const struct task_spec *spec)
{
    const struct node_options *o = all->self->options;
    if (task_builtin_of(spec->program)) return true;
    return o->lend_percent && part_kind_of(spec->program)->is_lent(o) &&
           borrowers_serves(all->borrowers, &spec->creator);
}

bool task_is_withdrawn(const struct task *t)
{
    const struct job *job = t->warm ? NULL : peer_job_find(t->all->protocol->peer, &t->run, &task_kind);
    struct task_status status;
    if (!job || task_is_own(t)) return false;  // warm_lender_review judges workers
    task_status(job, &status);
    return t->all->devices->rests[0] || !task_is_allowed(t->all, status.spec);
}

void tasks_review(struct tasks *all, bool gpus_withdrawn)
{
    for (struct task *t = all->first; t; t = t->next) {
        if (t->warm) continue;
        // The owner's own parts may finish, but a worker that gets no further ones only holds memory.
        const bool is_done_here = !t->parts && !all->self->options->lend_percent;
        if (task_is_withdrawn(t) || is_done_here || (gpus_withdrawn && !t->builtin)) give_back(t);
    }
}

void tasks_lent_anew(struct tasks *all)
{
    const struct job *job;
    const bool gpus = all->self->options->lends_gpus, gpus_withdrawn = atomic_exchange(&all->gpus, gpus) && !gpus;
    if (!all->files.started) tasks_open(all);
    if (!all->files.started) return;  // nothing is lent, and nothing was
    trial_anew(all);
    if (gpus_withdrawn) warm_lender_withdraw(all);
    warm_lender_review(all, true);
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        struct task_status status;
        task_status(job, &status);
        struct task *t = job_ended(job) ? NULL : tasks_find_or_add(all, &job->run);
        if (!t) continue;
        t->builtin = task_builtin_of(status.spec->program);
        t->owner = status.spec->creator;
        t->asked = true;
    }
    tasks_review(all, gpus_withdrawn);
}
