// Queues, threads and losses of devices; devices_found.c detects them.
#include "node/compute/devices.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/compute/gpu_readings.h"
#include "node/runtime.h"

enum { OWN_NICE = 1, ASIDE_NICE = 10, BUSY_TICK_US = 1000000, CLAIM_AGAIN_MS = 5000, NEXT_ROUND_MS = 60000 };
enum { NEXT_JOB_MS = 10000 };  // An idle GPU stays open for so long, since opening it takes up to a second.

// ---- a device's thread ----

// Linux has a separate niceness for each thread. If refused, the thread only competes more.
static void aside_begin(struct worker *w)
{
    (void)w;
    if (setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), ASIDE_NICE)) return;
}

// Like any program of the owner's, but with a slightly higher niceness. So /proc/stat counts this thread as nice, and
// peers of this machine that can't see this process don't take it for a program that needs them to rest (sched/rest.h).
static void own_begin(struct worker *w)
{
    (void)w;
    if (setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), OWN_NICE)) return;
}

static void last_begin(struct worker *w)
{
    (void)w;
    sched_run_last();
}

static void device_run(struct worker_job *job, struct worker *w)
{
    struct device *d = w->state;
    struct device_job *j = (struct device_job *)job;
    uint64_t began = node_clock_us();
    d->compute.throttle.cancelled = j->for_others || d->lowest || d == &d->all->lent ? &job->cancelled : NULL;
    d->compute.trickles = !j->for_others;
    compute_begin(&d->compute);
    j->run(j, &d->compute);
    j->device_failed = d->compute.failed;
    // Its state is useless now; once it is closed, the driver forgets the error.
    if (j->device_failed) compute_shut(&d->compute);
    j->took_us = node_clock_us() - began;
}

// ---- queues ----

static void push(struct device *d, struct device_job *j)
{
    check(j->kind < SCHED_CLASSES && j->device == d);
    struct device_job **last = &d->last[j->kind];
    j->job.next = NULL;
    if (*last)
        (*last)->job.next = &j->job;
    else
        d->first[j->kind] = j;
    *last = j;
    sched_fair_ready(&d->fair, j->kind, true);
}

static struct device_job *pop(struct device *d, enum sched_class kind)
{
    struct device_job *j = d->first[kind];
    if (!j) return NULL;
    d->first[kind] = (struct device_job *)j->job.next;
    if (!d->first[kind]) {
        d->last[kind] = NULL;
        sched_fair_ready(&d->fair, kind, false);
    }
    return j;
}

static void device_done(struct worker_job *job);

enum core_err device_start(struct devices *all, struct device *d)
{
    if (d->worker.started) return CORE_ERR_OK;
    void (*begin)(struct worker *) = d == &all->aside               ? aside_begin
                                     : d == &all->lent || d->lowest ? last_begin
                                                                    : own_begin;
    return worker_start(&d->worker, d->name, &all->rt->inbox, begin, NULL, d);
}

// The CPU's thread has the lowest priority for others' work, and normal priority for the owner's. A change needs a new
// thread, and so do the threads that it has started. Peers that share a machine share it evenly, whoever requests the
// work.
static void choose_rank(struct devices *all, struct device *d, const struct device_job *j)
{
    const bool lowest = !atomic_load(&all->throttles.off) && (j->for_others || all->peers > 1);
    if (d != &all->device[DEVICE_CPU] || hash_is_zero(&j->subject) || lowest == d->lowest) return;
    check(!d->current);
    worker_stop(&d->worker);
    compute_renew(&d->compute);
    d->lowest = lowest;
}

static struct sched_work work_of(const struct device_job *j)
{
    return (struct sched_work){.gflop = j->gflop,
                               .gbytes = j->near ? (double)j->memory_bytes * 1e-9 : 0,
                               .at = j->near ? j->near->number : SCHED_NO_LANE,
                               .not_on = j->not_on};
}

static bool is_right_for(const struct device *d, const struct device_job *j)
{
    return !(d->wrong & (j->infers ? HIP_USES : HIP_USE_TRAINING));
}

