#include "node/task/task_rows.h"

#include <stdio.h>
#include <stdlib.h>

#include "jobs/task/spans.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/verbs_task.h"
#include "sandbox/holder.h"
#include "sandbox/usage.h"

enum {
    HOSTS_MAX = 256,
    WAITS_MS = 1000,
    PACE_MS = 60000,      // the parts that have ended within this time give the task's pace
    PARTS_A_SECOND = 32,  // with more programs, their processor time is read less often
};

// ---- who works, and how fast ----

struct activity {
    struct activity_host {
        struct core_id id;
        uint32_t busy;
    } hosts[HOSTS_MAX];
    uint32_t host_count, busy;
    uint32_t ended, ended_lately;
    uint64_t ended_ms, running_ms;  // sums of the parts' times
    int64_t first_ms;               // start of the earliest part, relative to now
};

static void note_span(void *context, const struct task_span *span)
{
    struct activity *a = context;
    const bool runs = span->state == TASK_SPAN_RUNNING;
    const int64_t ago_ms = -(span->began_ms + (int64_t)span->took_ms);
    if (span->state == TASK_SPAN_WAITING) return;
    if (span->began_ms < a->first_ms) a->first_ms = span->began_ms;
    *(runs ? &a->running_ms : &a->ended_ms) += span->took_ms;
    a->busy += runs;
    a->ended += !runs;
    a->ended_lately += !runs && ago_ms < PACE_MS;
    if (ago_ms >= WORK_RECENT_MS) return;
    uint32_t i = 0;
    while (i < a->host_count && !id_equal(&a->hosts[i].id, &span->worker)) i++;
    if (i == HOSTS_MAX) return;
    if (i == a->host_count) a->hosts[a->host_count++] = (struct activity_host){.id = span->worker};
    a->hosts[i].busy += runs;
}

// Short parts go by the recent pace, which includes the time between them. Long ones go by their mean time.
static double seconds_left(const struct activity *a, uint32_t open)
{
    if (a->ended_lately > 4 * a->busy) {
        const int64_t window_ms = -a->first_ms < PACE_MS ? -a->first_ms : PACE_MS;
        return (double)open * (double)window_ms / a->ended_lately / 1000;
    }
    if (!a->ended || !a->busy) return 0;
    const double mean_ms = (double)a->ended_ms / a->ended;
    return (open * mean_ms - (double)a->running_ms) / a->busy / 1000;
}

// ---- a row ----

static enum work_item_state explain(const struct tasks *all, const struct task_ref *ref,
                                    const struct task_status *status, bool runs, struct task_wait *wait)
{
    char id[TASKS_DIGITS + 1];
    const struct job *job = ref->job;
    struct core_hash earlier;
    const bool comes_later = task_after_awaited(all, ref, &earlier);
    hex_encode(id, (comes_later ? earlier : ref->it.id).bytes, TASKS_DIGITS / 2);
    if (status->spec->tail.queue && status->complete) {
        snprintf(wait->cause, sizeof wait->cause, "its jobs have ended");
        snprintf(wait->remedy, sizeof wait->remedy, "'mycel task ls' lists them");
        return WORK_READY;
    }
    if (status->complete || status->halted) {
        snprintf(wait->cause, sizeof wait->cause, "%s",
                 status->complete ? "all parts have ended" : "too many parts have failed (--halt)");
        if (task_made_here(all, job))
            snprintf(wait->remedy, sizeof wait->remedy, "'mycel task get %s' fetches the results", id);
        return WORK_READY;
    }
    if (runs && !job->stuck) return WORK_RUNNING;
    if (job->stuck) {
        snprintf(wait->cause, sizeof wait->cause, "too few of the peers that decide its results can be reached");
        snprintf(wait->remedy, sizeof wait->remedy, "'mycel peers' shows the missing ones");
    } else if (comes_later) {
        snprintf(wait->cause, sizeof wait->cause, "task %s comes first", id);
    } else if (status->state == RUN_PAUSED) {
        snprintf(wait->cause, sizeof wait->cause, "it comes after other tasks, and its owner's peer has to start it");
    } else if (!task_lacks_workers(all, ref, wait)) {
        const char *cause = "its workers are busy with other work, or are fetching its files";
        if (status->counted == status->spec->parts)
            cause = status->unsettled ? "its results are being audited or compared" : "its total is being added up";
        snprintf(wait->cause, sizeof wait->cause, "%s", cause);
    }
    return WORK_WAITING;
}

