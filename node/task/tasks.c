#include "node/task/tasks.h"

#include <errno.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"
#include "core/nice.h"
#include "runs/task/queue.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/store/keeper.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/task/compiler.h"
#include "node/task/kernel/kernel_slots.h"
#include "node/task/offered_files.h"
#include "node/task/reach.h"
#include "node/sandbox/folder.h"
#include "node/store/shared_store.h"
#include "client/refusal.h"

enum {
    LOOK_MS = 50,  // interval while results wait to be kept
    LOOKED_AT_MS = 2000,
};

// ---- threads ----

// These threads may read, pack and write for long, so the peer's other work has priority.
static void lower_priority(struct worker *w)
{
    // Programs inherit it, and only root may raise it again.
    if (atomic_load(&((struct tasks *)w->state)->dedicated)) return;
    if (setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), NICE_OWN)) return;  // if refused, it only competes more
}

// A thread inherits the loop's cpus, but programs should run on others.
static void use_all_cpus(struct worker *w)
{
    cpu_set_t cpus;
    (void)w;
    memset(&cpus, 0xff, sizeof cpus);
    (void)sched_setaffinity(0, sizeof cpus, &cpus);
}

static void begin_low_thread(struct worker *w)
{
    lower_priority(w);
    use_all_cpus(w);
}

bool task_is_own(const struct task *t)
{
    return id_equal(&t->owner, &t->all->self->key.id);
}

bool task_evicts_scripts(const struct task *t)
{
    return task_is_own(t) && !charter_is_cluster(&t->all->self->charter);
}

bool task_is_whole(const struct task *t)
{
    return !t->warm && hash_is_zero(&t->list);
}

bool tasks_start_thread(struct tasks *all, struct worker *thread)
{
    return thread->started || worker_start(thread, "task", &all->rt->inbox, begin_low_thread, NULL, all) == CORE_ERR_OK;
}

bool tasks_start_normal_thread(struct tasks *all, struct worker *thread)
{
    return worker_start(thread, "task", &all->rt->inbox, use_all_cpus, NULL, all) == CORE_ERR_OK;
}

bool tasks_thread(struct tasks *all, uint32_t slot)
{
    if (!all->threads[slot]) all->threads[slot] = calloc(1, sizeof **all->threads);
    return all->threads[slot] && tasks_start_thread(all, &all->threads[slot]->worker);
}

struct clearing {
    struct worker_job job;
    char folder[TASKS_PATH];
};

static void clear_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    folder_remove(((struct clearing *)job)->folder);
}

static void clear_done(struct worker_job *job)
{
    free(job);
}

void tasks_clear(struct tasks *all, const char *folder)
{
    struct clearing *c = calloc(1, sizeof *c);
    if (!c) return;
    c->job = (struct worker_job){.name = "clear", .priority = JOB_NORMAL, .run = clear_run, .done = clear_done};
    snprintf(c->folder, sizeof c->folder, "%s", folder);
    worker_submit(&all->files, &c->job);
}

void tasks_open(struct tasks *all)
{
    atomic_store(&all->gpus, all->self->options->lends_gpus);
    (void)part_reach_lend(all);
    if (!tasks_share(all) && all->self->options->no_models) return;
    all->sandbox = SANDBOX_TRYING;
    if (worker_start(&all->files, "task", &all->rt->inbox, lower_priority, NULL, all))
        trial_failed(all, "out of memory for a thread");
    else
        trial_begin(all);
}

void tasks_stop(struct tasks *all)
{
    all->stopping = true;
    warm_stop(all);
    gpu_watch_stop(all);
    for (uint32_t i = 0; i < TASK_SLOTS_MAX; i++)
        if (all->threads[i] && all->threads[i]->worker.started) worker_stop(&all->threads[i]->worker);
    if (all->files.started) worker_stop(&all->files);
}

static void forget(struct task *t)
{
    while (t->parts) {
        struct task_part *p = t->parts;
        t->parts = p->next;
        part_free(p);
    }
    task_inputs_free(&t->inputs);
    if (t->model) t->all->model_parts->free(t->model);
    part_reach_free(t->reach);
    if (t->lease) close(t->lease);
    free(t->kernel);
    free(t->warm);
    offered_files_release(t->offered);
    free(t);
}

