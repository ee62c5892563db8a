#include "node/task/part_gpus.h"

#include <stdio.h>

#include "core/check.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/card_holders.h"
#include "node/look/work_list.h"

enum { HEAD_START_MS = 2500 };  // several times what an idle member needs to steal a part (runs/task/owners.c)

// ---- sets ----

// Without the foreign ones, which only scripts and ranks can use, and without the withdrawn ones.
static uint64_t all_gpus(const struct devices *devices)
{
    const uint32_t count = devices->count - 1;
    return count ? UINT64_MAX >> (64 - count) & ~gpu_health_barred(devices, GPU_USER_PART) : 0;
}

static uint64_t held_by_parts(const struct tasks *all, const struct task *ignored)
{
    uint64_t held = 0;
    for (const struct task *t = all->first; t; t = t->next) {
        if (ignored && hash_equal(&t->run, &ignored->run)) continue;
        for (const struct task_part *p = t->parts; p; p = p->next)
            if (p->has_slots) held |= p->gpus;
    }
    return held;
}

uint64_t part_gpus_held(const struct tasks *all, const struct task *ignored)
{
    return held_by_parts(all, ignored) | all->claimed_gpus;
}

static uint64_t held_for_days(const struct tasks *all)
{
    uint64_t held = all->claimed_gpus;
    for (const struct warm_channel *c = all->warm.first; c; c = c->next)
        if (c->is_script && c->part && c->part->has_slots) held |= c->part->gpus;
    return held;
}

// Parts and the jobs that take turns alternate on a GPU, so that neither starve. The owner's parts go first.
static uint64_t kept_for_jobs(const struct task *t)
{
    const struct tasks *all = t->all;
    return all->job_hooks && !task_is_own(t) ? all->job_hooks->gpus_due(all->jobs) : 0;
}

// No other member can take a warm worker over, and a kernel's batch has its slot's GPU.
static bool gives_head_start(const struct task *t)
{
    if (t->warm || t->kernel) return false;
    if (task_is_whole(t)) return !t->takes_contended_gpus;
    for (const struct task *whole = t->all->first; whole; whole = whole->next)
        if (task_is_whole(whole) && hash_equal(&whole->run, &t->run)) return !whole->takes_contended_gpus;
    return false;
}

static uint64_t usable_for(const struct task *t, const struct sched_gpus *view)
{
    const uint64_t gpus = all_gpus(t->all->devices) & ~kept_for_jobs(t);
    return gives_head_start(t) ? gpus & ~sched_gpus_contended(view, gpus) : gpus;
}

// ---- a task's room ----

uint32_t part_gpus_count_now(const struct task *t, uint64_t memory_bytes)
{
    const struct tasks *all = t->all;
    struct sched_gpus view;
    if (!all->self->options->lends_gpus) return 0;
    gpu_bookings_view(all->devices, &view);
    const uint64_t held = part_gpus_held(all, NULL), own = held & ~part_gpus_held(all, t);
    const struct sched_gpu_need need = {.usable = usable_for(t, &view) & ~held, .memory_bytes = memory_bytes};
    return sched_gpus_count(own | sched_gpus_suitable(&view, need));
}

// True if fewer than `count` GPUs are left because of withdrawn ones, one of which `why` then names.
static bool explain_withdrawal(const struct devices *devices, uint32_t count, char why[TASK_WHY_SIZE])
{
    const uint64_t barred = gpu_health_barred(devices, GPU_USER_PART);
    if (!barred || sched_gpus_count(all_gpus(devices)) >= count) return false;
    const struct device *d = &devices->device[1 + __builtin_ctzll(barred)];
    gpu_health_explain(d->name, d->health.fault, why, TASK_WHY_SIZE);
    return true;
}

