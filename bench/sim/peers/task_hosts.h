// Unequal hosts for a simulated task (tasks.h): their slots and queues, the parts that run there, and the scheduler's
// invariants (runs/task/schedule.h), checked against what really runs.
#ifndef BENCH_SIM_PEERS_TASK_HOSTS_H
#define BENCH_SIM_PEERS_TASK_HOSTS_H

#include "runs/task/work.h"
#include "bench/sim/peers/tasks.h"

struct task_hosts;

struct task_hosts_world {
    // Both call back later, never at once.
    void (*reply)(void *context, uint32_t host, const struct task_reply *reply);
    void (*timer)(void *context, uint32_t host, uint64_t serial, uint64_t in_ms);  // for task_hosts_timer
    void *context;
};

// Findings go to `report`.
struct task_hosts *task_hosts_open(const struct tasks_options *o, struct tasks_report *report,
                                   struct task_hosts_world world);
void task_hosts_close(struct task_hosts *all);
void task_hosts_work(struct task_hosts *all, uint32_t host, uint32_t kind, const struct task_work *work,
                     uint64_t now_ms);
void task_hosts_timer(struct task_hosts *all, uint32_t host, uint64_t serial, uint64_t now_ms);
enum task_host_state { HOST_LINKED, HOST_CUT_OFF, HOST_GONE };
void task_hosts_set(struct task_hosts *all, uint32_t host, enum task_host_state state, uint64_t now_ms);
bool task_host_is_broken(const struct tasks_options *o, uint32_t host);

#endif