static void add_row(const struct tasks *all, const struct task_ref *ref, const struct activity *a, struct work_list *l)
{
    char title[WORK_TITLE_SIZE], cause[sizeof(struct task_wait)];
    const struct task_spec *spec = &ref->it.spec;
    struct task_wait wait = {0};
    uint32_t parts;
    const enum work_item_state state = explain(all, ref, &ref->it.status, a->host_count, &wait);
    const struct task_status status = task_counts(ref, &parts);
    const bool may_cancel = job_obeys(ref->job, &all->self->key.id, RUN_CANCEL);
    task_title(spec, parts, title, sizeof title);
    snprintf(cause, sizeof cause, "%s%s%s", wait.peer, wait.peer[0] ? " " : "", wait.cause);
    work_list_add(l, &(struct work_item){.kind = task_spec_is_kernel(spec) ? WORK_OF_KERNEL : WORK_OF_TASK,
                                         .id = {ref->it.id.bytes, CORE_HASH_SIZE},
                                         .owner = &spec->creator,
                                         .title = title,
                                         .state = state,
                                         .created_s = spec->created_ms / 1000,
                                         .done = status.counted,
                                         .total = parts,
                                         .failed = status.failed,
                                         .left_s = seconds_left(a, spec->parts - ref->it.status.counted),
                                         .cause = cause,
                                         .remedy = wait.remedy,
                                         .cancel_verb = may_cancel ? "task_cancel" : NULL,
                                         .cancel_field = "task"});
    for (uint32_t i = 0; i < a->host_count; i++) work_list_host(l, &a->hosts[i].id, a->hosts[i].busy);
}

static void add_task(const struct tasks *all, const struct task_ref *ref, struct work_list *l)
{
    struct activity a = {0};
    if (!ref->it.status.complete) task_spans(ref->job, all->rt->now_ms, node_wall_ms(), note_span, &a);
    if (a.host_count || work_list_has_room(l))
        add_row(all, ref, &a, l);
    else
        work_list_omit(l, 1);
}

struct queue_rows {
    const struct tasks *all;
    const struct job *queue;
    struct work_list *list;
    bool has_row[TASK_QUEUE_PARTS];
};

static void add_running_entry(void *context, const struct task_span *span)
{
    struct queue_rows *rows = context;
    struct task_ref ref;
    if (span->state != TASK_SPAN_RUNNING || span->part >= TASK_QUEUE_PARTS || rows->has_row[span->part]) return;
    if (!task_ref_of_entry(rows->queue, span->part, &ref) || ref.it.has_ended) return;
    struct activity a = {0};
    note_span(&a, span);
    add_row(rows->all, &ref, &a, rows->list);
    rows->has_row[span->part] = true;
}

static void add_entries(const struct tasks *all, const struct job *queue, struct work_list *l)
{
    static const struct activity none;
    struct queue_rows rows = {.all = all, .queue = queue, .list = l};
    struct task_ref ref;
    task_spans(queue, all->rt->now_ms, node_wall_ms(), add_running_entry, &rows);
    for (uint32_t i = 0; i < TASK_QUEUE_PARTS && task_entry_id(queue, i); i++) {
        if (rows.has_row[i] || !task_entry_is_unfetched(queue, i)) continue;
        if (!work_list_has_room(l))
            work_list_omit(l, 1);
        else if (task_ref_of_entry(queue, i, &ref) && !ref.it.status.taken)
            add_row(all, &ref, &none, l);
    }
}

void task_rows_list(const struct tasks *all, struct work_list *l)
{
    const struct job *job;
    struct task_ref ref;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (job_ended(job)) continue;
        task_ref_of_job(job, &ref);
        if (ref.it.spec.tail.queue)
            add_entries(all, job, l);
        else
            add_task(all, &ref, l);
    }
}

// ---- tasks that wait ----

static void note_running(void *context, const struct task_span *span)
{
    struct task_activity *a = context;
    if (span->state == TASK_SPAN_WAITING) return;
    a->any |= -(span->began_ms + (int64_t)span->took_ms) < WORK_RECENT_MS;
    for (uint32_t p = span->part; p < TASK_QUEUE_PARTS && p - span->part < span->count; p++) a->entries[p] = true;
}

struct task_activity task_activity_of(const struct tasks *all, const struct job *job)
{
    struct task_activity a = {0};
    if (!job_ended(job)) task_spans(job, all->rt->now_ms, node_wall_ms(), note_running, &a);
    return a;
}

bool task_is_active(const struct task_ref *ref, const struct task_activity *activity)
{
    return !ref->is_entry ? activity->any : ref->it.part < TASK_QUEUE_PARTS && activity->entries[ref->it.part];
}

void task_add_waiting(const struct tasks *all, const struct task_ref *ref, const struct task_activity *activity,
                      json_t *task)
{
    struct task_wait wait = {0};
    const bool runs = task_is_active(ref, activity);
    const bool waits = !ref->it.has_ended && explain(all, ref, &ref->it.status, runs, &wait) == WORK_WAITING;
    json_t *cause = waits ? json_sprintf("%s%s%s", wait.peer, wait.peer[0] ? " " : "", wait.cause) : NULL;
    json_object_set_new(task, "waiting", cause ? cause : json_null());
}