uint32_t part_gpus_count_large(const struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    struct sched_gpus view;
    gpu_bookings_view(all->devices, &view);
    const uint64_t large = sched_gpus_large_enough(&view, all_gpus(all->devices), spec->tail.gpu_memory);
    const uint32_t count = sched_gpus_count(large);
    if (count >= task_spec_gpus(spec)) return count;
    if (explain_withdrawal(all->devices, task_spec_gpus(spec), why)) return 0;
    snprintf(why, TASK_WHY_SIZE, "lends %s with the %.1f GiB that a part needs", count ? "too few GPUs" : "no GPU",
             (double)spec->tail.gpu_memory / (1 << 30));
    return 0;
}

// ---- a part's GPUs ----

// The GPUs that were chosen for the part's job, worker or slot; 0: none were.
static uint64_t assigned_gpus(const struct task_part *p)
{
    if (p->claimed_gpus) return p->claimed_gpus;
    return p->device ? UINT64_C(1) << (p->device - 1) : 0;
}

static struct sched_gpu_need need_of(const struct task_part *p, const struct sched_gpus *view, uint64_t held)
{
    const uint64_t usable = assigned_gpus(p) ? assigned_gpus(p) : usable_for(p->task, view);
    return (struct sched_gpu_need){.usable = usable & ~held, .count = p->need.gpus, .memory_bytes = p->gpu_memory};
}

static uint64_t choose_gpus(const struct task_part *p, uint64_t reserved)
{
    const struct tasks *all = p->task->all;
    const uint64_t held = held_by_parts(all, NULL) | (all->claimed_gpus & ~p->claimed_gpus);
    struct sched_gpus view;
    gpu_bookings_view(all->devices, &view);
    return sched_gpus_choose(&view, need_of(p, &view, held | reserved));
}

uint64_t part_gpus_awaited(const struct task_part *p)
{
    struct sched_gpus view;
    if (!p->gpu_memory) return p->need.gpus ? UINT64_MAX : 0;
    gpu_bookings_view(p->task->all->devices, &view);
    struct sched_gpu_need need = need_of(p, &view, 0);
    need.counts_reclaimable = true;
    return sched_gpus_suitable(&view, need);
}

bool part_gpus_are_withdrawn(const struct task_part *p, char why[TASK_WHY_SIZE])
{
    return p->need.gpus && !assigned_gpus(p) && explain_withdrawal(p->task->all->devices, p->need.gpus, why);
}

bool part_gpus_are_lacking(const struct task_part *p, uint64_t reserved)
{
    return p->need.gpus && !choose_gpus(p, reserved);
}

bool part_gpus_wait_for_outsiders(const struct task_part *p)
{
    struct sched_gpus view;
    if (!p->need.gpus || assigned_gpus(p) || !p->task->all->self->options->lends_gpus) return false;
    if (part_gpus_are_withdrawn(p, (char[TASK_WHY_SIZE]){0})) return false;  // It is given back instead.
    gpu_bookings_view(p->task->all->devices, &view);
    return sched_gpus_wait_for_outsiders(&view, need_of(p, &view, held_for_days(p->task->all)));
}

bool part_gpus_are_out_of_reach(const struct task_part *p)
{
    struct sched_gpus view;
    if (!p->gpu_memory || p->stage != PART_QUEUED) return false;
    gpu_bookings_view(p->task->all->devices, &view);
    return sched_gpus_wait_for_outsiders(&view, need_of(p, &view, 0));
}

static enum work_item_kind kind_of(const struct task_part *p)
{
    if (!p->task->warm) return p->batch ? WORK_OF_KERNEL : WORK_OF_TASK;
    if (p->is_script) return p->claimed_gpus ? WORK_OF_RANKS : WORK_OF_RUN;
    return p->worker->is_local || p->worker->role->holds_arrays ? WORK_OF_LOOP : WORK_OF_CALLS;
}

static struct core_hash id_of_work(const struct task_part *p)
{
    const struct task *t = p->task;
    if (!t->warm) return p->id;
    if (kind_of(p) != WORK_OF_RANKS) return t->warm->connection;
    return t->all->job_hooks->lasting_id(t->all->jobs, &t->warm->connection);
}