void tasks_close(struct tasks *all)
{
    while (all->first) {
        struct task *t = all->first;
        all->first = t->next;
        forget(t);
    }
    for (uint32_t i = 0; i < TASK_SLOTS_MAX; i++) {
        if (all->threads[i]) reused_close(&all->threads[i]->sandbox);
        free(all->threads[i]);
    }
    free(all->successes.ids);
    warm_close(all);
    slot_scheduler_close(&all->turns);
}

// ---- a task's own files ----

static void prepare(struct task *t);

static void lose_all(struct task *t, const char *why)
{
    t->state = TASK_NEW;
    task_inputs_free(&t->inputs);
    if (t->model) t->all->model_parts->free(t->model);
    t->model = NULL;
    while (t->parts) part_lose(t->parts, why);  // no part has begun
}

static void ready(struct task *t)
{
    if (!variables_are_here(t)) return;
    t->state = TASK_READY;
    for (struct task_part *p = t->parts; p;) {
        const bool waits = p->stage == PART_WAITING;
        if (waits) part_go_on(p);
        p = waits ? t->parts : p->next;  // the part may have been freed, and others with it
    }
}

static void sent_here(void *context, enum core_err err)
{
    struct task *t = context;
    char why[TASK_WHY_SIZE];
    if (err && err != CORE_ERR_EXISTS) {
        snprintf(why, sizeof why, "%s the files of --send: %s", refusal_words(REFUSAL_CANT_FETCH),
                 core_error_text(err));
        lose_all(t, why);
        return;
    }
    t->sent++;
    prepare(t);
}

static void list_here(void *context, enum core_err err)
{
    struct task *t = context;
    char name[128], why[TASK_WHY_SIZE];
    uint8_t *bytes = NULL;
    size_t size = 0;
    snprintf(name, sizeof name, "tasks/%s/list", strrchr(t->folder, '/') + 1);
    if (!err) err = home_read(&t->all->rt->home, name, INPUTS_LIMIT, &bytes, &size);
    home_remove(&t->all->rt->home, name);
    if (!err) err = task_inputs_read((struct slice){bytes, size}, &t->inputs);
    free(bytes);
    if (err) {
        snprintf(why, sizeof why, "%s the task's list of files: %s", refusal_words(REFUSAL_CANT_FETCH),
                 core_error_text(err));
        lose_all(t, why);
        return;
    }
    t->sent = 0;
    prepare(t);
}

// Fetches the next file that every part needs; if there are no more, the task's parts can begin.
static void prepare(struct task *t)
{
    char path[TASKS_PATH + INPUT_NAME_MAX + 8];
    t->state = TASK_FETCHING;
    if (t->sent == t->inputs.sent_count) {
        if (task_builtin_has_model(t->builtin) && t->all->model_parts)
            t->all->model_parts->read(t);
        else if (t->kernel)
            kernel_files_prepare(t);
        else
            ready(t);
        return;
    }
    const struct task_input *input = &t->inputs.sent[t->sent];
    snprintf(path, sizeof path, "%s/sent/%s", t->folder, input->name);
    tasks_fetch(t, &input->object, path,
                input->folder    ? TASK_FETCH_FOLDER
                : input->program ? TASK_FETCH_PROGRAM
                                 : TASK_FETCH_FILE,
                sent_here, t);
}

void task_prepared(struct task *t, const char *what, enum core_err err)
{
    char why[TASK_WHY_SIZE];
    if (!err) {
        ready(t);
        return;
    }
    snprintf(why, sizeof why, "can't %s: %s", what, core_error_text(err));
    lose_all(t, why);
}

void task_begin(struct task *t, const struct task_spec *spec)
{
    char path[TASKS_PATH + 8];
    t->state = TASK_FETCHING;
    home_file(&t->all->rt->home, "tasks", path);
    (void)mkdir(path, 0755);  // an error shows in the next step
    const bool made = (mkdir(t->folder, 0755) == 0 || errno == EEXIST) &&
                      snprintf(path, sizeof path, "%s/sent", t->folder) > 0 &&
                      (mkdir(path, 0755) == 0 || errno == EEXIST);
    if (!made) {
        lose_all(t, "can't make a folder for it");
    } else if (t->warm) {
        prepare(t);
    } else if (hash_is_zero(&spec->inputs)) {
        ready(t);
    } else {
        snprintf(path, sizeof path, "%s/list", t->folder);
        tasks_fetch(t, &spec->inputs, path, TASK_FETCH_FILE, list_here, t);
    }
}

