// The queue of one peer's waiting jobs that take turns: their order among other peers' jobs, and the few of them that
// ask the hosts (sched/gang.h). Pure; one thread.
//
// Hosts order jobs by their turn, which is a time. When a job starts, all younger ones of its peer go to the back. So
// peers take turns, however many jobs each has. Of jobs with the same needs, only the oldest asks. If more than
// JOB_QUEUE_STEADY remain, the younger of them ask in rotation, so that jobs that can't start hide none that can.
//
// Invariants
//   1. At most JOB_QUEUE_ASKING jobs ask, and the oldest always does.
//   2. Turns grow with the jobs' order. Only an older job moves a turn back, so each job comes first in the end.
#ifndef SCHED_JOB_QUEUE_H
#define SCHED_JOB_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

enum { JOB_QUEUE_STEADY = 4, JOB_QUEUE_ASKING = 6, JOB_QUEUE_ROTATION_MS = 2000 };

struct job_queue_entry {
    uint64_t created_ms;  // by the wall clock
    uint64_t needs;       // equal for jobs that could swap their places
    // The queue sets the rest.
    struct job_queue_entry *next;
    uint64_t turn_ms;
    bool is_first_of_kind;
    bool asks;
};

// It starts zeroed.
struct job_queue {
    struct job_queue_entry *oldest;
    uint64_t rotation;
};

void job_queue_add(struct job_queue *q, struct job_queue_entry *e);
void job_queue_remove(struct job_queue *q, struct job_queue_entry *e);                   // It needn't be in the queue.
void job_queue_start(struct job_queue *q, struct job_queue_entry *e, uint64_t wall_ms);  // and removes it
void job_queue_tick(struct job_queue *q, uint64_t now_ms);

#endif
