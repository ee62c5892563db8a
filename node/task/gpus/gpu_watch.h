// The watch over this host's GPUs: it decides which checks are due (gpu_check.h), and gives their verdicts to the GPUs'
// health (node/compute/gpu_health.h). watcher.c has the code. Loop's thread.
//
//   before a job or a script on a lender   on its worker's thread (workers/warm_worker.c)
//   before a part, unless one has passed   on its thread (part.c)
//   before a job of the owner's            gpu_watch_check_own, on a thread of its own
//   a suspect, withdrawn or missing GPU    gpu_watch_second, likewise; at most one for each GPU at a time
//   a vendor without GPUs                  likewise, if Linux has its module or its driver has failed
#ifndef NODE_TASK_GPUS_GPU_WATCH_H
#define NODE_TASK_GPUS_GPU_WATCH_H

#include <stdatomic.h>

#include "node/compute/gpu_health.h"

struct gpu_check;
struct sandbox_end;
struct session;
struct task;
struct tasks;

struct gpu_watch {
    struct watch_job *jobs;  // that run on threads of their own
    struct vendor_search {
        struct gpu_retry retry;
        bool runs;
    } searches[2];             // NVIDIA's, AMD's
    uint32_t changes;          // devices.health_changes, when the tasks were last told
    _Atomic bool hides_nodes;  // as gpu_refusal_hides_nodes, for the threads of programs
};

// Does that task's work get all of AMD's render nodes (render_nodes.h)? Any thread.
bool gpu_watch_shows_nodes(const struct task *t);
// Call it when the owner has changed what the peer lends. True: members' running work has nodes that it may not have.
bool gpu_watch_review_nodes(struct tasks *all);

// The check before work of that task in a sandbox. NULL: none is due, or there is no memory. `gpus` is a set.
struct gpu_check *gpu_watch_prepare(const struct task *t, uint64_t gpus, enum gpu_user user);
// On the work's thread. `c` may be NULL. FAILED, with the cause in `end`: the work mustn't start.
CORE_MUST_USE enum core_err gpu_watch_run(struct gpu_check *c, const _Atomic bool *cancelled, struct sandbox_end *end);
// Applies its verdicts, if it has run, frees it, and clears the pointer.
void gpu_watch_conclude(struct tasks *all, struct gpu_check **c);
// Ends the session with the field `why`: the reason why the job mustn't start, or "".
void gpu_watch_check_own(struct tasks *all, uint64_t gpus, struct session *s);
void gpu_watch_suspect(struct tasks *all, uint64_t gpus);

void gpu_watch_second(struct tasks *all);
void gpu_watch_stop(struct tasks *all);

#endif
