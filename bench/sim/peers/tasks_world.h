// The world of tasks.h, for its files only: tasks.c runs it, and tasks_audits.c has its wrong peers.
#ifndef BENCH_SIM_PEERS_TASKS_WORLD_H
#define BENCH_SIM_PEERS_TASKS_WORLD_H

#include "runs/task/task_job.h"
#include "bench/sim/peers/tasks.h"
#include "bench/sim/world.h"

enum { GROUPS = 4 };  // of peers that hear a statement together

struct crowd;

struct member {
    struct crowd *world;
    struct core_key key;
    struct job_options options;
    struct job *job;
    uint64_t left_ms;
    uint64_t cut_ms, back_ms;  // it is cut off between these
    uint32_t site;
};

// A peer's broadcast statement.
struct said {
    uint64_t at_us;
    uint32_t from;
    struct statement word;  // of the bytes
    uint8_t *bytes;         // malloc'd; NULL once all have heard it
};

struct crowd {
    const struct tasks_options *o;
    struct tasks_report *report;
    struct sim_world sim;
    struct member *peers;
    struct said *said;  // in its order
    uint32_t said_count, said_room;
    uint32_t heard[GROUPS];  // so many of them
    struct outbox out;
    struct job_counts counts;
    struct task_hosts *hosts;  // NULL: they are equal
    bool *has_run;             // of a kernel: by part
    uint32_t run_count;
    uint64_t fast_until_us;  // the end of the fast slot's batch
};

__attribute__((format(printf, 2, 3))) void tasks_fail(struct crowd *w, const char *format, ...);

// ---- tasks_audits.c ----
// Gives the reply for a copy of a part its value, which may be wrong.
void tasks_give_result(const struct crowd *w, uint32_t node, uint32_t copy, struct task_reply *reply);
// Checks an arbitrated task's verdicts at its end. False: its total needn't be right.
bool tasks_check_verdicts(struct crowd *w);

#endif
