#include "node/task/kernel/kernel_session.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/compute/devices.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/kernel/kernel_command.h"
#include "node/task/kernel/kernel_slots.h"
#include "node/task/program.h"

enum { PIPE_BYTES = 1 << 20 };

// ---- on the session's thread ----

static void session_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct kernel_session *s = (struct kernel_session *)job;
    const struct task_kernel *k = s->task->kernel;
    char cache[TASKS_PATH + 16], sent[TASKS_PATH + 8];
    const char *names[KERNEL_FILES_MAX + KERNEL_COMMAND_FOLDERS];
    home_file(&s->task->all->rt->home, "tasks/launcher", cache);
    snprintf(sent, sizeof sent, "%s/sent", s->task->folder);
    struct kernel_command command = {.cache = cache,
                                     .sent = sent,
                                     .plan = &k->order.plan,
                                     .device = s->vendor,
                                     .pci = s->affinity.gpu[0] ? s->affinity.gpu : "none",
                                     .orders = "/tmp/orders",
                                     .answers = "/tmp/answers",
                                     .cancelled = &job->cancelled};
    s->unprepared = kernel_command_make(&command);
    for (uint32_t i = 0; i < k->file_count; i++) names[i] = k->files[i];
    for (size_t i = 0; i < command.folder_count; i++) names[k->file_count + i] = command.folders[i];
    const struct sandbox_order order = {.folder = s->folder,
                                        .sent = sent,
                                        .sent_names = names,
                                        .sent_count = k->file_count + command.folder_count,
                                        .words = command.words,
                                        .limits = s->limits,
                                        .affinity = &s->affinity,
                                        .own = task_is_own(s->task),
                                        .gpus = s->device != DEVICE_CPU,
                                        .cancelled = &job->cancelled};
    if (s->unprepared == CORE_ERR_INTERRUPTED) s->end.how = SANDBOX_CANCELLED;
    if (!s->unprepared) s->err = sandbox_run(&order, &s->end);
    atomic_store(&s->ended, true);
}

// ---- on the loop ----

static bool is_left(const struct kernel_session *s)
{
    return atomic_load(&s->job.cancelled) || atomic_load(&s->ended);
}

static void leave(struct kernel_session *s)
{
    atomic_store(&s->job.cancelled, true);
}

static void discard(struct kernel_session *s)
{
    if (s->orders >= 0) close(s->orders);
    if (s->answers >= 0) close(s->answers);
    tasks_clear(s->task->all, s->folder);
    free(s);
}

static void forget(struct kernel_session *s)
{
    struct kernel_session **link = &s->task->all->launchers;
    while (*link != s) link = &(*link)->next;
    *link = s->next;
    discard(s);
}

static void session_done(struct worker_job *job)
{
    struct kernel_session *s = (struct kernel_session *)job;
    if (s->thread.started) worker_stop(&s->thread);
    if (!atomic_load(&s->ended)) s->err = CORE_ERR_INTERRUPTED;  // it never began
    atomic_store(&s->ended, true);
    s->over = true;
    if (!s->used) forget(s);
}

static struct kernel_session *begin(const struct task_part *p)
{
    struct tasks *all = p->task->all;
    struct kernel_session *s = calloc(1, sizeof *s);
    struct sched_cpus cpus;
    char list[128];
    if (!s) return NULL;
    *s = (struct kernel_session){
        .job = {.name = "launcher", .priority = JOB_NORMAL, .run = session_run, .done = session_done},
        .next = all->launchers,
        .task = p->task,
        .slot = p->batch->slot,
        .device = p->batch->device,
        .limits = p->limits};
    const char *name = all->devices->device[s->device].name;
    snprintf(s->vendor, sizeof s->vendor, "%.*s", (int)strcspn(name, ":"), name);
    snprintf(s->folder, sizeof s->folder, "%s/launcher-%u", p->task->folder, ++all->folders);
    kernel_slot_affinity(p->task, s->slot, &s->affinity);
    s->limits.seconds = TASK_SECONDS_MAX;  // each part has its own limit
    s->limits.cpus = SANDBOX_CPUS;
    if (s->device != DEVICE_CPU) {
        const uint64_t needed = launcher_gpu_memory(&p->task->kernel->order.plan), lent = part_room_memory(all);
        if (needed > s->limits.memory_bytes) s->limits.memory_bytes = needed < lent ? needed : lent;
        device_release(all->devices, &all->devices->device[s->device]);
    }
    const bool made = program_make_folder(s->folder);
    s->orders = made ? program_make_pipe(s->folder, "tmp/orders") : -1;
    s->answers = made ? program_make_pipe(s->folder, "tmp/answers") : -1;
    if (s->orders < 0 || s->answers < 0 || !tasks_start_thread(all, &s->thread)) {
        discard(s);
        return NULL;
    }
    (void)fcntl(s->answers, F_SETPIPE_SZ, PIPE_BYTES);  // a smaller one only takes more turns
    memcpy(cpus.bits, s->affinity.cpus, sizeof cpus.bits);
    sched_cpus_text(&cpus, list, sizeof list);
    event_emit(&all->rt->events, "task.launcher", EV_HASH("task", &p->task->run), EV_TEXT("device", name),
               EV_TEXT("cpus", list));
    all->launchers = s;
    worker_submit(&s->thread, &s->job);
    return s;
}

// Idle launchers keep their memory. So there are no more launchers than slots, and one on each GPU.
static void make_room(struct tasks *all, uint32_t device)
{
    struct kernel_session *oldest = NULL;
    uint32_t count = 0;
    for (struct kernel_session *s = all->launchers; s; s = s->next) {
        if (!s->used && device != DEVICE_CPU && s->device == device) leave(s);
        count += !is_left(s);
        if (!s->used && !is_left(s) && (!oldest || s->idle_ms < oldest->idle_ms)) oldest = s;
    }
    if (oldest && count >= tasks_slots(all)) leave(oldest);
}

void *kernel_session_take(struct task_part *p)
{
    struct kernel_session *s = p->task->all->launchers;
    while (s &&
           (s->task != p->task || s->slot != p->batch->slot || s->device != p->batch->device || s->used || is_left(s)))
        s = s->next;
    if (!s) make_room(p->task->all, p->batch->device);
    if (!s) s = begin(p);
    if (s) s->used = true;
    return s;
}

void kernel_session_let(void *session)
{
    struct kernel_session *s = session;
    s->used = false;
    s->idle_ms = s->task->all->rt->now_ms;
    if (s->over) forget(s);
}

void kernel_session_second(struct tasks *all)
{
    for (struct kernel_session *s = all->launchers; s; s = s->next)
        if (!s->used && all->rt->now_ms >= s->idle_ms + KERNEL_SESSION_IDLE_MS) leave(s);
}

bool kernel_session_end(struct tasks *all, const struct task *t)
{
    bool any = false;
    for (struct kernel_session *s = all->launchers; s; s = s->next) {
        if (s->task == t) leave(s);
        any |= s->task == t;
    }
    return any;
}

void kernel_session_stop(struct tasks *all)
{
    for (struct kernel_session *s = all->launchers; s; s = s->next) leave(s);
    for (struct kernel_session *s = all->launchers; s; s = s->next)
        if (s->thread.started) worker_stop(&s->thread);
}
