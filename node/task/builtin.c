#include "node/task/builtin.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/task/tasks.h"

enum { READ_SIZE = 1 << 20, HASHES = 8 };

uint32_t builtin_slots(const struct tasks *all, enum task_builtin what)
{
    const struct node_options *o = all->self->options;
    if (o->no_models || (what == TASK_BUILTIN_EMBED && o->store == NODE_STORE_NONE)) return 0;
    if (task_builtin_has_model(what) && !all->model_parts) return 0;
    if (what == TASK_BUILTIN_NOTHING) return 1;
    return what == TASK_BUILTIN_HASH ? HASHES : all->devices->count + 1;  // one file is fetched while others are read
}

// ---- one file ----

void builtin_report(struct task_part *p, enum core_err err, const struct builtin_outcome *o)
{
    struct tasks *all = p->task->all;
    const struct core_hash run = p->task->run;
    char why[TASK_WHY_SIZE];
    if (err == CORE_ERR_INTERRUPTED && p->stopped && !all->stopping) {
        part_stopped(p);
        return;
    }
    if (err == CORE_ERR_INTERRUPTED && p->given_back && !all->stopping) {
        part_lose(p, "rests");
        return;
    }
    if (err == CORE_ERR_INTERRUPTED) {
        part_drop(p);  // the peer is stopping, or the task has ended
        return;
    }
    if (err) {
        snprintf(why, sizeof why, "can't read part %u: %s", p->number, core_error_text(err));
        part_lose(p, why);
        return;
    }
    const struct task_reply reply = {.what = TASK_ENDED,
                                     .part = p->number,
                                     .outcome = o->fault ? TASK_PART_FAILED : TASK_PART_DONE,
                                     .code = o->fault,
                                     .size = o->sum.size,
                                     .object = task_sum_object(p->task->builtin, &o->sum)};
    part_drop(p);
    tasks_tell(all, &run, &reply);
}

int builtin_open_input(const struct task_part *p)
{
    char path[TASKS_PATH + INPUT_NAME_MAX + 8];
    snprintf(path, sizeof path, "%s/files/%s", p->folder, p->input.name);
    return open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
}

static void hash_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct task_part *p = (struct task_part *)job;
    const int fd = builtin_open_input(p);
    uint8_t *buffer = malloc(READ_SIZE);
    struct hash_state state;
    ssize_t n = 1;
    p->size = 0;
    hash_begin(&state);
    if (fd < 0 || !buffer) job->err = buffer ? core_error_from_errno(errno) : CORE_ERR_NO_MEMORY;
    while (!job->err && n > 0) {
        n = read(fd, buffer, READ_SIZE);
        if (n < 0) job->err = core_error_from_errno(errno);
        if (n > 0) hash_add(&state, buffer, (size_t)n);
        if (n > 0) p->size += (uint64_t)n;
        if (atomic_load(&job->cancelled)) job->err = CORE_ERR_INTERRUPTED;
    }
    p->value.hash = hash_end(&state);
    free(buffer);
    if (fd >= 0) close(fd);
}

static void hash_done(struct worker_job *job)
{
    struct task_part *p = (struct task_part *)job;
    builtin_report(p, job->err, &(struct builtin_outcome){.sum = {.parts = 1, .size = p->size, .hash = p->value.hash}});
}

void builtin_start(struct task_part *p)
{
    struct tasks *all = p->task->all;
    p->stage = PART_RUNNING;
    if (!p->input.name) {
        builtin_report(p, CORE_ERR_OK, &(struct builtin_outcome){.fault = TASK_FAULT_NO_FILE});
        return;
    }
    if (p->task->builtin != TASK_BUILTIN_HASH) {
        all->model_parts->start(p);
        return;
    }
    p->job = (struct worker_job){.name = "hash", .priority = JOB_LOW, .run = hash_run, .done = hash_done};
    worker_submit(task_is_own(p->task) ? &all->files : &all->devices->lent.worker, &p->job);
}
