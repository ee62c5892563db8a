// Draft of a task on the peer that creates it: its inputs are stored on a worker's thread, then the loop starts it.
// The draft holds these objects (mesh/store/holds.h) until it is started, joined or forgotten.
#ifndef NODE_TASK_TASK_DRAFT_H
#define NODE_TASK_TASK_DRAFT_H

#include "runs/task/task.h"
#include "node/task/task_order.h"

struct task_draft {
    struct task_spec spec;
    struct task_order order;
    struct task_inputs inputs;  // the caller frees them
    uint64_t list_size;
    struct slice values;   // of its variables (reach_order.h); the caller owns them
    struct slice readers;  // of its objects (task_tail_readers); likewise
    bool may_queue;
    uint64_t repeat_key;                     // as in task_entry_extras
    bool is_awaited;                         // a caller waits for it
    struct core_hash after[TASK_AFTER_MAX];  // spec.tail.after points here
};

// ---- any thread; errors of the store ----
// Adds an input whose put (node/store/shared_files.h) has returned `put`. It is durable after task_draft_finish.
CORE_MUST_USE enum core_err task_draft_add(struct tasks *all, struct task_draft *d, bool sent,
                                           const struct task_input *input, enum core_err put);
// Adds the files that built-in code needs, and stores the list of inputs. TOO_LARGE; errors of task_order_finish.
CORE_MUST_USE enum core_err task_draft_finish(struct tasks *all, struct task_draft *d);

// ---- loop's thread ----
// Dates and signs a description, and chooses its voters; the caller performs the effects. Errors of peer_run_start;
// TOO_LARGE.
CORE_MUST_USE enum core_err task_spec_start(struct tasks *all, struct task_spec *spec, struct core_hash *run);
// Starts the task, or adds it to a queue. The same errors, and those of queues_add.
CORE_MUST_USE enum core_err task_draft_start(struct tasks *all, struct task_draft *d, struct core_hash *run);
// Gives the objects to an equal task that exists already.
void task_draft_join(struct tasks *all, const struct task_draft *d, const struct core_hash *run);
// Deletes the objects of a draft that wasn't started.
void task_draft_forget(struct tasks *all, const struct task_draft *d);

#endif
