#include "llm/node/public/task.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "llm/node/models/held_out.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/runtime.h"
#include "runs/ledger/record/folder.h"

// Updates leave some transfers to lists, models and the owner.
enum { UPDATE_TRANSFERS = TRANSFERS_MAX - PUBLIC_STEWARDS_MAX, QUEUED_MS = 50 };
// For what a guest needs once, a mirror has at least this long to begin, and must then keep up with 20 Mbit/s.
enum { MIRROR_ONCE_MS = 3000, MIRROR_CHUNK_MS = 420 };

struct public_task *public_task_new(struct public_run *run, const struct public_work *work)
{
    struct public_task *t = calloc(1, sizeof *t), **last = &run->tasks;
    if (!t) return NULL;
    t->run = run;
    t->parts = run->all->parts;
    t->work = *work;
    t->result.serial = work->serial;
    t->round = MAX(run->round, work->round);
    t->needed_round = t->until_ms = UINT64_MAX;
    t->mirror_until_ms = node_clock_ms() + work->patience_ms;
    while (*last) last = &(*last)->next;
    return *last = t;
}

static void unlist(const struct public_task *t)
{
    struct public_task **at = &t->run->tasks;
    while (*at != t) at = &(*at)->next;
    *at = t->next;
}

static void free_task(struct public_task *t)
{
    model_state_release(&t->model);
    model_state_release(&t->made);
    run_text_release(&t->text);
    free(t->bytes);
    free(t);
}

enum core_err public_task_explain(struct public_task *t, enum core_err err, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    vsnprintf(t->result.why, sizeof t->result.why, format, values);
    va_end(values);
    return err;
}

static void report_failure(struct public_task *t, enum core_err err)
{
    struct runtime *rt = t->parts->rt;
    // A refusal has its details already. Without any, a write has failed.
    if (err == CORE_ERR_NO_SPACE && !t->result.why[0]) {
        runtime_disk_failed(rt, err, "objects of a public run");
        (void)public_task_explain(t, err, "the disk is full; the run goes on here once there is space");
    }
    // Guests may leave, or name updates that they don't have, at any time. A guest's own log has guest.problem.
    if (err == CORE_ERR_INTERRUPTED || t->work.kind == PUBLIC_WORK_UPDATE || !t->run->all->role->is_steward) return;
    event_emit(&rt->events, "problem.work", EV_U64("kind", t->work.kind), EV_U64("round", t->work.round + 1),
               EV_TEXT("why", t->result.why[0] ? t->result.why : core_error_text(err)));
}

void public_task_end(struct public_task *t, enum core_err err)
{
    const struct public_runs *all = t->run->all;
    unlist(t);
    t->result.err = err;
    if (!err) t->result.why[0] = 0;
    if (!t->is_dropped && !all->is_stopping) {
        if (err) report_failure(t, err);
        if (t->ended) {
            t->ended(t, err);
        } else {
            // The machine may ask for the next work at once, which changes the model in place if only the run has it.
            model_state_release(&t->model);
            all->role->done(all->own, t->run, &t->result);
        }
    }
    free_task(t);
}

static void go_on(struct public_task *t, enum core_err err)
{
    t->state = TASK_ON_LOOP;
    if (!err && (t->is_dropped || t->run->all->is_stopping)) err = CORE_ERR_INTERRUPTED;
    if (err)
        public_task_end(t, err);
    else
        t->then(t);
}

static bool is_behind(const struct public_task *t)
{
    for (const struct public_task *earlier = t->run->tasks; earlier != t; earlier = earlier->next)
        if (earlier->work.kind == t->work.kind) return true;
    return false;
}

void public_task_line_up(struct public_task *t, public_stage *then)
{
    struct public_task *waiting = t->run->tasks;
    while (waiting && (waiting->state != TASK_BEHIND || waiting->work.kind != t->work.kind)) waiting = waiting->next;
    t->then = then;
    t->state = TASK_BEHIND;
    if (waiting)
        public_task_end(waiting, CORE_ERR_INTERRUPTED);
    else if (!is_behind(t))
        go_on(t, CORE_ERR_OK);
}

// ---- threads ----

static void run_on_worker(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct public_task *t = (struct public_task *)job;
    job->err = t->step(t, NULL);
}

static void run_on_device(struct device_job *job, struct compute *compute)
{
    struct public_task *t = (struct public_task *)job;
    job->job.err = t->step(t, compute);
}

static void undo(struct device_job *job)
{
    atomic_store(&((struct public_task *)job)->steps_taken, 0);
}

static void come_back(struct worker_job *job)
{
    go_on((struct public_task *)job, job->err);
}

static void leave_loop(struct public_task *t, public_step *step, public_stage *then)
{
    t->state = TASK_ON_THREAD;
    t->step = step;
    t->then = then;
    t->job.job = (struct worker_job){.name = "public", .priority = JOB_NORMAL, .run = run_on_worker, .done = come_back};
}