// ---- requests by jobs ----

static struct task *find_or_add(struct tasks *all, const struct core_hash *run, const struct core_hash *list,
                                const struct task_spec *spec)
{
    for (struct task *t = all->first; t; t = t->next)
        if (hash_equal(&t->run, run) && hash_equal(&t->list, list)) return t;
    struct task *t = calloc(1, sizeof *t);
    char id[2 * CORE_HASH_SIZE + 1], name[128];
    if (!t) return NULL;
    hex_encode(id, run->bytes, CORE_HASH_SIZE);
    // The folder of earlier entries with the same list may not be deleted yet.
    if (hash_is_zero(list))
        snprintf(name, sizeof name, "tasks/%.16s", id);
    else
        snprintf(name, sizeof name, "tasks/%.16s-%u", id, ++all->folders);
    *t = (struct task){.next = all->first,
                       .all = all,
                       .run = *run,
                       .list = *list,
                       .owner = spec->creator,
                       .is_mixed = spec->tail.mixed,
                       .builtin = task_builtin_of(spec->program)};
    home_file(&all->rt->home, name, t->folder);
    all->first = t;
    return t;
}

struct task *tasks_find_or_add(struct tasks *all, const struct core_hash *run, const struct task_spec *spec)
{
    return find_or_add(all, run, &(struct core_hash){{0}}, spec);
}

void tasks_work(struct tasks *all, uint32_t kind, struct slice payload)
{
    runtime_on_loop(all->rt);
    const struct task_work *work = (const void *)payload.data;
    const struct job *job = peer_job_find(all->protocol->peer, &work->run, &task_kind);
    struct task_status status;
    if (!job) return;
    if (kind == TASK_WORK_SAVE || kind == TASK_WORK_LOAD) {
        total_files_work(all, job, kind, work);
        return;
    }
    if (kind == TASK_WORK_STOP) {
        tasks_stop_part(all, work);
        return;
    }
    if (kind == TASK_WORK_CHECK) {
        entry_checks_begin(all, job, work);
        return;
    }
    task_status(job, &status);
    const enum task_builtin builtin = task_builtin_of(status.spec->program);
    const bool lends = builtin ? builtin_slots(all, builtin) > 0 : all->self->options->lend_percent > 0;
    struct task *t = lends ? tasks_find_or_add(all, &work->run, status.spec) : NULL;
    if (!t) return;
    if (kind == TASK_WORK_LEND) {
        admission_begin(t, status.spec);
        t->asked = true;
        if (all->sandbox != SANDBOX_TRYING) task_say_lent(t);  // otherwise a tick does that
        return;
    }
    if (builtin == TASK_BUILTIN_NOTHING) {
        tasks_tell(all, &work->run,
                   &(struct task_reply){.what = TASK_ENDED, .part = work->part, .outcome = TASK_PART_DONE});
        return;
    }
    struct task_entry entry;
    const bool is_entry = task_entry_at(job, work->part, &entry);
    const struct task_spec *spec = is_entry ? &entry.spec : status.spec;
    if (is_entry) t = find_or_add(all, &work->run, &spec->inputs, status.spec);
    if (!t) {
        tasks_tell(all, &work->run,
                   &(struct task_reply){.what = TASK_LOST, .part = work->part, .why = "has no memory"});
        return;
    }
    part_begin(t, work, spec, is_entry ? &entry : NULL);
    if (t->state == TASK_NEW) task_begin(t, spec);
}

// ---- timers ----

static bool is_over(const struct tasks *all, const struct core_hash *run)
{
    const struct job *job = peer_job_find(all->protocol->peer, run, &task_kind);
    return !job || job_ended(job) || job_given_up(job);
}

void tasks_tick(struct tasks *all)
{
    if (!all->first || all->rt->now_ms < all->look_ms) return;
    all->look_ms = all->rt->now_ms + LOOK_MS;
    admission_review(all);
    for (struct task *t = all->first; t; t = t->next) {
        if (t->asked && all->sandbox != SANDBOX_TRYING) task_say_lent(t);
        const bool has_ended = t->parts && !t->warm && is_over(all, &t->run);
        for (struct task_part *p = t->parts; p && has_ended; p = p->next) {
            if (p->stage == PART_RUNNING && !p->kind->begin) part_warn(p);
            p->stopped |= p->stage == PART_QUEUED;
        }
        for (struct task_part *p = t->parts; p; p = p->next)
            if (part_tick(p)) {
                all->look_ms = 0;  // then checks the others, since the changes may have affected the list
                return;
            }
    }
}

