// Withdrawal from tasks: ends the work that this peer's owner doesn't allow any more, or that it does while it rests,
// and the parts that their task stops.
#include <stdatomic.h>

#include "runs/task/queue.h"
#include "node/borrowers.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/reach.h"
#include "node/task/tasks.h"
#include "node/sandbox/lease.h"

enum { DRAIN_MS = 30000 };  // a drain ends by itself when nobody asks for it any more

static void follow_lease(struct task *t);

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
        follow_lease(t);
        // The owner's own parts may finish, but a worker that gets no further ones only holds memory.
        const bool is_done_here = !t->parts && !all->self->options->lend_percent;
        if (task_is_withdrawn(t) || is_done_here || (gpus_withdrawn && !t->builtin)) give_back(t);
    }
}

void tasks_lent_anew(struct tasks *all)
{
    const struct job *job;
    const bool gpus = all->self->options->lends_gpus, reach_withdrawn = part_reach_lend(all);
    const bool had_gpus = atomic_exchange(&all->gpus, gpus), hides_nodes_anew = gpu_watch_review_nodes(all);
    // Each sandbox may have a GPU or a lent folder open.
    const bool ends_all = (had_gpus && (!gpus || hides_nodes_anew)) || reach_withdrawn;
    all->drains_ms = 0;
    all->lent_version++;
    if (!all->files.started) tasks_open(all);
    if (!all->files.started) return;  // nothing is lent, and nothing was
    trial_anew(all);
    if (ends_all) warm_lender_withdraw(all);
    warm_lender_review(all, true);
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        struct task_status status;
        task_status(job, &status);
        struct task *t = job_ended(job) ? NULL : tasks_find_or_add(all, &job->run, status.spec);
        if (t) t->asked = true;
    }
    tasks_review(all, ends_all);
}

void tasks_offer(struct tasks *all, bool has_offers)
{
    const uint32_t before = tasks_share(all);
    all->has_offers = has_offers;
    if (tasks_share(all) == before) return;
    if (all->files.started)
        trial_anew(all);
    else
        tasks_open(all);
}

uint32_t tasks_drain(struct tasks *all)
{
    uint32_t count = 0;
    all->drains_ms = all->rt->now_ms + DRAIN_MS;
    for (struct task *t = all->first; t; t = t->next) {
        if (t->warm) continue;
        task_say_lent(t);
        for (const struct task_part *p = t->parts; p; p = p->next) count += !p->stopped;
    }
    return count;
}

// ---- parts that their task stops ----

struct task_part *part_find(const struct task *t, const struct task_work *work)
{
    for (struct task_part *p = t->parts; p; p = p->next)
        if (p->batch ? p->batch->slot == work->slot && p->stage != PART_KEEPING : p->number == work->part) return p;
    return NULL;
}

static void stop(struct task_part *p)
{
    if (p->stopped || p->stage == PART_KEEPING) return;
    p->stopped = true;
    if (p->stage == PART_RUNNING) part_cancel(p);
    p->task->all->look_ms = 0;
}

void tasks_stop_part(struct tasks *all, const struct task_work *work)
{
    const struct job *job = peer_job_find(all->protocol->peer, &work->run, &task_kind);
    struct task_part *p = NULL;
    struct task_entry entry;
    for (const struct task *t = all->first; t && !p; t = t->next)
        if (hash_equal(&t->run, &work->run)) p = part_find(t, work);
    const bool is_cancelled = task_entry_at(job, work->part, &entry) && (entry.has_ended || entry.is_given_up);
    if (p && p->stage == PART_RUNNING && is_cancelled)
        part_warn(p);
    else if (p && p->stage != PART_CANCELLED)
        stop(p);
    else
        tasks_tell(all, &work->run, &(struct task_reply){.what = TASK_STOPPED, .part = work->part, .slot = work->slot});
}

// UINT64_MAX: its parts need no lease.
static uint64_t lease_end_ms(const struct task *t)
{
    const struct job *job = t->warm ? NULL : peer_job_find(t->all->protocol->peer, &t->run, &task_kind);
    struct task_status status;
    if (!job) return UINT64_MAX;
    task_status(job, &status);
    return status.lease_ms;
}

bool task_arm_lease(struct task *t)
{
    const uint64_t until_ms = lease_end_ms(t);
    if (until_ms == UINT64_MAX) return true;
    if (!t->lease) {
        const int timer = lease_timer_open();
        if (timer < 0) return false;
        t->lease = timer;
    }
    lease_timer_set(t->lease, until_ms);
    return true;
}

// Passes a renewal on, or stops the parts of an ended lease. The task stops them itself, unless a full disk halts it.
static void follow_lease(struct task *t)
{
    if (!t->parts) return;
    if (t->lease) (void)task_arm_lease(t);
    if (t->all->rt->now_ms < lease_end_ms(t)) return;
    for (struct task_part *p = t->parts; p; p = p->next)
        if (p->is_leased) stop(p);
}

void part_stopped(struct task_part *p)
{
    const struct task_reply reply = {.what = TASK_STOPPED, .part = p->number, .slot = p->batch ? p->batch->slot : 0};
    struct tasks *all = p->task->all;
    const struct core_hash run = p->task->run;
    event_emit(&all->rt->events, "task.stopped", EV_HASH("task", &run), EV_U64("part", p->number));
    part_drop(p);
    tasks_tell(all, &run, &reply);
}
