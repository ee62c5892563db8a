// The kind of job that runs one program over many parts: its state on one peer, which the driver reads between two
// events.
#ifndef RUNS_TASK_TASK_JOB_H
#define RUNS_TASK_TASK_JOB_H

#include "runs/job.h"
#include "runs/task/work.h"

struct subtotal;

extern const struct job_kind task_kind;

struct task_status {
    const struct task_spec *spec;
    enum run_state state;
    uint32_t counted;    // parts with a result that counts ..
    uint32_t failed;     // .. of these, parts that failed for good
    uint32_t unsettled;  // of an arbitrated task: parts without a verdict (verdicts.h) ..
    uint32_t differing;  // .. and those whose verdict leaves them without a result
    uint32_t waiting;    // results that this peer knows, but that aren't decided yet
    uint32_t running;    // parts that run on this peer
    bool complete;       // all parts count, and are in the total if there is one
    bool too_large;      // its total is beyond the limits (aggregate.h): the voters cancel the task
    bool halted;         // so many parts have failed that no more begin, and the others have ended
    bool left_out;       // this peer fails parts while others don't, and takes hardly any
    bool would_take;     // this peer takes its parts, unless it defers the task (work.h)
    uint64_t lease_ms;   // this peer's programs must have stopped by then, even if the job doesn't act
    bool taken;          // the peer that gave the task has all results: the task is about to end
};

// `job` is of task_kind; the pointers are valid as long as the job.
void task_status(const struct job *job, struct task_status *status);

// The state of the results that a task's maker keeps by itself (custody.c). These numbers are stored.
enum task_custody {
    TASK_CUSTODY_NONE,
    TASK_CUSTODY_DUE,        // the task was cancelled, and the driver has to claim its results
    TASK_CUSTODY_CANCELLED,  // .. which it has done
    TASK_CUSTODY_FINISHED,   // the results of the finished task are on this peer's disk
    TASK_CUSTODY_RELEASED,   // they were fetched or deleted
};
enum task_custody task_custody_of(const struct job *job);
bool task_is_in_custody(const struct job *job);
// As job_ended and job_given_up, for users: a finished task in custody still waits to be fetched.
bool task_has_ended(const struct job *job);
bool task_is_given_up(const struct job *job);

// Does a part wait for a slot of this peer, or would it if the peer didn't defer the task?
bool task_wants_slot(const struct job *job);
bool task_wants_gpu(const struct job *job);  // the same, for a part that needs a GPU
// The result that counts for `part`, which is below task_spec_copies. False: there is none yet.
bool task_part_result(const struct job *job, uint32_t part, struct task_part_result *result);
// The signed report that holds that result, which must exist.
struct slice task_part_report(const struct job *job, uint32_t part);

// The latest total of a reduced task.
struct task_total {
    uint32_t parts;  // in it; 0: there is none yet
    uint64_t size;
    struct core_hash hash;
    bool here;           // this peer has it: all have a small one, the task's maker a large one soon
    struct slice bytes;  // an aggregate (aggregate.h)
};
bool task_total_of(const struct job *job, struct task_total *total);                 // false: the task isn't reduced
struct slice task_total_named(const struct job *job, const struct core_hash *hash);  // empty: it isn't here

// Calls `each` for every member with parts in the total. False: no memory.
typedef void task_contributor_fn(void *context, const struct core_id *member, uint32_t parts);
bool task_contributors(const struct job *job, task_contributor_fn *each, void *context);
// The sum of this peer's parts in the total, when it had so many there. False: this peer doesn't have that.
bool task_own_subtotal(const struct job *job, uint32_t parts, struct subtotal *subtotal);
// Calls `edge` for each holder, with the parent that its latest sum went to.
typedef void task_edge_fn(void *context, const struct core_id *from, const struct core_id *to, uint32_t level);
void task_tree_edges(const struct job *job, task_edge_fn *edge, void *context);

// Signed results on this peer that aren't decided yet: the report at `index`. False: there are fewer.
bool task_report_at(const struct job *job, uint32_t index, struct task_report *report);

// A peer that works on the task, or that lacks something for it.
struct task_worker_status {
    struct core_id id;
    uint32_t slots;
    bool alive;
    const char *why;
};
bool task_worker_at(const struct job *job, uint32_t index, struct task_worker_status *worker);

#endif