static bool fits(const struct devices *all, uint32_t number, const struct device_job *j)
{
    check(number < all->placement.lanes_count);
    const struct sched_lane *place = &all->placement.lanes[number];
    for (uint32_t i = 1; i < all->count; i++)
        if (all->device[i].number == number && !is_right_for(&all->device[i], j)) return false;
    return !place->gpu || place->memory_bytes >= j->memory_bytes;
}

// A person who uses a screen gets the whole GPU.
static bool is_drawn_with(const struct devices *all, uint32_t number, const struct device_job *j)
{
    if (!j->for_others || !all->drawn_with || !all->placement.lanes[number].gpu) return false;
    for (uint32_t i = 1; i < all->count; i++)
        if (all->device[i].number == number) return all->drawn_with(all->drawn_context, &all->device[i], false);
    return false;
}

// The GPUs among which their rates decide. A GPU that is too small for the job, or gets it wrong, is none of them.
static uint64_t choose_gpus(const struct devices *all, const struct device_job *j)
{
    struct sched_gpu_need need = {.count = SCHED_ALL};
    for (uint32_t i = 1; i < all->count; i++) {
        const struct device *d = &all->device[i];
        if (device_state(all, d) != DEVICE_UP || d->number == j->not_on) continue;
        if (fits(all, d->number, j) && !is_drawn_with(all, d->number, j)) need.usable |= UINT64_C(1) << (i - 1);
    }
    return gpu_bookings_choose(all, need);
}

static bool is_left_out(const struct device *d, uint64_t chosen_gpus)
{
    const ptrdiff_t device = d - d->all->device;
    return device != DEVICE_CPU && !(chosen_gpus >> (device - 1) & 1);
}

// Rates are learned, so a job that waits on another device may end earlier on this idle one.
static struct device_job *take_over(struct devices *all, struct device *to)
{
    for (uint32_t i = 0; i < all->count; i++) {
        struct device *from = &all->device[i];
        if (from == to || from->number == SCHED_NO_LANE) continue;
        for (int kind = 0; kind < SCHED_CLASSES; kind++) {
            struct device_job *j = from->first[kind];
            if (!j || !j->undo || j->stay || j->aside) continue;
            if (is_left_out(to, choose_gpus(all, j))) continue;
            struct sched_work work = work_of(j);
            if (!sched_lanes_better(&all->load, from->number, to->number, &work)) continue;
            sched_lanes_cancel(&all->load, from->number, j->gflop);
            sched_lanes_begin(&all->load, to->number, j->gflop);
            j->device = to;
            return pop(from, (enum sched_class)kind);
        }
    }
    return NULL;
}

static void dispatch(struct devices *all, struct device *d)
{
    if (d->current || all->closing) return;
    enum sched_class kind = sched_fair_next(&d->fair);
    struct device_job *j = kind < SCHED_CLASSES ? pop(d, kind) : d->number == SCHED_NO_LANE ? NULL : take_over(all, d);
    if (!j) return;
    choose_rank(all, d, j);
    if (device_start(all, d)) {
        j->job.err = CORE_ERR_NO_MEMORY;
        j->job.run = NULL;
    }
    d->current = j;
    d->current_since_us = node_clock_us();
    if (j->job.run)
        worker_submit(&d->worker, &j->job);
    else
        inbox_post(&all->rt->inbox, &j->job);
}

void device_submit_to(struct devices *all, struct device *d, struct device_job *j)
{
    check(d->all == all);
    j->device = d;
    j->device_failed = false;
    j->called_off = false;
    j->took_us = 0;
    j->job.err = CORE_ERR_OK;
    j->job.run = device_run;
    j->job.done = device_done;
    j->job.priority = JOB_NORMAL;
    if (all->closing) {
        j->job.err = CORE_ERR_INTERRUPTED;
        j->finished(&j->job);
        return;
    }
    if (d->number != SCHED_NO_LANE) sched_lanes_begin(&all->load, d->number, j->gflop);
    push(d, j);
    dispatch(all, d);
}

