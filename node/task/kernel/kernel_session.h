// A launcher (hip/launcher/launcher.h) in its sandbox: one for each slot and task, kept between batches. A thread of
// its own waits for its end. Loop's thread, except where noted.
//
//   tmp/orders, tmp/answers   its pipes
//
//   IN USE <-> IDLE -> LEFT: it has failed, its task has ended, it had no batch for KERNEL_SESSION_IDLE_MS, or another
//   task needs its room. Its folder is deleted after the process has ended
#ifndef NODE_TASK_KERNEL_KERNEL_SESSION_H
#define NODE_TASK_KERNEL_KERNEL_SESSION_H

#include "node/task/tasks.h"

enum { KERNEL_SESSION_IDLE_MS = 10000 };

struct kernel_session {
    struct worker_job job;  // runs as long as the launcher; `cancelled` ends it, from any thread
    struct worker thread;
    struct kernel_session *next;
    struct task *task;
    uint32_t slot, device;
    char vendor[16];  // "cpu", "nvidia", "amd"
    char folder[TASKS_PATH];
    struct sandbox_limits limits;
    struct sandbox_affinity affinity;
    int orders, answers;
    uint64_t idle_ms;
    bool used, over;           // over: the thread has finished
    bool ready;                // the launcher has said so; for the thread of the part that uses it
    _Atomic bool ended;        // any thread; valid after that:
    enum core_err unprepared;  // the launcher's files couldn't be made, so nothing ran
    enum core_err err;
    struct sandbox_end end;
};

// The functions of struct part_kind. NULL: no memory, or no folder.
void *kernel_session_take(struct task_part *p);
void kernel_session_let(void *session);
void kernel_session_second(struct tasks *all);
bool kernel_session_end(struct tasks *all, const struct task *t);
void kernel_session_stop(struct tasks *all);

#endif
