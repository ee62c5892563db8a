// Rows of tasks and kernels in the list of work (node/look/work_list.h), and the load that their programs put on this
// peer's devices. Loop's thread.
#ifndef NODE_TASK_TASK_ROWS_H
#define NODE_TASK_TASK_ROWS_H

#include "node/look/work_list.h"
#include "node/task/task_ref.h"
#include "node/task/tasks.h"

void task_rows_list(const struct tasks *all, struct work_list *l);
// Tells tasks of parts that wait for a slot, and sets each device's `programs`.
// It measures nothing while no part is here.
void task_rows_second(struct tasks *all);

// The parts of a task or a queue that run on any worker.
struct task_activity {
    bool any;                        // also true just after a part has ended
    bool entries[TASK_QUEUE_PARTS];  // indexed by part
};
struct task_activity task_activity_of(const struct tasks *all, const struct job *job);
bool task_is_active(const struct task_ref *ref, const struct task_activity *activity);
// Adds the field `waiting` to a task's description: the reason why none of its parts runs, or null.
void task_add_waiting(const struct tasks *all, const struct task_ref *ref, const struct task_activity *activity,
                      json_t *task);

#endif