static struct device *device_numbered(struct devices *all, uint32_t number)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->device[i].number == number) return &all->device[i];
    return &all->device[DEVICE_CPU];
}

// Selects the CPU thread for the job.
static struct device *on_cpu(struct devices *all, const struct device_job *j)
{
    return j->kind == SCHED_CLASS_LENT ? &all->lent : j->aside ? &all->aside : &all->device[DEVICE_CPU];
}

static struct device *choose(struct devices *all, const struct device_job *j)
{
    if (j->stay && j->device && is_right_for(j->device, j) &&
        (j->device == on_cpu(all, j) || device_state(all, j->device) == DEVICE_UP))
        return j->device;
    if (j->mapped) return on_cpu(all, j);
    // The other GPUs count as lost. On the CPU, a job that is too large reports a lack of memory.
    const uint64_t gpus = choose_gpus(all, j);
    struct sched_lanes fit = all->load;
    for (const struct device *d = all->device; d < all->device + all->count; d++)
        if (d->number != SCHED_NO_LANE && is_left_out(d, gpus)) fit.lanes[d->number].state = SCHED_LANE_LOST;
    struct sched_work work = work_of(j);
    uint32_t number = sched_lanes_choose(&fit, &work);
    struct device *d = number == SCHED_NO_LANE ? &all->device[DEVICE_CPU] : device_numbered(all, number);
    return d == &all->device[DEVICE_CPU] ? on_cpu(all, j) : d;
}

static void call_off(struct device_job *j)
{
    j->called_off = true;
    atomic_store(&j->job.cancelled, true);
}

// Others' work that is suspended for the owner's programs mustn't delay the owner's own jobs.
static void make_way(const struct device *d, const struct device_job *j)
{
    struct device_job *current = d->current;
    if (!j->for_others && current && current->for_others && atomic_load(&d->all->throttles.suspended))
        call_off(current);
}

void devices_submit(struct devices *all, struct device_job *j)
{
    runtime_on_loop(all->rt);
    check(j->run && j->finished && j->kind < SCHED_CLASSES);
    j->not_on = SCHED_NO_LANE;
    struct device *d = choose(all, j);
    make_way(d, j);
    device_submit_to(all, d, j);
}

bool devices_lent(const struct devices *all)
{
    for (uint32_t i = 0; i < all->count; i++) {
        const struct device_job *j = all->device[i].current;
        if (j && !hash_is_zero(&j->subject) && (j->for_others || all->peers > 1)) return true;
    }
    return all->lent.current != NULL;
}

void devices_call_off(struct devices *all)
{
    for (uint32_t i = 0; i < all->count; i++) {
        const struct device *d = &all->device[i];
        if (d->current && d->current->for_others) call_off(d->current);
        for (int kind = 0; kind < SCHED_CLASSES; kind++)
            for (struct device_job *j = d->first[kind]; j; j = (struct device_job *)j->job.next)
                if (j->for_others) call_off(j);
    }
}

// ---- losses ----

static void move(struct devices *all, struct device_job *j, uint32_t not_on)
{
    event_emit(&all->rt->events, "device.moved", EV_TEXT("work", j->job.name), EV_TEXT("from", j->device->name));
    j->not_on = not_on;
    device_submit_to(all, choose(all, j), j);
}

void device_evacuate(struct devices *all, struct device *d)
{
    for (int kind = 0; kind < SCHED_CLASSES; kind++) {
        struct device_job *j, *waiting = NULL, **end = &waiting;
        while ((j = pop(d, (enum sched_class)kind))) {
            j->job.next = NULL;
            *end = j;
            end = (struct device_job **)&j->job.next;
        }
        while ((j = waiting)) {
            waiting = (struct device_job *)j->job.next;
            if (j->undo) {
                move(all, j, d->number);
                continue;
            }
            j->job.err = CORE_ERR_INTERRUPTED;
            j->finished(&j->job);
        }
    }
}