// A claimed part may get no slot for long, and shouldn't look like work meanwhile. Telling may change the lists of
// parts, so each search begins anew.
static struct task_part *part_with_news(const struct tasks *all)
{
    for (const struct task *t = all->first; t; t = t->next) {
        for (struct task_part *p = t->parts; p && !t->warm; p = p->next) {
            const bool waits = p->stage == PART_QUEUED && all->rt->now_ms >= p->queued_ms + WAITS_MS;
            if (p->stage <= PART_RUNNING && waits != p->waits) return p;
        }
    }
    return NULL;
}

static void tell_waits(struct tasks *all)
{
    for (struct task_part *p; (p = part_with_news(all));) {
        const struct core_hash run = p->task->run;
        p->waits = !p->waits;
        tasks_tell(all, &run,
                   &(struct task_reply){.what = p->waits ? TASK_WAITS : TASK_BEGAN,
                                        .part = p->number,
                                        .slot = p->batch ? p->batch->slot : 0});
    }
}

// ---- the devices' load ----

static bool computes(const struct task_part *p)
{
    return p->has_slots && p->stage == PART_RUNNING && !(p->worker && p->worker->frozen);
}

static void note_doing(struct device *d, const struct task_part *p)
{
    const struct task *t = p->task;
    const bool is_lent = t->warm && p->worker && !p->worker->is_local,
               is_call = is_lent && !warm_holds_arrays(p->worker);
    d->programs.doing = work_kind_name(is_call    ? WORK_OF_CALLS
                                       : t->warm  ? WORK_OF_LOOP
                                       : p->batch ? WORK_OF_KERNEL
                                                  : WORK_OF_TASK);
    d->programs.subject = is_lent ? p->worker->content : t->warm ? (struct core_hash){{0}} : p->id;
}

static void note_share(struct device *d, double share)
{
    d->programs.busy = (d->programs.busy + (share < 1 ? share : 1)) / 2;
}

// A thread reads the programs' processor time: Linux lets the reader wait for a process that is in execve, which takes
// seconds for a niced one on a busy machine.
struct usage_job {
    struct worker_job job;
    struct tasks *all;
    uint32_t running;
    bool is_known;
    uint64_t used_ms, at_ms;
};

static void usage_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct usage_job *j = (struct usage_job *)job;
    j->is_known = !holder_socket() && usage_children_ms(&j->used_ms);
    j->at_ms = node_clock_ms();
}

// Where the time can't be read, as for a holder's programs, each slot in use counts as a busy processor.
static void usage_done(struct worker_job *job)
{
    struct usage_job *j = (struct usage_job *)job;
    struct tasks *all = j->all;
    struct device *cpu = &all->devices->device[DEVICE_CPU];
    const double cpus = all->devices->placement.cpus ? all->devices->placement.cpus : 1;
    if (!j->is_known)
        note_share(cpu, j->running / cpus);
    else if (all->read_ms && j->at_ms > all->read_ms && j->used_ms >= all->used_ms)
        note_share(cpu, (double)(j->used_ms - all->used_ms) / (double)(j->at_ms - all->read_ms) / cpus);
    all->used_ms = j->used_ms;
    all->read_ms = j->is_known ? j->at_ms : 0;
    all->is_reading = false;
    free(j);
}

static void read_usage(struct tasks *all, uint32_t running)
{
    const bool is_due =
        !all->read_ms || node_clock_ms() >= all->read_ms + running / PARTS_A_SECOND * UINT64_C(1000) + 500;
    struct usage_job *j = is_due && !all->is_reading && all->files.started ? malloc(sizeof *j) : NULL;
    if (!j) return;
    *j = (struct usage_job){.job = {.name = "usage", .priority = JOB_NORMAL, .run = usage_run, .done = usage_done},
                            .all = all,
                            .running = running};
    all->is_reading = true;
    worker_submit(&all->files, &j->job);
}

void task_rows_second(struct tasks *all)
{
    struct device *cpu = &all->devices->device[DEVICE_CPU];
    uint32_t running = 0;
    bool has_parts = false;
    tell_waits(all);
    for (struct device *d = cpu; d < cpu + all->devices->count; d++) d->programs.doing = NULL;
    for (const struct task *t = all->first; t; t = t->next) {
        for (const struct task_part *p = t->parts; p; p = p->next) {
            has_parts = true;
            running += computes(p);
            if (computes(p) && !p->gpus) note_doing(cpu, p);
            for (uint64_t gpus = computes(p) ? p->gpus : 0; gpus; gpus &= gpus - 1)
                note_doing(cpu + 1 + __builtin_ctzll(gpus), p);
        }
    }
    if (!has_parts) all->read_ms = 0;
    if (has_parts) read_usage(all, running);
    for (struct device *d = cpu + has_parts; d < cpu + all->devices->count; d++)
        note_share(d, d->programs.doing != NULL);
}