struct gpu_holder part_gpus_holder(const struct task_part *p)
{
    const struct task *t = p->task;
    const bool books_alone = p->is_script || kind_of(p) == WORK_OF_TASK;
    return (struct gpu_holder){.booking = books_alone ? SCHED_BOOKED_ALONE : SCHED_BOOKED_SHARED,
                               .kind = kind_of(p),
                               .id = id_of_work(p),
                               .member = t->owner};
}

// The parts of one task warn once, but each job of a queue does. A part with --gpu-memory has what it asked for.
static void note_contention(struct task_part *p, const struct gpu_holder *holder)
{
    struct task *t = p->task;
    if (p->gpu_memory || (t->has_warned_of_gpu && !p->is_entry)) return;
    if (!card_holder_warn(t->all, p->gpus, p->gpu_warning)) return;
    t->has_warned_of_gpu = true;
    event_emit(&t->all->rt->events, "task.shares_gpu", EV_HASH("work", &holder->id), EV_TEXT("why", p->gpu_warning));
}

bool part_gpus_book(struct task_part *p, uint64_t reserved)
{
    struct tasks *all = p->task->all;
    if (!p->need.gpus) return true;
    const struct gpu_holder holder = part_gpus_holder(p);
    gpu_bookings_refresh(all->devices);
    const uint64_t gpus = choose_gpus(p, reserved);
    if (!gpus || !sched_gpu_locks_try(&all->devices->bookings.locks, gpus, holder.booking)) return false;
    check(!(gpus & held_by_parts(all, NULL)));
    p->gpus = gpus;
    note_contention(p, &holder);
    return true;
}

// ---- bookings ----

void part_gpus_add_holder(struct gpu_holder holders[SCHED_MAX_DEVICES], uint64_t gpus, struct gpu_holder holder)
{
    for (; gpus; gpus &= gpus - 1) holders[__builtin_ctzll(gpus)] = holder;
}

void part_gpus_note_holders(struct tasks *all)
{
    struct gpu_holder holders[SCHED_MAX_DEVICES] = {0};
    if (all->stopping) return;  // the bookings end with the peer
    for (const struct task *t = all->first; t; t = t->next)
        for (const struct task_part *p = t->parts; p; p = p->next)
            if (p->has_slots && p->gpus) part_gpus_add_holder(holders, p->gpus, part_gpus_holder(p));
    if (all->job_hooks) all->job_hooks->add_gpu_holders(all->jobs, holders);
    gpu_bookings_set_programs(all->devices, holders);
}

// ---- the head start ----

static bool has_other_worker(const struct tasks *all, const struct job *job)
{
    struct task_worker_status w;
    for (uint32_t i = 0; task_worker_at(job, i, &w); i++)
        if (w.alive && w.slots && !id_equal(&w.id, &all->self->key.id)) return true;
    return false;
}

// Even without another worker the head start lasts a second, since an offer may be on its way.
static void time_head_start(struct task *t, const struct job *job)
{
    const uint64_t now_ms = t->all->rt->now_ms;
    if (!task_wants_gpu(job)) {
        t->wants_gpu_ms = 0;
        t->takes_contended_gpus = false;
    } else if (!t->wants_gpu_ms) {
        t->wants_gpu_ms = now_ms;
    } else if (now_ms >= t->wants_gpu_ms + HEAD_START_MS || !has_other_worker(t->all, job)) {
        t->takes_contended_gpus = true;
    }
}

// Nothing announces a change of the readings, or of other peers' bookings.
void part_gpus_second(struct tasks *all)
{
    if (!all->self->options->lends_gpus || !tasks_slots(all)) return;
    for (struct task *t = all->first; t; t = t->next) {
        const struct job *job = task_is_whole(t) ? peer_job_find(all->protocol->peer, &t->run, &task_kind) : NULL;
        if (!job || job_ended(job)) continue;
        const bool has_wanted = t->wants_gpu_ms;
        time_head_start(t, job);
        if (has_wanted || t->wants_gpu_ms) task_say_lent(t);
    }
    parts_start(all);
}