void public_task_on(struct public_task *t, struct worker *worker, public_step *step, public_stage *then)
{
    leave_loop(t, step, then);
    worker_submit(worker, &t->job.job);
}

static void come_from_device(struct worker_job *job)
{
    struct public_task *t = (struct public_task *)job;
    char why[HIP_WHY_SIZE] = "";
    if (job->err && job->err != CORE_ERR_INTERRUPTED) compute_why(&t->job.device->compute, why);
    if (why[0]) (void)public_task_explain(t, job->err, "%s: %s", t->job.device->name, why);
    if (!t->job.aside) t->run->device = t->job.device;
    come_back(job);
}

void public_task_on_device(struct public_task *t, public_step *step, public_stage *then)
{
    leave_loop(t, step, then);
    t->job.job.name = t->work.is_replay ? "replay" : "train";
    if (t->work.kind == PUBLIC_WORK_SUM) t->job.job.name = "measure";
    t->job.subject = t->run->id;
    t->job.for_others = !t->run->all->role->is_steward;
    t->job.memory_bytes = work_memory(t->parts->bases, &t->run->spec.training, 0);
    t->job.mapped = t->work.is_on_processor;
    t->job.near = t->job.aside ? NULL : t->run->device;
    t->job.run = run_on_device;
    t->job.undo = undo;
    t->job.finished = come_from_device;
    devices_submit(t->parts->devices, &t->job);
}

// ---- transfers ----

static void fetched(void *context, enum core_err err)
{
    struct public_task *t = context;
    public_stage *otherwise = t->otherwise;
    t->otherwise = NULL;
    t->fetch.only = NULL;
    t->fetch.is_model = t->fetch.is_once = false;
    t->fetch.err = err;
    if (err && err != CORE_ERR_NO_SPACE && otherwise) {
        t->then = otherwise;
        err = CORE_ERR_OK;
    } else if (err && err != CORE_ERR_NO_SPACE) {
        char hex[9];
        hex_encode(hex, t->fetch.root.bytes, 4);
        (void)public_task_explain(t, err, "the object %s can't be fetched: %s", hex, core_error_text(err));
    }
    go_on(t, err);
}

// A steward can dial another one. A guest is reached only over its link, and reaches stewards only over its links.
static void choose_sources(struct public_task *t)
{
    struct public_work *w = &t->work;
    struct public_stewards stewards;
    public_runs_stewards(t->run->all, &stewards);
    if (!w->source_count && w->kind != PUBLIC_WORK_UPDATE) {
        const uint32_t first = t->parts->self->key.id.bytes[0];  // so that peers begin with different stewards
        for (uint32_t i = 0; i < stewards.count; i++)
            w->sources[w->source_count++] = stewards.ids[(first + i) % stewards.count];
    }
    struct core_id unlinked[PUBLIC_SOURCES_MAX];
    uint32_t linked_count = 0, unlinked_count = 0;
    for (uint32_t i = 0; i < w->source_count; i++) {
        const struct core_id id = w->sources[i];
        if (id_equal(&id, &t->parts->self->key.id)) continue;
        if (links_is_up(t->parts->network->links, &id))
            w->sources[linked_count++] = id;
        else if (t->run->all->role->is_steward && public_steward_index(&stewards, &id) < stewards.count)
            unlinked[unlinked_count++] = id;
    }
    for (uint32_t i = 0; i < unlinked_count; i++) w->sources[linked_count + i] = unlinked[i];
    w->source_count = linked_count + unlinked_count;
}

static bool has_turn(const struct public_task *t)
{
    uint32_t updates = 0;
    for (const struct public_task *other = t->run->tasks; other; other = other->next)
        updates += other->state == TASK_FETCHES && other->work.kind == PUBLIC_WORK_UPDATE;
    return t->work.kind != PUBLIC_WORK_UPDATE || updates < UPDATE_TRANSFERS;
}

// False: the task waits for a free transfer.
static bool start_transfer(struct public_task *t)
{
    enum core_err err = CORE_ERR_LIMIT;
    choose_sources(t);
    if (!t->work.source_count)
        err = CORE_ERR_UNREACHABLE;
    else if (has_turn(t))
        err = transfers_start_alone(t->parts->transfers, &t->fetch.root, t->work.sources, t->work.source_count,
                                    t->fetch.size_limit, t->fetch.only, fetched, t);
    t->state = err ? TASK_QUEUED : TASK_FETCHES;
    if (err && err != CORE_ERR_LIMIT) fetched(t, err);
    return err != CORE_ERR_LIMIT;
}

static enum core_err fetch_from_mirror(struct public_task *t, struct compute *none)
{
    (void)none;
    t->fetch.err = mirror_fetch(&t->mirror);
    return CORE_ERR_OK;
}

static void turn_to_stewards(struct public_task *t)
{
    t->then = t->after_fetch;
    if (t->fetch.err) {
        t->mirror_until_ms = 0;
        event_emit(&t->parts->rt->events, "guest.mirror_failed", EV_TEXT("why", core_error_text(t->fetch.err)));
    }
    if (shared_store_has(t->parts->store, &t->fetch.root))
        fetched(t, CORE_ERR_OK);
    else
        (void)start_transfer(t);
}