uint64_t tasks_next_ms(const struct tasks *all)
{
    for (const struct task *t = all->first; t; t = t->next)
        if ((t->parts && !t->warm) || t->asked) return all->look_ms;
    return all->first && all->has_deferred ? MAX(all->admission_ms, all->look_ms) : UINT64_MAX;
}

bool task_made_here(const struct tasks *all, const struct job *job)
{
    return id_equal(&job->origin.maker, &all->self->key.id);
}

bool tasks_have_news(struct tasks *all)
{
    uint64_t results = 0;
    const struct job *job;
    for (uint32_t i = 0; all->followers && (job = peer_job_at(all->protocol->peer, i, &task_kind)); i++) {
        struct task_status status;
        struct task_queue_status queue;
        task_status(job, &status);
        results += status.counted + (uint64_t)status.waiting + status.complete;
        if (status.spec->tail.arbitrated) results += chain_height(job->chain);
        if (task_queue_status(job, &queue)) results += chain_height(job->chain) + queue.fits_heard;
    }
    const bool news = results != all->reported;
    all->reported = results;
    return news;
}

// Ends the programs of ended tasks, and deletes their data on this peer.
static void end_tasks(struct tasks *all)
{
    for (struct task **link = &all->first; *link;) {
        struct task *t = *link;
        const bool is_spare = !t->warm && !task_is_whole(t) && !t->parts;
        if (t->warm ? warm_workers_serve(t) : !is_spare && !is_over(all, &t->run)) {
            task_say_lent(t);
            link = &t->next;
            continue;
        }
        for (struct task_part *p = t->parts; p; p = p->next) (t->warm ? part_cancel : part_warn)(p);
        for (struct task_part *p = t->parts, *next; p; p = next) {
            next = p->next;
            if (p->stage != PART_FETCHING && p->stage != PART_RUNNING && p->stage != PART_CANCELLED) part_drop(p);
        }
        if (!t->kernel) warm_workers_end(t);  // a launcher serves the member's next task with the same files
        if (warm_workers_serve(t) || t->parts || t->state == TASK_FETCHING) {
            link = &t->next;
            continue;
        }
        *link = t->next;
        task_compiler_keep_cache(&(struct compiling_task){&all->rt->home, t->folder, &t->owner, &t->inputs});
        tasks_clear(all, t->folder);
        forget(t);
    }
}

struct looking {
    struct worker_job job;
    struct tasks *all;
    struct idle idle;
};

static void look_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct looking *l = (struct looking *)job;
    idle_look(&l->idle, "/dev", "/proc", node_wall_s(), node_clock_ms(), (uint32_t)sysconf(_SC_NPROCESSORS_ONLN));
}

static void look_done(struct worker_job *job)
{
    struct looking *l = (struct looking *)job;
    struct tasks *all = l->all;
    if (!job->err && l->idle.idle != all->idle.idle)
        event_emit(&all->rt->events, "task.idle", EV_U64("idle", l->idle.idle), EV_TEXT("why", l->idle.why));
    if (!job->err) all->idle = l->idle;
    all->looking = false;
    free(l);
}

static void look_whether_idle(struct tasks *all)
{
    const bool due = !all->idle.looked_ms || all->rt->now_ms >= all->idle.looked_ms + IDLE_LOOK_MS;
    struct looking *l = all->looking || !due || !all->files.started ? NULL : calloc(1, sizeof *l);
    if (!l) return;
    l->job = (struct worker_job){.name = "idle", .priority = JOB_URGENT, .run = look_run, .done = look_done};
    l->all = all;
    l->idle = all->idle;
    all->looking = true;
    worker_submit(&all->files, &l->job);
}

void tasks_second(struct tasks *all)
{
    warm_second(all);
    tasks_review(all, false);
    if (all->self->options->when_idle) look_whether_idle(all);
    trial_second(all);
    gpu_watch_second(all);
    part_room_second(all);
    variables_second(all);
    if (all->rt->now_ms < all->second_ms) return;
    all->second_ms = all->rt->now_ms + LOOKED_AT_MS;
    end_tasks(all);
    if (parts_compete(all)) slot_scheduler_count(&all->turns, all->run_folders, &all->files);
    tasks_let_go(all);
}
