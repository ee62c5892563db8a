#include "node/task/task_rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runs/task/spans.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/verbs_task.h"
#include "node/sandbox/holder.h"
#include "node/sandbox/usage.h"

enum {
    HOSTS_MAX = 256,
    WAITS_MS = 1000,
    PACE_MS = 60000,      // the parts that have ended within this time give the task's pace
    PARTS_A_SECOND = 32,  // with more programs, their processor time is read less often
};

static const char workers_are_busy[] = "its workers are busy with other work, or are fetching its files";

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
    } else if (!task_lacks_workers(all, ref, wait) && !task_waits_for_card(all, ref, wait)) {
        const char *cause = workers_are_busy;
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

// ---- queues ----

struct queue_rows {
    const struct tasks *all;
    const struct job *queue;
    struct work_list *list;
    bool has_row[TASK_QUEUE_PARTS];  // of the running entries, ..
    struct activity running;         // .. and their sum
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
    note_span(&rows->running, span);
    rows->has_row[span->part] = true;
}

// Advances `*index` to an entry that doesn't run, and whose stage is `first` to `last`. False: there is none.
static bool find_resting(const struct queue_rows *rows, enum task_entry_stage first, enum task_entry_stage last,
                         uint32_t *index)
{
    for (; *index < TASK_QUEUE_PARTS && task_entry_id(rows->queue, *index); ++*index) {
        const enum task_entry_stage stage = task_entry_stage(rows->queue, *index);
        if (!rows->has_row[*index] && stage >= first && stage <= last) return true;
    }
    return false;
}

// Returns their number, with the omitted ones.
static uint32_t add_resting_entries(const struct queue_rows *rows, enum task_entry_stage first,
                                    enum task_entry_stage last)
{
    static const struct activity none;
    struct task_ref ref;
    uint32_t count = 0;
    for (uint32_t i = 0; find_resting(rows, first, last, &i); i++, count++) {
        if (!work_list_has_room(rows->list))
            work_list_omit(rows->list, 1);
        else if (task_ref_of_entry(rows->queue, i, &ref))
            add_row(rows->all, &ref, &none, rows->list);
    }
    return count;
}

// The reason of the oldest waiting entry. It names that entry if one of the next has another reason.
static void explain_queue(const struct queue_rows *rows, struct task_wait *oldest, char *cause, size_t size)
{
    char id[TASKS_DIGITS + 1] = "", which[TASKS_DIGITS + sizeof " (job )"] = "";
    struct task_ref ref;
    uint32_t compared = 0;
    for (uint32_t i = 0; find_resting(rows, TASK_STAGE_UNFINISHED, TASK_STAGE_UNFINISHED, &i); i++) {
        struct task_wait wait = {0};
        if (compared == WORK_RESTING_MAX || !task_ref_of_entry(rows->queue, i, &ref)) break;
        (void)explain(rows->all, &ref, &ref.it.status, false, &wait);
        if (compared++ == 0) {
            *oldest = wait;
            hex_encode(id, ref.it.id.bytes, TASKS_DIGITS / 2);
        } else if (strcmp(wait.cause, oldest->cause) != 0) {
            snprintf(which, sizeof which, " (job %s)", id);
            break;
        }
    }
    // The usual reason is shortened, so that it fits on the queue's line.
    const char *text = strcmp(oldest->cause, workers_are_busy) == 0 ? "workers are busy" : oldest->cause;
    snprintf(cause, size, "%s%s%s%s", oldest->peer, oldest->peer[0] ? " " : "", text, which);
}

// Its jobs are listed as they need attention: running, waiting, failed, and then the complete ones.
static void add_long_queue(const struct tasks *all, const struct task_ref *queue, struct work_list *l)
{
    char title[WORK_TITLE_SIZE], cause[sizeof(struct task_wait)];
    struct work_list jobs = work_list_for_jobs(l);
    struct queue_rows rows = {.all = all, .queue = queue->job, .list = &jobs};
    struct task_wait wait = {0};
    task_spans(queue->job, all->rt->now_ms, node_wall_ms(), add_running_entry, &rows);
    const uint32_t waiting = add_resting_entries(&rows, TASK_STAGE_UNFINISHED, TASK_STAGE_UNFINISHED);
    const uint32_t failed = add_resting_entries(&rows, TASK_STAGE_FAILED, TASK_STAGE_FAILED);
    const uint32_t done = failed + add_resting_entries(&rows, TASK_STAGE_COMPLETE, TASK_STAGE_COMPLETE);
    const uint32_t total = rows.running.busy + waiting + done;
    const char *example = json_string_value(json_object_get(json_array_get(jobs.rows, 0), "title"));
    snprintf(title, sizeof title, "%u jobs%s%s", total, example ? ", such as " : "", example ? example : "");
    enum work_item_state state = WORK_RUNNING;
    if (!rows.running.busy || queue->job->stuck) state = done == total ? WORK_READY : WORK_WAITING;
    if (waiting) {
        explain_queue(&rows, &wait, cause, sizeof cause);
    } else {
        (void)explain(all, queue, &queue->it.status, true, &wait);
        snprintf(cause, sizeof cause, "%s", wait.cause);
    }
    const struct work_item item = {.kind = WORK_OF_TASK,
                                   .id = {queue->it.id.bytes, CORE_HASH_SIZE},
                                   .owner = &queue->it.spec.creator,
                                   .title = title,
                                   .state = state,
                                   .created_s = queue->it.spec.created_ms / 1000,
                                   .done = done,
                                   .total = total,
                                   .failed = failed,
                                   .cause = cause[0] ? cause : NULL,
                                   .remedy = wait.remedy};
    work_list_add_queue(l, &item, waiting, &jobs);
    for (uint32_t i = 0; i < rows.running.host_count; i++)
        work_list_host(l, &rows.running.hosts[i].id, rows.running.hosts[i].busy);
}

static bool is_long_queue(const struct job *queue)
{
    uint32_t count = 0;
    for (uint32_t i = 0; count <= WORK_SHORT_QUEUE && task_entry_id(queue, i); i++)
        count += task_entry_stage(queue, i) != TASK_STAGE_GONE;
    return count > WORK_SHORT_QUEUE;
}

static void add_queue(const struct tasks *all, const struct task_ref *queue, struct work_list *l)
{
    const bool is_long = is_long_queue(queue->job);
    l->has_long_queue |= is_long;
    if (is_long && l->is_folded) {
        add_long_queue(all, queue, l);
        return;
    }
    struct queue_rows rows = {.all = all, .queue = queue->job, .list = l};
    task_spans(queue->job, all->rt->now_ms, node_wall_ms(), add_running_entry, &rows);
    (void)add_resting_entries(&rows, TASK_STAGE_UNFINISHED, TASK_STAGE_FAILED);
}

void task_rows_list(const struct tasks *all, struct work_list *l)
{
    const struct job *job;
    struct task_ref ref;
    for (uint32_t i = 0; (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        if (task_has_ended(job)) continue;
        task_ref_of_job(job, &ref);
        if (ref.it.spec.tail.queue)
            add_queue(all, &ref, l);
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
               is_call = is_lent && !p->worker->role->holds_arrays;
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