static bool are_on_loopback(const struct roster *roster)
{
    for (const struct roster_steward *s = roster->stewards; s < roster->stewards + roster->count; s++)
        for (uint32_t i = 0; i < s->addresses.count; i++)
            if (!address_is_loopback(&s->addresses.items[i])) return false;
    return true;
}

// False: the stewards are asked at once, as after a mirror has failed this task.
static bool start_mirror(struct public_task *t)
{
    struct public_runs *all = t->run->all;
    const uint64_t now_ms = node_clock_ms();
    const bool has_time = t->fetch.is_once ? t->mirror_until_ms > 0 : now_ms < t->mirror_until_ms;
    if (!all->mirrors.count || t->fetch.only || !has_time) return false;
    for (; all->mirror_worker_count < 2; all->mirror_worker_count++)
        if (worker_start(&all->mirror_workers[all->mirror_worker_count], "mirror", &t->parts->rt->inbox, NULL, NULL,
                         NULL))
            return false;
    t->mirror = (struct mirror_fetch){.store = t->parts->store,
                                      .mirrors = all->mirrors,
                                      .turn = t->parts->self->key.id.bytes[0],
                                      .allows_loopback = are_on_loopback(&t->parts->self->revoked.roster),
                                      .count = 1,
                                      .roots = {t->fetch.root},
                                      .size_limit = t->fetch.size_limit,
                                      .until_ms = t->mirror_until_ms,
                                      .cancelled = &t->job.job.cancelled};
    if (t->fetch.is_once) {
        t->mirror.until_ms = now_ms + MAX(t->work.patience_ms, MIRROR_ONCE_MS);
        t->mirror.chunk_ms = MIRROR_CHUNK_MS;
    }
    if (t->fetch.is_model) {
        t->mirror.count = public_model_objects(&t->run->spec.training, &t->wanted, t->mirror.roots);
        t->mirror.names[0] = RECORD_LATEST;
        t->mirror.names[1] = RECORD_OUTER;
    }
    t->after_fetch = t->then;
    public_task_on(t, &all->mirror_workers[t->ended != NULL], fetch_from_mirror, turn_to_stewards);
    return true;
}

void public_task_fetch(struct public_task *t, const struct core_hash *root, uint64_t size_limit, uint64_t until,
                       public_stage *then)
{
    t->then = then;
    t->fetch.root = *root;
    t->fetch.size_limit = size_limit;
    const enum core_err err = leases_take(&t->run->leases, root, until);
    if (err || shared_store_has(t->parts->store, root))
        fetched(t, err);
    else if (!start_mirror(t))
        (void)start_transfer(t);
}

// ---- all tasks of a run ----

void public_tasks_drop(struct public_run *run, bool (*is_over)(const struct public_task *t, uint64_t round),
                       uint64_t round)
{
    for (struct public_task *t = run->tasks, *next; t; t = next) {
        next = t->next;
        if (is_over && !is_over(t, round)) continue;
        t->is_dropped = true;
        if (t->state == TASK_ON_THREAD) atomic_store(&t->job.job.cancelled, true);
        if (t->state == TASK_FETCHES) transfers_cancel(t->parts->transfers, t);
        if (t->state != TASK_ON_THREAD && t->state != TASK_ON_LOOP) public_task_end(t, CORE_ERR_INTERRUPTED);
    }
}

// True: it has changed a task, whose answer may have changed any other.
static bool tick_one(struct public_run *run)
{
    for (struct public_task *t = run->tasks; t; t = t->next) {
        const bool is_late = t->parts->rt->now_ms >= t->until_ms;
        if (is_late && (t->state == TASK_FETCHES || t->state == TASK_QUEUED)) {
            transfers_cancel(t->parts->transfers, t);
            fetched(t, CORE_ERR_TIMED_OUT);
            return true;
        }
        if (t->state == TASK_QUEUED && start_transfer(t)) return true;
        if (t->state == TASK_BEHIND && !is_behind(t)) {
            go_on(t, CORE_ERR_OK);
            return true;
        }
    }
    return false;
}

void public_tasks_tick(struct public_run *run)
{
    for (uint32_t i = 0; i < TRANSFERS_MAX && tick_one(run);) i++;
}

uint64_t public_tasks_next_ms(const struct public_run *run)
{
    uint64_t next_ms = UINT64_MAX;
    for (const struct public_task *t = run->tasks; t; t = t->next) {
        if (t->state == TASK_FETCHES) next_ms = MIN(next_ms, t->until_ms);
        if (t->state == TASK_BEHIND && !is_behind(t)) next_ms = 0;
        if (t->state == TASK_QUEUED) next_ms = MIN(next_ms, t->parts->rt->now_ms + QUEUED_MS);
    }
    return next_ms;
}
