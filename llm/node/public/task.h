// A request of public_work.h in progress: a sequence of stages, each on a worker, on a device or in a transfer. A stage
// names the function that goes on after it. Loop's thread, but for the stages' `step`.
//
//   ON_LOOP --public_task_on, _on_device--> ON_THREAD --> ON_LOOP
//   ON_LOOP --public_task_fetch--> [ON_THREAD, while a mirror delivers -->]
//           [QUEUED, while all transfers are in use -->] FETCHES --> ON_LOOP
//   ON_LOOP --public_task_line_up--> BEHIND --the earlier task of its kind has ended--> ON_LOOP
//   ON_LOOP --public_task_end, or a stage's error--> answered and freed
//
// Invariants: a task is answered at most once, and always unless it was dropped or the peer stops; a task on a thread
// is freed only when it is back; its run outlives it.
#ifndef LLM_NODE_PUBLIC_TASK_H
#define LLM_NODE_PUBLIC_TASK_H

#include "llm/node/public/public_runs.h"
#include "llm/node/public/mirror_fetch.h"
#include "node/compute/devices.h"
#include "node/store/transfers.h"

struct public_task;
typedef void public_stage(struct public_task *t);
typedef enum core_err public_step(struct public_task *t, struct compute *compute);  // `compute`: NULL on a worker

struct public_task {
    struct device_job job;  // first
    struct public_task *next;
    struct public_run *run;
    struct work_parts *parts;  // for a worker: store, bases and the faults of self
    struct public_work work;
    struct public_work_result result;
    enum { TASK_ON_LOOP, TASK_BEHIND, TASK_ON_THREAD, TASK_QUEUED, TASK_FETCHES } state;
    bool is_dropped;
    public_step *step;
    public_stage *then;
    public_stage *otherwise;                                  // goes on after a failed transfer; NULL: the task fails
    void (*ended)(struct public_task *t, enum core_err err);  // in place of the answer to the machine; may be NULL
    uint64_t round;                                           // the run's present round when it began
    uint64_t needed_round;  // no lease from this round on ends meanwhile; UINT64_MAX: it needs none
    uint64_t until_ms;      // its transfers fail then; UINT64_MAX: never
    struct {
        struct core_hash root;
        uint64_t size_limit;
        const struct chunk_set *only;
        enum core_err err;  // for `otherwise`
        bool is_model;      // the root is `wanted`'s first object; a mirror delivers the second one beside it
        bool is_once;       // a guest needs it only before its first unit, which may take many rounds
    } fetch;
    struct mirror_fetch mirror;
    uint64_t mirror_until_ms;
    public_stage *after_fetch;
    uint8_t *bytes;  // malloc'd
    size_t size;

    // ---- work_model.c ----
    struct public_model wanted, from, to;  // the model of `work.round`, and those before and after a step
    struct core_hash step_root;
    uint32_t rounds;         // public_rounds of that round
    uint64_t position, end;  // of the shards that are left to fetch
    public_stage *with_shards;
    uint64_t most_steps;
    bool has_tried_whole, is_unstored;
    uint32_t object;            // index of the input or the model's object that is being fetched
    struct model_state *model;  // held
    struct model_state *made;   // held; the result of a worker
    public_stage *with_model;
    // ---- work_inputs.c ----
    struct run_text text;
    uint64_t input_bytes, missing_bytes;
    // ---- work_train.c ----
    bool lies;
    _Atomic uint32_t steps_taken;
};

// NULL: there is no memory.
struct public_task *public_task_new(struct public_run *run, const struct public_work *work);
// Goes on once no earlier task of its kind is left. It takes the place of one that still waits, which is INTERRUPTED.
void public_task_line_up(struct public_task *t, public_stage *then);
void public_task_on(struct public_task *t, struct worker *worker, public_step *step, public_stage *then);
// The caller has set the device job's `kind`, `gflop` and `aside`. The step may be repeated on another device.
void public_task_on_device(struct public_task *t, public_step *step, public_stage *then);
// Leases an object until that round, and fetches it from the request's sources, or without any from the stewards,
// unless it is here. A guest tries its mirrors first. `size_limit` 0: any size.
void public_task_fetch(struct public_task *t, const struct core_hash *root, uint64_t size_limit, uint64_t until,
                       public_stage *then);
void public_task_end(struct public_task *t, enum core_err err);
// Sets the result's details, and returns `err`. Any thread that has the task.
__attribute__((format(printf, 3, 4))) enum core_err public_task_explain(struct public_task *t, enum core_err err,
                                                                        const char *format, ...);

// Ends the tasks that `is_over` in this round, or with NULL all, without an answer.
void public_tasks_drop(struct public_run *run, bool (*is_over)(const struct public_task *t, uint64_t round),
                       uint64_t round);
// Starts queued transfers, and ends those that are out of time.
void public_tasks_tick(struct public_run *run);
uint64_t public_tasks_next_ms(const struct public_run *run);

#endif