void device_lose(struct devices *all, struct device *d, const char *why)
{
    // An error on another handle of a lost device tells nothing new.
    if (d->number == SCHED_NO_LANE || all->load.lanes[d->number].state == SCHED_LANE_LOST) return;
    sched_lanes_failed(&all->load, d->number, all->rt->now_ms);
    snprintf(d->why, sizeof d->why, "%s", why);
    d->losses++;
    event_emit(&all->rt->events, "device.lost", EV_TEXT("device", d->name), EV_TEXT("why", d->why),
               EV_U64("retry_s", device_retry_s(all, d)));
    device_evacuate(all, d);
}

// The time for which a GPU stays open after a job. A trainer's weights stay for the next round.
static uint64_t find_idle_ms(const struct device *d)
{
    if (d->compute.awaits_next_round) return NEXT_ROUND_MS;
    const bool expects_more = !d->facts.exclusive && !d->trying;
    return expects_more ? NEXT_JOB_MS : 1;
}

static void device_done(struct worker_job *job)
{
    struct device_job *j = (struct device_job *)job;
    struct device *d = j->device;
    struct devices *all = d->all;
    check(d->current == j);
    double seconds = (double)j->took_us * 1e-6;
    d->current = NULL;
    d->busy_us += j->took_us;
    d->release_ms = d->compute.device ? all->rt->now_ms + find_idle_ms(d) : 0;
    sched_fair_used(&d->fair, j->kind, seconds);
    if (d->number != SCHED_NO_LANE && !j->device_failed) {
        // Only training gives a device's rate: other jobs mostly do something other than arithmetic.
        if (!job->err && j->kind == SCHED_CLASS_TRAINING && j->gflop > 0)
            sched_lanes_end(&all->load, d->number, j->gflop, seconds);
        else
            sched_lanes_cancel(&all->load, d->number, j->gflop);
    }
    bool again = j->device_failed && j->undo && !atomic_load(&job->cancelled) && !all->closing;
    if (j->device_failed) {
        char why[HIP_WHY_SIZE];
        compute_why(&d->compute, why);
        device_lose(all, d, why);
    }
    if (again) {
        j->undo(j);
        move(all, j, d->number);
    } else {
        j->finished(job);
    }
    dispatch(all, d);
    for (uint32_t i = 0; i < all->count; i++) dispatch(all, &all->device[i]);
}

// ---- states ----

// This process's driver goes on after the other faults.
static bool is_out_of_reach(const struct device *d)
{
    return d->health.is_missing || d->health.fault == GPU_FAULT_LOST || d->health.fault == GPU_FAULT_UNOPENED;
}

enum device_state device_state(const struct devices *all, const struct device *d)
{
    if (d->number == SCHED_NO_LANE) return DEVICE_ELSEWHERE;
    switch (all->load.lanes[d->number].state) {
    case SCHED_LANE_UP: return is_out_of_reach(d) ? DEVICE_LOST : DEVICE_UP;
    case SCHED_LANE_LOST: return DEVICE_LOST;
    case SCHED_LANE_PROBING: return DEVICE_PROBING;
    }
    return DEVICE_UP;
}

const char *device_state_name(enum device_state s)
{
    static const char *const names[] = {
        [DEVICE_UP] = "up", [DEVICE_LOST] = "lost", [DEVICE_PROBING] = "probing", [DEVICE_ELSEWHERE] = "elsewhere"};
    return names[s];
}

uint32_t device_waiting(const struct device *d)
{
    uint32_t count = 0;
    for (int kind = 0; kind < SCHED_CLASSES; kind++)
        for (const struct device_job *j = d->first[kind]; j; j = (const struct device_job *)j->job.next) count++;
    return count;
}

bool device_has_failed(const struct device *d)
{
    return d->number != SCHED_NO_LANE && d->all->load.lanes[d->number].state != SCHED_LANE_UP && !d->was_missing;
}

const char *device_loss(const struct device *d)
{
    return is_out_of_reach(d) ? d->health.why : d->why;
}

