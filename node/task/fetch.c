// Fetches a task's files from the store.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "node/home/disk_space.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_files.h"
#include "node/store/transfers.h"
#include "node/task/tasks.h"
#include "node/task/unpacked_folders.h"
#include "node/sandbox/pack.h"

enum { WAIT_NS = 200000000, CLAIMS = 16, SWEEP_MS = 60000, DISK_LEAST = 1 << 30 };

struct fetching {
    struct worker_job job;
    struct tasks *all;
    struct core_hash object;
    struct core_id owner;  // of the task
    char path[TASKS_PATH + INPUT_NAME_MAX];
    enum task_fetch_as as;
    bool waits;
    bool shared;         // a stored folder, which other tasks may use, too
    bool ready;          // .. that was already unpacked
    bool is_restricted;  // as its transfer has found
    int fd;
    void (*done)(void *context, enum core_err err);
    void *context;
};

static void end(struct fetching *f, enum core_err err);

static void tasks_folder(const struct fetching *f, char out[TASKS_PATH])
{
    home_file(&f->all->rt->home, "tasks", out);
}

static void unfold_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct fetching *f = (struct fetching *)job;
    char trouble[256], tasks[TASKS_PATH];
    const uint64_t needed = pack_disk_bytes(f->fd, disk_space_block(&f->all->rt->home));
    if (f->all->job_hooks) f->all->job_hooks->free_disk(f->all, needed);
    const bool fits = needed <= tasks_disk_left(f->all);
    job->err = unlink(f->path) ? core_error_from_errno(errno)
               : fits          ? pack_unfold(f->fd, f->path, trouble)
                               : CORE_ERR_NO_SPACE;
    tasks_folder(f, tasks);
    if (!job->err && f->shared) unpacked_folder_add(tasks, &f->object, f->path);
}

static void unfold_done(struct worker_job *job)
{
    end((struct fetching *)job, job->err);
}

static void end(struct fetching *f, enum core_err err)
{
    if (!err && f->as == TASK_FETCH_FOLDER && f->job.run != unfold_run && !f->ready) {
        f->job = (struct worker_job){.name = "unfold", .priority = JOB_NORMAL, .run = unfold_run, .done = unfold_done};
        worker_submit(&f->all->files, &f->job);
        return;
    }
    if (f->fd >= 0) close(f->fd);
    if (err && f->fd >= 0) unlink(f->path);  // an incomplete file is useless
    f->done(f->context, err);
    free(f);
}

static void fetch_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct fetching *f = (struct fetching *)job;
    char tasks[TASKS_PATH];
    tasks_folder(f, tasks);
    f->ready = f->shared && f->fd < 0 && unpacked_folder_take(tasks, &f->object, f->path);
    if (f->ready) return;
    if (f->waits) nanosleep(&(struct timespec){.tv_nsec = WAIT_NS}, NULL);
    if (f->fd < 0)
        f->fd = open(f->path, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
                     f->as == TASK_FETCH_PROGRAM ? 0755 : 0644);
    job->err = f->fd < 0 ? core_error_from_errno(errno)
                         : shared_store_write(f->all->store, &f->object, &f->owner, f->fd, NULL);
    // A later task would get the unpacked folder without a check of its owner.
    if (!job->err && f->shared) f->shared = shared_store_has(f->all->store, &f->object);
}

static void fetched(void *context, enum core_err err)
{
    struct fetching *f = context;
    f->shared &= !f->is_restricted;
    end(f, err);
}

static void fetch_done(struct worker_job *job)
{
    struct fetching *f = (struct fetching *)job;
    struct core_id holders[FETCH_PEERS_MAX];
    if (job->err != CORE_ERR_NOT_FOUND) {
        end(f, job->err);
        return;
    }
    const int file = dup(f->fd);
    struct transfer_file *to = file >= 0 ? transfer_file_new(file, &f->owner) : NULL;
    if (!to) {
        end(f, CORE_ERR_NO_MEMORY);
        return;
    }
    to->is_restricted = &f->is_restricted;
    const uint32_t count = keeper_holders(f->all->keeper, &f->object, holders, FETCH_PEERS_MAX);
    const enum core_err err = transfers_start_file(f->all->transfers, &f->object, holders, count, to, fetched, f);
    f->waits = err == CORE_ERR_LIMIT;  // other objects are being fetched
    if (f->waits)
        worker_submit(&f->all->files, &f->job);
    else if (err)
        end(f, err);
}

// Does a member keep the object under a name of its own, beyond this task?
static bool is_stored(const struct tasks *all, const struct core_hash *object)
{
    struct keep_claim claims[CLAIMS];
    const uint32_t count = keep_claims(all->keeper->keep, object, claims, CLAIMS);
    for (uint32_t i = 0; i < count; i++)
        if (!claims[i].holds && claims[i].what != INVENTORY_TASK) return true;
    return false;
}

void tasks_fetch(const struct task *t, const struct core_hash *object, const char *path, enum task_fetch_as as,
                 void (*done)(void *context, enum core_err err), void *context)
{
    struct tasks *all = t->all;
    struct fetching *f = calloc(1, sizeof *f);
    if (!f) {
        done(context, CORE_ERR_NO_MEMORY);
        return;
    }
    *f = (struct fetching){.job = {.name = "fetch", .priority = JOB_NORMAL, .run = fetch_run, .done = fetch_done},
                           .all = all,
                           .object = *object,
                           .owner = t->owner,
                           .as = as,
                           .shared = as == TASK_FETCH_FOLDER && is_stored(all, object),
                           .fd = -1,
                           .done = done,
                           .context = context};
    snprintf(f->path, sizeof f->path, "%s", path);
    worker_submit(&all->files, &f->job);
}

struct sweeping {
    struct worker_job job;
    char folder[TASKS_PATH];
    bool all;
};

static void sweep_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    const struct sweeping *s = (const struct sweeping *)job;
    unpacked_folders_sweep(s->folder, s->all);
}

static void sweep_done(struct worker_job *job)
{
    free(job);
}

void tasks_sweep(struct tasks *all)
{
    if (all->rt->now_ms < all->sweep_ms || !all->files.started) return;
    struct sweeping *s = calloc(1, sizeof *s);
    if (!s) return;
    all->sweep_ms = all->rt->now_ms + SWEEP_MS;
    s->job = (struct worker_job){.name = "sweep", .priority = JOB_NORMAL, .run = sweep_run, .done = sweep_done};
    s->all = tasks_disk_left(all) < DISK_LEAST;
    home_file(&all->rt->home, "tasks", s->folder);
    worker_submit(&all->files, &s->job);
}