uint64_t device_retry_s(const struct devices *all, const struct device *d)
{
    if (device_state(all, d) != DEVICE_LOST) return 0;
    const uint64_t probe_ms = is_out_of_reach(d) ? d->health.retry.due_ms : all->load.lanes[d->number].probe_ms;
    return probe_ms > all->rt->now_ms ? (probe_ms - all->rt->now_ms + 999) / 1000 : 0;
}

uint32_t devices_load(struct devices *all)
{
    uint32_t load = worker_load(&all->aside.worker) + worker_load(&all->lent.worker);
    for (uint32_t i = 0; i < all->count; i++) load += all->device[i].current != NULL;
    return load;
}

// Part of the recent time in which the device had a job: that of the last second, smoothed over about ten.
static void tick_busy(struct device *d, uint64_t now_us)
{
    if (d->seen_us == 0) d->seen_us = now_us;
    if (now_us < d->seen_us + BUSY_TICK_US) return;
    uint64_t busy = d->busy_us + d->answers_us + (d->current ? now_us - d->current_since_us : 0);
    double part = busy > d->seen_busy_us ? (double)(busy - d->seen_busy_us) / (double)(now_us - d->seen_us) : 0;
    d->busy += 0.2 * ((part > 1 ? 1 : part) - d->busy);
    d->answers = d->answers_us != d->seen_answers_us;
    d->seen_answers_us = d->answers_us;
    d->seen_busy_us = busy;
    d->seen_us = now_us;
}

void device_read_checks(struct device *d)
{
    struct hip_check_log log;
    if (d == &d->all->device[DEVICE_CPU] || d->health.is_missing) return;
    hip_checks_read(&d->facts, &log);
    if (log.wrong == d->wrong && log.tested == d->tested) return;
    d->wrong = log.wrong;
    d->tested = log.tested;
    compute_renew(&d->compute);
    event_emit(&d->all->rt->events, "device.checked", EV_TEXT("device", d->name), EV_U64("tested", d->tested),
               EV_TEXT("wrong", hip_uses_name(d->wrong)));
}

void devices_tick(struct devices *all)
{
    uint64_t now_us = node_clock_us();
    for (uint32_t i = 0; i < all->count; i++) tick_busy(&all->device[i], now_us);
    for (uint32_t i = 0; i < all->count; i++) device_read_checks(&all->device[i]);
    for (struct device *d = all->device; d < all->device + all->count; d++)
        if (!d->current && d->release_ms && all->rt->now_ms >= d->release_ms) device_release(all, d);
    devices_look_at_memory(all);
    gpu_health_tick(all);
    gpu_bookings_refresh(all);
    if (all->claims.lacking && all->rt->now_ms >= all->claims_ms + CLAIM_AGAIN_MS) devices_place(all);
    uint32_t number;
    while ((number = sched_lanes_probe_due(&all->load, all->rt->now_ms)) != SCHED_NO_LANE)
        device_measure(all, device_numbered(all, number));
}

// ---- shutdown ----

static bool driver_hangs(const struct devices *all, const struct device *d)
{
    bool amd;
    uint32_t index;
    return hip_gpu_name_parse(d->name, &amd, &index) && gpu_readings_hang_ms(all->readings, amd);
}

void devices_stop(struct devices *all)
{
    all->closing = true;
    worker_stop(&all->aside.worker);
    worker_stop(&all->lent.worker);
    for (struct device *d = all->device; d < all->device + all->count; d++) {
        if (device_is_shutting(d) && driver_hangs(all, d)) worker_abandon(&d->worker);
        worker_stop(&d->worker);
    }
    for (uint32_t i = 0; i < all->count + 2; i++) {
        struct device *d = i < all->count ? &all->device[i] : i == all->count ? &all->aside : &all->lent;
        if (driver_hangs(all, d)) compute_abandon(&d->compute);
        compute_shut(&d->compute);  // the drivers, which close next, own what its state refers to
        for (int kind = 0; kind < SCHED_CLASSES; kind++) {
            for (struct device_job *j; (j = pop(d, (enum sched_class)kind));) {
                j->job.err = CORE_ERR_INTERRUPTED;
                j->finished(&j->job);
            }
        }
    }
}
